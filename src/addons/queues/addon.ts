import type { Addon } from '../../kube/component-base/addon.ts';
import { roleInstallRules } from '../../kube/component-base/role-install-rules.ts';
import { ADDON, GROUP, KUEUE_ONLY_CRD, OWN_GROUP, POLICIES, RESOURCES, USER_ROLES } from './api/names.ts';

const read = ['list', 'watch'];
const apply = ['create', 'patch'];
const crds = { apiGroups: ['apiextensions.k8s.io'], resources: ['customresourcedefinitions'] };

export const queues: Addon = {
  name: ADDON,
  description: "Queue Jobs and pods, and share quota fairly between teams, with Kueue's API",
  enabledByDefault: false,
  // MutatingAdmissionPolicy.
  since: 36,
  async install(client) {
    await (await import('./install/install.ts')).refuseBesideKueue(client);
    return [];
  },
  controlPlane: {
    permissions: {
      cluster: [
        { apiGroups: [GROUP], resources: RESOURCES, verbs: read },
        { apiGroups: [GROUP], resources: ['workloads'], verbs: ['create', 'update', 'delete'] },
        {
          apiGroups: [GROUP],
          resources: ['workloads', 'localqueues', 'clusterqueues', 'cohorts'].map((name) => `${name}/status`),
          verbs: ['update'],
        },
        { apiGroups: ['batch'], resources: ['jobs'], verbs: [...read, 'get', 'update'] },
        { apiGroups: [OWN_GROUP], resources: ['queueconfigurations'], verbs: read },
        { apiGroups: ['jobset.x-k8s.io'], resources: ['jobsets'], verbs: [...read, 'get', 'update'] },
        { apiGroups: ['apps'], resources: ['statefulsets'], verbs: read },
        {
          apiGroups: ['resource.k8s.io'],
          resources: ['deviceclasses', 'resourceclaims', 'resourceclaimtemplates', 'resourceslices'],
          verbs: read,
        },
        { ...crds, verbs: read },
        { ...crds, resourceNames: [`queueconfigurations.${OWN_GROUP}`], verbs: ['get', ...apply] },
        { apiGroups: [''], resources: ['pods'], verbs: [...read, 'update', 'delete'] },
        {
          apiGroups: [''],
          resources: ['namespaces', 'limitranges', 'nodes', 'resourcequotas', 'serviceaccounts'],
          verbs: read,
        },
        { apiGroups: [''], resources: ['events'], verbs: [...read, ...apply] },
        { apiGroups: ['node.k8s.io'], resources: ['runtimeclasses'], verbs: read },
        { apiGroups: ['scheduling.k8s.io'], resources: ['priorityclasses'], verbs: read },
        { ...crds, resourceNames: RESOURCES.map((name) => `${name}.${GROUP}`), verbs: ['get', ...apply] },
        { ...crds, resourceNames: [KUEUE_ONLY_CRD], verbs: ['get'] },
        {
          apiGroups: ['admissionregistration.k8s.io'],
          resources: ['mutating', 'validating'].flatMap((kind) => [
            `${kind}admissionpolicies`,
            `${kind}admissionpolicybindings`,
          ]),
          resourceNames: Object.values(POLICIES),
          verbs: [...apply, 'delete'],
        },
        ...roleInstallRules(USER_ROLES),
      ],
    },
    startOnLeader: async (context) => (await import('./controllers/start.ts')).startQueues(context),
    cleanUp: async ({ client }) => (await import('./install/install.ts')).uninstall(client),
    // Release 0.2.0 does not know them, and deleted Workloads would keep their quota for good.
    undoUpgrade: async (client) => (await import('./install/install.ts')).removeFinalizers(client),
  },
};

import type { Client } from '../../kube/client/client.ts';
import type { Addon } from '../../kube/component-base/addon.ts';
import { roleInstallRules } from '../../kube/component-base/role-install-rules.ts';
import { ADMISSION_POLICIES, GROUP, KINDS_CONFIG_MAP, POLICY_GROUP } from './api/names.ts';
import { userRoles } from './api/roles.ts';
import type { JoinOptions } from './commands/join.ts';

const apply = ['create', 'patch'];
const policies = ['propagation', 'clusterpropagation', 'override', 'clusteroverride'].map(
  (name) => `${name}policies.${POLICY_GROUP}`,
);

export const federation: Addon = {
  name: 'federation',
  description: 'Make this cluster the hub of a federation; "skiff federation join" enables it',
  enabledByDefault: false,
  // MutatingAdmissionPolicy.
  since: 36,
  controlPlane: {
    permissions: {
      cluster: [
        // A template can be of any kind.
        { apiGroups: ['*'], resources: ['*'], verbs: ['list', 'watch'] },
        { apiGroups: ['*'], resources: ['*/status'], verbs: ['update'] },
        // For owner references with blockOwnerDeletion.
        { apiGroups: ['*'], resources: ['*/finalizers'], verbs: ['update'] },
        // For dry runs of overridden copies, which RBAC cannot tell from other requests.
        { apiGroups: ['*'], resources: ['*'], verbs: ['create'] },
        // For the template label.
        {
          apiGroups: [''],
          resources: ['pods', 'replicationcontrollers', 'services', 'persistentvolumeclaims'],
          verbs: ['patch'],
        },
        { apiGroups: ['apps'], resources: ['deployments', 'statefulsets', 'daemonsets'], verbs: ['patch'] },
        { apiGroups: ['batch'], resources: ['jobs', 'cronjobs'], verbs: ['patch'] },
        { apiGroups: ['networking.k8s.io'], resources: ['ingresses'], verbs: ['patch'] },
        { apiGroups: ['autoscaling'], resources: ['horizontalpodautoscalers'], verbs: ['patch'] },
        // For revisions, and the pods of a workload that is handed over.
        { apiGroups: ['apps'], resources: ['replicasets', 'replicasets/status'], verbs: [...apply, 'delete'] },
        { apiGroups: [''], resources: ['pods'], verbs: ['delete'] },
        { apiGroups: [''], resources: ['events'], verbs: apply },
        { apiGroups: [''], resources: ['namespaces'], resourceNames: ['kube-system'], verbs: ['get'] },
        { apiGroups: [GROUP], resources: ['placements'], verbs: ['get', 'create', 'update', 'delete'] },
        {
          apiGroups: ['apiextensions.k8s.io'],
          resources: ['customresourcedefinitions'],
          resourceNames: [
            ...policies,
            `placements.${GROUP}`,
            `templatedeletions.${GROUP}`,
            ...['clusterprofiles', 'serviceexports', 'serviceimports'].map((name) => `${name}.multicluster.x-k8s.io`),
          ],
          verbs: ['get', ...apply],
        },
        {
          apiGroups: ['admissionregistration.k8s.io'],
          resources: ['mutatingadmissionpolicies', 'mutatingadmissionpolicybindings'],
          resourceNames: Object.values(ADMISSION_POLICIES),
          verbs: [...apply, 'delete'],
        },
        { apiGroups: [POLICY_GROUP], resources: ['*'], verbs: ['get'] },
        ...roleInstallRules(userRoles),
      ],
      kubeSystem: [
        { apiGroups: [GROUP], resources: ['templatedeletions'], verbs: ['get', ...apply, 'delete'] },
        { apiGroups: [''], resources: ['configmaps'], resourceNames: [KINDS_CONFIG_MAP], verbs: ['get', ...apply] },
        { apiGroups: [''], resources: ['secrets'], verbs: ['get', 'patch'] },
      ],
    },
    startOnServer: async (context) => (await import('./pods/member-pods.ts')).serveMemberPods(context),
    startOnLeader: async (context) => (await import('./hub/hub.ts')).startHub(context),
    async cleanUp({ client }) {
      await (await import('./templates/admission-policy.ts')).removeAdmissionPolicies(client);
      await (await import('./hub/placements.ts')).detachPlacements(client);
    },
  },
};

/** For `federate` of skiff/testing. */
export const joinFederation = async (hub: Client, options: JoinOptions): Promise<void> =>
  (await import('./commands/join.ts')).joinFederation(hub, options);

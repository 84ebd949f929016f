import type { Addon } from '../../kube/component-base/addon.ts';
import { minimumVersions } from '../../lib/process/program-versions.ts';
import { sources } from './sources.ts';

const watch = ['list', 'watch'];
const readRules = [
  { apiGroups: [''], resources: ['services'], verbs: watch },
  ...sources.flatMap((source) => source.readRules),
];
const status = { apiGroups: [''], resources: ['configmaps'], resourceNames: ['skiff-ingress-status'] };

export const ingress: Addon = {
  name: 'ingress',
  description: 'Ingress and Gateway API controller, with HAProxy on every node',
  enabledByDefault: true,
  controlPlane: {
    permissions: {
      cluster: [
        ...readRules,
        ...sources.flatMap((source) => source.leaderRules),
        // The leader grants nodes read access to the Secrets and ConfigMaps that routes refer to, so it needs it too.
        { apiGroups: [''], resources: ['nodes', 'secrets', 'configmaps'], verbs: watch },
        { apiGroups: ['rbac.authorization.k8s.io'], resources: ['roles', 'rolebindings'], verbs: [...watch, 'create'] },
        {
          apiGroups: ['rbac.authorization.k8s.io'],
          resources: ['roles', 'rolebindings'],
          resourceNames: ['skiff:addon:ingress:references'],
          verbs: ['update', 'delete'],
        },
      ],
      kubeSystem: [
        { apiGroups: [''], resources: ['configmaps'], verbs: ['create'] },
        { ...status, verbs: ['patch', 'delete'] },
        { ...status, resourceNames: ['skiff-ingress-hosts'], verbs: ['patch'] },
        { ...status, resourceNames: ['skiff-ingress-hand-over'], verbs: ['update', 'delete'] },
      ],
    },
    startOnLeader: async (context) => (await import('./leader/activation.ts')).startOnDemand(context, sources),
    cleanUp: async (context) => (await import('./leader/clean-up.ts')).cleanUp(context, sources),
  },
  node: {
    permissions: {
      cluster: [...readRules, { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: watch }],
      kubeSystem: [{ ...status, verbs: [...watch, 'patch'] }],
    },
    start: async (context) => (await import('./node/activation.ts')).startOnDemand(context, sources),
    cleanUp: async (services) => {
      await (await import('./node/teardown.ts')).removeDataPlane(services);
      await services.reservePorts([]);
    },
    tearDown: async (place, options) => (await import('./node/teardown.ts')).removeDataPlane(place, options),
    log: 'the access log',
    programs: [
      {
        name: 'haproxy',
        versionFlag: '-v',
        minimumVersion: minimumVersions.haproxy,
        impact: 'Ingresses and Gateways will not be served',
      },
    ],
  },
};

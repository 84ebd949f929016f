import { DNS_DAEMON_SET } from '../../kube/api/contracts/dns-pods.ts';
import { DNS_STATUS_CONFIG_MAP } from '../../kube/api/contracts/dns-status.ts';
import type { Addon } from '../../kube/component-base/addon.ts';
import { CUSTOM_CONFIG_MAP, DNS_CONFIG_MAP, FOREIGN_CONFIG_MAPS } from './config-map.ts';

const onConfigMaps = (verbs: string[], ...resourceNames: string[]) => ({
  apiGroups: [''],
  resources: ['configmaps'],
  resourceNames,
  verbs,
});
const watchConfig = onConfigMaps(['list', 'watch'], DNS_CONFIG_MAP, CUSTOM_CONFIG_MAP);
const watchServices = [
  { apiGroups: [''], resources: ['services'], verbs: ['list', 'watch'] },
  { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['list', 'watch'] },
];

export const dns: Addon = {
  name: 'dns',
  description: 'Cluster DNS, served on every node',
  enabledByDefault: true,
  controlPlane: {
    permissions: {
      cluster: [
        ...watchServices,
        { apiGroups: [''], resources: ['nodes'], verbs: ['list', 'watch'] },
        { apiGroups: ['networking.k8s.io'], resources: ['networkpolicies'], verbs: ['list', 'watch'] },
      ],
      kubeSystem: [
        watchConfig,
        onConfigMaps(['list', 'watch'], ...FOREIGN_CONFIG_MAPS),
        onConfigMaps(['get', 'list', 'watch', 'create', 'patch', 'delete'], DNS_STATUS_CONFIG_MAP),
        { apiGroups: [''], resources: ['events'], verbs: ['create', 'patch'] },
        { apiGroups: [''], resources: ['services'], verbs: ['create'] },
        { apiGroups: [''], resources: ['services'], resourceNames: ['kube-dns'], verbs: ['get', 'delete'] },
        { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['create', 'patch', 'delete'] },
        { apiGroups: [''], resources: ['pods'], verbs: ['list', 'watch'] },
        {
          apiGroups: ['apps'],
          resources: ['daemonsets'],
          resourceNames: [DNS_DAEMON_SET],
          verbs: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
        },
      ],
    },
    startOnLeader: async (context) => (await import('./leader.ts')).startDnsLeader(context),
    async cleanUp({ client }) {
      await (await import('./dns-service.ts')).removeDnsService(client);
      await (await import('./dns-pods.ts')).removeDnsPods(client);
      await (await import('./problems.ts')).removeProblemReport(client);
    },
  },
  node: {
    permissions: { cluster: watchServices, kubeSystem: [watchConfig] },
    start: async (context) => (await import('./node-dns.ts')).startNodeDns(context),
    cleanUp: ({ setDnsServer }) => setDnsServer(undefined),
  },
};

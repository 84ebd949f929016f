// Which parts a release must pass on its own commit. The others run every night.

/** Each capability, with the parts that try it beyond `make test`. */
export const gate: Readonly<Record<string, readonly string[]>> = {
  'What CI runs, with a fresh seed': ['unit', 'integration', 'e2e'],
  'Clients, dashboard, autoscaling, Ingress and plans': ['long:one-node', 'long:two-nodes', 'long:api-testdata'],
  'Bad input and overload': ['long:odd-requests', 'long:floods', 'long:small-machine'],
  'Store and crashes': ['long:kills', 'long:shrink', 'long:faults'],
  "Kubelet, beside Kubernetes' own": ['long:pod-contract', 'long:upstream-node', 'long:containerd-versions'],
  Networking: ['long:three-nodes', 'long:dual-stack', 'long:tunnel', 'long:load-balancer', 'long:wireguard-ha'],
  'DNS and Gateways': ['long:dns-handover', 'long:gateway-api'],
  'Volumes and backups': ['long:volumes', 'long:restore', 'long:import'],
  'High availability and settings': ['long:failover', 'long:settings'],
  'Healing and status': ['long:healing', 'long:health'],
  Upgrades: ['long:upgrade-addons', 'long:release-data'],
  'Installation, Docker and kind': ['long:github-action', 'long:kind'],
  'Compose and stack files': ['long:compose-nodes'],
  Packages: ['long:package-command'],
  Diagnosis: ['long:diagnosis'],
  'Federation, queues and the grid': ['long:federation-traffic', 'long:queues', 'long:grid-devices'],
  'Test clusters and the fault search': ['long:examples', 'long:fault-search'],
};

/** A plain clone lacks their inputs. test/long/README.md and CONTRIBUTING.md name them. */
export const needingInputs: readonly string[] = [
  'reference',
  'long:etcd-upgrade',
  'long:live-changes',
  'long:h2spec',
  'long:kueue-examples',
  'long:prometheus-alerts',
];

const standard: ReadonlySet<string> = new Set([
  'kubernetes.io/hostname',
  'kubernetes.io/os',
  'kubernetes.io/arch',
  'beta.kubernetes.io/os',
  'beta.kubernetes.io/arch',
  'beta.kubernetes.io/instance-type',
  'failure-domain.beta.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone',
  'topology.kubernetes.io/region',
  'topology.kubernetes.io/zone',
]);

const reservedDomain = /^([^/]*\.)?(kubernetes|k8s)\.io\//;
const kubeletDomain = /^([^/]*\.)?(kubelet|node)\.kubernetes\.io\//;

/**
 * Whether a kubelet may set the label on its own Node. The rest of the kubernetes.io and k8s.io domains steers
 * workloads to trusted nodes, so a compromised kubelet must not be able to use it.
 */
export const isKubeletLabel = (key: string): boolean =>
  !reservedDomain.test(key) || kubeletDomain.test(key) || standard.has(key);

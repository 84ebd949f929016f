/** The DaemonSet in kube-system whose pods give each node's DNS server a pod's address and labels. */
export const DNS_DAEMON_SET = 'skiff-dns';

/** Its selector. A node's DNS server listens in the pods of kube-system that have these labels. */
export const DNS_POD_LABELS = { 'k8s-app': 'kube-dns', 'skiff.dev/dns-pod': 'true' } as const;

export const isDnsPod = (metadata: {
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
}): boolean =>
  metadata.namespace === 'kube-system' &&
  Object.entries(DNS_POD_LABELS).every(([key, value]) => metadata.labels?.[key] === value);

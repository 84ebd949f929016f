// Why a running cluster cannot change these. Several settings, flags of `up` or kubelet fields share each reason.

export const reasons = {
  nodeName: 'Running pods and local volumes are bound to the Node of that name.',
  address: 'Other machines and kubeconfig files would go on connecting to the old one.',
  nodeAddress: 'Running pods have the old address in their environment, and on the host network they listen on it.',
  range: 'Its objects have addresses in that range.',
  runtime: 'Running containers cannot move to another runtime.',
};

// What the kubelet and `skiff explain` know about Multus.
import type { Pod } from '../core/v1.gen.ts';

export const NETWORKS_ANNOTATION = 'k8s.v1.cni.cncf.io/networks';
const DEFAULT_NETWORK_ANNOTATION = 'v1.multus-cni.io/default-network';
/** Multus writes this when it has connected a pod. */
export const NETWORK_STATUS_ANNOTATION = 'k8s.v1.cni.cncf.io/network-status';

/** Begins the reason why the kubelet does not create a pod's sandbox. */
export const WAITING_FOR_MULTUS = 'waiting for Multus';

export const asksForNetworks = ({ metadata: { annotations = {} }, spec }: Pod): boolean =>
  !spec.hostNetwork &&
  [NETWORKS_ANNOTATION, DEFAULT_NETWORK_ANNOTATION].some((key) => !/^\s*(\[\s*\]\s*)?$/.test(annotations[key] ?? ''));

/** Only a pod that can write the node's CNI configuration counts, so an ordinary pod cannot make others wait. */
export const isMultusPod = ({ spec }: Pod): boolean =>
  (spec.volumes ?? []).some(({ hostPath }) => /\/cni(\/|$)|\/net\.d\/?$/.test(hostPath?.path ?? '')) &&
  [...(spec.initContainers ?? []), ...spec.containers].some(({ image = '', command: [program = ''] = [] }) =>
    [image, program].some((path) => path.slice(path.lastIndexOf('/') + 1).includes('multus')),
  );

import type { Node } from '../../api/core/v1.gen.ts';

/**
 * Somebody has said that a node is shut down and will not write any more.
 * https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/#non-graceful-node-shutdown
 */
export const hasOutOfServiceTaint = ({ spec }: Node): boolean =>
  spec.taints?.some(({ key }) => key === 'node.kubernetes.io/out-of-service') ?? false;

import type { Service, ServicePort } from '../core/v1.gen.ts';

/**
 * On Services that Skiff balances: the node that holds their address, or "" where their addresses are the nodes' own.
 * Nodes read it, see `src/network/load-balancer-ips.ts`. Admission lets it change only through the status subresource.
 */
export const LOAD_BALANCER_NODE_ANNOTATION = 'skiff.dev/load-balancer-node';

/**
 * Tests whether a port answers at the load balancer's addresses. On the nodes' addresses the controller lists the ports
 * that it has checked, so that editing the spec does not take another one in the meantime. Earlier releases listed none.
 */
export function assignedPorts({
  metadata,
  status,
}: Service): (port: Pick<ServicePort, 'protocol' | 'port'>) => boolean {
  const listed = status?.loadBalancer?.ingress?.[0]?.ports;
  if (!listed || metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION] !== '') return () => true;
  const keys = new Set(listed.map(({ protocol, port }) => `${protocol} ${port}`));
  return ({ protocol = 'TCP', port }) => keys.has(`${protocol} ${port}`);
}

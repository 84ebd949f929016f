import type { Node, Service, ServicePort } from '../core/v1.gen.ts';
import { isFederationTemplate } from './federation-template.ts';

/**
 * On LoadBalancer Services that Skiff implements: the node that holds their address, or "" if they use the nodes' own
 * addresses. Nodes read it, see `src/node/network/load-balancer-ips.ts`. Admission lets it change only through the status
 * subresource.
 */
export const LOAD_BALANCER_NODE_ANNOTATION = 'skiff.dev/load-balancer-node';

/**
 * The user as which another load balancer has written the Service's status. Admission sets it, and Skiff then leaves the
 * Service alone.
 */
export const LOAD_BALANCER_OWNER_ANNOTATION = 'skiff.dev/load-balancer-owner';

export const balancerOwner = ({ metadata }: Service): string | undefined =>
  metadata.annotations?.[LOAD_BALANCER_OWNER_ANNOTATION];

/** A merge patch of the status that returns a Service to Skiff. */
export const takeBackPatch = { metadata: { annotations: { [LOAD_BALANCER_OWNER_ANNOTATION]: null } } };

export const LOAD_BALANCER_FINALIZER = 'service.kubernetes.io/load-balancer-cleanup';

/** The loadBalancerClass that selects Skiff's controller. It also serves Services without a class. */
const CLASS = 'skiff.dev/load-balancer';

/** Of type LoadBalancer, without another controller's class. */
export const wantsLoadBalancer = (service: Service): boolean =>
  service.spec.type === 'LoadBalancer' &&
  (service.spec.loadBalancerClass ?? CLASS) === CLASS &&
  !isFederationTemplate(service);

/**
 * Returns a predicate for the ports served at the load balancer's addresses. On node addresses only the ports that the
 * controller has listed in the status count, so that a spec edit cannot take an unchecked port. Earlier releases listed
 * none.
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

export function isExcludedFromBalancers({ metadata }: Node): boolean {
  const value = metadata.labels?.['node.kubernetes.io/exclude-from-external-load-balancers'];
  return value !== undefined && !/^(0|f|F|false|False|FALSE)$/.test(value);
}

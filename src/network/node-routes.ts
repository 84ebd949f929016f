import type { Node } from '../api/core/v1.gen.ts';
import { isSimulated } from '../api/simulated-usage.ts';
import { familyOf, familyOfRange } from '../utils/ip.ts';
import { canonicalRange } from './host-state.ts';

/** A node's IPv4 pod range and the address it is routed to. Simulated nodes have no pods to reach. */
export function routeTo(node: Node): readonly [cidr: string, via: string] | undefined {
  const { spec, status } = node;
  const cidr = [...(spec.podCIDRs ?? []), spec.podCIDR].find((range) => range && familyOfRange(range) === 'IPv4');
  const via = status.addresses?.find(({ type, address }) => type === 'InternalIP' && familyOf(address) === 'IPv4');
  return cidr && via && !isSimulated(node) ? [canonicalRange(cidr), via.address] : undefined;
}

/** The routes to other nodes' pods. A range of two nodes goes to the first by name. */
export function wantedRoutes(all: readonly Node[], nodeName: string): Map<string, string> {
  const routes = new Map<string, string>();
  for (const node of all.toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))) {
    const route = node.metadata.name === nodeName ? undefined : routeTo(node);
    if (route && !routes.has(route[0])) routes.set(...route);
  }
  return routes;
}

import { baseAddress, type HostState } from '../../network/host-state.ts';
import type { RouteFacts } from '../../proxy/route-lookups.ts';
import { rangesContain } from '../../utils/net/ip.ts';

/** What the proxy's rules would ask the routing table, on a kernel without `fib`. */
export function routeFactsOf({ links, routes }: HostState, clusterCIDRs: readonly string[]): RouteFacts {
  const toPods = routes.filter(
    ({ type, cidr }) => type === 'unicast' && rangesContain(clusterCIDRs, baseAddress(cidr)),
  );
  return {
    localIPs: [...new Set(links.flatMap(({ addresses }) => addresses.map(({ address }) => address)))],
    linksToPods: [...new Set(toPods.flatMap(({ device }) => device ?? []))],
  };
}

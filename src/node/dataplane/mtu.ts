import { familyOf, familyOfRange } from '../../lib/net/ip.ts';
import { type HostState, hasAddress, isDefaultRoute, isPodLinkName } from './host-state.ts';

export const IPV4_MIN_MTU = 576;
export const IPV6_MIN_MTU = 1280;

/** An IPv6 header, UDP and WireGuard's own. A peer's endpoint may be of either family. */
export const WIREGUARD_OVERHEAD = 80;

/** The smallest MTU among the default routes, a VPN's included, and the interfaces with `nodeIPs`; 0 without any. */
export function uplinkMtu({ links, routes }: HostState, nodeIPs: readonly string[]): number {
  const families = nodeIPs.map(familyOf);
  const ofRoutes = routes
    .filter((route) => isDefaultRoute(route) && route.type === 'unicast' && route.device !== 'lo')
    .filter(({ cidr }) => families.includes(familyOfRange(cidr)))
    .flatMap(({ mtu, device }) => mtu ?? links.find(({ name }) => name === device)?.mtu ?? []);
  const ofAddresses = links
    .filter(({ name }) => !/^(lo$|skiff0$|skiff-|skiffvx|skiffwg)/.test(name) && !isPodLinkName(name))
    .filter((link) => nodeIPs.some((ip) => hasAddress(link, ip)))
    .map(({ mtu }) => mtu);
  const mtus = [...ofRoutes, ...ofAddresses];
  return mtus.length > 0 ? Math.min(...mtus) : 0;
}

/** The underlay's MTU less the tunnel's headers. IPv6 needs 1280, if need be by fragmenting. */
export function tunnelMtu(underlayMtu: number, overhead: number, clusterCIDRs: readonly string[]): number {
  const mtu = (underlayMtu || 1500) - overhead;
  return clusterCIDRs.some((cidr) => familyOfRange(cidr) === 'IPv6') ? Math.max(mtu, IPV6_MIN_MTU) : mtu;
}

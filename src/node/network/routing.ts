import { familyOf, familyOfRange, rangeContains, rangesContain } from '../../lib/net/ip.ts';
import {
  addressCommand,
  baseAddress,
  gatewayOf,
  type HostState,
  hasAddress,
  hostRange,
  otherClusterLinks,
  ROUTE_PROTOCOL,
  type Route,
  STANDBY_METRIC,
  tunnelledRanges,
} from '../dataplane/host-state.ts';
import type { PathChoice, PeerPath } from './peers.ts';

/** The links, addresses and routes that a node should have. Lists have at most one entry per family, except `serviceCIDRs`. */
export interface Routing {
  /** Skiff's interface, e.g. "skiff0". */
  readonly device: string;
  /** The VXLAN interface. */
  readonly tunnel: string;
  readonly clusterCIDRs: readonly string[];
  readonly serviceCIDRs: readonly string[];
  readonly nodeIPs: readonly string[];
  /** First addresses of the node's pod CIDRs, once it has some. */
  readonly gateways?: readonly string[];
  /** By the other nodes' pod CIDRs. Absent while Nodes are not listed: then no route is deleted. */
  readonly paths?: ReadonlyMap<string, PeerPath>;
  /** These CIDRs also get a standby route over their other path. */
  readonly choices?: ReadonlyMap<string, PathChoice>;
  /** Local pod address to host veth. */
  readonly pods?: ReadonlyMap<string, string>;
  /** Limits direct routes too, so that running pods with a larger MTU keep working on a narrow path. */
  readonly podMtu?: number;
  /** Another CNI plugin routes the pod CIDRs. */
  readonly externalPodNetwork?: boolean;
}

const MARKED = `proto ${ROUTE_PROTOCOL}`;

/**
 * The `ip` commands that turn `host` into `wanted`; none if it is right.
 *
 * The kernel looks for a route before nftables sees a packet, so without routes of their own the cluster's ranges would
 * go to the default gateway, or fail on a host without one. Services are routed to a bridge without ports, where
 * anything that no rule has translated ends (kernels often lack dummy devices). The pod range is unreachable; pods and
 * other nodes have longer prefixes.
 */
export function planRouting(host: HostState, wanted: Routing): string[] {
  const routes = Map.groupBy(
    host.routes.filter(({ table, standby }) => table === 'main' && !standby),
    ({ cidr }) => cidr,
  );
  const has = (cidr: string, matches: (route: Route) => boolean) => routes.get(cidr)?.some(matches) ?? false;
  const { device, clusterCIDRs, paths } = wanted;
  const commands = planDevice(host, wanted);

  const sources = wanted.nodeIPs.filter(
    (ip) => rangesContain(clusterCIDRs, ip) || host.links.some((link) => hasAddress(link, ip)),
  );
  for (const cidr of wanted.serviceCIDRs) {
    const source = sources.find((ip) => familyOf(ip) === familyOfRange(cidr));
    if (has(cidr, (route) => route.device !== device || route.source === source)) continue;
    commands.push(`route replace ${cidr} dev ${device}${source ? ` src ${source}` : ''} ${MARKED}`);
  }
  for (const cidr of clusterCIDRs) {
    if (!wanted.externalPodNetwork) {
      if (!routes.has(cidr)) commands.push(`route add unreachable ${cidr} metric 4096 ${MARKED}`);
    } else if (has(cidr, ({ skiff, type }) => skiff && type === 'unreachable')) {
      commands.push(`route del unreachable ${cidr} ${MARKED}`);
    }
  }
  commands.push(...planPodLinks(host, wanted, (cidr) => routes.has(cidr)));

  if (!paths) return commands;
  const standby = planStandbyRoutes(host, wanted);
  commands.push(...standby.before);
  for (const route of host.routes.filter(({ skiff, standby }) => skiff && !standby)) {
    const stale = route.gateway
      ? rangesContain(clusterCIDRs, baseAddress(route.cidr)) && !paths.has(route.cidr)
      : route.device === device && !wanted.serviceCIDRs.includes(route.cidr);
    if (stale) commands.push(`route del ${route.cidr} ${MARKED}`);
  }
  for (const [cidr, path] of paths) {
    if (path.type === 'unreachable') continue;
    const via = path.type === 'direct' ? path.via : gatewayOf(cidr);
    const mtu = path.type === 'direct' ? wanted.podMtu : undefined;
    if (has(cidr, (route) => !route.skiff || (route.gateway === via && route.mtu === mtu))) continue;
    // IPv6 refuses an "onlink" gateway that is routed through another link.
    if (path.type === 'vxlan' && familyOfRange(cidr) === 'IPv6' && routes.has(cidr))
      commands.push(`route del ${cidr} ${MARKED}`);
    // IPv6 forwarding heeds only a locked MTU. In IPv4 the lock would turn path MTU discovery off.
    const limit = mtu ? ` mtu ${familyOfRange(cidr) === 'IPv6' ? 'lock ' : ''}${mtu}` : '';
    commands.push(
      `route replace ${cidr} via ${via}${path.type === 'vxlan' ? ` dev ${wanted.tunnel} onlink` : limit} ${MARKED}`,
    );
  }
  return [...commands, ...standby.after];
}

/** The commands for before and after those of the routes in use. */
function planStandbyRoutes(host: HostState, { tunnel, clusterCIDRs, paths, choices }: Routing) {
  const suffix = `metric ${STANDBY_METRIC} ${MARKED}`;
  const own = host.routes.filter(({ standby, cidr }) => standby && rangesContain(clusterCIDRs, baseAddress(cidr)));
  const present = new Map(own.map((route) => [route.cidr, route]));
  const inUse = new Set(tunnelledRanges(host, tunnel));
  const hasTunnel = host.links.some(({ name, up }) => name === tunnel && up);
  // A direct one would keep IPv6 from restoring a lost route through the tunnel.
  const stale = own.filter(({ cidr, gateway }) => !choices?.has(cidr) || (gateway && !inUse.has(cidr)));
  for (const { cidr } of stale) present.delete(cidr);
  const after = [...(choices ?? [])].flatMap(([cidr, { via }]) => {
    const route = present.get(cidr);
    if (paths?.get(cidr)?.type === 'vxlan')
      return route?.gateway === via ? [] : `route replace ${cidr} via ${via} ${suffix}`;
    return !hasTunnel || route?.device === tunnel ? [] : `route replace ${cidr} dev ${tunnel} ${suffix}`;
  });
  return { before: stale.map(({ cidr }) => `route del ${cidr} ${suffix}`), after };
}

/** Restores what the ptp plugin set up on the host's side. */
function planPodLinks(host: HostState, { pods, gateways }: Routing, isRouted: (cidr: string) => boolean): string[] {
  const links = new Map(host.links.map((link) => [link.name, link]));
  const commands = new Set<string>();
  for (const [address, name] of pods ?? []) {
    const link = links.get(name);
    if (!link) continue;
    const family = familyOf(address);
    const gateway = gateways?.find((ip) => familyOf(ip) === family);
    if (!link.up) commands.add(`link set ${name} up`);
    if (gateway && !link.addresses.some((one) => familyOf(one.address) === family)) {
      commands.add(addressCommand('replace', gateway, name));
    }
    const cidr = hostRange(address);
    if (!isRouted(cidr)) commands.add(`route add ${cidr} dev ${name}${family === 'IPv4' ? ' scope host' : ''}`);
  }
  return [...commands];
}

function planDevice(host: HostState, { device, clusterCIDRs, nodeIPs, gateways }: Routing): string[] {
  const link = host.links.find(({ name }) => name === device);
  const commands: string[] = [];
  if (!link) commands.push(`link add ${device} type bridge`);
  if (!link?.up) commands.push(`link set ${device} arp off up`);
  const addresses = new Set(gateways);
  // On a host without a network the node's address is from the pod range, and no other interface has it.
  for (const nodeIP of nodeIPs.filter((ip) => rangesContain(clusterCIDRs, ip))) {
    if (!host.links.some((other) => other !== link && hasAddress(other, nodeIP))) addresses.add(nodeIP);
  }
  for (const address of addresses) {
    if (!hasAddress(link, address)) commands.push(addressCommand('replace', address, device));
  }
  for (const { address } of link?.addresses ?? []) {
    // Addresses outside the pod range are load balancers'.
    const stale = gateways && rangesContain(clusterCIDRs, address) && !addresses.has(address);
    if (stale) commands.push(addressCommand('del', address, device));
  }
  return commands;
}

/** Why the cluster cannot have its routes at all: another cluster or program has routed exactly its range. */
export function routingConflict(host: HostState, wanted: Routing): string | undefined {
  const { device, serviceCIDRs } = wanted;
  for (const cidr of wanted.clusterCIDRs) {
    const other = otherClusterLinks(host, device).find(({ addresses }) =>
      addresses.some(({ address }) => rangeContains(cidr, address)),
    );
    if (other) return `the range ${cidr} is in use on this machine by another Skiff cluster (${other.name})`;
  }
  const podRanges = wanted.externalPodNetwork ? [] : wanted.clusterCIDRs;
  const taken = host.routes.find(
    (route) =>
      route.table === 'main' &&
      (podRanges.includes(route.cidr) ? !route.skiff : serviceCIDRs.includes(route.cidr) && route.device !== device),
  );
  return (
    taken && `the range ${taken.cidr} is in use on this machine${taken.device ? ` (routed to ${taken.device})` : ''}`
  );
}

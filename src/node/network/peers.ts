import { isSimulated } from '../../kube/api/contracts/simulated-usage.ts';
import type { Node } from '../../kube/api/core/v1.gen.ts';
import { nodeAddresses } from '../../kube/api/helpers/node-addresses.ts';
import { familyOf, familyOfRange, rangeContains, rangesContain } from '../../lib/net/ip.ts';
import {
  baseAddress,
  canonicalRange,
  type HostState,
  hasAddress,
  isPodLinkName,
  linkToward,
  prefixLength,
  type Route,
} from '../dataplane/host-state.ts';

/** Another node, as far as routing needs it. */
export interface Peer {
  readonly podCIDRs: readonly string[];
  /** Its first InternalIP of each family. */
  readonly addresses: readonly string[];
}

export const podCIDRsOf = ({ spec }: Node): string[] =>
  (spec.podCIDRs ?? [spec.podCIDR ?? '']).filter(familyOfRange).map(canonicalRange);

/** Undefined for simulated nodes, which have no pods to reach. */
export function peerOf(node: Node): Peer | undefined {
  if (isSimulated(node)) return undefined;
  return { podCIDRs: podCIDRsOf(node), addresses: nodeAddresses(node, 'InternalIP') };
}

/** The other nodes, sorted by name. */
export function listPeers(all: readonly Node[], nodeName: string): Peer[] {
  return all
    .filter(({ metadata }) => metadata.name !== nodeName)
    .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))
    .flatMap((node) => peerOf(node) ?? []);
}

/** How packets reach a peer's pod CIDR. */
export type PeerPath =
  | { readonly type: 'direct'; readonly via: string }
  | { readonly type: 'vxlan'; readonly remote: string }
  /** The host has no route to the peer, as while a link is down. The CIDR's existing route is kept. */
  | { readonly type: 'unreachable' };

/** The two ways to a pod CIDR on a shared link. Probes choose between them. */
export interface PathChoice {
  readonly via: string;
  readonly link: string;
  readonly remote: string;
}

export interface LocalNode {
  /** The first one carries VXLAN packets. */
  readonly nodeIPs: readonly string[];
  readonly clusterCIDRs: readonly string[];
  /** Also within a subnet. */
  readonly alwaysEncapsulate?: boolean;
}

/** A Node may claim any range. A route to one outside the cluster's would divert the host's own traffic. */
export const isInCluster = (clusterCIDRs: readonly string[], cidr: string): boolean =>
  clusterCIDRs.some((range) => rangeContains(range, baseAddress(cidr)) && prefixLength(cidr) >= prefixLength(range));

/** Direct routes to peers on a shared link, VXLAN to the others. A CIDR that two peers claim goes to the first. */
export function choosePaths(host: HostState, local: LocalNode, peers: readonly Peer[]): Map<string, PeerPath> {
  const underlay = host.routes
    .filter(({ type, skiff, device }) => type === 'unicast' && !skiff && !isPodLinkName(device))
    .sort((a, b) => prefixLength(b.cidr) - prefixLength(a.cidr));
  // A node without an address of its own in a family uses one from its pod CIDR, which no router knows.
  const ownAddress = (addresses: readonly string[], family: string | undefined) =>
    addresses.find((address) => familyOf(address) === family && !rangesContain(local.clusterCIDRs, address));
  const isOnLink = (address: string): boolean => {
    const route = underlay.find(({ cidr, table }) => table === 'main' && rangeContains(cidr, address));
    return route !== undefined && !route.gateway && isBroadcastLink(host, route);
  };
  const pathTo = ({ addresses }: Peer, cidr: string): PeerPath => {
    const family = familyOfRange(cidr);
    const via = ownAddress(local.nodeIPs, family) && ownAddress(addresses, family);
    if (via && !local.alwaysEncapsulate && isOnLink(via)) return { type: 'direct', via };
    const primary = familyOf(local.nodeIPs[0] ?? '');
    const remote = ownAddress(local.nodeIPs, primary) && ownAddress(addresses, primary);
    const isRouted = remote && underlay.some((route) => rangeContains(route.cidr, remote));
    return isRouted ? { type: 'vxlan', remote } : { type: 'unreachable' };
  };
  const paths = new Map<string, PeerPath>();
  for (const peer of peers.filter(({ addresses }) => addresses.length > 0)) {
    for (const cidr of peer.podCIDRs) {
      if (isInCluster(local.clusterCIDRs, cidr) && !paths.has(cidr)) paths.set(cidr, pathTo(peer, cidr));
    }
  }
  return paths;
}

/** The direct `paths` that may not work, such as through a cloud's subnet that drops packets with pod addresses. */
export function findChoices(
  host: HostState,
  local: LocalNode & { readonly nodeBridge: string },
  peers: readonly Peer[],
  paths: ReadonlyMap<string, PeerPath>,
): Map<string, PathChoice> {
  const underlay = { ...host, routes: host.routes.filter(({ skiff, device }) => !skiff && !isPodLinkName(device)) };
  const bridge = host.links.find(({ name }) => name === local.nodeBridge);
  // Nothing filters this machine's bridge, but its workers reach the host's other IPv6 addresses only through VXLAN.
  const isOnBridge = (via: string) =>
    familyOf(via) === 'IPv4' || local.nodeIPs.some((ip) => familyOf(ip) === 'IPv6' && hasAddress(bridge, ip));
  const choices = new Map<string, PathChoice>();
  for (const [cidr, tunnel] of choosePaths(host, { ...local, alwaysEncapsulate: true }, peers)) {
    const direct = paths.get(cidr);
    if (direct?.type !== 'direct' || tunnel.type !== 'vxlan') continue;
    const link = linkToward(underlay, direct.via);
    if (link && !(link === local.nodeBridge && isOnBridge(direct.via)))
      choices.set(cidr, { via: direct.via, link, remote: tunnel.remote });
  }
  return choices;
}

/** Direct routes need an Ethernet link: a VPN's link does not carry pod addresses that the VPN does not know. */
const isBroadcastLink = ({ links }: HostState, { device }: Route): boolean =>
  links.find(({ name }) => name === device)?.mac !== undefined;

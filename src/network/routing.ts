import type { Run } from '../dataplane/run.ts';
import { rangeContains } from '../utils/ip.ts';
import { messageOf } from '../utils/message-of.ts';
import { baseAddress, type HostState, otherClusterLinks, ROUTE_PROTOCOL, type Route } from './host-state.ts';

/** The links, addresses and routes that a node should have. */
export interface Routing {
  /** Skiff's interface, e.g. "skiff0". */
  readonly device: string;
  readonly clusterCIDR: string;
  readonly serviceCIDRs: readonly string[];
  readonly nodeIP: string;
  /** First address of the node's pod range, once it has one. */
  readonly gateway?: string;
  /** Other nodes' pod ranges to their addresses. Absent while Nodes are not listed: then no route is deleted. */
  readonly nodeRoutes?: ReadonlyMap<string, string>;
  /** Local pod address to host veth. */
  readonly pods?: ReadonlyMap<string, string>;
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
    host.routes.filter(({ table }) => table === 'main'),
    ({ cidr }) => cidr,
  );
  const has = (cidr: string, matches: (route: Route) => boolean) => routes.get(cidr)?.some(matches) ?? false;
  const { device, clusterCIDR, nodeIP, nodeRoutes } = wanted;
  const commands = planDevice(host, wanted);

  const isLocal = rangeContains(clusterCIDR, nodeIP) || host.links.some((link) => hasAddress(link, nodeIP));
  const source = isLocal ? nodeIP : undefined;
  for (const cidr of wanted.serviceCIDRs) {
    if (has(cidr, (route) => route.device !== device || route.source === source)) continue;
    commands.push(`route replace ${cidr} dev ${device}${source ? ` src ${source}` : ''} ${MARKED}`);
  }
  if (!routes.has(clusterCIDR)) commands.push(`route add unreachable ${clusterCIDR} metric 4096 ${MARKED}`);

  for (const [address, name] of wanted.pods ?? []) {
    const link = host.links.find((one) => one.name === name);
    if (!link) continue;
    if (!link.up) commands.push(`link set ${name} up`);
    if (wanted.gateway && link.addresses.length === 0)
      commands.push(`address replace ${wanted.gateway}/32 dev ${name}`);
    if (!routes.has(`${address}/32`)) commands.push(`route add ${address}/32 dev ${name} scope host`);
  }

  if (!nodeRoutes) return commands;
  for (const route of host.routes.filter(({ skiff }) => skiff)) {
    const stale = route.gateway
      ? rangeContains(clusterCIDR, baseAddress(route.cidr)) && !nodeRoutes.has(route.cidr)
      : route.device === device && !wanted.serviceCIDRs.includes(route.cidr);
    if (stale) commands.push(`route del ${route.cidr} ${MARKED}`);
  }
  for (const [cidr, via] of nodeRoutes) {
    if (!has(cidr, (route) => !route.skiff || route.gateway === via))
      commands.push(`route replace ${cidr} via ${via} ${MARKED}`);
  }
  return commands;
}

const hasAddress = (link: HostState['links'][number] | undefined, wanted: string): boolean =>
  link?.addresses.some(({ address }) => address === wanted) ?? false;

function planDevice(host: HostState, { device, clusterCIDR, nodeIP, gateway }: Routing): string[] {
  const link = host.links.find(({ name }) => name === device);
  const commands: string[] = [];
  if (!link) commands.push(`link add ${device} type bridge`);
  if (!link?.up) commands.push(`link set ${device} arp off up`);
  const addresses = new Set(gateway ? [gateway] : []);
  // On a host without a network the node's address is from the pod range, and no other interface has it.
  const elsewhere = host.links.some((other) => other !== link && hasAddress(other, nodeIP));
  if (rangeContains(clusterCIDR, nodeIP) && !elsewhere) addresses.add(nodeIP);
  for (const address of addresses) {
    if (!hasAddress(link, address)) commands.push(`address replace ${address}/32 dev ${device}`);
  }
  for (const { address, prefix } of link?.addresses ?? []) {
    // Addresses outside the pod range are load balancers'.
    const stale = gateway && rangeContains(clusterCIDR, address) && !addresses.has(address);
    if (stale) commands.push(`address del ${address}/${prefix} dev ${device}`);
  }
  return commands;
}

/** Runs every command, also after one has failed. */
export async function applyRouting(run: Run, commands: readonly string[]): Promise<void> {
  if (commands.length === 0) return;
  await run('ip', ['-force', '-batch', '-'], `${commands.join('\n')}\n`).catch((error: unknown) => {
    const message = messageOf(error).replace(/\nCommand failed -:(\d+)/g, (_, line) => ` (${commands[line - 1]})`);
    throw new Error(message.includes('Nexthop') ? `${message}; nodes must be on the same link` : message);
  });
}

/** Why the cluster cannot have its routes at all: another cluster or program has routed exactly its range. */
export function routingConflict(host: HostState, { device, clusterCIDR, serviceCIDRs }: Routing): string | undefined {
  const other = otherClusterLinks(host, device).find(({ addresses }) =>
    addresses.some(({ address }) => rangeContains(clusterCIDR, address)),
  );
  if (other) return `the range ${clusterCIDR} is in use on this machine by another Skiff cluster (${other.name})`;
  const taken = host.routes.find(
    (route) =>
      route.table === 'main' &&
      (route.cidr === clusterCIDR ? !route.skiff : serviceCIDRs.includes(route.cidr) && route.device !== device),
  );
  return (
    taken && `the range ${taken.cidr} is in use on this machine${taken.device ? ` (routed to ${taken.device})` : ''}`
  );
}

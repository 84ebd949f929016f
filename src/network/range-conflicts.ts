import { kernelNames } from '../dataplane/names.ts';
import { type Run, run } from '../dataplane/run.ts';
import { ConfigurationError } from '../utils/configuration-error.ts';
import { rangeContains } from '../utils/ip.ts';
import { baseAddress, type HostState, isDefaultRoute, isPodLinkName, readHostState } from './host-state.ts';

export interface UsedRange {
  readonly cidr: string;
  /** For messages: "the route to 10.0.0.0/8 on tun0". */
  readonly usedBy: string;
}

export interface ClusterRanges {
  readonly clusterCidr: string;
  readonly serviceClusterIpRange: string;
}

/** Whether two ranges share an address: then one holds the other's first. */
export function overlap(a: string, b: string): boolean {
  return rangeContains(a, baseAddress(b)) || rangeContains(b, baseAddress(a));
}

/** What the host's addresses, gateways and routes occupy, except for the cluster whose interface is `device`. */
export function usedRanges({ links, routes }: HostState, device: string): UsedRange[] {
  // A running cluster owns pod links and marked routes. Other clusters still show through their own interface.
  const running = links.some(({ name }) => name === device);
  const isOwnLink = (name?: string) => name === device || (running && isPodLinkName(name));
  const used: UsedRange[] = [];
  for (const route of routes) {
    if (route.table === 'local' || route.type === 'throw' || isOwnLink(route.device)) continue;
    if (running && route.skiff && (route.gateway || route.type === 'unreachable')) continue;
    const where = `${route.device ? ` on ${route.device}` : ''}${route.table === 'main' ? '' : ` in table ${route.table}`}`;
    const owner = route.skiff ? "another Skiff cluster's" : 'the';
    if (!isDefaultRoute(route)) used.push({ cidr: route.cidr, usedBy: `${owner} route to ${route.cidr}${where}` });
    if (route.gateway) used.push({ cidr: `${route.gateway}/32`, usedBy: `the gateway ${route.gateway}${where}` });
  }
  for (const { name, addresses } of links.filter((link) => !isOwnLink(link.name))) {
    for (const { address, prefix } of addresses) {
      used.push({ cidr: `${address}/${prefix}`, usedBy: `the address ${address}/${prefix} on ${name}` });
    }
  }
  return used;
}

export async function readUsedRanges(clusterId: string, execute: Run = run): Promise<UsedRange[]> {
  return usedRanges(await readHostState(execute), kernelNames(clusterId).device);
}

export function findConflict(cidr: string, used: readonly UsedRange[]): UsedRange | undefined {
  return used.find((range) => overlap(cidr, range.cidr));
}

const blocks = (first: number, second: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${first}.${second + i}.0.0/16`);

/**
 * For hosts that route all of 10/8: 172.16/12 from the top (Docker allocates from the bottom), then the benchmarking
 * (RFC 2544) and shared (RFC 6598) address spaces.
 */
const FALLBACKS = [...blocks(172, 20, 12).reverse(), ...blocks(198, 18, 2), ...blocks(100, 64, 32)];

/** Keeps the ranges the user chose and picks the others: the defaults where they are free. */
export function pickRanges(chosen: Partial<ClusterRanges>, used: readonly UsedRange[]): ClusterRanges {
  const pick = (flag: string, given: string | undefined, preferred: readonly string[], other?: string): string => {
    if (given !== undefined) {
      const conflict = findConflict(given, used);
      if (!conflict) return given;
      throw new ConfigurationError(
        `--${flag} ${given} overlaps ${conflict.usedBy}: choose another range, or omit the flag to get a free one`,
      );
    }
    const free = [...preferred, ...FALLBACKS].find(
      (cidr) => !findConflict(cidr, used) && !(other && overlap(cidr, other)),
    );
    if (free) return free;
    throw new ConfigurationError(
      `${preferred[0]} and every alternative overlap this host's routes: set --${flag} to a range that "ip route show table all" does not list`,
    );
  };
  const services = chosen.serviceClusterIpRange;
  const clusterCidr = pick('cluster-cidr', chosen.clusterCidr, blocks(10, 244, 10), services);
  return {
    clusterCidr,
    serviceClusterIpRange: pick('service-cluster-ip-range', services, blocks(10, 96, 16), clusterCidr),
  };
}

import { familyOfRange } from '../../lib/net/ip.ts';
import { gatewayOf, type HostState, tunnelledRanges } from '../dataplane/host-state.ts';
import type { KernelNames } from '../dataplane/names.ts';
import type { PathType } from './path-probe/check-path.ts';
import type { ProbeTarget } from './path-probe/path-prober.ts';
import { choosePaths, findChoices, type LocalNode, type PathChoice, type Peer, type PeerPath } from './peers.ts';

/** By pod CIDR. */
export interface PathPlan {
  readonly paths: ReadonlyMap<string, PeerPath>;
  readonly choices: ReadonlyMap<string, PathChoice>;
}

/** Combines what the host's routes allow with what the probes have found. No I/O. */
export class PathTable {
  /** By the peers' gateways, as of the last plan. */
  targets: ReadonlyMap<string, ProbeTarget> = new Map();
  readonly #names: KernelNames;
  readonly #isWorker: boolean;
  /** The CIDRs whose direct route does not work. A starting agent takes them from the routes that the last one left. */
  #filtered: Set<string> | undefined;

  /** A worker's only link is its machine's bridge, so it has nothing to choose. */
  constructor(names: KernelNames, isWorker: boolean) {
    this.#names = names;
    this.#isWorker = isWorker;
  }

  /** Takes effect at the next plan. */
  use(cidr: string, path: PathType): void {
    if (path === 'vxlan') this.#filtered?.add(cidr);
    else this.#filtered?.delete(cidr);
  }

  plan(host: HostState, local: LocalNode, peers: readonly Peer[]): PathPlan {
    const { tunnel, nodeBridge } = this.#names;
    const paths = choosePaths(host, local, peers);
    const choices = findChoices(host, { ...local, nodeBridge }, this.#isWorker ? [] : peers, paths);
    this.#filtered ??= new Set(tunnelledRanges(host, tunnel));
    for (const cidr of this.#filtered) {
      const choice = choices.get(cidr);
      if (choice) paths.set(cidr, { type: 'vxlan', remote: choice.remote });
      else if (paths.get(cidr)?.type !== 'unreachable') this.#filtered.delete(cidr);
    }
    const targets = new Map<string, ProbeTarget>();
    for (const { podCIDRs } of peers) {
      const tunnelled = podCIDRs.filter((cidr) => choices.has(cidr) || paths.get(cidr)?.type === 'vxlan');
      // firewalld's reverse path filter drops IPv6 from a tunnel that is not in use.
      const ipv4 = tunnelled.find((cidr) => familyOfRange(cidr) === 'IPv4');
      for (const cidr of podCIDRs.filter((one) => paths.has(one))) {
        const path = paths.get(cidr)?.type === 'vxlan' ? 'vxlan' : 'direct';
        targets.set(gatewayOf(cidr), {
          cidr,
          path,
          link: choices.get(cidr)?.link,
          tunnelGateway: gatewayOf(ipv4 ?? cidr),
        });
      }
    }
    this.targets = targets;
    return { paths, choices };
  }
}

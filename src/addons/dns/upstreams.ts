import { randomBytes } from 'node:crypto';
import { deepEqual } from '../../kube/schema/json/equal.ts';
import type { Upstream } from '../../lib/net/resolv-conf.ts';
import { exchangeTcp } from '../../node/dataplane/dns-exchange.ts';
import { AnswerCache } from './cache.ts';
import { type Forwarded, Forwarder, type ForwarderOptions } from './forwarder.ts';
import type { Query } from './protocol/wire.ts';
import { makeQuery } from './resolver.ts';
import type { DnsConfig } from './rules/config.ts';
import { longestZone } from './rules/names.ts';
import type { CustomConfig, Forward } from './rules/server-block.ts';

export interface UpstreamsOptions extends Omit<ForwarderOptions, 'upstreams'> {
  readonly clusterDomain: string;
  /** Whether an address leads to cluster DNS itself. */
  readonly isSelf: (upstream: Upstream) => boolean;
}

/** Sends each query to the name servers of its forward line, of its longest stub domain, or else to the default ones. */
export class Upstreams {
  readonly #options: UpstreamsOptions;
  /** Shared by all domains, so that one size limit covers them. */
  readonly #cache: AnswerCache;
  readonly #default: Forwarder;
  #defaultServers: readonly Upstream[] | undefined;
  #stubs = new Map<string, Forwarder>();
  #forwards = new Map<Forward, Forwarder>();
  #forwardCount = 0;
  /** Default servers by the label of the loop probe that was sent to them. */
  readonly #probes = new Map<string, Upstream>();

  constructor(options: UpstreamsOptions) {
    this.#cache = new AnswerCache(options.clock);
    this.#options = { ...options, cache: this.#cache };
    this.#default = new Forwarder({ ...this.#options, upstreams: [] });
  }

  resolve(query: Query, forward?: Forward): Promise<Forwarded> {
    const own = forward && this.#forwards.get(forward);
    return (own ?? longestZone(this.#stubs, query.labels)?.value ?? this.#default).resolve(query);
  }

  setForwards({ defaultBlock, blocks }: CustomConfig): void {
    const all = new Set([defaultBlock, ...blocks.values()].flatMap(({ forwards }) => forwards));
    this.#forwards = new Map();
    for (const forward of all) {
      const { to, isTcp, cacheSeconds } = forward;
      if (typeof to === 'string') continue;
      const own = { cacheSeconds, cachePrefix: String(this.#forwardCount++), ...(isTcp && { udp: exchangeTcp }) };
      const upstreams = to.filter((server) => !this.#options.isSelf(server));
      this.#forwards.set(forward, new Forwarder({ ...this.#options, ...own, upstreams }));
    }
  }

  setStubDomains(domains: DnsConfig['stubDomains']): void {
    const { isSelf } = this.#options;
    this.#cache.clear();
    const forwarder = (servers: readonly Upstream[]) =>
      new Forwarder({ ...this.#options, upstreams: servers.filter((server) => !isSelf(server)) });
    this.#stubs = new Map([...domains].map(([domain, servers]) => [domain, forwarder(servers)]));
  }

  setDefault(servers: readonly Upstream[]): void {
    if (deepEqual(servers, this.#defaultServers)) return;
    this.#defaultServers = servers;
    const { isSelf, clusterDomain, log } = this.#options;
    const upstreams = servers.filter((server) => !isSelf(server));
    if (upstreams.length === 0) log.warn('no upstream resolvers: names outside the cluster will not resolve');
    else log.info({ upstreams: upstreams.map(({ address }) => address) }, 'using upstream resolvers');
    this.#default.setUpstreams(upstreams);
    // An upstream that sends this unique query back to us forms a forwarding loop.
    for (const upstream of upstreams) {
      const label = `loop-${randomBytes(8).toString('hex')}`;
      this.#probes.set(label, upstream);
      const query = makeQuery([label, ...clusterDomain.split('.')]);
      void this.#default.probe(upstream, query).finally(() => this.#probes.delete(label));
    }
  }

  /** Call with the first label of every unknown name in the cluster domain. */
  readonly noteUnknownName = (label: string): void => {
    const upstream = this.#probes.get(label);
    if (!upstream) return;
    this.#probes.delete(label);
    this.#default.exclude(upstream);
    this.#options.log.error(
      { upstream },
      'forwarding loop: this resolver sends queries back to cluster DNS and is not used',
    );
  };

  stop(): void {
    for (const forwarder of [this.#default, ...this.#stubs.values(), ...this.#forwards.values()]) forwarder.stop();
  }
}

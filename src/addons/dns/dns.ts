import { randomBytes } from 'node:crypto';
import { services } from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';
import type { Clock, Timer } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';
import { Registry } from '../../lib/metrics.ts';
import { familiesOf } from '../../lib/net/ip.ts';
import { followResolvConf, type Upstream } from '../../lib/net/resolv-conf.ts';
import type { DnsClient } from '../../node/dataplane/dns-clients.ts';
import type { Exchange } from '../../node/dataplane/dns-exchange.ts';
import { type Listener, listen } from '../../node/dataplane/dns-listener.ts';
import type { SocketPair } from '../../node/dataplane/socket-handover.ts';
import { DnsMetrics } from './metrics.ts';
import { PodListeners } from './pod-listeners.ts';
import { Resolver } from './resolver.ts';
import { type DnsConfig, emptyConfig } from './rules/config.ts';
import { type CustomConfig, noCustomConfig } from './rules/server-block.ts';
import { Upstreams } from './upstreams.ts';
import { ClusterZone } from './zone.ts';

export interface DnsOptions {
  readonly informers: InformerFactory;
  /** "cluster.local" */
  readonly clusterDomain: string;
  /** See `ZoneOptions`. */
  readonly formerDomains?: readonly string[];
  /** Listen addresses, each for UDP and TCP. Port 0 picks a free port. */
  readonly bind: readonly { readonly address: string; readonly port: number; readonly inherited?: SocketPair }[];
  /** Applies from the first query on. */
  readonly config?: () => readonly [DnsConfig, CustomConfig];
  /** Upstream resolvers. Default: the name servers in `resolvConf`, reloaded when it changes. */
  readonly upstreams?: readonly Upstream[];
  /** Default /etc/resolv.conf. */
  readonly resolvConf?: string;
  /** Addresses of the kube-dns service: the zone's name server, and never an upstream. */
  readonly serviceIPs?: readonly string[];
  /** The cluster's CIDRs. Reverse lookups in them are not forwarded. */
  readonly ranges?: readonly string[];
  /** The pod at a source address, if it has DOCKER_DNS_ANNOTATION. */
  readonly clientAt?: (address: string) => DnsClient | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: Registry;
  readonly udp?: Exchange;
  readonly tcp?: Exchange;
  /** In [0, 1); unpredictable by default. */
  readonly random?: () => number;
}

export interface DnsServer {
  /** The bound addresses, in the order of `bind`. */
  readonly addresses: readonly { readonly address: string; readonly port: number }[];
  configure(config: DnsConfig, custom?: CustomConfig): void;
  /** Listens on port 53 in these network namespaces too, and no longer in others. Calls must not overlap. */
  listenInPods(namespaceFiles: readonly string[]): Promise<void>;
  /** See `Listener.close`. */
  stop(successor?: SocketPair): Promise<void>;
}

/** Query IDs must be unpredictable. */
function unpredictable(): number {
  return randomBytes(4).readUInt32BE(0) / 2 ** 32;
}

/**
 * Starts the node's DNS server, which answers cluster names from informers and forwards the rest. Waits for Services to
 * sync, since an empty zone would return NXDOMAIN for existing names. Rejects if an address cannot be bound.
 */
export async function startDns(options: DnsOptions): Promise<DnsServer> {
  const { log, clock, informers } = options;
  const random = options.random ?? unpredictable;
  const zoneOptions = {
    services: informers.informer(services),
    slices: informers.informer(endpointslices),
    clusterDomain: options.clusterDomain,
    ranges: options.ranges ?? [],
    serverIPs: options.serviceIPs ?? [],
    // Only shuffles records.
    random: options.random ?? Math.random,
  };
  const zones = [
    new ClusterZone({ ...zoneOptions, formerDomains: options.formerDomains }),
    new ClusterZone({ ...zoneOptions, clusterDomain: 'clusterset.local', imports: true }),
  ] as const;
  const zone: Pick<ClusterZone, 'answer'> = {
    answer: (labels, type, client) => zones[0].answer(labels, type, client) ?? zones[1].answer(labels, type),
  };
  const listeners: Listener[] = [];
  const isSelf = (upstream: Upstream) =>
    options.serviceIPs?.includes(upstream.address) ||
    listeners.some(({ address, port }) => address === upstream.address && port === upstream.port);
  const upstreams = new Upstreams({ ...options, random, isSelf });
  const resolver = new Resolver(zone, upstreams, log, upstreams.noteUnknownName);
  resolver.clientAt = options.clientAt;
  const metrics = new DnsMetrics(options.metrics ?? new Registry());
  const respond: Resolver['respond'] = (message, transport, source) =>
    metrics.count(resolver.respond(message, transport, source));
  const pods = new PodListeners({ respond }, familiesOf(options.ranges ?? []), log);
  let following: Timer | undefined;
  const stop = async (successor?: SocketPair) => {
    await Promise.all([...listeners, pods].map((listener) => listener.close(successor)));
    following?.stop();
    upstreams.stop();
    for (const one of zones) one.close();
  };
  try {
    await Promise.all([informers.informer(services).hasSynced, informers.informer(endpointslices).hasSynced]);
    for (const { address, port, inherited } of options.bind)
      listeners.push(await listen({ respond }, address, port, log, inherited));
  } catch (error) {
    await stop();
    throw error;
  }
  const configure = (config: DnsConfig, custom = noCustomConfig) => {
    const { stubDomains, upstreamNameservers } = config;
    resolver.configure(options.clusterDomain, config, custom);
    upstreams.setForwards(custom);
    upstreams.setStubDomains(stubDomains);
    following?.stop();
    const fixed = upstreamNameservers.length > 0 ? upstreamNameservers : options.upstreams;
    if (fixed) upstreams.setDefault(fixed);
    else
      following = followResolvConf(options.resolvConf ?? '/etc/resolv.conf', clock, (all) => upstreams.setDefault(all));
  };
  const [config, custom] = options.config?.() ?? [emptyConfig];
  configure(config, custom);
  const addresses = listeners.map(({ address, port }) => ({ address, port }));
  return { addresses, configure, listenInPods: (files) => pods.set(files), stop };
}

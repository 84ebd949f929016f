import { readFile } from 'node:fs/promises';
import type { NodeAddonContext } from '../../kube/component-base/addon.ts';
import type { Running } from '../../kube/component-base/component.ts';
import { dnsServiceIP, NODE_DNS_PORT } from '../../kube/component-base/service-addresses.ts';
import { untilAborted } from '../../lib/async/until-aborted.ts';
import { isErrno } from '../../lib/errors/errno.ts';
import { HOST_NAMES, hostGatewayIn } from '../../lib/net/host-gateway.ts';
import { formerDomains, recordDomain } from '../../node/dataplane/cluster-domains.ts';
import { dnsClientReader } from '../../node/dataplane/dns-clients.ts';
import { addressOfPair, offeredSockets, type SocketPair } from '../../node/dataplane/socket-handover.ts';
import { CUSTOM_CONFIG_MAP, DNS_CONFIG_MAP, watchConfigMap } from './config-map.ts';
import { type ParsedCustom, parseCustom } from './corefile/custom.ts';
import { type DnsOptions, type DnsServer, startDns } from './dns.ts';
import { type DnsConfig, emptyConfig, parseDnsConfig } from './rules/config.ts';
import { type CustomConfig, noCustomConfig } from './rules/server-block.ts';

/** A server of an earlier release does not let nodes read coredns-custom. */
const CUSTOM_SYNC_MS = 2000;

type DnsContext = Omit<NodeAddonContext, 'client' | 'nodeName' | 'clusterId' | 'logFile' | 'reservePorts'>;

export async function startNodeDns(context: DnsContext): Promise<Running> {
  const {
    informers,
    clock,
    log,
    resolvConf,
    serviceClusterIpRange,
    clusterCidr,
    clusterDomain,
    metrics,
    setDnsServer,
  } = context;
  const serviceIP = dnsServiceIP(serviceClusterIpRange);
  const serviceIPs = [serviceIP];
  const ranges = `${serviceClusterIpRange},${clusterCidr}`.split(',');
  const clientAt = dnsClientReader(context.runDir);
  recordDomain(context.runDir, clusterDomain);
  const domains = { clusterDomain, formerDomains: formerDomains(context.runDir, clusterDomain) };
  const server: NodeDns = new NodeDns(
    { informers, clock, log, resolvConf, ...domains, serviceIPs, ranges, metrics, clientAt },
    { offered: () => offeredSockets(context.runDir), configSynced },
  );
  // Only a node in a container has such an entry.
  const gateway = hostGatewayIn(await readFile('/etc/hosts', 'utf8').catch(() => ''));
  const machineHosts = gateway ? HOST_NAMES.map((name) => [name, [gateway]] as const) : [];
  const configure = (config: DnsConfig) =>
    server.configure({ ...config, hosts: new Map([...machineHosts, ...config.hosts]) }, server.custom);
  configure(emptyConfig);
  const configMap = watchConfigMap(informers, DNS_CONFIG_MAP, (map) => {
    const { config, problems } = parseDnsConfig(map?.data ?? {}, clusterDomain, server.config);
    if (problems.length > 0) log.warn({ problems }, 'invalid DNS configuration');
    configure(config);
  });
  let custom: ParsedCustom | undefined;
  const customMap = watchConfigMap(informers, CUSTOM_CONFIG_MAP, (map) => {
    custom = parseCustom(map?.data ?? {}, { clusterDomain, serviceIP }, custom);
    const [first] = custom.problems;
    if (first) log.warn({ first, count: custom.problems.length }, `parts of ${CUSTOM_CONFIG_MAP} are not honoured`);
    server.configure(server.config, custom.config);
  });
  async function configSynced(): Promise<void> {
    await configMap.hasSynced;
    await untilAborted(customMap.hasSynced, AbortSignal.timeout(CUSTOM_SYNC_MS)).catch(() => {});
  }
  await setDnsServer(server);
  return server;
}

/** During an upgrade, `skiff up` holds the sockets from before the old agent stops until the new one serves. */
interface Handover {
  offered(): SocketPair | undefined;
  configSynced(): Promise<void>;
}

/** The node's DNS server, which moves when the node gets another pod range. */
class NodeDns {
  config = emptyConfig;
  custom = noCustomConfig;
  readonly #options: Omit<DnsOptions, 'bind'>;
  readonly #handover: Handover;
  #server: DnsServer | undefined;
  /** It outlasts `stop`: the sockets pass to the next agent, and the node's rules must go on leading to them. */
  #bound: DnsServer['addresses'][number] | undefined;
  #podNetworks: readonly string[] = [];
  #podsSynced = Promise.resolve();
  #stopped = false;

  constructor(options: Omit<DnsOptions, 'bind'>, handover: Handover) {
    this.#options = options;
    this.#handover = handover;
  }

  configure(config: DnsConfig, custom: CustomConfig): void {
    this.config = config;
    this.custom = custom;
    this.#server?.configure(config, custom);
  }

  /** Returns where the server listens. Calls must not overlap. */
  async listenOn(address: string): Promise<DnsServer['addresses'][number] | undefined> {
    if (this.#stopped) return this.#bound;
    if (this.#server?.addresses[0]?.address !== address) await this.#close();
    if (this.#server) return this.#bound;
    this.#server =
      (await this.#takeOver(address)) ??
      (await this.#start({ address, port: NODE_DNS_PORT }).catch((error: unknown) => {
        if (!isErrno(error, 'EADDRINUSE')) throw error;
        return this.#start({ address, port: 0 });
      }));
    this.#bound = this.#server.addresses[0];
    if (this.#stopped) await this.#close();
    // The next call of listenInPods reports a failure.
    await this.listenInPods(this.#podNetworks).catch(() => {});
    return this.#bound;
  }

  listenInPods(namespaceFiles: readonly string[]): Promise<void> {
    this.#podNetworks = namespaceFiles;
    const sync = () => this.#server?.listenInPods(this.#podNetworks);
    this.#podsSynced = this.#podsSynced.then(sync, sync);
    return this.#podsSynced;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#close();
  }

  #start(bind: DnsOptions['bind'][number]): Promise<DnsServer> {
    return startDns({ ...this.#options, bind: [bind], config: () => [this.config, this.custom] });
  }

  async #takeOver(address: string): Promise<DnsServer | undefined> {
    const inherited = this.#handover.offered();
    try {
      if (!inherited || addressOfPair(inherited) !== address) return undefined;
      // Queries are arriving, and those for a stub domain must not go to the default upstreams.
      await this.#handover.configSynced();
      return await this.#start({ address, port: 0, inherited });
    } catch (error) {
      this.#options.log.warn({ err: error }, 'cannot take over the DNS sockets, opening new ones');
      return undefined;
    }
  }

  async #close(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    await server?.stop(this.#handover.offered());
  }
}

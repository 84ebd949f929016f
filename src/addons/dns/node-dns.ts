import type { NodeAddonContext } from '../../component-base/addon.ts';
import type { Running } from '../../component-base/component.ts';
import { dnsServiceIP, NODE_DNS_PORT } from '../../component-base/service-addresses.ts';
import { isErrno } from '../../utils/errors/errno.ts';
import { type DnsConfig, emptyConfig, parseDnsConfig } from './config.ts';
import { watchDnsConfigMap } from './config-map.ts';
import { type DnsOptions, type DnsServer, startDns } from './dns.ts';

export async function startNodeDns(context: NodeAddonContext): Promise<Running> {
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
  const serviceIPs = [dnsServiceIP(serviceClusterIpRange)];
  const ranges = `${serviceClusterIpRange},${clusterCidr}`.split(',');
  const server = new NodeDns({ informers, clock, log, resolvConf, clusterDomain, serviceIPs, ranges, metrics });
  watchDnsConfigMap(informers, (map) => {
    const { config, problems } = parseDnsConfig(map?.data ?? {}, clusterDomain, server.config);
    if (problems.length > 0) log.warn({ problems }, 'invalid DNS configuration');
    server.configure(config);
  });
  await setDnsServer(server);
  return server;
}

/** The node's DNS server, which moves when the node gets another pod range. */
class NodeDns {
  config = emptyConfig;
  readonly #options: Omit<DnsOptions, 'bind'>;
  #server: DnsServer | undefined;
  #stopped = false;

  constructor(options: Omit<DnsOptions, 'bind'>) {
    this.#options = options;
  }

  configure(config: DnsConfig): void {
    this.config = config;
    this.#server?.configure(config);
  }

  /** Returns where the server listens. Calls must not overlap. */
  async listenOn(address: string): Promise<DnsServer['addresses'][number] | undefined> {
    if (this.#stopped) return undefined;
    if (this.#server?.addresses[0]?.address !== address) await this.#close();
    const start = (port: number) => startDns({ ...this.#options, bind: [{ address, port }] });
    if (!this.#server) {
      this.#server = await start(NODE_DNS_PORT).catch((error: unknown) => {
        if (!isErrno(error, 'EADDRINUSE')) throw error;
        return start(0);
      });
      this.#server.configure(this.config);
    }
    if (this.#stopped) await this.#close();
    return this.#server?.addresses[0];
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#close();
  }

  async #close(): Promise<void> {
    await this.#server?.stop();
    this.#server = undefined;
  }
}

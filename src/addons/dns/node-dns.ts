import { isErrno } from '../../utils/errno.ts';
import { type DnsOptions, type DnsServer, startDns } from './dns.ts';

/**
 * Not 53: a dnsmasq or BIND on the wildcard address would block it, or fail to start later. The proxy translates. A
 * fixed port keeps the rules valid while the agent restarts.
 */
const PREFERRED_PORT = 10053;

/** The node's DNS server, which moves when the node gets another pod range. */
export class NodeDns {
  readonly #options: Omit<DnsOptions, 'bind'>;
  #server: DnsServer | undefined;

  constructor(options: Omit<DnsOptions, 'bind'>) {
    this.#options = options;
  }

  /** Returns where the server listens. Calls must not overlap. */
  async listenOn(address: string): Promise<DnsServer['addresses'][number] | undefined> {
    if (this.#server?.addresses[0]?.address !== address) await this.stop();
    const start = (port: number) => startDns({ ...this.#options, bind: [{ address, port }] });
    this.#server ??= await start(PREFERRED_PORT).catch((error: unknown) => {
      if (!isErrno(error, 'EADDRINUSE')) throw error;
      return start(0);
    });
    return this.#server.addresses[0];
  }

  async stop(): Promise<void> {
    await this.#server?.stop();
    this.#server = undefined;
  }
}

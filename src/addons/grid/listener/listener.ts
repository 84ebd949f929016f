import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { isIP, type Socket } from 'node:net';
import { hostname } from 'node:os';
import { createSecureContext, type SecureContext } from 'node:tls';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { ConnectionCount } from '../../../lib/net/connection-count.ts';
import { joinHostPort, rangesContain } from '../../../lib/net/ip.ts';
import { NAMESPACE, SETTINGS_CONFIG_MAP } from '../api/names.ts';
import type { Addresses } from '../project/endpoints.ts';
import type { Keys } from '../storage/keys.ts';
import { issueServing, issueSystemTrust, RENEW_MS } from './certificates.ts';
import { hostOf, type Settings } from './settings.ts';

const IDLE_MS = 60_000;
const LIMITS = { maxHeaderSize: 8192, headersTimeout: 20_000, requestTimeout: 6 * 3_600_000 };
const CONNECTIONS = { connections: 4096, connectionsPerAddress: 512 };

const isAddress = (name: string) => isIP(name) !== 0;

/** A server on one address, and its connections. */
class Port {
  readonly #server: Server | SecureServer;
  readonly #sockets = new Set<Socket>();
  #address = '';

  constructor(server: Server | SecureServer) {
    this.#server = server;
    server.setTimeout(IDLE_MS);
    const count = new ConnectionCount(CONNECTIONS);
    server.on('connection', (socket: Socket) => {
      if (!count.admit(socket)) return void socket.destroy();
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
    });
  }

  get number(): number {
    const address = this.#server.address();
    return typeof address === 'object' && address ? address.port : 0;
  }

  /** `key` names the setting in errors. */
  async listen(host: string, port: number, key: string): Promise<void> {
    const address = joinHostPort(host, port);
    if (address === this.#address) return;
    await this.close();
    await once(this.#server.listen({ port, host: host || undefined }), 'listening').catch((error: unknown) => {
      throw new Error(`${messageOf(error)}; set another ${key} in the ConfigMap ${NAMESPACE}/${SETTINGS_CONFIG_MAP}`);
    });
    this.#address = address;
  }

  async close(): Promise<void> {
    this.#address = '';
    if (!this.#server.listening) return;
    const closed = once(this.#server.close(), 'close');
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}

/** Serves HTTPS on the bind address, and plain HTTP on loopback only. */
export class Listener implements Addresses {
  /** Why the current settings are not in effect. */
  problem: string | undefined;
  readonly #keys: Keys;
  readonly #tls: SecureServer;
  readonly #secure: Port;
  readonly #loopback: Port;
  #settings: Settings | undefined;
  #address = '';
  #custom: { readonly host: string; readonly context: SecureContext } | undefined;
  /** A certificate for each DNS name, since one name outside a CA's constraints invalidates a whole certificate. */
  #byName = new Map<string, SecureContext>();
  #issued: { readonly names: readonly string[]; readonly at: number } = { names: [], at: 0 };

  constructor(keys: Keys, handle: RequestListener) {
    this.#keys = keys;
    this.#tls = createSecureServer(
      {
        ...LIMITS,
        handshakeTimeout: 10_000,
        SNICallback: (name, use) =>
          use(
            null,
            name.toLowerCase() === this.#custom?.host ? this.#custom.context : this.#byName.get(name.toLowerCase()),
          ),
      },
      handle,
    );
    this.#secure = new Port(this.#tls);
    this.#loopback = new Port(createServer(LIMITS, handle));
  }

  /** Applies the settings, and renews the certificate when it ages or `advertised`, the server's address, changes. */
  async configure(settings: Settings, advertised: string, now: number): Promise<void> {
    const { bindAddress, url, certificate } = settings;
    const address = ['', '0.0.0.0', '::'].includes(bindAddress) ? advertised : bindAddress;
    const names = [...new Set([address, 'localhost', '127.0.0.1', hostname(), url ? hostOf(url) : address])];
    if (names.join() !== this.#issued.names.join() || Math.abs(now - this.#issued.at) > RENEW_MS) {
      const issue = (some: readonly string[]) => issueServing(this.#keys, some, now);
      this.#tls.setSecureContext(issue(names.filter(isAddress)));
      const dnsNames = names.filter((name) => !isAddress(name));
      this.#byName = new Map(dnsNames.map((name) => [name.toLowerCase(), createSecureContext(issue([name]))]));
      this.#issued = { names, at: now };
    }
    this.#custom = url && certificate ? { host: hostOf(url), context: createSecureContext(certificate) } : undefined;
    await this.#secure.listen(bindAddress, settings.port, 'port');
    await this.#loopback.listen('127.0.0.1', settings.loopbackPort, 'loopback-port');
    this.#settings = settings;
    this.#address = address;
  }

  forVolunteers(): ReturnType<Addresses['forVolunteers']> {
    const url = this.#current().url ?? this.#ownUrl;
    const urls = { url, loopbackUrl: `http://127.0.0.1:${this.#loopback.number}/` };
    if (this.#custom) return urls;
    const { names, at } = this.#issued;
    const served = isAddress(hostOf(url)) ? names.filter(isAddress) : [hostOf(url)];
    const systemTrust = issueSystemTrust(this.#keys, served, at);
    return { ...urls, certificateAuthority: this.#keys.caCertificate, systemTrust };
  }

  forPods(): ReturnType<Addresses['forPods']> {
    this.#current();
    if (rangesContain(['127.0.0.0/8', '::1/128'], this.#address))
      throw errors.badRequest(
        `pods cannot reach ${this.#address}; change bind-address in the ConfigMap ${SETTINGS_CONFIG_MAP}`,
      );
    return { url: this.#ownUrl, certificateAuthority: this.#keys.caCertificate };
  }

  async stop(): Promise<void> {
    await Promise.all([this.#secure.close(), this.#loopback.close()]);
  }

  get #ownUrl(): string {
    return `https://${joinHostPort(this.#address, this.#secure.number)}/`;
  }

  #current(): Settings {
    if (this.problem || !this.#settings) throw errors.serviceUnavailable(this.problem ?? 'the grid is starting');
    return this.#settings;
  }
}

import type { Agent } from 'node:http';
import type http2 from 'node:http2';
import type { Clock } from '../../../lib/async/clock.ts';
import { hedge, within } from '../../../lib/async/hedge.ts';
import { API_SERVER_NAME, type ClientConfig } from './config.ts';
import { Connection, NoHttp2Error, type RequestStream } from './connection.ts';

const PROBE_INTERVAL_MS = 2_000;
const PROBE_TIMEOUT_MS = 2_000;
/** A server that was only stalled answers the old connection about when it accepts the new one. */
const GRACE_MS = 500;
/** A connection that stays silent this long is dropped even without a replacement. */
const IDLE_TIMEOUT_MS = 15_000;
/** New SYNs every two seconds find a healed network sooner than the kernel's backoff does. */
const DIAL = { staggerMs: 300, repeatMs: 2_000, timeoutMs: 13_000 };
/** How long a ready server is waited for before an unready one is used. */
const UNREADY_DELAY_MS = 1_500;

/** A connection was dropped because it failed its health check. */
export class ConnectionLostError extends Error {
  override name = 'ConnectionLostError';
}

/**
 * A client's connections: one as a rule, more when many watches are open or the certificates change. A connection that
 * fails its health check is dropped once another one works, so that a slow server does not lose its clients.
 * Through a proxy, or to a server without HTTP/2, each open request has an HTTP/1.1 connection instead.
 */
export class ConnectionPool {
  readonly #config: ClientConfig;
  readonly #clock: Clock;
  readonly #fallbackServers: () => readonly string[];
  readonly #timing: typeof DIAL;
  /** The value is the time of the last received data. */
  readonly #connections = new Map<Connection, number>();
  readonly #closed = new AbortController();
  #preferred: string;
  #dialing: Promise<Connection> | undefined;
  #monitoring = false;
  #lacksHttp2 = false;
  #http1: { readonly config: ClientConfig; readonly agent: Agent } | undefined;

  constructor(
    config: ClientConfig,
    clock: Clock,
    fallbackServers: () => readonly string[] = () => [],
    dialTimeoutMs = DIAL.timeoutMs,
  ) {
    this.#config = config;
    this.#clock = clock;
    this.#fallbackServers = fallbackServers;
    this.#preferred = config.server;
    // The number of attempts stays the same, since each costs a slow server a handshake.
    this.#timing = { ...DIAL, repeatMs: (DIAL.repeatMs * dialTimeoutMs) / DIAL.timeoutMs, timeoutMs: dialTimeoutMs };
  }

  /** Opens a stream. Throws when no connection can be made; the stream's 'error' reports later failures. */
  async request(headers: http2.OutgoingHttpHeaders, endStream: boolean): Promise<RequestStream> {
    if (this.#config.proxyUrl || this.#lacksHttp2) return this.#requestHttp1(headers, endStream);
    try {
      return (this.#find() ?? (await this.#connect())).request(headers, endStream);
    } catch (error) {
      if (!(error instanceof NoHttp2Error)) throw error;
      this.#lacksHttp2 = true;
      return this.#requestHttp1(headers, endStream);
    }
  }

  async #requestHttp1(headers: http2.OutgoingHttpHeaders, endStream: boolean): Promise<RequestStream> {
    const { Http1Stream, serverAgent } = await import('./http1.ts');
    this.#closed.signal.throwIfAborted();
    const config = { ...this.#config };
    if (!this.#http1 || this.#http1.config.ca !== config.ca || this.#http1.config.cert !== config.cert) {
      this.#http1?.agent.destroy();
      this.#http1 = { config, agent: serverAgent(config) };
    }
    const stream = new Http1Stream(config.server, this.#http1.agent, headers).once('error', () => {
      // The next request tries every server and protocol again.
      this.#lacksHttp2 = false;
    });
    return endStream ? stream.end() : stream;
  }

  close(): void {
    this.#closed.abort(new Error('the client is closed'));
    this.#http1?.agent.destroy();
    for (const connection of this.#connections.keys()) connection.destroy();
  }

  #find(): Connection | undefined {
    const { ca, cert } = this.#config;
    for (const connection of this.#connections.keys()) {
      if (connection.config.ca !== ca || connection.config.cert !== cert) connection.drain();
      if (connection.acceptsRequests) return connection;
    }
    return undefined;
  }

  #connect(): Promise<Connection> {
    this.#dialing ??= this.#dial(this.#servers(), { acceptUnready: true })
      .then((connection) => this.#add(connection))
      .finally(() => {
        this.#dialing = undefined;
      });
    return this.#dialing;
  }

  /** The one used last comes first. Credentials never go to a fallback server whose certificate is not verified. */
  #servers(): string[] {
    const { server, insecureSkipTlsVerify } = this.#config;
    return [...new Set([this.#preferred, server, ...(insecureSkipTlsVerify ? [] : this.#fallbackServers())])];
  }

  #dial(servers: readonly string[], { acceptUnready }: { readonly acceptUnready: boolean }): Promise<Connection> {
    const open = async (server: string, signal: AbortSignal) => {
      const fallback = server !== this.#config.server && { server, serverName: API_SERVER_NAME };
      const connection = new Connection({ ...this.#config, ...fallback });
      signal.addEventListener('abort', () => connection.destroy());
      await connection.connected;
      return connection;
    };
    const attempt = async (server: string, signal: AbortSignal) => {
      let connection = await open(server, signal);
      const isReady = servers.length === 1 || (await connection.ready());
      // The probe has no token, and a server closes the connection after a request that is not authenticated.
      if (!connection.acceptsRequests) connection = await open(server, signal);
      if (isReady) return connection;
      if (acceptUnready) await this.#clock.sleep(UNREADY_DELAY_MS, signal);
      if (!acceptUnready || connection.closed) throw new Error(`${server} is not ready`);
      return connection;
    };
    return hedge(servers, attempt, { ...this.#timing, clock: this.#clock, signal: this.#closed.signal });
  }

  #add(connection: Connection): Connection {
    this.#connections.set(connection, this.#clock.now());
    this.#preferred = connection.config.server;
    connection.unref();
    if (!this.#monitoring) void this.#monitor();
    return connection;
  }

  async #monitor(): Promise<void> {
    this.#monitoring = true;
    while (this.#connections.size > 0) {
      await this.#clock.sleep(PROBE_INTERVAL_MS);
      for (const connection of this.#connections.keys()) if (connection.closed) this.#connections.delete(connection);
      await this.#checkHealth();
    }
    this.#monitoring = false;
  }

  async #checkHealth(): Promise<void> {
    const servers = this.#servers();
    // With a choice of servers, one that answers but has lost etcd is worth leaving too. Asking would cost a
    // client with a token its connection.
    const canFailOver = servers.length > 1 && !this.#config.token;
    const probes = [...this.#connections.keys()].map((connection) => new Probe(connection, canFailOver));
    const suspects = () => probes.filter((probe) => probe.failing).map(({ connection }) => connection);
    const finished = Promise.all(probes.map((probe) => probe.finished));
    await within(this.#clock, PROBE_TIMEOUT_MS, finished);
    for (const connection of suspects()) if (connection.idle) connection.destroy();

    let replacement: Connection | undefined;
    if (suspects().length > 0) {
      const othersFirst = [...servers.slice(1), ...servers.slice(0, 1)];
      replacement = await this.#dial(othersFirst, { acceptUnready: false }).catch(() => undefined);
      await this.#clock.sleep(GRACE_MS);
    }
    const now = this.#clock.now();
    for (const { connection, responded } of probes) if (responded) this.#connections.set(connection, now);
    const isSilent = (connection: Connection) => now - (this.#connections.get(connection) ?? now) >= IDLE_TIMEOUT_MS;
    const lost = replacement ? suspects() : suspects().filter(isSilent);
    if (replacement && lost.length > 0) this.#add(replacement);
    else replacement?.destroy();
    for (const connection of lost) {
      connection.destroy(new ConnectionLostError(`${connection.config.server} failed its health check`));
    }
  }
}

/** One health check of a connection. A late answer still counts. */
class Probe {
  readonly connection: Connection;
  readonly finished: Promise<void>;
  readonly #bytesBefore: number;
  readonly #needsReadiness: boolean;
  #passed = false;

  constructor(connection: Connection, needsReadiness: boolean) {
    this.connection = connection;
    this.#bytesBefore = connection.bytesRead;
    this.#needsReadiness = needsReadiness;
    this.finished = (needsReadiness ? connection.ready() : connection.ping()).then((passed) => {
      this.#passed = passed;
    });
  }

  /** Any received bytes count, because the reply may be queued behind a large response. */
  get responded(): boolean {
    return this.#passed || this.connection.bytesRead > this.#bytesBefore;
  }

  get failing(): boolean {
    return !this.connection.closed && !(this.#needsReadiness ? this.#passed : this.responded);
  }
}

import http2 from 'node:http2';
import net from 'node:net';
import type { Duplex } from 'node:stream';
import tls from 'node:tls';
import { defaultTrust } from '../../../lib/net/proxy/trust.ts';
import { addressOf } from '../../../lib/net/proxy/variables.ts';
import type { ClientConfig } from './config.ts';

/** Watches hold their streams open, so a connection counts as full well before the usual limit of 250 streams. */
const MAX_STREAMS = 200;
/** With the default windows of 64 kB, a large list or a busy watch would wait for a round trip after every few objects. */
const WINDOW_BYTES = 16 << 20;
const STREAM_WINDOW_BYTES = 4 << 20;
/** Node counts unsent request bodies, and fails new streams above this. Its default of 10 is four large objects. */
const MAX_SESSION_MEGABYTES = 1024;

/** What the client uses of an HTTP/2 stream. It emits 'response' with the headers. */
export type RequestStream = Duplex & Pick<http2.ClientHttp2Stream, 'rstCode' | 'aborted' | 'close'>;

export class NoHttp2Error extends Error {
  override name = 'NoHttp2Error';
}

/** One HTTP/2 connection to an API server. It keeps the process alive only while it has open requests. */
export class Connection {
  /** A snapshot: the client's configuration may get new certificates later. */
  readonly config: ClientConfig;
  readonly connected: Promise<void>;
  readonly #socket: net.Socket;
  readonly #session: http2.ClientHttp2Session;
  readonly #pathPrefix: string;
  #streams = 0;
  #draining = false;

  constructor(config: ClientConfig) {
    this.config = config;
    const url = new URL(config.server);
    this.#pathPrefix = url.pathname.replace(/\/$/, '');
    this.#socket = openSocket(url, config);
    const session = http2.connect(url, {
      createConnection: () => this.#socket,
      maxSessionMemory: MAX_SESSION_MEGABYTES,
      settings: { initialWindowSize: STREAM_WINDOW_BYTES },
    });
    this.#session = session;
    session.once('goaway', () => this.drain());
    this.connected = new Promise((resolve, reject) => {
      const socket = this.#socket;
      const isTls = socket instanceof tls.TLSSocket;
      const refuse = () => reject(new NoHttp2Error(`${config.server} does not speak HTTP/2`));
      // Without TLS nothing is negotiated: a server of HTTP/1.1 answers the preface with an error, or hangs up.
      let isTrying = false;
      const fail = (error: Error) => (isTrying ? refuse() : reject(error));
      session.on('error', fail);
      session.once('close', () => fail(new Error(`the connection to ${config.server} was closed`)));
      session.once('remoteSettings', () => resolve());
      session.once('connect', () => {
        if (session.destroyed) return;
        session.setLocalWindowSize(WINDOW_BYTES);
        if (!isTls) isTrying = true;
        else if (socket.alpnProtocol === 'h2') resolve();
        else refuse();
      });
    });
  }

  get closed(): boolean {
    return this.#session.destroyed;
  }

  get idle(): boolean {
    return this.#streams === 0;
  }

  get acceptsRequests(): boolean {
    return !this.#draining && !this.closed && this.#streams < MAX_STREAMS;
  }

  get bytesRead(): number {
    return this.#socket.bytesRead;
  }

  request(headers: http2.OutgoingHttpHeaders, endStream: boolean): http2.ClientHttp2Stream {
    const stream = this.#session.request({ ...headers, ':path': this.#pathPrefix + headers[':path'] }, { endStream });
    this.#streams++;
    this.#session.ref();
    // The server judged the certificate at the handshake, perhaps by a clock that has been corrected since.
    if (this.config.cert) stream.once('response', (response) => response[':status'] === 401 && this.drain());
    return stream.once('close', () => {
      // Node never releases its count of a body that the server cut short, as it does with a 413.
      if (!endStream && !stream.writableFinished) this.#draining = true;
      if (--this.#streams > 0 || this.closed) return;
      if (this.#draining) this.#session.close();
      this.#session.unref();
    });
  }

  /** Whether the server acknowledges a PING frame. Hangs as long as the server does. */
  ping(): Promise<boolean> {
    if (this.closed) return Promise.resolve(false);
    return new Promise((resolve) => this.#session.ping((error) => resolve(!error)));
  }

  /** Whether /readyz reports no failure. A server that denies the request counts as ready. */
  ready(): Promise<boolean> {
    if (this.closed || this.#session.closed) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.request({ ':path': '/readyz' }, true)
        .once('response', (headers) => resolve(Number(headers[':status']) < 500))
        .on('error', () => resolve(false))
        .once('close', () => resolve(false))
        .resume();
    });
  }

  unref(): void {
    if (this.idle && !this.closed) this.#session.unref();
  }

  /** Takes no new requests, and closes after the open ones. */
  drain(): void {
    this.#draining = true;
    if (this.idle) this.#session.close();
  }

  destroy(error?: Error): void {
    this.#session.destroy(error);
    // The session alone would wait for an unreachable peer to take its last bytes.
    this.#socket.destroy();
  }
}

function openSocket(url: URL, config: ClientConfig): net.Socket {
  if (url.protocol === 'http:') return net.connect(addressOf(url));
  if (url.protocol !== 'https:') throw new Error(`${url.href} is not a URL like https://10.0.0.1:6443`);
  const options = tlsOptionsOf(url, config);
  return tls.connect({ ...addressOf(url), ALPNProtocols: ['h2', 'http/1.1'], ...options, ...defaultTrust(options) });
}

export function tlsOptionsOf(url: URL, { ca, cert, key, serverName, insecureSkipTlsVerify }: ClientConfig) {
  const name = serverName || addressOf(url).host;
  return {
    ...(ca && { ca }),
    ...(cert && { cert }),
    ...(key && { key }),
    ...(insecureSkipTlsVerify && { rejectUnauthorized: false }),
    // RFC 6066 forbids an IP address in SNI (Node warns with DEP0123), but the certificate must still match it.
    ...(!net.isIP(name) && { servername: name }),
    checkServerIdentity: (_: string, certificate: tls.PeerCertificate) => tls.checkServerIdentity(name, certificate),
  };
}

// TCP connections through an HTTP, HTTPS or SOCKS5 proxy.
import { once } from 'node:events';
import { request } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { messageOf } from '../../errors/message-of.ts';
import { joinHostPort } from '../ip.ts';
import { defaultTrust } from './trust.ts';
import { addressOf } from './variables.ts';

const HANDSHAKE_TIMEOUT_MS = 30_000;
const LOGIN_TIMEOUT_MS = 3000;
const KEEP_ALIVE_MS = 10_000;

export const isSocks = (proxy: URL): boolean => proxy.protocol.startsWith('socks');

export function loginHeaders({ username, password }: URL): Record<string, string> {
  const login = Buffer.from(percentDecode(`${username}:${password}`)).toString('base64');
  return username || password ? { 'proxy-authorization': `Basic ${login}` } : {};
}

/** `ca` is the server's, which Go programs use for an HTTPS proxy too. */
export function connectToProxy(proxy: URL, options: ProxyTrust = {}): Socket {
  const { host, port } = addressOf(proxy);
  const { ca, rejectUnauthorized = true } = options;
  const socket =
    proxy.protocol === 'https:'
      ? connectTls({
          host,
          port,
          ca,
          rejectUnauthorized,
          ...defaultTrust({ ca }),
          ...(!isIP(host) && { servername: host }),
        })
      : connect({ host, port });
  return socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS);
}

type ProxyTrust = Pick<ConnectionOptions, 'ca' | 'rejectUnauthorized'>;

class LoginError extends Error {}

async function askSocksProxy(socket: Socket, proxy: URL, host: string, port: number): Promise<void> {
  const [{ default: socks }] = await Promise.all([import('socks'), once(socket, 'connect')]);
  await socks.SocksClient.createConnection({
    command: 'connect',
    existing_socket: socket,
    proxy: {
      type: 5,
      ...addressOf(proxy),
      userId: percentDecode(proxy.username),
      password: percentDecode(proxy.password),
    },
    destination: { host, port },
  }).catch((error: unknown) => {
    // The library's error holds the password.
    throw /authentication/i.test(messageOf(error))
      ? new LoginError('it refused the login')
      : new Error(messageOf(error));
  });
}

async function askHttpProxy(socket: Socket, proxy: URL, host: string, port: number): Promise<void> {
  const path = joinHostPort(host, port);
  const headers = { host: path, connection: 'keep-alive', ...loginHeaders(proxy) };
  const sent = request({ method: 'CONNECT', path, headers, createConnection: () => socket }).end();
  // In HTTP and TLS the client speaks first, so no data follows the response.
  const [{ statusCode, statusMessage }] = await once(sent, 'connect');
  if (statusCode >= 300) throw new (statusCode === 407 ? LoginError : Error)(`${statusCode} ${statusMessage}`);
}

const handshakeOf = (proxy: URL) => (isSocks(proxy) ? askSocksProxy : askHttpProxy);

/** Asks for a host that cannot exist, so that the proxy checks the login and connects nowhere. */
export async function refusesLogin(proxy: URL, trust?: ProxyTrust): Promise<boolean> {
  const socket = connectToProxy(proxy, trust).on('error', () => {});
  const timer = setTimeout(() => socket.destroy(new Error('no answer')), LOGIN_TIMEOUT_MS);
  const outcome = await handshakeOf(proxy)(socket, proxy, 'skiff-status.invalid', 443).catch((error: unknown) => error);
  clearTimeout(timer);
  socket.destroy();
  return outcome instanceof LoginError;
}

/** Like a socket, it exists before it is connected. So a request's timeout or signal also ends the wait for the proxy. */
export class ProxyTunnel extends Duplex {
  readonly #socket: Socket;
  readonly #opened: Promise<unknown>;
  #isOpen = false;

  constructor(proxy: URL, host: string, port: number, trust?: ProxyTrust) {
    super({ allowHalfOpen: false });
    const socket = connectToProxy(proxy, trust);
    this.#socket = socket;
    const fail = (error: unknown) => this.destroy(new Error(`proxy ${proxy.host}: ${messageOf(error)}`));
    const timer = setTimeout(fail, HANDSHAKE_TIMEOUT_MS, `no answer within ${HANDSHAKE_TIMEOUT_MS / 1000} s`).unref();
    socket.on('error', (error) => (this.#isOpen ? this.destroy(error) : fail(error)));
    socket.on('timeout', () => this.emit('timeout'));
    this.#opened = handshakeOf(proxy)(socket, proxy, host, port)
      .then(() => {
        this.#isOpen = true;
        socket.on('data', (chunk) => this.push(chunk) || socket.pause());
        socket.once('close', () => this.push(null)).resume();
      }, fail)
      .finally(() => clearTimeout(timer));
  }

  override _read(): void {
    if (this.#isOpen) this.#socket.resume();
  }

  override _write(chunk: Buffer, _: BufferEncoding, done: (error?: Error | null) => void): void {
    void this.#opened.then(() => this.destroyed || this.#socket.write(chunk, done));
  }

  override _final(done: () => void): void {
    void this.#opened.then(() => this.#socket.end(() => done()));
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }

  // An HTTP agent calls these four on its sockets.

  setTimeout(ms: number): this {
    this.#socket.setTimeout(ms);
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  ref(): void {
    this.#socket.ref();
  }

  unref(): void {
    this.#socket.unref();
  }
}

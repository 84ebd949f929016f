// HTTP/1.1 to an API server: for upgrades, through a proxy, and where the server has no HTTP/2.
import * as http from 'node:http';
import * as https from 'node:https';
import { Duplex } from 'node:stream';
import { proxyAgent } from '../../../lib/net/proxy/agent.ts';
import { parseProxyUrl } from '../../../lib/net/proxy/variables.ts';
import type { ClientConfig } from './config.ts';
import { type RequestStream, tlsOptionsOf } from './connection.ts';

/** Idle sockets close before the server closes them. */
const IDLE_MS = 30_000;
const KEEP_ALIVE_MS = 10_000;

/** It has the TLS settings and the proxy. */
export function serverAgent(config: ClientConfig): http.Agent {
  const url = new URL(config.server);
  const proxy = config.proxyUrl ? parseProxyUrl('proxyUrl', config.proxyUrl) : undefined;
  const pooling = { keepAlive: true, keepAliveMsecs: KEEP_ALIVE_MS, timeout: IDLE_MS };
  return proxyAgent(url.protocol, { ...pooling, ...tlsOptionsOf(url, config) }, () => proxy);
}

export function sendRequest(url: string, options: http.RequestOptions): http.ClientRequest {
  const sent = (/^https:/i.test(url) ? https : http).request(url, options);
  // A watch would not notice a lost server otherwise.
  return sent.once('socket', (socket) => socket.setKeepAlive(true, KEEP_ALIVE_MS));
}

/** One request and its response, with the events of an HTTP/2 stream. A response that is cut short is an 'error'. */
export class Http1Stream extends Duplex implements RequestStream {
  readonly rstCode = 0;
  aborted = false;
  readonly #request: http.ClientRequest;
  #response: http.IncomingMessage | undefined;

  constructor(
    server: string,
    agent: http.Agent,
    { ':method': method, ':path': path, ...headers }: http.OutgoingHttpHeaders,
  ) {
    super();
    const prefix = new URL(server).pathname.replace(/\/$/, '');
    this.#request = sendRequest(server, { agent, headers, method: String(method ?? 'GET'), path: prefix + path });
    const fail = (error: Error) => this.aborted || this.#response?.complete || this.destroy(error);
    this.#request.on('error', fail);
    this.#request.once('response', (response) => {
      this.#response = response;
      this.emit('response', { ...response.headers, ':status': response.statusCode });
      response.on('data', (chunk) => this.aborted || this.push(chunk) || response.pause());
      response.once('end', () => this.push(null)).on('error', (error) => this.aborted || this.destroy(error));
    });
  }

  /** As in HTTP/2, a reader sees the end of the stream and no error. */
  close(): void {
    this.aborted = true;
    if (!this.#response) return void this.destroy();
    this.#request.destroy();
    this.push(null);
  }

  override _read(): void {
    this.#response?.resume();
  }

  override _write(body: Buffer, _: BufferEncoding, done: () => void): void {
    this.#request.write(body);
    done();
  }

  override _final(done: () => void): void {
    this.#request.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.#response?.readableEnded) this.#request.destroy();
    done(error);
  }
}

import { createServer, type IncomingHttpHeaders, type IncomingMessage, type Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { Connection } from '../../../../kube/component-base/http/connection.ts';
import type { Limits } from '../../../../kube/component-base/http/limits.ts';
import { getOrCreate } from '../../../../lib/collections/get-or-create.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { UNCOUNTED_BYTES } from '../../in-flight/costs.ts';
import { BodyBuffer } from './body-buffer.ts';
import { CHUNK_BYTES } from './chunks.ts';
import {
  BodyTooLargeError,
  ClientGoneError,
  countResponse,
  type Exchange,
  type ResponseHeaders,
  type ResponseStream,
  type Upgrade,
} from './exchange.ts';
import { originForm } from './origin-form.ts';
import { uploadPace } from './upload-pace.ts';
import { writeLimits } from './write-limits.ts';

/**
 * How long a client may keep sending its body after an early response. Closing a connection with unread bytes resets
 * it, which can lose the response.
 */
const LINGER_MS = 1000;
/**
 * Response bodies up to this size are written at once. After an early response, a request body up to this size is
 * drained.
 */
const SHORT = 256 * 1024;

/** A string's header, and its places in Node's array and object of headers. */
const STRING_BYTES = 48;

const NOTHING = Buffer.alloc(0);

/** Maximum size of a client's message on a WebSocket that expects none. */
const MESSAGE_BYTES = 4096;

/** Every layer waits for an upgraded socket to close. They are more than the ten listeners that Node allows without a warning. */
const UPGRADE_LISTENERS = 20;

/** HTTP/1.1 on Node's server, which is given sockets after their TLS handshake. */
export function createHttp1Server(
  limits: Limits,
  handle: (exchange: Exchange) => void,
  claimOf: (socket: Duplex) => Claim,
): Server {
  const peers = new WeakMap<Duplex, Peer>();
  const peerOf = (socket: Duplex) => getOrCreate(peers, socket, () => new Peer(socket, claimOf(socket)));
  const serve = (request: IncomingMessage, response: ServerResponse, continues: boolean) => {
    const peer = peerOf(request.socket);
    const exchange = new Http1Exchange(request, response, peer.claim, { continues });
    peer.add(response, exchange);
    handle(exchange);
  };
  const server = createServer(
    {
      maxHeaderSize: limits.headerBytes,
      headersTimeout: limits.headersTimeoutMs,
      connectionsCheckingInterval: limits.headersTimeoutMs / 2,
      // A stalled body is handled by the request timeout (../in-flight-limiter.ts), with Kubernetes' response.
      requestTimeout: 0,
      keepAliveTimeout: limits.idleTimeoutMs,
      noDelay: true,
    },
    (request, response) => serve(request, response, false),
  );
  server.on('connection', (socket) => peerOf(socket));
  // Send 100 Continue only when a handler reads the body.
  server.on('checkContinue', (request, response) => serve(request, response, true));
  server.on('upgrade', (request, socket, head) => {
    const peer = peerOf(socket);
    const others = peer.answering;
    socket.setMaxListeners(UPGRADE_LISTENERS);
    socket.off('data', peer.countHead);
    socket.on('error', () => socket.destroy());
    const upgrade = () => {
      if (!socket.writable) return;
      // Clear the idle timeout that an earlier response started.
      request.socket.setTimeout(0);
      const response = new ServerResponse(request);
      // Never reused: the bytes after an upgrade request are not HTTP.
      response.shouldKeepAlive = false;
      response.assignSocket(request.socket);
      response.once('finish', () => hangUp(socket));
      handle(new Http1Exchange(request, response, peer.claim, { upgrade: { socket, head } }));
    };
    // Earlier responses may still be pending: the client may have pipelined, or read the last before Node finished it.
    const last = [...others.keys()].at(-1);
    if (!last) {
      upgrade();
      return;
    }
    last.once('close', upgrade);
  });
  // This server never listens itself, and Node enforces the headers timeout only on listening servers.
  server.emit('listening');
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
    // Only the first parse error gets a response.
    if (socket.writableEnded) return;
    // A client that times out gets no response, which it could mistake for that of another request.
    if (!socket.writable || error.code === 'ECONNRESET' || error.code === 'ERR_HTTP_REQUEST_TIMEOUT') {
      socket.destroy();
      return;
    }
    const status = error.code === 'HPE_HEADER_OVERFLOW' ? '431 Request Header Fields Too Large' : '400 Bad Request';
    socket.write(`HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${status}`);
    hangUp(socket);
  });
  return server;
}

/** One connection and its open requests. */
class Peer {
  readonly claim: Claim;
  readonly answering = new Map<ServerResponse, Http1Exchange>();
  /** Read since the last complete request. Node's parser holds them. */
  #headBytes = 0;

  constructor(socket: Duplex, claim: Claim) {
    this.claim = claim;
    // The listener also makes Node parse from the socket's stream. Its parser would otherwise read straight from the TLS
    // layer, which delivers the records that it has read even while the parser is paused, and fail with HPE_PAUSED.
    socket.prependListener('data', this.countHead);
    // Node closes neither pipelined responses with their socket, nor any after an upgrade request.
    socket.once('close', () => {
      for (const [response, exchange] of this.answering) {
        response.destroy();
        exchange.close();
      }
    });
  }

  readonly countHead = ({ length }: Buffer): void => {
    for (const { req } of this.answering.keys()) if (!req.complete) return;
    this.#headBytes += length;
    if (this.#headBytes > UNCOUNTED_BYTES) this.claim.setBuffered(this.#headBytes);
  };

  add(response: ServerResponse, exchange: Http1Exchange): void {
    this.#headBytes = 0;
    this.claim.setBuffered(0);
    this.answering.set(response, exchange);
    response.once('close', () => this.answering.delete(response));
  }
}

/**
 * Gives a client that is still sending a limited time to read its response. Its data is drained so that its FIN
 * arrives.
 */
function hangUp(socket: Duplex): void {
  // A paused parser throws when it is given data.
  socket.removeAllListeners('data').end().resume();
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
}

class Http1Exchange implements Exchange {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly connection: Connection;
  readonly version = '1.1';
  readonly upgrade?: Upgrade;
  readonly claim: Claim;
  readonly headBytes: number;
  auditID: string | undefined = undefined;
  status = 0;
  sent = 0;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  /** The client waits for 100 Continue. */
  #continues: boolean;
  #abort: AbortController | undefined;
  #closed = false;
  #listeners: (() => void)[] | undefined;
  #more: ResponseHeaders | undefined;
  /** Set while the body is being read. */
  #stopReading: ((error: Error) => void) | undefined;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    connectionClaim: Claim,
    { upgrade, continues = false }: { upgrade?: { socket: Duplex; head: Buffer }; continues?: boolean },
  ) {
    this.#request = request;
    this.#response = response;
    this.#continues = continues;
    this.method = request.method ?? 'GET';
    const target = request.url ?? '/';
    // An invalid target is treated like an undecodable path.
    this.url = target.startsWith('/') ? target : (originForm(target) ?? '%');
    this.headers = request.headers;
    this.claim = connectionClaim.child();
    this.headBytes = headBytesOf(request);
    // The server is only ever handed TLS sockets.
    this.connection = Connection.of(request.socket as TLSSocket);
    const { 'impersonate-user': impersonated, 'x-remote-user': named } = request.headers;
    if (impersonated !== undefined || named !== undefined || this.connection.proxyHeaders)
      keepDistinct(request, this.connection);
    response.sendDate = true;
    response.once('close', () => this.close());
    if (upgrade) {
      this.upgrade = {
        ...upgrade,
        take: () => this.#take(upgrade.socket),
        webSocket: async (protocol, maxPayload = MESSAGE_BYTES) => {
          this.#take(upgrade.socket);
          this.status = 101;
          // Loaded lazily, since WebSockets are rare.
          const { WebSocketServer } = await import('ws');
          const handleProtocols = () => protocol ?? false;
          const server = new WebSocketServer({ noServer: true, maxPayload, handleProtocols });
          return new Promise((resolve) => server.handleUpgrade(request, upgrade.socket, upgrade.head, resolve));
        },
      };
      upgrade.socket.once('close', () => this.close());
    }
  }

  #take(socket: Duplex): void {
    this.#response.removeAllListeners('finish');
    this.#response.detachSocket(this.#request.socket);
    this.claim.isRefusable = false;
    socket.once('close', () => this.close());
  }

  get closed(): boolean {
    return this.#closed;
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.#closed) this.#abort.abort();
    return this.#abort.signal;
  }

  get isStalled(): boolean {
    return this.#stopReading !== undefined || this.#request.socket.writableLength > 0 || !this.#response.socket;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stopReading?.(new ClientGoneError());
    this.claim.close();
    if (!this.#response.writableFinished) this.#abort?.abort();
    for (const listener of this.#listeners ?? []) listener();
  }

  onClose(listener: () => void): void {
    if (this.#closed) listener();
    else if (this.#listeners) this.#listeners.push(listener);
    else this.#listeners = [listener];
  }

  readBody(limit: number): Promise<Buffer> {
    const request = this.#request;
    return new Promise((resolve, reject) => {
      const declared = Number(request.headers['content-length'] ?? 0);
      if (declared > limit) {
        reject(new BodyTooLargeError());
        return;
      }
      const body = new BodyBuffer(this.claim);
      body.expect(declared);
      if (this.claim.isClosed) {
        reject(new ClientGoneError());
        return;
      }
      if (this.#continues) this.#response.writeContinue();
      this.#continues = false;
      const take = (chunk: Buffer) => {
        uploadPace.read(request, chunk.length);
        if (body.length + chunk.length > limit) stop(new BodyTooLargeError());
        else body.add(chunk, body.length + chunk.length === declared);
      };
      const stop = (error: Error) => {
        this.#stopReading = undefined;
        request.off('data', take).pause();
        body.take();
        reject(error);
      };
      this.#stopReading = stop;
      request.on('data', take);
      request.once('end', () => {
        this.#stopReading = undefined;
        resolve(body.take());
      });
      const lost = () => this.#stopReading?.(new ClientGoneError());
      request.once('error', lost).once('close', lost);
    });
  }

  addHeaders(headers: ResponseHeaders): void {
    this.#more = headers;
  }

  respond(status: number, headers: ResponseHeaders, body: readonly Uint8Array[]): void {
    if (!this.status) countResponse(this.claim, body);
    if (this.#closed || this.status) return;
    this.status = status;
    this.claim.isRefusable = false;
    this.#stopReading?.(new ClientGoneError());
    let length = 0;
    for (const part of body) length += part.length;
    this.sent = length;
    const response = this.#response;
    if (!this.#skippable()) response.shouldKeepAlive = false;
    response.cork();
    const bare = this.method === 'HEAD' || status === 304 || status === 204;
    const more = { ...this.#more, ...(!bare && { 'content-length': String(length) }) };
    response.writeHead(status, { ...headers, ...more } as NodeHeaders);
    if (bare || length <= SHORT) {
      if (!bare) for (const part of body) response.write(part);
      this.#end();
      response.uncork();
    } else {
      response.uncork();
      this.#writeBody(body);
    }
  }

  /** Sends a long body in chunks with backpressure, reusing one buffer. */
  #writeBody(body: readonly Uint8Array[]): void {
    const response = this.#response;
    const room = Buffer.allocUnsafeSlow(writeLimits.of(this.#request.socket, SHORT));
    let at = 0;
    let offset = 0;
    const writeMore = (): void => {
      if (at === body.length || this.#closed) {
        this.#end();
        return;
      }
      let size = 0;
      while (size < room.length && at < body.length) {
        const part = body[at] ?? NOTHING;
        const some = Math.min(part.length - offset, room.length - size);
        room.set(part.subarray(offset, offset + some), size);
        size += some;
        offset += some;
        if (offset < part.length) continue;
        offset = 0;
        at++;
      }
      response.write(room.subarray(0, size), () => {
        this.claim.touch();
        writeMore();
      });
    };
    writeMore();
  }

  /** Whether the unread request body is small enough to drain and keep the connection, as in Go. */
  #skippable(): boolean {
    const { complete, headers } = this.#request;
    return complete || (headers['transfer-encoding'] === undefined && Number(headers['content-length'] ?? 0) <= SHORT);
  }

  /** Ends the response. The rest of the request is discarded for a limited time. */
  #end(): void {
    const [request, response] = [this.#request, this.#response];
    if (request.complete || this.upgrade) {
      response.end();
      return;
    }
    response.flushHeaders();
    const timer = setTimeout(() => {
      response.end();
      request.socket.destroySoon();
    }, LINGER_MS);
    request.once('end', () => response.end());
    response.once('close', () => clearTimeout(timer));
    request.on('data', ({ length }: Buffer) => uploadPace.read(request, length)).resume();
  }

  abort(): void {
    this.#response.destroy();
    // A pipelined response has no socket until those before it are sent.
    if (!this.#closed) this.#request.socket.destroy();
  }

  abortIfBlocked(): void {
    if (!this.#response.socket || this.#request.socket.writableLength > UNCOUNTED_BYTES) this.abort();
  }

  stream(status: number, headers: ResponseHeaders): ResponseStream {
    const isAnswered = this.#closed || this.status !== 0;
    this.status ||= status;
    this.claim.isRefusable = false;
    const response = this.#response;
    const stream: ResponseStream = {
      onDrain: undefined,
      write: (chunk) => {
        if (isAnswered || this.#closed) return true;
        this.sent += chunk.length;
        if (response.write(chunk)) return true;
        // TLS holds a copy.
        this.claim.setBuffered(2 * response.writableLength);
        return false;
      },
      end: () => void (isAnswered || response.end()),
    };
    if (isAnswered) return stream;
    if (!this.#request.complete) response.shouldKeepAlive = false;
    response.writeHead(status, { ...headers, ...this.#more } as NodeHeaders);
    response.flushHeaders();
    response.on('drain', () => {
      this.claim.setBuffered(0);
      stream.onDrain?.();
    });
    return stream;
  }
}

/** Includes what Node reads of a body before anyone asks for it. */
function headBytesOf({ url = '', rawHeaders, headers }: IncomingMessage): number {
  const declared = headers['transfer-encoding'] === undefined ? Number(headers['content-length'] ?? 0) : CHUNK_BYTES;
  let bytes = url.length + Math.min(declared, CHUNK_BYTES);
  for (const text of rawHeaders) bytes += text.length + STRING_BYTES;
  return bytes;
}

/** Node wants mutable arrays in its type; it does not change them. */
type NodeHeaders = Record<string, string | string[]>;

/** Node joins repeated headers with commas, but identity headers may contain commas. */
function keepDistinct(request: IncomingMessage, connection: Connection): void {
  for (const [name, values] of Object.entries(request.headersDistinct)) {
    if (values && values.length > 1 && connection.identifies(name)) request.headers[name] = values;
  }
}

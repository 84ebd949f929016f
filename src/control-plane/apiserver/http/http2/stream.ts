import type { IncomingHttpHeaders } from 'node:http';
import type { Connection } from '../../../../kube/component-base/http/connection.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { UNCOUNTED_BYTES } from '../../in-flight/costs.ts';
import { BodyBuffer } from '../transport/body-buffer.ts';
import { CHUNK_BYTES } from '../transport/chunks.ts';
import {
  BodyTooLargeError,
  ClientGoneError,
  countResponse,
  type Exchange,
  httpDate,
  type ResponseHeaders,
  type ResponseStream,
} from '../transport/exchange.ts';
import { type ErrorCode, errorCode, STREAM_WINDOW } from './frames.ts';
import { fieldBound, writeField, writeStatus } from './hpack.ts';
import type { RequestHead } from './request-headers.ts';

/** What a stream needs from its HTTP/2 connection. */
export interface StreamOwner {
  readonly connection: Connection;
  readonly claim: Claim;
  consumed(bytes: number): void;
  growWindow(stream: Http2Stream, increment: number): void;
  resetStream(stream: Http2Stream, code: ErrorCode): void;
  sendHeaders(stream: Http2Stream, bound: number, write: (room: Buffer, at: number) => number, ends: boolean): void;
  pump(stream: Http2Stream): void;
  forget(stream: Http2Stream): void;
}

/**
 * How long a client may keep sending its body after an early response. Some clients (curl) discard a response that
 * arrives together with RST_STREAM; most stop sending once they have read it.
 */
const LINGER_MS = 1000;

/** Shared, because a stack trace for each of many closing watches is slow. */
const CLOSED = new DOMException('This operation was aborted', 'AbortError');
const NOTHING = Buffer.alloc(0);

/** One request and its response. */
export class Http2Stream implements Exchange, ResponseStream {
  readonly id: number;
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly version = '2';
  readonly claim: Claim;
  readonly headBytes: number;
  sendWindow: number;
  auditID: string | undefined = undefined;
  status = 0;
  sent = 0;
  onDrain: (() => void) | undefined;

  readonly #connection: StreamOwner;
  readonly #bodyTimeoutMs: number;
  #closed = false;
  #abort: AbortController | undefined;
  #listeners: (() => void)[] | undefined;
  #more: ResponseHeaders | undefined;

  // Request body state.
  #receiving: boolean;
  #received: BodyBuffer | undefined;
  /** Bytes that content-length still requires. */
  #expected: number | undefined;
  #receiveWindow = STREAM_WINDOW;
  /** Bytes, padding included, that count against the connection's window until they are read. */
  unread = 0;
  #reader: { limit: number; resolve: (body: Buffer) => void; reject: (error: Error) => void } | undefined;
  #timer: NodeJS.Timeout | undefined;

  // Response bytes not yet sent.
  #queue: Uint8Array[] = [];
  /** A complete response, used instead of the queue. Never mutated, so that many streams can share it. */
  #body: readonly Uint8Array[] | undefined;
  #head = 0;
  queued = 0;
  /** How much of the chunk at `#head` is sent. */
  #offset = 0;
  #ended = false;
  #endSent = false;
  #full = false;

  constructor(
    connection: StreamOwner,
    id: number,
    request: RequestHead,
    complete: boolean,
    sendWindow: number,
    bodyTimeoutMs: number,
  ) {
    this.#connection = connection;
    this.id = id;
    this.method = request.method;
    this.url = request.path;
    this.headers = request.headers;
    this.claim = connection.claim.child();
    this.headBytes = request.bytes;
    this.#expected = request.contentLength;
    this.#receiving = !complete;
    this.sendWindow = sendWindow;
    this.#bodyTimeoutMs = bodyTimeoutMs;
  }

  get connection(): Connection {
    return this.#connection.connection;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get isStalled(): boolean {
    return this.#reader !== undefined || this.queued > 0;
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.#closed) this.#abort.abort();
    return this.#abort.signal;
  }

  onClose(listener: () => void): void {
    if (this.#closed) listener();
    else if (this.#listeners) this.#listeners.push(listener);
    else this.#listeners = [listener];
  }

  #close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#queue = [];
    this.#body = undefined;
    this.queued = 0;
    this.#dropBody();
    this.claim.close();
    for (const listener of this.#listeners ?? []) listener();
  }

  /** The client reset the stream, or the connection closed. */
  lost(): void {
    if (this.#closed) {
      clearTimeout(this.#timer);
      return;
    }
    this.#receiving = false;
    this.#close();
    this.#abort?.abort(CLOSED);
  }

  #dropBody(): void {
    this.#received = undefined;
    clearTimeout(this.#timer);
    this.#reader?.reject(new ClientGoneError());
    this.#reader = undefined;
  }

  /* ---- the request's body ---- */

  get receiving(): boolean {
    return this.#receiving;
  }

  /** Returns a stream error if the data breaks the window or content-length. `weight` includes padding. */
  receive(body: Buffer, weight: number, ends: boolean): ErrorCode | undefined {
    this.#receiveWindow -= weight;
    if (this.#receiveWindow < 0) return errorCode.flowControl;
    if (this.#expected !== undefined) {
      this.#expected -= body.length;
      if (this.#expected < 0 || (ends && this.#expected > 0)) return errorCode.protocol;
    }
    if (this.#closed) {
      // The response is complete. Discard the data, but restore the connection's window for other streams.
      this.#connection.consumed(weight);
      if (ends) this.#over();
      return undefined;
    }
    this.unread += weight;
    if (ends) this.#receiving = false;
    if (body.length > 0) {
      this.#received ??= new BodyBuffer(this.claim);
      this.#received.add(body, ends, this.#expected);
    }
    this.#progress();
    return undefined;
  }

  get #buffered(): number {
    return this.#received?.length ?? 0;
  }

  readBody(limit: number): Promise<Buffer> {
    if (this.claim.isClosed) return Promise.reject(new ClientGoneError());
    if (!this.#receiving && this.#buffered <= limit) return Promise.resolve(this.#takeBody());
    return new Promise((resolve, reject) => {
      const declared = Number(this.headers['content-length'] ?? 0);
      if (declared > limit) {
        reject(new BodyTooLargeError());
        return;
      }
      const reader = { limit, resolve, reject };
      this.#reader = reader;
      this.#received ??= new BodyBuffer(this.claim);
      this.#received.expect(declared);
      this.#progress();
      // Most bodies arrive in the current read and need no timer.
      queueMicrotask(() => {
        if (this.#reader !== reader) return;
        this.#timer = setTimeout(() => this.#connection.resetStream(this, errorCode.cancel), this.#bodyTimeoutMs);
      });
    });
  }

  #progress(): void {
    const reader = this.#reader;
    if (!reader) return;
    if (this.#buffered > reader.limit) {
      this.#reader = undefined;
      clearTimeout(this.#timer);
      reader.reject(new BodyTooLargeError());
      return;
    }
    if (!this.#receiving) {
      this.#reader = undefined;
      clearTimeout(this.#timer);
      reader.resolve(this.#takeBody());
      return;
    }
    // Send WINDOW_UPDATE only once half of the window is used.
    const grow = STREAM_WINDOW - this.#receiveWindow;
    if (grow < STREAM_WINDOW / 2) return;
    this.#receiveWindow += grow;
    this.#connection.growWindow(this, grow);
    this.#connection.consumed(this.unread);
    this.unread = 0;
  }

  #takeBody(): Buffer {
    const body = this.#received?.take() ?? NOTHING;
    this.#connection.consumed(this.unread);
    this.unread = 0;
    return body;
  }

  /* ---- the response ---- */

  addHeaders(headers: ResponseHeaders): void {
    this.#more = headers;
  }

  respond(status: number, headers: ResponseHeaders, body: readonly Uint8Array[]): void {
    if (!this.status) countResponse(this.claim, body);
    if (this.#closed || this.status) return;
    this.status = status;
    this.claim.isRefusable = false;
    let length = 0;
    for (const part of body) length += part.length;
    this.sent = length;
    const bare = this.method === 'HEAD' || status === 304 || status === 204;
    this.#sendHeaders(status, headers, bare ? -1 : length, bare || length === 0);
    this.#ended = true;
    if (bare || length === 0) {
      this.#endSent = true;
      this.drained();
      return;
    }
    this.#body = body;
    this.queued = length;
    this.#connection.pump(this);
  }

  stream(status: number, headers: ResponseHeaders): ResponseStream {
    if (this.#closed || this.status) return this;
    this.status = status;
    this.claim.isRefusable = false;
    this.#sendHeaders(status, headers, -1, false);
    return this;
  }

  write(chunk: Uint8Array): boolean {
    if (this.#closed || this.#ended || chunk.length === 0) return true;
    this.#queue.push(chunk);
    this.queued += chunk.length;
    this.sent += chunk.length;
    this.#connection.pump(this);
    this.claim.setBuffered(this.queued);
    if (this.queued < CHUNK_BYTES) return true;
    this.#full = true;
    return false;
  }

  end(): void {
    if (this.#closed || this.#ended) return;
    this.#ended = true;
    this.#connection.pump(this);
  }

  abort(): void {
    if (!this.#closed) this.#connection.resetStream(this, errorCode.internal);
  }

  abortIfBlocked(): void {
    this.abort();
  }

  #sendHeaders(status: number, headers: ResponseHeaders, length: number, ends: boolean): void {
    const more = this.#more;
    let bound = 128 + fieldsBound(headers);
    if (more) bound += fieldsBound(more);
    this.#connection.sendHeaders(
      this,
      bound,
      (room, start) => {
        let at = writeFields(room, writeStatus(room, start, status), headers);
        if (more) at = writeFields(room, at, more);
        at = writeField(room, at, 'date', httpDate());
        return length >= 0 ? writeField(room, at, 'content-length', String(length)) : at;
      },
      ends,
    );
  }

  /** Whether data or END_STREAM is still to be sent. */
  get pending(): boolean {
    return this.queued > 0 || (this.#ended && !this.#endSent && !this.#closed);
  }

  /** The next `size` bytes are the last. */
  endsWith(size: number): boolean {
    return this.#ended && size === this.queued;
  }

  /** Moves the next `size` bytes into `room`. */
  take(room: Buffer, start: number, size: number): void {
    this.sendWindow -= size;
    this.queued -= size;
    let at = start;
    const end = start + size;
    const queue = this.#body ?? this.#queue;
    while (at < end) {
      const chunk = queue[this.#head] ?? NOTHING;
      const bytes = Math.min(chunk.length - this.#offset, end - at);
      if (bytes === chunk.length) room.set(chunk, at);
      else room.set(chunk.subarray(this.#offset, this.#offset + bytes), at);
      at += bytes;
      this.#offset += bytes;
      if (this.#offset === chunk.length) {
        this.#offset = 0;
        this.#head++;
      }
    }
    this.claim.touch();
    if (this.queued > 0) {
      if (this.#body) return;
      // Compact the queue, which a reader that always lags never empties.
      this.#queue.splice(0, this.#head);
      this.#head = 0;
      return;
    }
    this.#queue = [];
    this.#body = undefined;
    this.#head = 0;
    if (this.#ended) this.#endSent = true;
  }

  /** Called when the send queue is empty. */
  drained(): void {
    if (this.#closed) return;
    if (this.#ended) {
      this.#close();
      if (this.#receiving) this.#linger();
      else this.#connection.forget(this);
      return;
    }
    this.claim.setBuffered(0);
    if (!this.#full) return;
    this.#full = false;
    this.onDrain?.();
  }

  /** The response is complete, so the rest of the request is discarded (RFC 9113, 8.1). */
  #linger(): void {
    this.#connection.consumed(this.unread);
    this.unread = 0;
    // Its headers stay in memory meanwhile, and no claim counts them.
    const ms = this.headBytes > UNCOUNTED_BYTES ? 0 : LINGER_MS;
    this.#timer = setTimeout(() => this.#connection.resetStream(this, errorCode.none), ms);
  }

  #over(): void {
    clearTimeout(this.#timer);
    this.#receiving = false;
    this.#connection.forget(this);
  }
}

function fieldsBound(headers: ResponseHeaders): number {
  let bound = 0;
  for (const name in headers) {
    const value = headers[name];
    if (typeof value === 'string') bound += fieldBound(name, value);
    else for (const one of value ?? []) bound += fieldBound(name, one);
  }
  return bound;
}

function writeFields(room: Buffer, start: number, headers: ResponseHeaders): number {
  let at = start;
  for (const name in headers) {
    const value = headers[name];
    if (typeof value === 'string') at = writeField(room, at, name, value);
    else for (const one of value ?? []) at = writeField(room, at, name, one);
  }
  return at;
}

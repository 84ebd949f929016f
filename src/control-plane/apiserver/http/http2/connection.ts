import type { TLSSocket } from 'node:tls';
import type { Connection } from '../../../../kube/component-base/http/connection.ts';
import type { Limits } from '../../../../kube/component-base/http/limits.ts';
import { afterMicrotasks } from '../../../../lib/async/event-loop.ts';
import { timeSlices } from '../../../../lib/async/time-slices.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { ownBytes } from '../../../../lib/own-bytes.ts';
import { UNCOUNTED_BYTES } from '../../in-flight/costs.ts';
import type { Exchange } from '../transport/exchange.ts';
import { uploadPace } from '../transport/upload-pace.ts';
import { ClosedStreams } from './closed-streams.ts';
import {
  checkGoaway,
  checkPing,
  checkPriority,
  dependsOnItself,
  goawayPayload,
  numberPayload,
  readSettings,
  readWindowIncrement,
  settingsPayload,
} from './control-frames.ts';
import { FrameReader } from './frame-reader.ts';
import {
  ConnectionError,
  DEFAULT_WINDOW,
  type ErrorCode,
  errorCode,
  flag,
  frameType,
  MAX_WINDOW,
  STREAM_WINDOW,
  setting,
  unpad,
} from './frames.ts';
import { HpackDecoder, HpackError } from './hpack.ts';
import { HeaderBlock } from './request-headers.ts';
import { ResetRateLimiter } from './reset-rate-limiter.ts';
import { Sender } from './sender.ts';
import { Http2Stream } from './stream.ts';

/** The receive window shared by all streams of a connection. */
const CONNECTION_WINDOW = 4 * 1024 * 1024;
/** Reading pauses above this many unsent bytes, since flow control does not limit bodyless responses. */
const MAX_WAITING = 512 * 1024;
const MAX_CONTINUATIONS = 32;
const LINGER_MS = 500;
/** A response after a pause this long is sent at once. Others wait for the end of the turn, to share a write. */
const QUIET_MS = 10;
/**
 * A connection's first request verifies its certificate, before flow control can queue it. When all nodes reconnect,
 * they take turns, so that established connections are served meanwhile.
 */
const firstRequests = timeSlices.connection;

/**
 * The server side of one HTTP/2 connection (RFC 9113). Optimized for many small responses on few connections, batched
 * into one write per event loop turn, and for watch streams that share their bytes. docs/internals/dependencies.md explains why it does
 * not use node:http2.
 */
export class Http2Connection {
  readonly #socket: TLSSocket;
  readonly #limits: Limits;
  readonly #handle: (exchange: Exchange) => void;
  readonly connection: Connection;
  readonly claim: Claim;
  readonly #decoder = new HpackDecoder();
  readonly #sender: Sender;
  readonly #streams = new Map<number, Http2Stream>();
  readonly #resetLimiter = new ResetRateLimiter();

  readonly #frames = new FrameReader(
    () => this.#socket.setTimeout(this.#limits.idleTimeoutMs),
    (type, flags, id, payload) => this.#dispatch(type, flags, id, payload),
  );
  /** Input that waits for a slice of `firstRequests`. */
  #held: Buffer[] | undefined;
  /** It waits for its turn in `uploadPace`. */
  #isPaced = false;
  #settled = false;
  readonly #ids = new ClosedStreams();
  #closing = false;
  #lingering: NodeJS.Timeout | undefined;
  #dead = false;

  /** A header block that awaits CONTINUATION frames. */
  #block: { stream: number; parts: Buffer[]; bytes: number; endStream: boolean; valid: boolean } | undefined;

  #peerStreamWindow = DEFAULT_WINDOW;
  #receiveWindow = CONNECTION_WINDOW;
  #consumed = 0;
  #lastResponseAt = 0;

  constructor(connection: Connection, limits: Limits, handle: (exchange: Exchange) => void, claim: Claim) {
    this.connection = connection;
    this.claim = claim;
    connection.retire = () => this.#retire();
    this.#socket = connection.socket;
    this.#limits = limits;
    this.#handle = handle;
    this.#sender = new Sender(connection.socket, { flushed: () => this.#flushed(), written: () => this.#written() });
    const socket = connection.socket;
    socket.setTimeout(limits.headersTimeoutMs);
    socket.on('timeout', () => this.#idle());
    socket.on('data', (chunk: Buffer) => {
      if (this.#held || (this.#ids.last === 0 && firstRequests.over)) this.#hold(chunk);
      else this.#receive(chunk);
      uploadPace.read(this, chunk.length);
    });
    socket.on('end', () => socket.destroy());
    socket.on('close', () => this.#die());
    this.#settings();
  }

  /* ---- lifecycle ---- */

  /** Sends GOAWAY, and closes the connection when its open streams finish. */
  shutdown(): void {
    if (this.#closing || this.#dead) return;
    this.#goaway(errorCode.none, '');
    this.#closing = true;
    this.#endIfDone();
  }

  /** Like `shutdown`, but control frames that crossed the GOAWAY are still answered. */
  #retire(): void {
    if (this.#closing || this.#dead) return;
    this.#lingering = setTimeout(() => {
      this.#lingering = undefined;
      this.#endIfDone();
    }, LINGER_MS);
    this.shutdown();
  }

  #idle(): void {
    if (this.#streams.size === 0) this.shutdown();
  }

  #die(): void {
    if (this.#dead) return;
    this.#dead = true;
    clearTimeout(this.#lingering);
    this.#frames.stop();
    this.#sender.drop();
    for (const stream of [...this.#streams.values()]) stream.lost();
    this.#streams.clear();
  }

  #endIfDone(): void {
    if (!this.#closing || this.#lingering || this.#streams.size > 0 || this.#dead) return;
    this.#sender.end();
    // Close the socket if the client does not.
    this.#socket.setTimeout(this.#limits.shutdownMs, () => this.#socket.destroy());
  }

  #fail(code: ErrorCode, why: string): void {
    if (this.#dead) return;
    this.#goaway(code, why);
    this.#sender.end();
    this.#die();
    this.#socket.setTimeout(1000, () => this.#socket.destroy());
  }

  #goaway(code: ErrorCode, why: string): void {
    this.#sender.frame(frameType.goaway, 0, 0, goawayPayload(this.#ids.last, code, why));
  }

  #settings(): void {
    const payload = settingsPayload([
      [setting.maxConcurrentStreams, this.#limits.concurrentStreams],
      [setting.initialWindowSize, STREAM_WINDOW],
      [setting.maxHeaderListSize, this.#limits.headerBytes],
    ]);
    this.#sender.frame(frameType.settings, 0, 0, payload);
    this.#windowUpdate(0, CONNECTION_WINDOW - DEFAULT_WINDOW);
  }

  /* ---- receiving ---- */

  pause(): void {
    this.#isPaced = true;
    this.#socket.pause();
  }

  resume(): void {
    this.#isPaced = false;
    if (this.#sender.pending <= MAX_WAITING) this.#socket.resume();
  }

  #hold(chunk: Buffer): void {
    this.#socket.pause();
    if (this.#held) {
      this.#held.push(chunk);
      return;
    }
    const held = [chunk];
    this.#held = held;
    void firstRequests.next().then(() => {
      this.#held = undefined;
      this.#socket.resume();
      this.#receive(Buffer.concat(held));
    });
  }

  #receive(chunk: Buffer): void {
    if (this.#dead) return;
    try {
      this.#frames.read(chunk);
      if (this.#sender.pending > MAX_WAITING) this.#socket.pause();
      this.#countBuffers();
    } catch (error) {
      if (error instanceof ConnectionError) this.#fail(error.code, error.message);
      else if (error instanceof HpackError) this.#fail(errorCode.compression, error.message);
      else throw error;
    }
  }

  #countBuffers(): void {
    const bytes = this.#sender.pending + (this.#block?.bytes ?? 0);
    this.claim.setBuffered(bytes > UNCOUNTED_BYTES ? bytes : 0);
  }

  #dispatch(type: number, flags: number, id: number, payload: Buffer): void {
    if (!this.#settled) {
      if (type !== frameType.settings)
        throw new ConnectionError(errorCode.protocol, 'the first frame must be SETTINGS');
      this.#settled = true;
    }
    if (this.#block && (type !== frameType.continuation || id !== this.#block.stream))
      throw new ConnectionError(errorCode.protocol, 'header block interrupted by another frame');
    switch (type) {
      case frameType.data:
        this.#data(flags, id, payload);
        break;
      case frameType.headers:
        this.#headers(flags, id, payload);
        break;
      case frameType.continuation:
        this.#continuation(flags, payload);
        break;
      case frameType.priority:
        checkPriority(id, payload);
        this.#resetLimiter.spend();
        break;
      case frameType.rstStream:
        this.#reset(id, payload);
        break;
      case frameType.settings:
        this.#peerSettings(flags, id, payload);
        break;
      case frameType.ping:
        checkPing(id, payload);
        if (!(flags & flag.ack)) this.#sender.control(frameType.ping, flag.ack, 0, payload);
        break;
      case frameType.goaway:
        checkGoaway(id, payload);
        this.shutdown();
        break;
      case frameType.windowUpdate:
        this.#peerWindow(id, payload);
        break;
      case frameType.pushPromise:
        throw new ConnectionError(errorCode.protocol, 'PUSH_PROMISE from a client');
    }
  }

  #data(flags: number, id: number, payload: Buffer): void {
    const stream = this.#streams.get(id);
    if (!stream && this.#ids.stateOf(id) === 'idle') throw new ConnectionError(errorCode.protocol, 'DATA');
    // Padding counts too.
    this.#receiveWindow -= payload.length;
    if (this.#receiveWindow < 0) throw new ConnectionError(errorCode.flowControl, 'connection window exceeded');
    const body = unpad(flags, payload);
    const ends = (flags & flag.endStream) !== 0;
    if (body.length === 0 && !ends) this.#resetLimiter.spend();
    if (!stream?.receiving) {
      this.consumed(payload.length);
      if (stream) this.resetStream(stream, errorCode.streamClosed);
      else if (this.#ids.stateOf(id) !== 'reset') this.#refuse(id, errorCode.streamClosed);
      return;
    }
    this.#deliver(stream, body, payload.length, ends);
  }

  #deliver(stream: Http2Stream, body: Buffer, weight: number, ends: boolean): void {
    const error = stream.receive(body, weight, ends);
    if (error === undefined) return;
    this.consumed(weight);
    this.resetStream(stream, error);
  }

  #headers(flags: number, id: number, payload: Buffer): void {
    let block = unpad(flags, payload);
    let valid = true;
    if (flags & flag.priority) {
      if (block.length < 5) throw new ConnectionError(errorCode.frameSize, 'HEADERS');
      valid = !dependsOnItself(id, block);
      block = block.subarray(5);
    }
    const endStream = (flags & flag.endStream) !== 0;
    if (flags & flag.endHeaders) this.#open(id, block, endStream, valid);
    else this.#block = { stream: id, parts: [ownBytes(block)], bytes: block.length, endStream, valid };
  }

  #continuation(flags: number, payload: Buffer): void {
    const block = this.#block;
    if (!block) throw new ConnectionError(errorCode.protocol, 'unexpected CONTINUATION frame');
    block.parts.push(ownBytes(payload));
    block.bytes += payload.length;
    if (block.bytes > this.#limits.headerBytes || block.parts.length > MAX_CONTINUATIONS)
      throw new ConnectionError(errorCode.enhanceYourCalm, 'header block too large');
    if (!(flags & flag.endHeaders)) return;
    this.#block = undefined;
    this.#open(block.stream, Buffer.concat(block.parts), block.endStream, block.valid);
  }

  #open(id: number, block: Buffer, endStream: boolean, valid: boolean): void {
    if (id % 2 === 0) throw new ConnectionError(errorCode.protocol, 'client stream IDs must be odd');
    const headers = new HeaderBlock(this.#limits.headerBytes, this.connection);
    // Decode even a refused block, to keep the HPACK table in sync.
    this.#decoder.decode(block, headers.field);
    const known = this.#streams.get(id);
    if (known) {
      if (!known.receiving) this.resetStream(known, errorCode.streamClosed);
      else if (!endStream || !valid || !headers.areTrailers) this.resetStream(known, errorCode.protocol);
      // Nothing in the API reads trailers.
      else this.#deliver(known, Buffer.alloc(0), 0, true);
      return;
    }
    const state = this.#ids.stateOf(id);
    if (state === 'skipped') throw new ConnectionError(errorCode.protocol, 'stream IDs must increase');
    if (state === 'closed') throw new ConnectionError(errorCode.streamClosed, 'HEADERS on a closed stream');
    if (state === 'reset') {
      this.#resetLimiter.spend();
      return;
    }
    if (this.#closing) {
      this.#refuse(id, errorCode.refusedStream);
      return;
    }
    this.#ids.opened(id);
    if (this.#streams.size >= this.#limits.concurrentStreams) {
      this.#resetLimiter.spend();
      this.#refuse(id, errorCode.refusedStream);
      return;
    }
    const request = headers.finish();
    if (!request || !valid || (endStream && request.contentLength)) {
      this.#refuse(id, errorCode.protocol);
      return;
    }
    const stream = new Http2Stream(this, id, request, endStream, this.#peerStreamWindow, this.#limits.bodyTimeoutMs);
    this.#streams.set(id, stream);
    if (request.tooLarge) stream.respond(431, { 'content-type': 'text/plain; charset=utf-8' }, [headersTooLarge]);
    else this.#handle(stream);
  }

  #reset(id: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(errorCode.frameSize, 'RST_STREAM');
    if (this.#ids.stateOf(id) === 'idle') throw new ConnectionError(errorCode.protocol, 'RST_STREAM');
    this.#resetLimiter.spend();
    const stream = this.#streams.get(id);
    if (stream) {
      stream.lost();
      this.forget(stream);
    }
  }

  #peerSettings(flags: number, id: number, payload: Buffer): void {
    const settings = readSettings(flags, id, payload);
    if (!settings) return;
    for (const [name, value] of settings) {
      if (name === setting.initialWindowSize) this.#resizeStreamWindows(value);
      else if (name === setting.maxFrameSize) this.#sender.allowFrames(value);
    }
    this.#resetLimiter.spend();
    this.#sender.control(frameType.settings, flag.ack, 0, Buffer.alloc(0));
    this.#sender.pumpAll();
  }

  #resizeStreamWindows(bytes: number): void {
    const delta = bytes - this.#peerStreamWindow;
    this.#peerStreamWindow = bytes;
    for (const stream of this.#streams.values()) {
      stream.sendWindow += delta;
      if (stream.sendWindow > MAX_WINDOW) throw new ConnectionError(errorCode.flowControl, 'SETTINGS');
    }
  }

  #peerWindow(id: number, payload: Buffer): void {
    const increment = readWindowIncrement(payload);
    if (id === 0) {
      if (increment === 0) throw new ConnectionError(errorCode.protocol, 'WINDOW_UPDATE');
      this.#sender.growWindow(increment);
      return;
    }
    if (this.#ids.stateOf(id) === 'idle') throw new ConnectionError(errorCode.protocol, 'WINDOW_UPDATE');
    const stream = this.#streams.get(id);
    if (!stream) return;
    stream.sendWindow += increment;
    if (increment === 0) this.resetStream(stream, errorCode.protocol);
    else if (stream.sendWindow > MAX_WINDOW) this.resetStream(stream, errorCode.flowControl);
    else this.pump(stream);
  }

  /** Returns consumed or discarded body bytes to the connection's receive window. */
  consumed(bytes: number): void {
    this.#consumed += bytes;
    if (this.#consumed < CONNECTION_WINDOW / 2) return;
    this.#receiveWindow += this.#consumed;
    this.#windowUpdate(0, this.#consumed);
    this.#consumed = 0;
  }

  /* ---- sending ---- */

  get dead(): boolean {
    return this.#dead;
  }

  #windowUpdate(id: number, increment: number): void {
    this.#sender.frame(frameType.windowUpdate, 0, id, numberPayload(increment));
  }

  growWindow(stream: Http2Stream, increment: number): void {
    this.#windowUpdate(stream.id, increment);
  }

  #refuse(id: number, code: ErrorCode): void {
    this.#ids.resetByServer(id);
    this.#sender.control(frameType.rstStream, 0, id, numberPayload(code));
  }

  resetStream(stream: Http2Stream, code: ErrorCode): void {
    this.#ids.resetByServer(stream.id);
    this.#sender.frame(frameType.rstStream, 0, stream.id, numberPayload(code));
    stream.lost();
    this.forget(stream);
  }

  sendHeaders(stream: Http2Stream, bound: number, write: (room: Buffer, at: number) => number, ends: boolean): void {
    this.#sender.headers(stream.id, bound, write, ends);
  }

  pump(stream: Http2Stream): void {
    this.#sender.pump(stream);
  }

  /** Removes a stream that is closed in both directions. */
  forget(stream: Http2Stream): void {
    this.#sender.forget(stream);
    if (!this.#streams.delete(stream.id)) return;
    this.consumed(stream.unread);
    if (this.#streams.size === 0 && this.#closing) this.#sender.flushSoon();
    const now = performance.now();
    if (now - this.#lastResponseAt > QUIET_MS) afterMicrotasks(this.#sender.flush);
    this.#lastResponseAt = now;
  }

  #flushed(): void {
    this.#countBuffers();
    if (this.#streams.size > 0) return;
    this.#sender.rest();
    this.#endIfDone();
  }

  #written(): void {
    const { pending } = this.#sender;
    if (this.#socket.isPaused() && !this.#isPaced && pending < MAX_WAITING / 2) this.#socket.resume();
    if (pending === 0) this.#endIfDone();
    this.#countBuffers();
  }
}

const headersTooLarge = Buffer.from('Request Header Fields Too Large\n');

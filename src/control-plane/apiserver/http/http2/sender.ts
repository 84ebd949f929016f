import type { Writable } from 'node:stream';
import {
  ConnectionError,
  DEFAULT_WINDOW,
  errorCode,
  FRAME_LIMIT,
  flag,
  frameType,
  HEADER_BYTES,
  MAX_WINDOW,
  writeFrameHeader,
} from './frames.ts';
import { Output } from './output.ts';
import type { Http2Stream } from './stream.ts';

/** Maximum number of control frames queued for a client that does not read. */
const MAX_CONTROL = 1000;
/** Larger frames would save little header overhead and use more memory. */
const MAX_FRAME_BYTES = 64 * 1024;

export interface SenderEvents {
  /** The frames of an event loop turn were handed to the socket. */
  flushed(): void;
  /** The socket has taken a write, and the waiting streams have had their turn. */
  written(): void;
}

/** The sending half of a connection: frames, the client's flow control window, and the streams that wait for it. */
export class Sender {
  readonly #output: Output;
  readonly #events: SenderEvents;
  /** Streams blocked on flow control or the socket, in round-robin order. */
  readonly #waiting = new Set<Http2Stream>();
  #window = DEFAULT_WINDOW;
  #frameBytes = FRAME_LIMIT;
  #controls = 0;
  #isFlushing = false;
  #isDropped = false;

  constructor(socket: Writable, events: SenderEvents) {
    this.#output = new Output(socket, () => this.#written());
    this.#events = events;
  }

  /** Bytes that the socket has not been given yet. */
  get pending(): number {
    return this.#output.pending;
  }

  frame(type: number, flags: number, id: number, payload: Buffer): void {
    const output = this.#output;
    output.reserve(HEADER_BYTES + payload.length);
    const at = writeFrameHeader(output.room, output.at, payload.length, type, flags, id);
    output.room.set(payload, at);
    output.commit(at + payload.length);
    this.flushSoon();
  }

  /** Bounded, because replies to control frames pile up if the client does not read. */
  control(type: number, flags: number, id: number, payload: Buffer): void {
    if (++this.#controls > MAX_CONTROL) throw new ConnectionError(errorCode.enhanceYourCalm, 'too many control frames');
    this.frame(type, flags, id, payload);
  }

  /** `write` encodes the fields and returns their end offset; it needs at most `bound` bytes. */
  headers(id: number, bound: number, write: (room: Buffer, at: number) => number, ends: boolean): void {
    const output = this.#output;
    output.reserve(HEADER_BYTES + bound);
    const { room, at } = output;
    const payload = at + HEADER_BYTES;
    const end = write(room, payload);
    writeFrameHeader(room, at, end - payload, frameType.headers, flag.endHeaders | (ends ? flag.endStream : 0), id);
    output.commit(end);
    this.flushSoon();
  }

  /** Applies the client's SETTINGS_MAX_FRAME_SIZE. */
  allowFrames(bytes: number): void {
    this.#frameBytes = Math.min(bytes, MAX_FRAME_BYTES);
  }

  growWindow(increment: number): void {
    this.#window += increment;
    if (this.#window > MAX_WINDOW) throw new ConnectionError(errorCode.flowControl, 'WINDOW_UPDATE');
    this.pumpAll();
  }

  /** Sends as much of a stream's data as flow control and the socket allow. */
  pump(stream: Http2Stream): void {
    const output = this.#output;
    while (stream.pending) {
      const window = Math.min(this.#window, stream.sendWindow);
      if ((window <= 0 && stream.queued > 0) || output.isCongested) {
        this.#waiting.add(stream);
        return;
      }
      const size = output.fit(Math.min(stream.queued, window, this.#frameBytes));
      const flags = stream.endsWith(size) ? flag.endStream : 0;
      const at = output.data(stream.id, size, flags, this.#frameBytes);
      stream.take(output.room, at, size);
      this.#window -= size;
      this.flushSoon();
    }
    this.#waiting.delete(stream);
    stream.drained();
  }

  pumpAll(): void {
    for (const stream of [...this.#waiting]) {
      if (this.#window <= 0 || this.#output.isCongested) return;
      // Move to the end of the queue, so that long responses take turns.
      this.#waiting.delete(stream);
      this.pump(stream);
    }
  }

  forget(stream: Http2Stream): void {
    this.#waiting.delete(stream);
  }

  /** Flushes at the end of the event loop turn, so that its responses share one write. */
  flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    setImmediate(this.flush);
  }

  readonly flush = (): void => {
    this.#isFlushing = false;
    if (this.#isDropped) return;
    this.#output.flush();
    this.#events.flushed();
  };

  #written(): void {
    if (this.#isDropped) return;
    this.#controls = 0;
    if (this.#waiting.size > 0) this.pumpAll();
    if (this.#output.pending > 0) this.#output.flush();
    this.#events.written();
  }

  /** Frees the buffer while the connection is idle. */
  rest(): void {
    this.#output.rest();
  }

  /** Writes everything at once and ends the socket. */
  end(): void {
    this.#output.end();
  }

  /** Discards pending output after the connection has ended. */
  drop(): void {
    this.#isDropped = true;
    this.#output.drop();
    this.#waiting.clear();
  }
}

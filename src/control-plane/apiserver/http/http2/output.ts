import type { Writable } from 'node:stream';
import { LARGE_LIMIT, writeLimits } from '../transport/write-limits.ts';
import { frameType, HEADER_BYTES, writeFrameHeader } from './frames.ts';

const SMALLEST = 4 * 1024;
/** A block that has grown is given up after this long, since a connection with watches is never idle. */
const SHRINK_MS = 1000;

/** Pool of large blocks shared by all connections. A new block costs a page fault per 4 KiB. */
const spare: Buffer[] = [];
const MAX_SPARE = 16;

interface Part {
  readonly bytes: Buffer;
  /** Recycled after the bytes are written. */
  readonly block: Buffer | undefined;
}

/**
 * Buffers frames so that the output of one event loop turn goes out in one write, sharing the cost of a TLS record and
 * a system call. Only one write is in flight, since the socket would buffer and copy further ones.
 */
export class Output {
  readonly #socket: Writable;
  readonly #written: () => void;
  #block: Buffer = Buffer.alloc(0);
  #start = 0;
  #used = 0;
  #size = SMALLEST;
  #full: Part[] = [];
  #fullBytes = 0;
  #writing: Part | undefined;
  /** The stream and offset of the last buffered frame, if it is DATA. Otherwise the stream is 0. */
  #dataStream = 0;
  #dataAt = 0;
  #shrinking: NodeJS.Timeout | undefined;

  /** `written` is called when all flushed bytes have been written. */
  constructor(socket: Writable, written: () => void) {
    this.#socket = socket;
    this.#written = written;
  }

  /** Bytes that await `flush` or the socket. */
  get pending(): number {
    return this.#fullBytes + this.#used - this.#start;
  }

  /** A whole write is buffered or in flight. */
  get isCongested(): boolean {
    const bytes = this.pending + (this.#writing?.bytes.length ?? 0);
    return bytes >= writeLimits.of(this.#socket, bytes);
  }

  /** How much of `size` bytes of DATA one write can take. */
  fit(size: number): number {
    return Math.min(size, writeLimits.of(this.#socket, HEADER_BYTES + size) - HEADER_BYTES);
  }

  /** Reserves `bytes` contiguous bytes. Write them into `room` at `at`, then pass the end offset to `commit`. */
  reserve(bytes: number): void {
    if (this.#used + bytes <= this.#block.length) return;
    this.#retire(true);
    // Blocks grow for busy connections, so that thousands of quiet ones stay small.
    this.#size = Math.min(this.#size * 2, writeLimits.of(this.#socket, this.#size * 2));
    const size = Math.max(this.#size, bytes);
    this.#block = (size === LARGE_LIMIT ? spare.pop() : undefined) ?? Buffer.allocUnsafeSlow(size);
    this.#start = 0;
    this.#used = 0;
    if (size > 2 * SMALLEST) this.#shrinking ??= setTimeout(this.#shrink, SHRINK_MS).unref();
  }

  readonly #shrink = (): void => {
    this.#shrinking = this.pending > 0 ? setTimeout(this.#shrink, SHRINK_MS).unref() : undefined;
    this.rest();
  };

  /**
   * Adds `size` bytes of DATA, and returns where in `room` the caller must write them. They extend the stream's last
   * frame if possible, because a client pays per frame.
   */
  data(stream: number, size: number, flags: number, maxFrameBytes: number): number {
    this.reserve(HEADER_BYTES + size);
    if (this.#dataStream !== stream || this.#used + size - this.#dataAt - HEADER_BYTES > maxFrameBytes) {
      this.#dataStream = stream;
      this.#dataAt = this.#used;
      this.#used += HEADER_BYTES;
    }
    this.#used += size;
    writeFrameHeader(
      this.#block,
      this.#dataAt,
      this.#used - this.#dataAt - HEADER_BYTES,
      frameType.data,
      flags,
      stream,
    );
    return this.#used - size;
  }

  get room(): Buffer {
    return this.#block;
  }

  get at(): number {
    return this.#used;
  }

  commit(end: number): void {
    this.#used = end;
    this.#dataStream = 0;
  }

  /** `finished`: nothing more will be written into the block. */
  #retire(finished: boolean): void {
    this.#dataStream = 0;
    const bytes = this.#block.subarray(this.#start, this.#used);
    if (bytes.length === 0) return;
    this.#full.push({ bytes, block: finished && this.#block.length === LARGE_LIMIT ? this.#block : undefined });
    this.#fullBytes += bytes.length;
    this.#start = this.#used;
  }

  /** Writes the buffered bytes once the previous write has finished. */
  flush(): void {
    if (this.#writing) return;
    if (this.#full.length === 0) this.#retire(false);
    const part = this.#full.shift();
    if (!part) return;
    this.#writing = part;
    this.#fullBytes -= part.bytes.length;
    this.#socket.write(part.bytes, this.#done);
  }

  /** Writes everything at once and ends the socket. */
  end(): void {
    this.#retire(false);
    for (const { bytes } of this.#full) this.#socket.write(bytes);
    this.#full = [];
    this.#fullBytes = 0;
    this.#socket.end();
  }

  readonly #done = (error?: Error | null): void => {
    const part = this.#writing;
    this.#writing = undefined;
    if (error) return;
    if (part?.block && spare.length < MAX_SPARE) spare.push(part.block);
    if (this.#full.length > 0) this.flush();
    else if (this.#start === this.#used) this.#rewind();
    this.#written();
  };

  /** Reuses the block after all its bytes are written. */
  #rewind(): void {
    this.#start = 0;
    this.#used = 0;
  }

  /** Discards pending output after the socket has closed. */
  drop(): void {
    clearTimeout(this.#shrinking);
    this.#full = [];
    this.#fullBytes = 0;
  }

  /** Frees the buffer while the connection is idle. */
  rest(): void {
    if (this.pending > 0) return;
    this.#block = Buffer.alloc(0);
    this.#rewind();
    this.#size = SMALLEST;
  }
}

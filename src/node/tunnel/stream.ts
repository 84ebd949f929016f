import { Duplex } from 'node:stream';
import { reportRelayed } from '../../lib/memory/process-memory.ts';
import { ownBytes } from '../../lib/own-bytes.ts';
import { MAX_FRAME_BYTES, WINDOW_BYTES } from './limits.ts';

/** The first byte of a message. A 32-bit stream ID and the payload follow. */
export const FRAME = {
  /** Server to node; the payload is "ADDRESS PORT". */
  open: 1,
  connected: 2,
  data: 3,
  /** The sender writes no more. */
  end: 4,
  /** The sender reads no more either; the payload is the reason. */
  reset: 5,
  /** The payload is the number of bytes that the sender has consumed, as uint32. */
  credit: 6,
} as const;

export type SendFrame = (type: number, payload?: Buffer, sent?: () => void) => void;

/** One TCP connection inside a tunnel, with its own flow control. Emits 'connect' when the node has connected. */
export class TunnelStream extends Duplex {
  readonly #send: SendFrame;
  /** Bytes that the peer can still take. */
  #credit = WINDOW_BYTES;
  /** Bytes received and not yet credited. */
  #received = 0;
  #pending: { chunk: Buffer; readonly done: () => void } | undefined;
  #peerEnded = false;
  #peerGone = false;

  constructor(send: SendFrame) {
    super();
    this.#send = send;
  }

  /** Throws if the peer breaks the protocol. */
  receive(type: number, payload: Buffer): void {
    if (type === FRAME.connected) this.emit('connect');
    else if (type === FRAME.reset) this.abort(payload.toString('utf8', 0, 200));
    else if (type === FRAME.credit) {
      this.#credit += payload.readUInt32BE();
      if (this.#credit > WINDOW_BYTES) throw new Error('credit for data that was not sent');
      this.#flush();
    } else if (this.#peerEnded) throw new Error('a frame after the end of its stream');
    else if (type === FRAME.end) {
      this.#peerEnded = true;
      this.push(null);
    } else if (type === FRAME.data) {
      reportRelayed(payload.length);
      this.#received += payload.length;
      if (this.#received > WINDOW_BYTES) throw new Error('data beyond the window');
      // A small slice would keep its whole network buffer alive.
      this.push(payload.length < MAX_FRAME_BYTES / 4 ? ownBytes(payload) : payload);
    } else throw new Error(`unknown frame type ${type}`);
  }

  /** The peer is gone. What it had sent completely can still be read. */
  abort(reason: string): void {
    this.#peerGone = true;
    if (!this.#peerEnded) return void this.destroy(new Error(reason));
    if (this.readableEnded) return void this.destroy();
    this.once('end', () => this.destroy());
    this.#flush();
  }

  override _read(): void {
    // Node calls this before it takes the data out of the buffer.
    process.nextTick(() => this.#grantCredit());
  }

  #grantCredit(): void {
    const consumed = this.#received - this.readableLength;
    if (consumed < WINDOW_BYTES / 4 || this.#peerGone || this.destroyed) return;
    this.#received -= consumed;
    const payload = Buffer.alloc(4);
    payload.writeUInt32BE(consumed);
    this.#send(FRAME.credit, payload);
  }

  override _write(chunk: Buffer, _: string, done: () => void): void {
    this.#pending = { chunk, done };
    this.#flush();
  }

  override _writev(chunks: readonly { chunk: Buffer }[], done: () => void): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), '', done);
  }

  override _final(done: () => void): void {
    if (!this.#peerGone) this.#send(FRAME.end);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const complete = this.#peerEnded && this.writableFinished;
    if (!this.#peerGone && !complete)
      this.#send(FRAME.reset, Buffer.from(error?.message ?? 'connection reset by peer'));
    done(error);
  }

  #flush(): void {
    while (this.#pending && (this.#credit > 0 || this.#peerGone)) {
      const { chunk, done } = this.#pending;
      const size = this.#peerGone ? chunk.length : Math.min(chunk.length, this.#credit, MAX_FRAME_BYTES);
      const isLast = size === chunk.length;
      this.#pending = isLast ? undefined : { chunk: chunk.subarray(size), done };
      if (this.#peerGone) return void done();
      reportRelayed(size);
      this.#credit -= size;
      this.#send(FRAME.data, chunk.subarray(0, size), isLast ? () => done() : undefined);
    }
  }
}

import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { CHUNK_BYTES } from './chunks.ts';
import type { Exchange, ResponseStream } from './exchange.ts';

/**
 * Writes watch events. A large one goes out in pieces, because TLS copies whatever is written, once per client. Frames
 * that wait for the client count against the request's claim.
 */
export class FrameWriter implements ResponseStream {
  onDrain: (() => void) | undefined;
  readonly #stream: ResponseStream;
  readonly #claim: Claim;
  #frames: Uint8Array[] = [];
  /** How much of the first frame is written. */
  #offset = 0;
  #full = false;
  #ended = false;

  constructor(exchange: Pick<Exchange, 'claim' | 'onClose'>, stream: ResponseStream) {
    this.#stream = stream;
    this.#claim = exchange.claim;
    exchange.onClose(() => {
      this.#ended = true;
      this.#frames = [];
    });
    stream.onDrain = () => {
      this.#full = false;
      if (this.#frames.length > 0) this.#flush();
      if (!this.#full) this.onDrain?.();
    };
  }

  write(frame: Uint8Array): boolean {
    if (this.#ended) return true;
    if (this.#frames.length === 0 && frame.length <= CHUNK_BYTES) this.#full = !this.#stream.write(frame);
    else {
      this.#frames.push(frame);
      this.#flush();
    }
    return !this.#full;
  }

  /** Ends the response after the frames that were written. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#flush();
  }

  #flush(): void {
    this.#claim.touch();
    for (let frame = this.#frames[0]; frame && !this.#full; frame = this.#frames[0]) {
      if (this.#offset < frame.length) this.#writePiece(frame);
      else {
        this.#frames.shift();
        this.#claim.release(frame);
        this.#offset = 0;
      }
    }
    if (this.#frames.length === 0 && this.#ended) this.#stream.end();
    for (const frame of this.#frames) this.#claim.retain(frame, frame.length);
  }

  /** The last piece is a full-sized copy, so that once the stream drains, no view keeps the whole frame alive. */
  #writePiece(frame: Uint8Array): void {
    const start = this.#offset;
    this.#offset += (frame.length - start) % CHUNK_BYTES || CHUNK_BYTES;
    const piece = frame.subarray(start, this.#offset);
    const partial = this.#offset < frame.length;
    this.#full = !this.#stream.write(partial ? piece : Buffer.from(piece), partial);
  }
}

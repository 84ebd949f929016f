import type { Steps } from '../../../utils/turns.ts';

/** What is made of a long answer, and waits for the client, at a time. */
export const CHUNK_BYTES = 64 * 1024;

/** A piece of a body: text, or bytes that exist already. */
export type Part = string | Uint8Array;

/** A part, and then a chunk, that stands for much work with little output. Other requests get a turn there. */
export const PAUSE = Buffer.alloc(0);

/** Runs steps in the course of making a body. */
export function* withPauses<T>(steps: Steps<T>): Generator<Part, T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    yield PAUSE;
  }
}

export function joinParts(parts: readonly Part[]): Buffer {
  let size = 0;
  for (const part of parts) size += typeof part === 'string' ? Buffer.byteLength(part) : part.length;
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const part of parts) {
    if (typeof part === 'string') at += bytes.write(part, at);
    else {
      bytes.set(part, at);
      at += part.length;
    }
  }
  return bytes;
}

const MAX_SPARE_BYTES = 2 * 1024 * 1024;

/**
 * Cuts a body into chunks of one size, in buffers that can be reused. V8 starts a full collection for every few dozen
 * megabytes of new buffers, however short their lives, and that would cost more than the long response itself.
 */
export class Chunker {
  readonly #size: number;
  readonly #spare: ArrayBufferLike[] = [];

  readonly #own = new WeakSet<ArrayBufferLike>();

  constructor(size: number) {
    this.#size = size;
  }

  *chunks(parts: Iterable<Part>): Generator<Buffer, void> {
    const size = this.#size;
    let chunk = this.#take();
    let at = 0;
    for (const part of parts) {
      if (part === PAUSE) yield PAUSE;
      // UTF-8 takes at most three bytes for a UTF-16 unit.
      if (typeof part === 'string' && part.length * 3 < size - at) {
        at += chunk.write(part, at);
        continue;
      }
      let rest = typeof part === 'string' ? Buffer.from(part) : part;
      while (rest.length >= size - at) {
        chunk.set(rest.subarray(0, size - at), at);
        rest = rest.subarray(size - at);
        yield chunk;
        [chunk, at] = [this.#take(), 0];
      }
      chunk.set(rest, at);
      at += rest.length;
    }
    // A short rest is copied, so that a slow reader does not hold a whole buffer for it.
    const last = at < size / 8 ? Buffer.from(chunk.subarray(0, at)) : chunk.subarray(0, at);
    if (last.buffer !== chunk.buffer) this.recycle(chunk);
    if (at > 0) yield last;
  }

  /** Takes back a chunk to which nothing refers any more. */
  recycle(chunk: Uint8Array): void {
    if (this.#own.has(chunk.buffer) && this.#spare.length * this.#size < MAX_SPARE_BYTES)
      this.#spare.push(chunk.buffer);
  }

  #take(): Buffer {
    const buffer = this.#spare.pop() ?? Buffer.allocUnsafeSlow(this.#size).buffer;
    this.#own.add(buffer);
    return Buffer.from(buffer);
  }
}

import type { Steps } from '../../../../lib/async/steps.ts';

/** How much of a long response is produced and buffered at a time. */
export const CHUNK_BYTES = 64 * 1024;

/** A piece of a body: text, or bytes that exist already. */
export type Part = string | Uint8Array;

/** An empty part or chunk that marks expensive work with little output. The writer yields to other requests there. */
export const PAUSE = Buffer.alloc(0);

/** Runs steps while producing a body, with a pause after each. */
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
 * Splits a body into equal chunks in reusable buffers. V8 runs a full GC for every few dozen megabytes of new buffers,
 * however short-lived, which would cost more than the response itself.
 */
export class Chunker {
  readonly size: number;
  readonly #spare: ArrayBufferLike[] = [];

  readonly #own = new WeakSet<ArrayBufferLike>();

  constructor(size: number) {
    this.size = size;
  }

  /** Every chunk but the last is full. With `beginSlice`, filling a large one pauses whenever a slice is over. */
  *chunks(parts: Iterable<Part>, beginSlice?: () => { readonly over: boolean }): Generator<Buffer, void> {
    const { size } = this;
    let slice = beginSlice?.();
    let unchecked = 0;
    let chunk = this.#take();
    let at = 0;
    // Consecutive strings are written together, because each write is a call into Node.
    let text = '';
    for (const part of parts) {
      unchecked += part.length;
      if (part === PAUSE || (unchecked >= CHUNK_BYTES && slice?.over)) {
        yield PAUSE;
        slice = beginSlice?.();
      }
      unchecked %= CHUNK_BYTES;
      // UTF-8 takes at most three bytes for a UTF-16 unit.
      if (typeof part === 'string' && (text.length + part.length) * 3 < size - at) {
        text += part;
        continue;
      }
      if (text !== '') at += chunk.write(text, at);
      text = '';
      let rest = typeof part === 'string' ? Buffer.from(part) : part;
      while (rest.length >= size - at) {
        chunk.set(rest.subarray(0, size - at), at);
        rest = rest.subarray(size - at);
        yield chunk;
        [chunk, at, slice] = [this.#take(), 0, beginSlice?.()];
      }
      chunk.set(rest, at);
      at += rest.length;
    }
    at += chunk.write(text, at);
    // Copy a short remainder, so that a slow reader does not hold a whole buffer for it.
    const last = at <= size / 8 ? Buffer.from(chunk.subarray(0, at)) : chunk.subarray(0, at);
    if (last.buffer !== chunk.buffer) this.recycle(chunk);
    if (at > 0) yield last;
  }

  /** Returns a chunk that is no longer referenced to the pool. */
  recycle(chunk: Uint8Array): void {
    if (this.#own.has(chunk.buffer) && this.#spare.length * this.size < MAX_SPARE_BYTES) this.#spare.push(chunk.buffer);
  }

  #take(): Buffer {
    const buffer = this.#spare.pop() ?? Buffer.allocUnsafeSlow(this.size).buffer;
    this.#own.add(buffer);
    return Buffer.from(buffer);
  }
}

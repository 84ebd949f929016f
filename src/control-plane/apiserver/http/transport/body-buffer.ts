import type { Claim } from '../../../../lib/memory/memory-budget.ts';

const NOTHING = Buffer.alloc(0);

/**
 * Collects a request body in one buffer, which counts against the request's claim. A list of chunks would cost far more
 * than its bytes if they are tiny. Any call may evict the claim, and the body is then incomplete.
 */
export class BodyBuffer {
  length = 0;
  readonly #claim: Claim;
  #bytes: Buffer = NOTHING;
  #counted = 0;

  constructor(claim: Claim) {
    this.#claim = claim;
  }

  /** Counts a declared length, so that a body without room is refused before it is sent. */
  expect(bytes: number): void {
    if (bytes <= this.#counted) return;
    const more = bytes - this.#counted;
    this.#counted = bytes;
    this.#claim.add(more);
  }

  add(chunk: Buffer, isLast: boolean): void {
    const length = this.length + chunk.length;
    if (length > this.#counted) this.expect(isLast ? length : length * 2);
    if (this.#claim.isClosed) return;
    if (isLast && this.length === 0) this.#bytes = chunk;
    else {
      if (length > this.#bytes.length) {
        const larger = Buffer.allocUnsafeSlow(this.#counted);
        this.#bytes.copy(larger, 0, 0, this.length);
        this.#bytes = larger;
      }
      this.#bytes.set(chunk, this.length);
    }
    this.length = length;
    this.#claim.touch();
  }

  /** Returns the body and keeps no reference to it. */
  take(): Buffer {
    const body = this.length === this.#bytes.length ? this.#bytes : this.#bytes.subarray(0, this.length);
    this.#bytes = NOTHING;
    this.length = 0;
    return body;
  }
}

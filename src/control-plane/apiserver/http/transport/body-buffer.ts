import { defaultLimits } from '../../../../kube/component-base/http/limits.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { SMALL_WRITE_BYTES } from '../../in-flight/costs.ts';

const NOTHING = Buffer.alloc(0);

/** A large body of unknown length counts as the largest, so that it is refused early instead of when it is nearly sent. */
const roomFor = (bytes: number): number =>
  bytes > SMALL_WRITE_BYTES && bytes <= defaultLimits.bodyBytes ? defaultLimits.bodyBytes : bytes * 2;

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
    if (bytes > SMALL_WRITE_BYTES) this.#claim.addUpload(more);
    else this.#claim.add(more);
  }

  /** `remaining` is what a declared length leaves after this chunk. */
  add(chunk: Buffer, isLast: boolean, remaining = Number.POSITIVE_INFINITY): void {
    const length = this.length + chunk.length;
    if (length > this.#counted) this.expect(isLast ? length : Math.min(length + remaining, roomFor(length)));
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

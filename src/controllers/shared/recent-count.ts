import type { Clock } from '../../utils/async/clock.ts';

const HALF_LIFE_MS = 2000;

/** Counts occurrences, each with a weight that halves every two seconds. A steady rate gives about three times the rate per second. */
export class RecentCount {
  readonly #clock: Clock;
  #count = 0;
  #at = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get value(): number {
    const now = this.#clock.now();
    // The clock may have been set back.
    if (now > this.#at) this.#count *= 0.5 ** ((now - this.#at) / HALF_LIFE_MS);
    this.#at = now;
    return this.#count;
  }

  add(): void {
    this.#count = this.value + 1;
  }
}

import type { Clock, Timer } from '../../../lib/async/clock.ts';

/** A create that hangs delays later Workloads by at most this. */
const MAX_WAIT_MS = 5000;

/** Workloads are created concurrently, so they can appear out of order. This lets them into line in the order of their creates. */
export class Arrivals {
  /** Called for a Workload that may now join the line. */
  onTurn: (key: string) => void = () => {};
  readonly #clock: Clock;
  /** By key, the earliest first. Those that have arrived have no timer. */
  readonly #expected = new Map<string, Timer | undefined>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns false if it is expected already. */
  expect(key: string): boolean {
    if (this.#expected.has(key)) return false;
    this.#expected.set(
      key,
      this.#clock.after(MAX_WAIT_MS, () => this.arrive(key)),
    );
    return true;
  }

  /** It has appeared, or will not. */
  arrive(key: string): void {
    const timer = this.#expected.get(key);
    if (!timer) return;
    timer.stop();
    this.#expected.set(key, undefined);
    for (const [next, isMissing] of this.#expected) {
      if (isMissing) break;
      this.#expected.delete(next);
      this.onTurn(next);
    }
  }

  isEarly(key: string): boolean {
    return this.#expected.has(key);
  }

  stop(): void {
    for (const timer of this.#expected.values()) timer?.stop();
    this.#expected.clear();
  }
}

import type { Clock, Timer } from '../../utils/clock.ts';

/** For one request, in milliseconds: enough for a write, and all that a client gains by stalling. */
const MAX_MS = 5;
/** Of all time, at most. */
const SHARE = 1 / 3;
const MAX_SAVED_MS = 20;

/**
 * Beginning first is not enough for a request in a flood of others: it would share the next turns, the disk's commits and
 * the garbage collector's pauses with them. So they wait while it is served: one request at a time, for a bounded part of
 * all time.
 */
export class Precedence<Holder> {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  #held: { readonly by: Holder; readonly timer: Timer } | undefined;
  #savedMs = MAX_SAVED_MS;
  #countedAt: number;

  constructor(clock: Clock, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
    this.#countedAt = clock.now();
  }

  get isHeld(): boolean {
    return this.#held !== undefined;
  }

  /** False where another has it, or the others have waited enough. */
  take(by: Holder): boolean {
    this.#count();
    if (this.#held || this.#savedMs <= 0) return false;
    this.#held = { by, timer: this.#clock.after(MAX_MS, () => this.release(by)) };
    return true;
  }

  /** Does nothing for who does not have it. */
  release(by: Holder): void {
    if (!this.#held || this.#held.by !== by) return;
    this.#count();
    this.#held.timer.stop();
    this.#held = undefined;
    this.#onEnd();
  }

  #count(): void {
    const now = this.#clock.now();
    const passed = Math.max(now - this.#countedAt, 0);
    const spent = this.#held ? Math.min(passed, MAX_SAVED_MS) : 0;
    this.#savedMs = Math.min(this.#savedMs + passed * SHARE - spent, MAX_SAVED_MS);
    this.#countedAt = now;
  }
}

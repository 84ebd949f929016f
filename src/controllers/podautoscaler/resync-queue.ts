import type { Clock, Timer } from '../../utils/clock.ts';

/**
 * Keys that come up again and again, each a fixed time after it was last dealt with. As all wait equally long they come
 * up in the order in which they were added, and one timer serves them all.
 */
export class ResyncQueue {
  readonly #clock: Clock;
  readonly #periodMs: number;
  readonly #due: (key: string) => void;
  /** When each comes up; the first one first. */
  readonly #waiting = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(clock: Clock, periodMs: number, due: (key: string) => void) {
    this.#clock = clock;
    this.#periodMs = periodMs;
    this.#due = due;
  }

  /** One that waits already goes on waiting. */
  add(key: string): void {
    if (this.#waiting.has(key)) return;
    this.#waiting.set(key, this.#clock.now() + this.#periodMs);
    if (!this.#timer) this.#arm();
  }

  delete(key: string): void {
    this.#waiting.delete(key);
  }

  stop(): void {
    this.#waiting.clear();
    this.#timer?.stop();
  }

  #arm(): void {
    const [first] = this.#waiting.values();
    this.#timer =
      first === undefined ? undefined : this.#clock.after(first - this.#clock.now(), () => this.#enqueueDue());
  }

  #enqueueDue(): void {
    const now = this.#clock.now();
    for (const [key, at] of this.#waiting) {
      if (at > now) break;
      this.#waiting.delete(key);
      this.#due(key);
    }
    this.#arm();
  }
}

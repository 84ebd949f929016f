import { type Clock, realClock } from '../../utils/async/clock.ts';
import { GroupSize } from './group-size.ts';
import type { PriorityLevel } from './level.ts';
import { Precedence } from './precedence.ts';

/** How long one event loop turn may start requests before it polls the network again. */
const SLICE_MS = 0.25;
/** Number of waiting requests that counts as a flood. */
const FLOOD = 16;

/**
 * Shares the event loop's CPU time among priority levels, since it runs out before seats do. Once a turn has used its
 * slice, further requests wait. Each later turn starts one slice of them, beginning with the level that has used the
 * least CPU time per seat. A quiet level therefore waits at most a slice or two behind a flood, and an idle server
 * starts requests at once.
 */
export class TimeSlicer {
  readonly #waiting = new Map<PriorityLevel, (() => void)[]>();
  #count = 0;
  /** End of the current turn's slice; 0 before its first request. */
  #until = 0;
  #pass = 0;
  #running: PriorityLevel | undefined;
  #ranSince = 0;
  readonly #precedence: Precedence<PriorityLevel>;
  readonly #group: GroupSize;
  /** Number of `#running`'s requests that started together. */
  #begun = 0;
  /** No slice starts until precedence is released. */
  #isPaused = false;

  /** Slices are measured in real time, regardless of `clock`. */
  constructor(clock: Clock = realClock) {
    this.#group = new GroupSize(clock);
    this.#precedence = new Precedence(clock, () => {
      if (this.#isPaused) setImmediate(this.#turned);
      this.#isPaused = false;
    });
  }

  get waiting(): number {
    return this.#count;
  }

  /** Whether a request may start at once. */
  get free(): boolean {
    if (this.#count > 0) return false;
    if (this.#until > 0) return performance.now() < this.#until;
    this.#until = performance.now() + SLICE_MS;
    setImmediate(this.#turned);
    return true;
  }

  /** Resolves when a request of the level may start. `isAlone` means that the level has no other in flight. */
  turn(level: PriorityLevel, isAlone = false): Promise<void> {
    if (isAlone && this.#count > 0 && !this.#waiting.has(level)) this.#group.suspend();
    if (isAlone && this.#count >= FLOOD && this.#precedence.take(level)) return Promise.resolve();
    return new Promise((resolve) => {
      const others = this.#waiting.get(level);
      if (others) {
        others.push(resolve);
      } else {
        // Idle time earns no credit.
        level.pass = Math.max(level.pass, this.#pass);
        this.#waiting.set(level, [resolve]);
      }
      this.#count++;
    });
  }

  /** Called when a request of the level has been answered. */
  done(level: PriorityLevel): void {
    this.#precedence.release(level);
  }

  readonly #turned = (): void => {
    this.#until = 0;
    if (this.#count === 0) return;
    this.#isPaused = this.#precedence.isHeld;
    if (this.#isPaused) return;
    this.#ranSince = performance.now();
    this.#until = this.#ranSince + SLICE_MS;
    this.#next();
  };

  readonly #next = (): void => {
    const now = performance.now();
    if (this.#running) {
      this.#running.pass += (now - this.#ranSince) / Math.max(1, this.#running.current);
      this.#group.observe(this.#begun, now - this.#ranSince);
      this.#running = undefined;
    }
    if (this.#count === 0 || now >= this.#until) {
      // Even with no waiters, so that the slice lasts until the end of this turn.
      setImmediate(this.#turned);
      return;
    }
    let first: PriorityLevel | undefined;
    for (const level of this.#waiting.keys()) if (!first || level.pass < first.pass) first = level;
    if (!first) return;
    const requests = this.#waiting.get(first) ?? [];
    const group = requests.splice(0, this.#group.size);
    if (requests.length === 0) this.#waiting.delete(first);
    this.#begun = group.length;
    this.#count -= group.length;
    this.#pass = first.pass;
    this.#running = first;
    this.#ranSince = now;
    for (const begin of group) begin();
    // Runs once the requests have finished or are waiting for I/O.
    queueMicrotask(this.#afterwards);
  };

  readonly #afterwards = (): void => {
    process.nextTick(this.#next);
  };
}

import type { Clock, Timer } from '../../lib/async/clock.ts';
import { type ControllerOptions, type RunningController, runController } from './controller.ts';

/** Slow enough to cost nothing, and as long as the scheduler parks an unschedulable pod. */
export const RESYNC_MS = 5 * 60_000;

/** By the clock of a simulated process: for each of its workers, a function that makes it look at everything again. */
const audits = new WeakMap<Clock, Set<() => void>>();

/**
 * For the simulator, which must see the wake-ups that a resync would make up for. Workers that start on this clock from
 * now on never resync by themselves. The result makes them repeat all their work, finished or not.
 */
export function auditWakeUps(clock: Clock): () => void {
  const workers = new Set<() => void>();
  audits.set(clock, workers);
  return () => {
    for (const repeat of workers) repeat();
  };
}

/** Undefined unless `auditWakeUps` was called for the clock. */
export const auditOf = (clock: Clock): Set<() => void> | undefined => audits.get(clock);

/** The safety net for a missed event: retries the keys whose work is unfinished. Without any, it has no timer. */
export class Resync {
  readonly #clock: Clock;
  readonly #retry: (key: string) => void;
  readonly #audit: Set<() => void> | undefined;
  readonly #keys = new Set<string>();
  #timer: Timer | undefined;
  #isStopped = false;

  /** Each retry must lead to another `note`, or it is the key's last. */
  constructor(clock: Clock, retry: (key: string) => void) {
    this.#clock = clock;
    this.#retry = retry;
    this.#audit = auditOf(clock)?.add(this.#retryAll);
  }

  /** Records the state in which a reconcile has left a key. */
  note(key: string, isUnfinished: boolean): void {
    if (this.#isStopped) return;
    if (this.#audit) this.#keys.add(key);
    else if (isUnfinished) {
      this.#keys.add(key);
      this.#timer ??= this.#clock.after(RESYNC_MS, this.#retryAll);
    } else if (this.#keys.delete(key) && this.#keys.size === 0) this.#stopTimer();
  }

  /** For a key that has a retry of its own, whose backoff a resync must not cut short. */
  forget(key: string): void {
    this.#keys.delete(key);
  }

  stop(): void {
    this.#isStopped = true;
    this.#audit?.delete(this.#retryAll);
    this.#stopTimer();
  }

  #stopTimer(): void {
    this.#timer?.stop();
    this.#timer = undefined;
  }

  readonly #retryAll = (): void => {
    const keys = [...this.#keys];
    this.#keys.clear();
    this.#stopTimer();
    for (const key of keys) this.#retry(key);
  };
}

export interface ResyncedControllerOptions extends ControllerOptions {
  readonly clock: Clock;
  /** Asked after each successful reconcile. Default: the key is never resynced. */
  readonly isUnfinished?: (key: string) => boolean;
}

/**
 * Like `runController`, and reconciles a key again every `RESYNC_MS` for as long as it is unfinished. After a suspend
 * or a clock step it reconciles the delayed keys at once, because their delays were computed from dates.
 */
export function runResyncedController(options: ResyncedControllerOptions): RunningController {
  const { clock, queue, isUnfinished } = options;
  const resync = new Resync(clock, (key) => queue.add(key));
  const jumps = clock.onJump?.(() => queue.addDelayed());
  const controller = runController({
    ...options,
    async reconcile(key, signal) {
      try {
        await options.reconcile(key, signal);
      } catch (error) {
        resync.forget(key);
        throw error;
      }
      resync.note(key, isUnfinished?.(key) ?? false);
    },
  });
  return {
    stop() {
      resync.stop();
      jumps?.stop();
      return controller.stop();
    },
  };
}

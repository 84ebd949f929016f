import type { Clock, Timer } from '../../utils/async/clock.ts';

interface WaitOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Aborts when the waiting pod is deleted. */
  readonly signal: AbortSignal;
  /** The error message on timeout. */
  readonly late?: string;
}

/** Waiters for object updates, by key. */
export class ObjectWaiters {
  readonly #looks = new Map<string, Set<() => void>>();

  /** Call when the object has changed. */
  wake(key: string): void {
    for (const check of [...(this.#looks.get(key) ?? [])]) check();
  }

  /** Checks `isDone` now and after each change of one of the objects. Rejects if it throws, or on timeout. */
  async until(
    keys: readonly string[],
    isDone: () => boolean,
    { clock, timeoutMs, signal, late = 'context deadline exceeded' }: WaitOptions,
  ): Promise<void> {
    let timer: Timer | undefined;
    let check = () => {};
    try {
      await new Promise<void>((resolve, reject) => {
        check = () => {
          try {
            if (isDone()) resolve();
          } catch (error) {
            reject(error);
          }
        };
        timer = clock.after(timeoutMs, () => reject(new Error(late)));
        signal.addEventListener('abort', () => reject(new Error('pod does not exist any more')), { once: true });
        for (const key of keys) this.#looks.set(key, (this.#looks.get(key) ?? new Set()).add(check));
        check();
      });
    } finally {
      timer?.stop();
      for (const key of keys) {
        const looks = this.#looks.get(key);
        looks?.delete(check);
        if (looks?.size === 0) this.#looks.delete(key);
      }
    }
  }
}

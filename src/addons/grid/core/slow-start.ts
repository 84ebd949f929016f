import type { Task } from './quorum.ts';

/** Two failures delay a client's next request by up to four minutes. */
const INITIAL_TASKS = 2;
/** A task that a host still holds after this long did not fail at its start. */
const SETTLED_MS = 300_000;

const keyOf = (account: string, host: number) => `${account} ${host}`;

/**
 * Limits the tasks of a host on which no wrapper hides failures from the client, since each failure doubles the client's
 * backoff. The limit grows while the program works on that host, and starts over after a failure.
 */
export class SlowStart {
  readonly #deadlineMs: number;
  /** Successes since each host's last failure. */
  readonly #successes = new Map<string, number>();

  constructor(deadlineMs: number) {
    this.#deadlineMs = deadlineMs;
  }

  record({ account, host }: Task, succeeded: boolean): void {
    const key = keyOf(account, host);
    if (succeeded) this.#successes.set(key, (this.#successes.get(key) ?? 0) + 1);
    else this.#successes.delete(key);
  }

  limit(account: string, host: number, held: readonly Task[], now: number): number {
    const settled = held.filter(({ deadline }) => now - (deadline - this.#deadlineMs) >= SETTLED_MS);
    return INITIAL_TASKS + (this.#successes.get(keyOf(account, host)) ?? 0) + settled.length;
  }
}

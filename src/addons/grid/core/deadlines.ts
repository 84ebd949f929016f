import type { Ledger } from './ledger.ts';
import type { Task } from './quorum.ts';

/** After an outage, clients need time to come back with what they finished during it. */
const MAX_GRACE_MS = 3_600_000;
/** A client retries a refused upload after about as long as the refusals lasted, and may take no work until then. */
const MIN_UPLOAD_WAIT_MS = 600_000;
const EXPIRIES_PER_PASS = 5000;

/** The project's faults, by the reason that a batch's condition gives. */
export const faults = {
  DiskFull: "the server's disk was full",
  ListenerDown: 'the listener was not serving',
  Restored: 'the server was restored from a backup',
  ServerDown: 'the server was down at the deadline',
} as const;
export type Fault = keyof typeof faults;

/** Expires a batch's tasks, and tells a volunteer's delay from one that the project caused. */
export class Deadlines {
  readonly #ledger: Ledger;
  readonly #uploadWaitMs: number;
  /** When each fault was last seen. */
  readonly #seen = new Map<Fault, number>();
  readonly #refused = new Set<Task>();

  constructor(ledger: Ledger, estimatedMs: number) {
    this.#ledger = ledger;
    this.#uploadWaitMs = Math.max(estimatedMs, MIN_UPLOAD_WAIT_MS);
  }

  record(fault: Fault, now: number): void {
    this.#seen.set(fault, now);
  }

  refuseUpload(task: Task, now: number): void {
    this.record('DiskFull', now);
    this.#refused.add(task);
  }

  /** The fault that may have kept a task from returning, if any. */
  excuse({ deadline }: Task): string | undefined {
    const sent = deadline - this.#ledger.rules.deadlineMs;
    // A restart takes seconds, so it excuses only a deadline that passed before it ended.
    for (const [fault, at] of this.#seen) if ((fault === 'ServerDown' ? deadline : sent) <= at) return faults[fault];
    return undefined;
  }

  expire(now: number): void {
    const ledger = this.#ledger;
    const quiet = now - Math.max(...this.#seen.values());
    if (quiet > this.#uploadWaitMs) {
      for (const task of this.#refused) if (!task.output) ledger.release(task, faults.DiskFull);
      this.#refused.clear();
    }
    if (quiet > Math.min(ledger.rules.deadlineMs, MAX_GRACE_MS))
      ledger.expire(now, EXPIRIES_PER_PASS, (task) => this.excuse(task));
  }
}

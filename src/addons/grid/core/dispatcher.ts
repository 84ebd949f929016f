import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { Ledger, LedgerObserver } from './ledger.ts';
import type { Task } from './quorum.ts';

/** An account with this many failures in a row gets one task at a time, at growing intervals. */
const TOLERATED_STREAK = 3;
const MAX_INTERVAL_MS = 120_000;

interface Position {
  /** The next entry of the queue to look at. */
  cursor: number;
  /** Units that the account has failed at. */
  readonly retries: Set<number>;
  lastSeen: number;
}

/**
 * Chooses an account's next unit: one that needs a replica, else a new one, else one that it has failed at. Each account
 * passes each queue entry once, so one that runs far ahead of the others costs no more per task.
 */
export class Dispatcher implements LedgerObserver {
  readonly #ledger: Ledger;
  /** Append-only: a unit enters again whenever it needs a task again. */
  readonly #queue: number[] = [];
  /** No entry before this one needs a task. */
  #head = 0;
  readonly #positions = new Map<string, Position>();
  /** Until they ask again, with new credentials. */
  readonly #revoked = new Set<string>();

  /** Create it before events are replayed into the ledger. */
  constructor(ledger: Ledger) {
    this.#ledger = ledger;
    ledger.observer = this;
  }

  reopened(unit: number): void {
    this.#queue.push(unit);
  }

  failed({ account, unit }: Task): void {
    this.#position(account).retries.add(unit);
  }

  revoked(account: string): void {
    this.#revoked.add(account);
  }

  next(account: string, host: number, now: number): Task | undefined {
    const ledger = this.#ledger;
    const position = this.#position(account);
    position.lastSeen = now;
    this.#revoked.delete(account);
    if (this.#isThrottled(account, now)) return undefined;
    const fresh = ledger.units.length < ledger.rules.units ? ledger.units.length : undefined;
    const unit = this.#replica(account, position) ?? fresh ?? this.#retry(account, position, now);
    return unit === undefined ? undefined : ledger.assign(unit, account, host, now);
  }

  #position(account: string): Position {
    return getOrCreate(this.#positions, account, () => ({ cursor: 0, retries: new Set<number>(), lastSeen: 0 }));
  }

  #isThrottled(account: string, now: number): boolean {
    const { streak = 0, lastAssigned = 0 } = this.#ledger.participants.get(account) ?? {};
    if (streak < TOLERATED_STREAK || now < lastAssigned) return false;
    return now - lastAssigned < Math.min(1000 * 2 ** (streak - TOLERATED_STREAK), MAX_INTERVAL_MS);
  }

  #isNewTo(account: string, unit: number): boolean {
    return this.#ledger.tasksOf(unit).every((task) => task.account !== account || task.state === 'released');
  }

  #replica(account: string, position: Position): number | undefined {
    const { wanted } = this.#ledger;
    const queue = this.#queue;
    while (this.#head < queue.length && !wanted.has(queue[this.#head] ?? -1)) this.#head++;
    position.cursor = Math.max(position.cursor, this.#head);
    while (position.cursor < queue.length) {
      const unit = queue[position.cursor++] ?? -1;
      if (wanted.has(unit) && this.#isNewTo(account, unit)) return unit;
    }
    return undefined;
  }

  /** A broken host must not exhaust a unit's maxFailures while another account could still try it. */
  #retry(account: string, { retries }: Position, now: number): number | undefined {
    const ledger = this.#ledger;
    for (const unit of retries) {
      const tasks = ledger.tasksOf(unit);
      const holdsOne = tasks.some(
        (task) => task.account === account && ['running', 'submitted', 'returned'].includes(task.state),
      );
      if (tasks.length === 0 || holdsOne) retries.delete(unit);
      else if (ledger.wanted.has(unit) && (this.#isNewTo(account, unit) || !this.#othersCouldTake(unit, now)))
        return unit;
    }
    return undefined;
  }

  #othersCouldTake(unit: number, now: number): boolean {
    const { participants, rules } = this.#ledger;
    const since = now - rules.deadlineMs;
    const couldTake = (account: string, at: number) =>
      at > since && !this.#revoked.has(account) && this.#isNewTo(account, unit);
    for (const [account, { lastSeen }] of this.#positions) if (couldTake(account, lastSeen)) return true;
    // After a restart, only the journal tells who is active.
    for (const [account, { lastAssigned }] of participants) if (couldTake(account, lastAssigned)) return true;
    return false;
  }
}

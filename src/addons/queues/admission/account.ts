import type { Quota } from './types.ts';

/**
 * Usage is counted three ways:
 * - actual: admitted workloads, including evicted ones that are still stopping. It never exceeds the quota.
 * - planned: actual, once those have stopped and the workloads that wait for them have started. Decisions are made on it.
 * - held: planned, plus the requests of starving workloads during a pass.
 */
export type Ledger = 'actual' | 'planned' | 'held';

/** The quota and usage of one resource of one flavor, in one ClusterQueue or Cohort. */
export class Account {
  /** "ClusterQueue NAME" or "Cohort NAME". */
  readonly owner: string;
  readonly flavor: string;
  readonly resource: string;
  readonly parent: Account | undefined;
  /** A cohort counts what its children use beyond the quota that they do not lend. */
  readonly used: Record<Ledger, number> = { actual: 0, planned: 0, held: 0 };
  /** Its nominal quota and what its children lend. Using more is borrowing. */
  total = 0;
  readonly #children: Account[] = [];
  /** The part of `total` that is not lent. */
  #kept = 0;
  #limit: number;
  /** What the accounts below it do not lend. */
  #keptBelow = 0;
  /** All usage at or below it. After an edit, borrowers may be using quota that is no longer lent. */
  readonly #gross: Record<Ledger, number> = { actual: 0, planned: 0, held: 0 };

  constructor(owner: string, flavor: string, resource: string, parent: Account | undefined) {
    this.owner = owner;
    this.flavor = flavor;
    this.resource = resource;
    this.parent = parent;
    this.#limit = parent ? Number.POSITIVE_INFINITY : 0;
    if (parent) parent.#children.push(this);
  }

  /** Call once, after the children's and before anything is charged. */
  setQuota(quota: Quota | undefined): void {
    const {
      nominal = 0,
      borrowingLimit = Number.POSITIVE_INFINITY,
      lendingLimit = Number.POSITIVE_INFINITY,
    } = quota ?? {};
    this.total += nominal;
    this.#limit = this.total + (this.parent ? borrowingLimit : 0);
    const lent = Math.min(this.total, lendingLimit);
    this.#kept = this.total - lent;
    if (!this.parent) return;
    this.parent.total += lent;
    this.parent.#keptBelow += this.#kept + this.#keptBelow;
  }

  borrowed(ledger: Ledger = 'planned'): number {
    return Math.max(0, this.used[ledger] - this.total);
  }

  /** `gross` is the whole charge, of which `amount` reaches this account. */
  charge(ledger: Ledger, amount: number, gross = amount): void {
    const passed = this.#passedUp(ledger, amount);
    this.used[ledger] += amount;
    this.#gross[ledger] += gross;
    this.parent?.charge(ledger, passed, gross);
  }

  /** The lowest account whose limit a charge would exceed. */
  overflow(ledger: Ledger, amount: number, gross = amount): Account | undefined {
    if (gross <= 0) return undefined;
    if (this.#wouldExceed(ledger, amount, gross)) return this;
    return this.parent?.overflow(ledger, this.#passedUp(ledger, amount), gross);
  }

  /** Every account, from this one up, whose limit a planned charge would exceed. */
  shortages(amount: number, gross = amount): Account[] {
    if (gross <= 0) return [];
    const above = this.parent?.shortages(this.#passedUp('planned', amount), gross) ?? [];
    return this.#wouldExceed('planned', amount, gross) ? [this, ...above] : above;
  }

  /** Whether a charge would use held quota. A hold never blocks another queue's nominal quota. */
  isHeld(amount: number): boolean {
    const { held, planned } = this.used;
    if (held + amount > this.#limit) return held > planned;
    return held + amount > this.total && (this.parent?.isHeld(this.#passedUp('held', amount)) ?? false);
  }

  /** How many accounts in a row, from this one up, would be borrowing after a charge. */
  borrowingLevels(amount: number): number {
    if (!this.parent || this.used.planned + amount <= this.total) return 0;
    return 1 + this.parent.borrowingLevels(this.#passedUp('planned', amount));
  }

  /** The largest charge that fits now. */
  available(): number {
    let room = this.#lentRoom();
    for (let above = this.parent; above; above = above.parent) room = Math.min(room, above.#grossRoom('planned'));
    return Math.max(0, room);
  }

  #wouldExceed(ledger: Ledger, amount: number, gross: number): boolean {
    return (amount > 0 && this.used[ledger] + amount > this.#limit) || gross > this.#grossRoom(ledger);
  }

  #grossRoom(ledger: Ledger): number {
    return this.#limit + this.#keptBelow - this.#gross[ledger];
  }

  #lentRoom(): number {
    const { planned } = this.used;
    const reach =
      Math.max(0, this.#kept - planned) + (this.parent ? this.parent.#lentRoom() : Number.POSITIVE_INFINITY);
    return Math.max(0, Math.min(this.#limit - planned, reach));
  }

  /** The most that it can use if nothing else runs. */
  maximum(): number {
    return Math.min(this.#limit, this.#kept + (this.parent?.maximum() ?? Number.POSITIVE_INFINITY));
  }

  /** The most that it can use if the other accounts keep their current usage within their nominal quota. */
  attainable(): number {
    if (!this.parent) return this.#limit;
    let room = this.parent.attainable();
    for (const other of this.parent.#children) {
      if (other !== this) room -= Math.max(0, Math.min(other.used.planned, other.total) - other.#kept);
    }
    return Math.min(this.#limit, this.#kept + Math.max(0, room));
  }

  #passedUp(ledger: Ledger, amount: number): number {
    const beyond = this.used[ledger] - this.#kept;
    return Math.max(0, beyond + amount) - Math.max(0, beyond);
  }
}

/** Amounts by the accounts of one ClusterQueue. */
export type Charges = ReadonlyMap<Account, number>;

export function book(charges: Charges, sign: 1 | -1, ...ledgers: readonly Ledger[]): void {
  for (const [account, amount] of charges) for (const ledger of ledgers) account.charge(ledger, sign * amount);
}

export const plan = (charges: Charges, sign: 1 | -1): void => book(charges, sign, 'planned', 'held');

export function someCharge(charges: Charges, test: (account: Account, amount: number) => unknown): boolean {
  for (const [account, amount] of charges) if (test(account, amount)) return true;
  return false;
}

export const fits = (charges: Charges, ledger: Ledger): boolean =>
  !someCharge(charges, (account, amount) => account.overflow(ledger, amount));

export const isHeld = (charges: Charges): boolean => someCharge(charges, (account, amount) => account.isHeld(amount));

export function borrowingLevels(charges: Charges): number {
  let levels = 0;
  for (const [account, amount] of charges) levels = Math.max(levels, account.borrowingLevels(amount));
  return levels;
}

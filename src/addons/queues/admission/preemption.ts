import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { type Account, type Charges, fits, isHeld, plan, someCharge } from './account.ts';
import type { Holder, Queue } from './queue.ts';
import type { TreeNode } from './tree.ts';
import { compareEntries, type PreemptionReason, type Waiting } from './types.ts';

export interface Victim {
  readonly holder: Holder;
  readonly reason: PreemptionReason;
}

/** A workload that does not fit, and the queues of its tree. */
export interface Preemptor {
  readonly entry: Waiting;
  readonly queue: Queue;
  readonly queues: readonly Queue[];
  /** The keys of workloads that it must not preempt. */
  readonly spared: readonly string[];
}

/**
 * A set of workloads whose eviction makes the charges fit, and from which none can be spared. Borrowers in other queues
 * go before the queue's own workloads. Leaves the accounts as they were.
 */
export function findVictims(preemptor: Preemptor, charges: Charges): Victim[] | undefined {
  const { withinClusterQueue = 'Never' } = preemptor.queue.config.preemption;
  const staying = (account: Account) => (withinClusterQueue === 'Never' ? account.used.planned : 0);
  if (someCharge(charges, (account, amount) => staying(account) + amount > account.maximum())) return undefined;
  const search = new Search(preemptor, charges, true);
  // Reclaiming one resource lowers a rival's share, which may then protect its use of another.
  return (
    victimsOf(search, charges) ??
    (search.hasReclaimedInPart ? victimsOf(new Search(preemptor, charges, false), charges) : undefined)
  );
}

function victimsOf(search: Search, charges: Charges): Victim[] | undefined {
  const taken: Victim[] = [];
  while (!fits(charges, 'planned')) {
    const victim = search.next();
    if (!victim) break;
    plan(victim.holder.charges, -1);
    taken.push(victim);
  }
  const found = fits(charges, 'planned');
  const victims = taken.reverse().filter(({ holder }) => {
    plan(holder.charges, 1);
    if (!found || fits(charges, 'planned')) return false;
    plan(holder.charges, -1);
    return true;
  });
  const allowed = found && !isHeld(charges);
  for (const { holder } of victims) plan(holder.charges, 1);
  return allowed ? victims : undefined;
}

/** The preemptor's queue or one of its cohorts, as it would be with the preemptor admitted. */
interface Side {
  readonly share: number;
  /** Whether it stays within its quota in everything that the preemptor requests. */
  readonly withinQuota: boolean;
  readonly borrowing: ReadonlySet<Account>;
}

class Search {
  /** It has reclaimed one resource for a preemptor that borrows another. */
  hasReclaimedInPart = false;
  readonly #reclaimsInPart: boolean;
  readonly #preemptor: Preemptor;
  readonly #charges: Charges;
  /** The workloads that the policies allow and that are not taken yet, the most expendable first. */
  readonly #candidates = new Map<Queue, Holder[]>();

  constructor(preemptor: Preemptor, charges: Charges, reclaimsInPart: boolean) {
    this.#reclaimsInPart = reclaimsInPart;
    this.#preemptor = preemptor;
    this.#charges = charges;
  }

  next(): Victim | undefined {
    const shortages = [...this.#charges].flatMap(([account, amount]) => account.shortages(amount));
    const victim = this.#fromCohort(shortages) ?? this.#fromOwnQueue(shortages);
    if (!victim) return undefined;
    const candidates = this.#candidatesOf(victim.holder.queue);
    candidates.splice(candidates.indexOf(victim.holder), 1);
    return victim;
  }

  #fromOwnQueue(shortages: readonly Account[]): Victim | undefined {
    const holder = this.#candidatesOf(this.#preemptor.queue).find((one) => usesAny(one, shortages));
    return holder && { holder, reason: 'InClusterQueue' };
  }

  /** Two queues are compared where their branches meet: by the two children of their lowest common cohort. */
  #fromCohort(shortages: readonly Account[]): Victim | undefined {
    const { queue: own, queues } = this.#preemptor;
    if ((own.config.preemption.reclaimWithinCohort ?? 'Never') === 'Never') return undefined;
    let sides: Side[] | undefined;
    const borrowers = queues.flatMap((queue) => {
      if (queue === own || queue.holders.size === 0) return [];
      const branch = queue.node.path.filter((node) => !own.node.path.includes(node));
      const top = branch.at(-1) ?? queue.node;
      const relieved = shortages.filter((shortage) => borrowsFrom(branch, shortage));
      if (relieved.length === 0) return [];
      sides ??= this.#sides();
      const side = sides[own.node.path.findIndex(({ parent }) => parent === top.parent)];
      if (!side) return [];
      const isOwn = (shortage: Account) => ![...side.borrowing].some(sameSlot(shortage));
      // Only what is short counts. Two owners that each borrow the other's resource would evict each other in turn.
      const entitled =
        sides[0]?.withinQuota ||
        (this.#reclaimsInPart && shortages.every((one) => isOwn(one) || relieved.includes(one)));
      const lent = entitled ? relieved.filter(isOwn) : [];
      return [{ queue, top, side, relieved, lent }];
    });
    const rivals = highestShareFirst(own.node.root, borrowers);
    for (const { queue, lent } of rivals) {
      const holder = lent.length > 0 && this.#candidatesOf(queue).find((one) => usesAny(one, lent));
      if (!holder) continue;
      this.hasReclaimedInPart ||= !sides?.[0]?.withinQuota;
      return { holder, reason: 'InCohortReclamation' };
    }
    for (const { queue, top, side, relieved } of rivals) {
      if (top.share() <= side.share) continue;
      const holder = this.#candidatesOf(queue).find(
        (one) => usesAny(one, relieved) && this.#mayEvictWhileBorrowing(one) && shareWithout(top, one) >= side.share,
      );
      if (holder) return { holder, reason: 'InCohortFairSharing' };
    }
    return undefined;
  }

  #sides(): Side[] {
    plan(this.#charges, 1);
    const sides = this.#preemptor.queue.node.path.map((node) => {
      const accounts = [...this.#charges.keys()].map(({ flavor, resource }) => node.account(flavor, resource));
      const borrowing = new Set(accounts.filter((account) => account.borrowed() > 0));
      return { share: node.share(), withinQuota: borrowing.size === 0, borrowing };
    });
    plan(this.#charges, -1);
    return sides;
  }

  #candidatesOf(queue: Queue): Holder[] {
    return getOrCreate(this.#candidates, queue, () => {
      const { entry: preemptor, queue: own, spared } = this.#preemptor;
      const { withinClusterQueue = 'Never', reclaimWithinCohort = 'Never' } = own.config.preemption;
      const policy = queue === own ? withinClusterQueue : reclaimWithinCohort;
      if (policy === 'Never') return [];
      const allowed = ({ entry, state }: Holder) =>
        state !== 'evicted' &&
        !spared.includes(entry.key) &&
        (policy === 'Any' ||
          entry.priority < preemptor.priority ||
          (policy === 'LowerOrNewerEqualPriority' && compareEntries(preemptor, entry) < 0));
      return [...queue.holders.values()]
        .filter(allowed)
        .sort(
          (a, b) =>
            a.entry.priority - b.entry.priority || b.admittedAt - a.admittedAt || compareEntries(b.entry, a.entry),
        );
    });
  }

  #mayEvictWhileBorrowing({ entry: { priority } }: Holder): boolean {
    const { policy, maxPriorityThreshold = priority } =
      this.#preemptor.queue.config.preemption.borrowWithinCohort ?? {};
    if (policy === undefined) return true;
    return policy === 'LowerPriority' && priority < this.#preemptor.entry.priority && priority <= maxPriorityThreshold;
  }
}

/** Goes down the tree, at each level to the highest share first, because only the shares of siblings can be compared. */
function highestShareFirst<T extends { readonly queue: Queue }>(root: TreeNode, rivals: readonly T[]): readonly T[] {
  if (rivals.length < 2) return rivals;
  const below = Map.groupBy(rivals, ({ queue }) => queue.node.path.at(-1 - root.path.length));
  return root.children
    .filter((child) => below.has(child))
    .map((child) => ({ child, share: child.share() }))
    .sort((a, b) => b.share - a.share)
    .flatMap(({ child }) => highestShareFirst(child, below.get(child) ?? []));
}

const sameSlot = (a: Account) => (b: Account) => a.flavor === b.flavor && a.resource === b.resource;

const usesAny = ({ charges }: Holder, accounts: readonly Account[]): boolean =>
  someCharge(charges, (account, amount) => amount > 0 && accounts.some(sameSlot(account)));

/**
 * Whether every node of a branch borrows the scarce resource, and the branch is below the account with the shortage.
 */
function borrowsFrom(branch: readonly TreeNode[], shortage: Account): boolean {
  const accounts = branch.map((node) => node.account(shortage.flavor, shortage.resource));
  if (!accounts.every((account) => account.borrowed() > 0)) return false;
  let above = accounts.at(-1)?.parent;
  while (above && above !== shortage) above = above.parent;
  return above !== undefined;
}

function shareWithout(node: TreeNode, { charges }: Holder): number {
  plan(charges, -1);
  const share = node.share();
  plan(charges, 1);
  return share;
}

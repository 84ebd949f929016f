// Kueue's documented rules for flat cohorts and one flavor, written for clarity and without the add-on's code:
// https://kueue.sigs.k8s.io/docs/concepts/cluster_queue/ and https://kueue.sigs.k8s.io/docs/concepts/preemption/
import type { Amounts, QueueConfig } from '../../src/addons/queues/admission/types.ts';

export interface Work {
  readonly key: string;
  readonly queue: string;
  readonly priority: number;
  readonly queuedAt: number;
  readonly admittedAt?: number;
  readonly amounts: Amounts;
}

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);
const quotaOf = (queue: QueueConfig, resource: string) => queue.quotas.find((one) => one.resource === resource);
const nominalOf = (queue: QueueConfig, resource: string) => quotaOf(queue, resource)?.nominal ?? 0;
const lendableOf = (queue: QueueConfig, resource: string) =>
  quotaOf(queue, resource)?.lendingLimit ?? nominalOf(queue, resource);
const usageOf = (queue: QueueConfig, resource: string, running: readonly Work[]) =>
  sum(running.map((one) => (one.queue === queue.name ? (one.amounts[resource] ?? 0) : 0)));
const borrowedBy = (queue: QueueConfig, resource: string, running: readonly Work[]) =>
  Math.max(0, usageOf(queue, resource, running) - nominalOf(queue, resource));

export const isAhead = (a: Work, b: Work): boolean =>
  a.priority > b.priority || (a.priority === b.priority && a.queuedAt < b.queuedAt);

/** The rules as they apply to one waiting workload. */
export class Rules {
  readonly #work: Work;
  readonly #own: QueueConfig;
  readonly #cohort: readonly QueueConfig[];

  constructor(queues: readonly QueueConfig[], work: Work) {
    const own = queues.find(({ name }) => name === work.queue);
    if (!own) throw new Error(`no queue ${work.queue}`);
    this.#work = work;
    this.#own = own;
    this.#cohort = queues.filter(({ parent }) => parent === own.parent);
  }

  fits(running: readonly Work[]): boolean {
    return this.#lacking(running).length === 0;
  }

  /** Whether the policies of its queue let it preempt a workload. */
  mayPreempt(other: Work): boolean {
    const { withinClusterQueue, reclaimWithinCohort } = this.#own.preemption;
    if (!this.#cohort.some(({ name }) => name === other.queue)) return false;
    const policy = other.queue === this.#own.name ? withinClusterQueue : reclaimWithinCohort;
    if (policy === 'LowerOrNewerEqualPriority') return isAhead(this.#work, other);
    return policy === 'Any' || (policy === 'LowerPriority' && other.priority < this.#work.priority);
  }

  /** Whether it fits, at once or after preemptions with the strategy LessThanOrEqualToFinalShare. */
  canStart(running: readonly Work[]): boolean {
    if (this.fits(running)) return true;
    const lacking = this.#lacking(running);
    const candidates = running
      .filter((one) => this.mayPreempt(one) && lacking.some((resource) => one.amounts[resource]))
      .sort((a, b) => a.priority - b.priority || (b.admittedAt ?? 0) - (a.admittedAt ?? 0) || b.queuedAt - a.queuedAt);
    const without = (victim: Work) => running.filter((one) => one !== victim);
    const ownShare = this.#share(this.#own, [...running, this.#work]);
    const target = this.#cohort
      .filter((queue) => queue !== this.#own)
      .sort((a, b) => this.#share(b, running) - this.#share(a, running))
      .flatMap((queue) =>
        candidates.filter(
          (one) =>
            one.queue === queue.name &&
            lacking.some((resource) => one.amounts[resource] && borrowedBy(queue, resource, running) > 0) &&
            ownShare < this.#share(queue, running) &&
            ownShare <= this.#share(queue, without(one)),
        ),
      );
    const victim = target[0] ?? candidates.find((one) => one.queue === this.#own.name);
    return victim !== undefined && this.canStart(without(victim));
  }

  #lacking(running: readonly Work[]): string[] {
    const [own, cohort] = [this.#own, this.#cohort];
    const after = [...running, this.#work];
    return Object.keys(this.#work.amounts).filter((resource) => {
      const total = (of: (queue: QueueConfig) => number) => sum(cohort.map(of));
      const shared = (queue: QueueConfig) =>
        Math.max(0, usageOf(queue, resource, after) - (nominalOf(queue, resource) - lendableOf(queue, resource)));
      return (
        borrowedBy(own, resource, after) > (quotaOf(own, resource)?.borrowingLimit ?? Number.POSITIVE_INFINITY) ||
        // Kueue's pages assume this. It adds something only after an edit.
        total((queue) => usageOf(queue, resource, after)) > total((queue) => nominalOf(queue, resource)) ||
        (shared(own) > 0 && total(shared) > total((queue) => lendableOf(queue, resource)))
      );
    });
  }

  #share(queue: QueueConfig, running: readonly Work[]): number {
    const shares = queue.quotas.map(({ resource }) => {
      const borrowed = borrowedBy(queue, resource, running);
      return borrowed && borrowed / (sum(this.#cohort.map((one) => lendableOf(one, resource))) || borrowed);
    });
    return Math.max(...shares) / queue.weight;
  }
}

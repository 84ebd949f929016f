// Kueue's documented rules, written for clarity and without the add-on's code. See the pages cluster_queue, cohort,
// fair_sharing and preemption under https://kueue.sigs.k8s.io/docs/concepts/
import type { Amounts, NodeConfig, QueueConfig, Usage } from '../../src/addons/queues/admission/types.ts';
import { memoized } from '../../src/lib/collections/lookup.ts';

export interface Work {
  readonly key: string;
  readonly queue: string;
  readonly priority: number;
  readonly queuedAt: number;
  readonly admittedAt?: number;
  readonly amounts: Amounts;
  /** The flavors that it cannot run on. */
  readonly excluded: readonly string[];
  /** Empty while it waits. */
  readonly usage: readonly Usage[];
}

type Slot = Pick<Usage, 'flavor' | 'resource'>;

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);
const isSlot = (a: Slot) => (b: Slot) => a.flavor === b.flavor && a.resource === b.resource;
const amountIn = ({ usage }: Work, slot: Slot) => usage.find(isSlot(slot))?.amount ?? 0;

export const isAhead = (a: Work, b: Work): boolean =>
  a.priority > b.priority || (a.priority === b.priority && a.queuedAt < b.queuedAt);

/** A tree of Cohorts and ClusterQueues, whose names all differ. Everything is worked out anew from the running workloads. */
export class Quotas {
  readonly queues: readonly QueueConfig[];
  readonly #nodes: readonly NodeConfig[];
  readonly #children: ReadonlyMap<string | undefined, NodeConfig[]>;
  /** The flavors of each resource. */
  readonly #slots: readonly Slot[][];

  constructor(cohorts: readonly NodeConfig[], queues: readonly QueueConfig[]) {
    this.queues = queues;
    this.#nodes = [...cohorts, ...queues];
    this.#children = Map.groupBy(this.#nodes, ({ parent }) => parent);
    const slots = new Map(this.#nodes.flatMap(({ quotas }) => quotas).map((one) => [one.flavor + one.resource, one]));
    this.#slots = [...Map.groupBy(slots.values(), ({ resource }) => resource).values()];
  }

  /** The node of this name, and those above it. */
  path(name: string | undefined): NodeConfig[] {
    const node = this.#nodes.find((one) => one.name === name);
    return node ? [node, ...this.path(node.parent)] : [];
  }

  children({ name }: NodeConfig): readonly NodeConfig[] {
    return this.#children.get(name) ?? [];
  }

  borrowed(node: NodeConfig, slot: Slot, running: readonly Work[]): number {
    return Math.max(0, this.#used(node, slot, running) - this.#owned(node, slot));
  }

  /** The queue and those of its cohorts whose limit the workloads break. */
  exceeded(queue: QueueConfig, slot: Slot, running: readonly Work[]): NodeConfig[] {
    const path = this.path(queue.name);
    // Usage within what a node does not lend is of no concern to those above it.
    const last = path.findIndex((node) => this.#used(node, slot, running) <= this.#kept(node, slot));
    const concerned = last < 0 ? path : path.slice(0, last + 1);
    return path.filter(
      (node) =>
        (concerned.includes(node) && this.borrowed(node, slot, running) > this.#borrowingLimit(node, slot)) ||
        // Kueue's pages assume this. It adds something only after an edit.
        this.#overdrawn(node, slot, running) > this.#borrowingLimit(node, slot),
    );
  }

  /** The largest fraction that it borrows of what its cohort can give of a resource, over its weight. */
  share(node: NodeConfig, running: readonly Work[]): number {
    const [, parent] = this.path(node.name);
    if (!parent) return 0;
    const shares = this.#slots.map((flavors) => {
      const borrowed = sum(flavors.map((slot) => this.borrowed(node, slot, running)));
      return borrowed && borrowed / (sum(flavors.map((slot) => this.#reach(parent, slot))) || borrowed);
    });
    return Math.max(...shares) / node.weight;
  }

  /** Its nominal quota, and what its members lend. */
  #owned(node: NodeConfig, slot: Slot): number {
    const lent = this.children(node).map((child) => this.#owned(child, slot) - this.#kept(child, slot));
    return (node.quotas.find(isSlot(slot))?.nominal ?? 0) + sum(lent);
  }

  #kept(node: NodeConfig, slot: Slot): number {
    const limit = node.quotas.find(isSlot(slot))?.lendingLimit;
    return limit === undefined ? 0 : Math.max(0, this.#owned(node, slot) - limit);
  }

  #borrowingLimit(node: NodeConfig, slot: Slot): number {
    return node.parent ? (node.quotas.find(isSlot(slot))?.borrowingLimit ?? Number.POSITIVE_INFINITY) : 0;
  }

  #used(node: NodeConfig, slot: Slot, running: readonly Work[]): number {
    const passedUp = (child: NodeConfig) => Math.max(0, this.#used(child, slot, running) - this.#kept(child, slot));
    return this.#usedItself(node, slot, running) + sum(this.children(node).map(passedUp));
  }

  #usedItself({ name }: NodeConfig, slot: Slot, running: readonly Work[]): number {
    let total = 0;
    for (const one of running) if (one.queue === name) total += amountIn(one, slot);
    return total;
  }

  /** All usage of its subtree, less all nominal quota. */
  #overdrawn(node: NodeConfig, slot: Slot, running: readonly Work[]): number {
    const own = this.#usedItself(node, slot, running) - (node.quotas.find(isSlot(slot))?.nominal ?? 0);
    return own + sum(this.children(node).map((child) => this.#overdrawn(child, slot, running)));
  }

  /** What it can use if nothing else runs. */
  #reach(node: NodeConfig, slot: Slot): number {
    const [, parent] = this.path(node.name);
    const most = this.#owned(node, slot) + this.#borrowingLimit(node, slot);
    return parent ? Math.min(most, this.#kept(node, slot) + this.#reach(parent, slot)) : most;
  }
}

/** What it takes to start in a flavor. */
export interface Outcome {
  readonly usage: readonly Usage[];
  readonly preempts: boolean;
  readonly borrows: boolean;
}

/** The rules as they apply to one waiting workload. */
export class Rules {
  readonly #quotas: Quotas;
  readonly #work: Work;
  readonly #own: QueueConfig;
  readonly #reclaimsEachResource: boolean;
  readonly #needsSharedShortage: boolean;

  /**
   * Each option adds a rule of Skiff's manual. `reclaimsEachResource`: lent quota is reclaimed while other quota is borrowed.
   * `needsSharedShortage`: a borrower is evicted only for what is short in a cohort that it shares with the preemptor.
   */
  constructor(quotas: Quotas, work: Work, { reclaimsEachResource = false, needsSharedShortage = false } = {}) {
    const own = quotas.queues.find(({ name }) => name === work.queue);
    if (!own) throw new Error(`no queue ${work.queue}`);
    this.#quotas = quotas;
    this.#work = work;
    this.#own = own;
    this.#reclaimsEachResource = reclaimsEachResource;
    this.#needsSharedShortage = needsSharedShortage;
  }

  /** For each resource group that it needs, its usage in each flavor that it may have. */
  options(): Usage[][][] {
    const { amounts, excluded } = this.#work;
    return this.#own.groups.flatMap(({ resources, flavors }) => {
      const wanted = Object.entries(amounts).filter(([resource]) => resources.includes(resource));
      const usageIn = (flavor: string) => wanted.map(([resource, amount]) => ({ flavor, resource, amount }));
      return wanted.length > 0 ? [flavors.filter((flavor) => !excluded.includes(flavor)).map(usageIn)] : [];
    });
  }

  fits(usage: readonly Usage[], running: readonly Work[]): boolean {
    return this.#lacking(usage, running).length === 0;
  }

  /** Whether the policies of its queue let it preempt a workload. */
  mayPreempt(other: Work): boolean {
    const { withinClusterQueue, reclaimWithinCohort } = this.#own.preemption;
    if (this.#quotas.path(other.queue).at(-1) !== this.#quotas.path(this.#own.name).at(-1)) return false;
    const policy = other.queue === this.#own.name ? withinClusterQueue : reclaimWithinCohort;
    if (policy === 'LowerOrNewerEqualPriority') return isAhead(this.#work, other);
    return policy === 'Any' || (policy === 'LowerPriority' && other.priority < this.#work.priority);
  }

  /** Whether it fits in the flavors that its queue prefers, at once or after preemptions. */
  canStart(running: readonly Work[]): boolean {
    const chosen = this.options().map((group) =>
      group.length === 1 ? group[0] : this.prefer(group.map((usage) => this.outcome(usage, running)))?.usage,
    );
    const usage = chosen.flatMap((one) => one ?? []);
    return !chosen.includes(undefined) && this.#victims(usage, running) !== undefined;
  }

  outcome(
    usage: readonly Usage[],
    running: readonly Work[],
    victims = this.#victims(usage, running),
  ): Outcome | undefined {
    if (!victims) return undefined;
    const after = [...running.filter((one) => !victims.includes(one)), { ...this.#work, usage }];
    const borrows = usage.some((slot) => this.#quotas.borrowed(this.#own, slot, after) > 0);
    return { usage, preempts: !this.fits(usage, running), borrows };
  }

  /** Flavor fungibility: where the search through a group's flavors stops, and the best up to there. */
  prefer(outcomes: readonly (Outcome | undefined)[]): Outcome | undefined {
    const { whenCanBorrow = 'MayStopSearch', whenCanPreempt = 'TryNextFlavor', preference } = this.#own.flavorPolicy;
    const feasible = outcomes.filter((one) => one !== undefined);
    const last = feasible.findIndex(
      ({ preempts, borrows }) =>
        (!preempts || whenCanPreempt === 'MayStopSearch') && (!borrows || whenCanBorrow === 'MayStopSearch'),
    );
    const order = preference === 'PreemptionOverBorrowing' ? ['', 'P', 'B', 'PB'] : ['', 'B', 'P', 'PB'];
    const rank = ({ preempts, borrows }: Outcome) => order.indexOf((preempts ? 'P' : '') + (borrows ? 'B' : ''));
    return (last < 0 ? feasible : feasible.slice(0, last + 1)).sort((a, b) => rank(a) - rank(b))[0];
  }

  /** Takes targets until it fits, and then spares those that it can, from the last. */
  #victims(usage: readonly Usage[], running: readonly Work[]): Work[] | undefined {
    let victims: Work[] = [];
    const without = (gone: readonly Work[]) => running.filter((one) => !gone.includes(one));
    while (!this.fits(usage, without(victims))) {
      const victim = this.#nextVictim(usage, without(victims));
      if (!victim) return undefined;
      victims.push(victim);
    }
    for (const victim of victims.toReversed()) {
      const others = victims.filter((one) => one !== victim);
      if (this.fits(usage, without(others))) victims = others;
    }
    return victims;
  }

  /** With the strategy LessThanOrEqualToFinalShare. Two queues are compared by the children of their lowest common cohort. */
  #nextVictim(usage: readonly Usage[], running: readonly Work[]): Work | undefined {
    const quotas = this.#quotas;
    const lacking = this.#lacking(usage, running);
    const candidates = running
      .filter((one) => this.mayPreempt(one) && lacking.some((slot) => amountIn(one, slot)))
      .sort((a, b) => a.priority - b.priority || (b.admittedAt ?? 0) - (a.admittedAt ?? 0) || b.queuedAt - a.queuedAt);
    const ownPath = quotas.path(this.#own.name);
    const shareNow = memoized((node: NodeConfig) => quotas.share(node, running));
    const withIt = [...running, { ...this.#work, usage }];
    const shareWithIt = memoized((node: NodeConfig) => quotas.share(node, withIt));
    const isFair = (victim: Work) => {
      const branch = quotas.path(victim.queue).filter((node) => !ownPath.includes(node));
      const theirs = branch.at(-1);
      const ours = ownPath.find(({ parent }) => parent === theirs?.parent);
      const borrows = (slot: Slot) => branch.every((node) => quotas.borrowed(node, slot, running) > 0);
      const isShared = (slot: Slot) =>
        quotas.exceeded(this.#own, slot, withIt).some((node) => quotas.path(victim.queue).includes(node));
      const freed = lacking.filter(
        (slot) => amountIn(victim, slot) && borrows(slot) && (!this.#needsSharedShortage || isShared(slot)),
      );
      if (!theirs || !ours || freed.length === 0) return false;
      if (this.#reclaimsEachResource && freed.some((slot) => quotas.borrowed(ours, slot, withIt) === 0)) return true;
      const rest = running.filter((one) => one !== victim);
      return shareWithIt(ours) < shareNow(theirs) && shareWithIt(ours) <= quotas.share(theirs, rest);
    };
    const hasCandidate = (node: NodeConfig) => candidates.some((one) => quotas.path(one.queue).includes(node));
    const search = (node: NodeConfig): Work | undefined => {
      const children = quotas
        .children(node)
        .filter(hasCandidate)
        .sort((a, b) => shareNow(b) - shareNow(a));
      for (const child of children) {
        const victim = search(child);
        if (victim) return victim;
      }
      return candidates.find((one) => one.queue === node.name && isFair(one));
    };
    return search(ownPath.at(-1) ?? this.#own) ?? candidates.find((one) => one.queue === this.#own.name);
  }

  #lacking(usage: readonly Usage[], running: readonly Work[]): Slot[] {
    const after = [...running, { ...this.#work, usage }];
    return usage.filter((slot) => this.#quotas.exceeded(this.#own, slot, after).length > 0);
  }
}

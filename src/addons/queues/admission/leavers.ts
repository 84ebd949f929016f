import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { Queue } from './queue.ts';
import { TreeNode } from './tree.ts';
import type { Running } from './types.ts';

/** The running workloads of one ClusterQueue that it got quota for in a cohort that it has left. */
interface Group {
  readonly entries: Map<string, Running>;
  /** Undefined if the ClusterQueue has been deleted. */
  readonly home: Queue | undefined;
  /** A member of that cohort without quota, which stands in for the ClusterQueue. */
  readonly remnant: Queue;
}

/**
 * Keeps charging a cohort for the workloads of ClusterQueues that have been deleted or have left it. A queue that has
 * moved takes its nominal quota along, so only the workloads beyond that are charged. They also count in their own queue.
 */
export class Leavers {
  readonly #cohorts: ReadonlyMap<string, TreeNode>;
  readonly #onRemnant: (remnant: Queue) => void;
  readonly #groups = new Map<string, Group>();
  readonly #groupOf = new Map<string, Group>();
  readonly #changed = new Set<Group>();

  constructor(cohorts: ReadonlyMap<string, TreeNode>, onRemnant: (remnant: Queue) => void) {
    this.#cohorts = cohorts;
    this.#onRemnant = onRemnant;
  }

  get hasChanges(): boolean {
    return this.#changed.size > 0;
  }

  remnantOf(key: string): Queue | undefined {
    return this.#groupOf.get(key)?.remnant;
  }

  /** Ignores a workload whose queue is still in the tree that admitted it. */
  add(entry: Running, home: Queue | undefined): void {
    const cohort = entry.cohorts
      ?.map((name) => this.#cohorts.get(name))
      .find((one) => one && one.root !== home?.node.root);
    if (!cohort) return;
    const group = getOrCreate(this.#groups, `${cohort.config.name}/${entry.queue}`, () => {
      const remnant = remnantIn(cohort, entry.queue);
      this.#onRemnant(remnant);
      return { entries: new Map(), home, remnant };
    });
    group.entries.set(entry.key, entry);
    this.#groupOf.set(entry.key, group);
    this.#changed.add(group);
  }

  delete(key: string): void {
    const group = this.#groupOf.get(key);
    if (!group) return;
    this.#groupOf.delete(key);
    group.entries.delete(key);
    group.remnant.delete(key);
    this.#changed.add(group);
  }

  /** Brings the charges up to date, and returns the remnants that may have changed. */
  charge(): Queue[] {
    const groups = [...this.#changed];
    this.#changed.clear();
    for (const { entries, home, remnant } of groups) {
      let covered = home?.node.charges([]);
      for (const entry of [...entries.values()].sort(
        (a, b) => a.admittedAt - b.admittedAt || a.queuedAt - b.queuedAt,
      )) {
        const charges = home?.node.charges(entry.usage, covered);
        if (charges && [...charges].every(([account, amount]) => amount <= account.total)) {
          covered = charges;
          remnant.delete(entry.key);
        } else if (!remnant.holders.has(entry.key)) remnant.set(entry);
      }
    }
    return groups.map(({ remnant }) => remnant);
  }
}

function remnantIn(cohort: TreeNode, queue: string): Queue {
  const config = {
    name: `${queue} (left)`,
    parent: cohort.config.name,
    weight: 1,
    quotas: [],
    groups: [],
    strict: false,
    preemption: {},
    flavorPolicy: {},
    holdAfterMs: Number.POSITIVE_INFINITY,
  };
  return new Queue(config, new TreeNode('ClusterQueue', config, cohort), new Map());
}

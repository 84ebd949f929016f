import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { History } from './history.ts';
import { Leavers } from './leavers.ts';
import { Pass, type PassOptions, type Tree } from './pass.ts';
import { Queue } from './queue.ts';
import { buildForest, type TreeNode } from './tree.ts';
import type { Config, Decision, Entry } from './types.ts';

/**
 * Decides which workloads start and which are preempted, for one configuration. It does no I/O and reads no clock.
 * A decision counts at once; the caller carries it out, and reports with `set` when an evicted workload has stopped.
 *
 * @example
 * const admitter = new Admitter(config);
 * admitter.set({ key: 'team/job', queue: 'team', priority: 0, queuedAt: now, podSets });
 * for (const decision of admitter.decide(now)) console.log(decision);
 */
export class Admitter {
  readonly queues = new Map<string, Queue>();
  readonly cohorts: ReadonlyMap<string, TreeNode>;
  /** Pass it on to the admitter for the next configuration. */
  readonly history: History;
  readonly #trees = new Map<TreeNode, Tree>();
  readonly #queueOf = new Map<string, Queue>();
  readonly #leavers: Leavers;

  constructor(config: Config, history = new History()) {
    const forest = buildForest(config);
    this.cohorts = forest.cohorts;
    this.#leavers = new Leavers(forest.cohorts, (remnant) => this.treeOf(remnant).queues.push(remnant));
    this.history = history;
    history.configure(config);
    for (const queueConfig of config.queues) {
      const node = forest.queues.get(queueConfig.name);
      if (!node) continue;
      const queue = new Queue(queueConfig, node, config.nodeLabels);
      this.queues.set(queueConfig.name, queue);
      this.treeOf(queue).queues.push(queue);
    }
  }

  /** When `decide` has something to do if nothing changes; infinite for never. */
  get dueAt(): number {
    let dueAt = this.#leavers.hasChanges ? 0 : Number.POSITIVE_INFINITY;
    for (const tree of this.#trees.values()) dueAt = Math.min(dueAt, tree.dueAt);
    return dueAt;
  }

  /** Whether a workload waits for evicted ones to stop. */
  get hasClaims(): boolean {
    return this.queues.values().some(({ claims }) => claims.size > 0);
  }

  queueOf(key: string): Queue | undefined {
    return this.#queueOf.get(key);
  }

  isEvicted(key: string): boolean {
    return this.#countedIn(key).some(({ holders }) => holders.get(key)?.state === 'evicted');
  }

  treeOf({ node }: Queue): Tree {
    return getOrCreate(this.#trees, node.root, (root) => ({
      root,
      queues: [],
      dueAt: 0,
      version: this.history.nextVersion(),
    }));
  }

  /** Adds or replaces a workload. One whose queue does not exist counts only in the cohort that admitted it. */
  set(entry: Entry): void {
    const queue = this.queues.get(entry.queue);
    const before = this.#queueOf.get(entry.key);
    if (before && before !== queue) this.delete(entry.key);
    this.#leavers.delete(entry.key);
    if ('usage' in entry) this.#leavers.add(entry, queue);
    if (!queue) return;
    if (!('usage' in entry)) this.history.migratingTo.delete(entry.key);
    this.#queueOf.set(entry.key, queue);
    if (queue.set(entry)) this.#touch(this.treeOf(queue));
  }

  delete(key: string): void {
    this.history.forget(key);
    this.#leavers.delete(key);
    const queue = this.#queueOf.get(key);
    if (!queue) return;
    this.#queueOf.delete(key);
    queue.delete(key);
    this.#touch(this.treeOf(queue));
  }

  /** Call when nodes may have more room. */
  retry(): void {
    for (const tree of this.#trees.values()) this.#touch(tree);
  }

  /** Charges cohorts for the ClusterQueues that have left them. `decide` does it too. */
  chargeLeavers(): void {
    for (const remnant of this.#leavers.charge()) this.#touch(this.treeOf(remnant));
  }

  decide(now: number, options: PassOptions = {}): Decision[] {
    this.chargeLeavers();
    const decisions: Decision[] = [];
    for (const tree of [...this.#trees.values()].filter(({ dueAt }) => dueAt <= now)) {
      const own = new Pass(tree, this.history, now, options).run();
      for (const decision of own) {
        decisions.push(decision);
        if (decision.type !== 'admit' && this.#leavers.remnantOf(decision.key)) this.#evictEverywhere(decision.key);
      }
      if (!options.admitOne || !own.some(({ type }) => type === 'admit')) continue;
      // The other trees go first next time.
      this.#trees.delete(tree.root);
      this.#trees.set(tree.root, tree);
      break;
    }
    return decisions;
  }

  #countedIn(key: string): Queue[] {
    return [this.#queueOf.get(key) ?? [], this.#leavers.remnantOf(key) ?? []].flat();
  }

  #evictEverywhere(key: string): void {
    for (const queue of this.#countedIn(key)) {
      const holder = queue.holders.get(key);
      if (holder) queue.evict(holder);
      this.#touch(this.treeOf(queue));
    }
  }

  #touch(tree: Tree): void {
    tree.dueAt = 0;
    tree.version = this.history.nextVersion();
  }
}

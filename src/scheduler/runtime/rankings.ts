import { LruMap } from '../../utils/lru-map.ts';
import type { Cache } from '../cache/cache.ts';
import type { NodeClasses } from '../cache/node-index.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import { joinClasses } from '../framework/node-classes.ts';
import type { AnyPlugin, FilterPlugin } from '../framework/types.ts';
import { CycleState } from '../model/cycle-state.ts';
import type { PodInfo } from '../model/pod-info.ts';
import { hasLongNodeAffinity } from '../model/pod-limits.ts';
import {
  type CompiledProfile,
  type ExtensionPoints,
  filtersFor,
  firstFilterFailure,
  numFeasibleNodesToFind,
  type Scorer,
  scoreNodes,
  scorersFor,
} from './schedule-pod.ts';

/** Rankings that are kept, those asked for last. */
const MAX_RANKINGS = 16;
/** With more classes than these it is quicker to look at nodes. */
const MAX_CLASSES = 200;
const REFUSED = -1;
const oneScore = new Float64Array(1);

/**
 * Rankings of all nodes for pods that are alike, as those of one template are. Placing a pod changes one node, so the
 * next pod of its sort costs a look at that node and not at thousands. Holds for plugins that look at a pod's spec and
 * at one node at a time (`perNode`). Others may say which nodes are the same to them (`classes`), and are asked about the
 * best of each class. `schedulePod` is for all others, and for saying why no node would do.
 */
export class Rankings {
  readonly #profile: CompiledProfile;
  readonly #cache: Cache;
  readonly #kept = new LruMap<string, Ranking>(MAX_RANKINGS);
  /**
   * How often there was no ranking to answer with. Making one takes a look at every node, where `schedulePod` is content
   * with some: it is made once that would have looked at as many.
   */
  readonly #asked = new LruMap<string, number>(1000);

  constructor(profile: CompiledProfile, cache: Cache) {
    this.#profile = profile;
    this.#cache = cache;
  }

  /** One of the best nodes for the pod; undefined where there is none, or where it takes the long way to find out. */
  best(pod: PodInfo, random: () => number, prepared?: CycleState): NodeInfo | undefined {
    // A ranking is made without a pause.
    if (pod.exceededLimit || hasLongNodeAffinity(pod.pod.spec)) return undefined;
    const state = new CycleState(prepared);
    const divisions: NodeClasses[] = [];
    for (const plugin of this.#profile.others) {
      if (!plugin.classes) {
        if (!this.#isSilent(plugin, state, pod)) return undefined;
      } else {
        const classes = plugin.classes(state, pod);
        if (classes) divisions.push(classes);
      }
    }
    const classes = joinClasses(divisions);
    const ranking = this.#rankingFor(pod, classes);
    if (!ranking || ranking.classes > MAX_CLASSES) return undefined;
    const leaders = ranking.leaders();
    return choose(
      divisions.length > 0 ? this.#evaluateClasses(state, pod, leaders, ranking.compares) : leaders,
      random,
    );
  }

  /** Whether a node takes the pod or not for nothing but what the pod asks for and what is on that node. */
  isNodeLocal(pod: PodInfo, prepared?: CycleState): boolean {
    const state = new CycleState(prepared);
    return this.#profile.others.every((plugin) =>
      plugin.classes ? !plugin.classes(state, pod) : this.#isSilent(plugin, state, pod),
    );
  }

  #rankingFor(pod: PodInfo, classes: NodeClasses): Ranking | undefined {
    const key = `${pod.sort} ${classes.key}`;
    const known = this.#kept.get(key);
    if (known?.catchUp()) return known;
    this.#kept.delete(key);
    const { length } = this.#cache.nodes;
    const asked = (this.#asked.get(key) ?? 0) + 1;
    const enough = numFeasibleNodesToFind(length, this.#profile.percentageOfNodesToScore);
    const isWorthIt = asked * enough >= length;
    this.#asked.set(key, isWorthIt ? 0 : asked);
    if (!isWorthIt) return undefined;
    const ranking = new Ranking(this.#profile.perNode, this.#cache, anonymous(pod), classes);
    this.#kept.set(key, ranking);
    return ranking;
  }

  #isSilent(plugin: AnyPlugin, state: CycleState, pod: PodInfo): boolean {
    const { nodes } = this.#cache;
    return (
      ((!plugin.preFilter && !plugin.filter) || plugin.preFilter?.(state, pod, nodes) === 'Skip') &&
      (!plugin.score || plugin.preScore?.(state, pod, nodes) === 'Skip')
    );
  }

  /** Asks the plugins that look at more than one node about the best of each class. */
  #evaluateClasses(
    state: CycleState,
    pod: PodInfo,
    leaders: readonly Leaders[],
    compares: boolean,
  ): readonly Leaders[] {
    const { byClass } = this.#profile;
    const filters = filtersFor(byClass, state, pod, this.#cache.nodes);
    const accepted = leaders.filter(({ node }) => !firstFilterFailure(filters, state, pod, node));
    // The others' scores are in proportion to all nodes that would do, and these are fewer now.
    if (compares && accepted.length < leaders.length) return [];
    const nodes = accepted.map(({ node }) => node);
    const sizes = accepted.map(({ size }) => size);
    const totals = scoreNodes(scorersFor(byClass, state, pod, nodes, sizes), state, pod, nodes);
    return accepted.map((leader, i) => ({ ...leader, total: leader.total + (totals[i] ?? 0) }));
  }
}

/** The best nodes of a class. */
interface Leaders {
  /** Any of them. */
  readonly node: NodeInfo;
  readonly total: number;
  /** Where they are in `nodes`. */
  readonly rows: readonly number[];
  readonly nodes: readonly NodeInfo[];
  /** How many nodes the class has. */
  readonly size: number;
}

/** A ranking serves all pods of a sort, so room that is being made for the first of them must not count as its own. */
const anonymous = (info: PodInfo): PodInfo => ({
  ...info,
  pod: { ...info.pod, metadata: { ...info.pod.metadata, uid: '' } },
});

const isComparing = ({ plugin }: Scorer): boolean => plugin.compares || plugin.normalize !== undefined;

/** Each of several equally good nodes has the same chance. */
function choose(leaders: readonly Leaders[], random: () => number): NodeInfo | undefined {
  let most = REFUSED;
  let equals = 0;
  for (const { total, rows } of leaders) {
    if (total > most) {
      most = total;
      equals = 0;
    }
    if (total === most) equals += rows.length;
  }
  let left = Math.floor(random() * equals);
  for (const { total, rows, nodes } of leaders) {
    if (total !== most) continue;
    const row = rows[left];
    if (row !== undefined) return nodes[row];
    left -= rows.length;
  }
  return undefined;
}

/** Nodes of one class by their totals. */
interface ScoreBuckets {
  readonly name: string;
  readonly rows: number[][];
  top: number;
  size: number;
}

/** All nodes by their class and their total score for one sort of pod. */
class Ranking {
  readonly #profile: ExtensionPoints;
  readonly #cache: Cache;
  readonly #pod: PodInfo;
  readonly #nodes: readonly NodeInfo[];
  readonly #state = new CycleState();
  readonly #filters: readonly FilterPlugin[];
  /** Those that look at nothing but one node. */
  readonly #scorers: readonly Scorer[];
  /** What the others give a node, by row. */
  readonly #fixed: Float64Array;
  /** By row; REFUSED where the node will not do. */
  readonly #totals: Int32Array;
  readonly #classes: NodeClasses;
  readonly #shelves = new Map<string, ScoreBuckets>();
  /** Where a row is: its shelf, and its place among those with the same total. */
  readonly #shelfOf: ScoreBuckets[] = [];
  readonly #places: Int32Array;
  /** Whether there are others: their scores change with what any node says of itself, and with which nodes are left. */
  readonly compares: boolean;
  #version: number;
  /** How far the cache's changes have been taken in. */
  #seen: number;

  constructor(profile: ExtensionPoints, cache: Cache, pod: PodInfo, classes: NodeClasses) {
    this.#profile = profile;
    this.#cache = cache;
    this.#pod = pod;
    this.#classes = classes;
    this.#nodes = cache.nodes;
    this.#version = cache.version;
    this.#seen = cache.changes.end;
    this.#filters = filtersFor(profile, this.#state, pod, this.#nodes);
    this.#totals = new Int32Array(this.#nodes.length).fill(REFUSED);
    this.#places = new Int32Array(this.#nodes.length);
    this.#fixed = new Float64Array(this.#nodes.length);
    const feasible = this.#nodes.filter((node) => this.#accepts(node));
    const scorers = scorersFor(profile, this.#state, pod, feasible);
    this.#scorers = scorers.filter((scorer) => !isComparing(scorer));
    const fixed = scorers.filter(isComparing);
    this.compares = fixed.length > 0;
    const ofNodes = scoreNodes(fixed, this.#state, pod, feasible);
    const ofPods = scoreNodes(this.#scorers, this.#state, pod, feasible);
    feasible.forEach((node, i) => {
      this.#fixed[node.row] = ofNodes[i] ?? 0;
      this.#insert(node, (ofNodes[i] ?? 0) + (ofPods[i] ?? 0));
    });
  }

  /** Takes in what has changed since; false where that takes a new ranking. */
  catchUp(): boolean {
    const { changes, nodes, version } = this.#cache;
    if (nodes !== this.#nodes) return false;
    if (version !== this.#version) {
      // What a node says now may give those a say that had none.
      if (this.compares || this.#isCompared(nodes)) return false;
      this.#version = version;
    }
    for (; this.#seen < changes.end; this.#seen++) {
      const node = changes.at(this.#seen);
      if (!node) return false;
      // One that changed again is looked at then.
      if (!node.node || node.changed !== this.#seen) continue;
      const before = this.#totals[node.row] ?? REFUSED;
      const accepted = this.#accepts(node);
      const isOther = accepted !== (before !== REFUSED);
      if (isOther && (this.compares || (accepted && this.#isCompared([node])))) return false;
      if (before !== REFUSED) this.#remove(node.row, before);
      if (accepted) this.#insert(node, this.#totalOf(node));
    }
    return true;
  }

  get classes(): number {
    return this.#shelves.size;
  }

  /** The best of each class. */
  leaders(): Leaders[] {
    const leaders: Leaders[] = [];
    for (const shelf of this.#shelves.values()) {
      while (shelf.top > 0 && !shelf.rows[shelf.top]?.length) shelf.top--;
      const rows = shelf.rows[shelf.top] ?? [];
      const node = this.#nodes[rows[0] ?? -1];
      if (node) leaders.push({ node, total: shelf.top, rows, nodes: this.#nodes, size: shelf.size });
    }
    return leaders;
  }

  /** Whether plugins that compare nodes have a say about any of these. */
  #isCompared(nodes: readonly NodeInfo[]): boolean {
    return scorersFor(this.#profile, new CycleState(), this.#pod, nodes).some(isComparing);
  }

  #totalOf(node: NodeInfo): number {
    const nodes = [node];
    let total = this.#fixed[node.row] ?? 0;
    for (const { plugin, weight } of this.#scorers) {
      oneScore[0] = 0;
      plugin.score(this.#state, this.#pod, nodes, oneScore);
      total += weight * oneScore[0];
    }
    return total;
  }

  #accepts(node: NodeInfo): boolean {
    return firstFilterFailure(this.#filters, this.#state, this.#pod, node) === undefined;
  }

  #insert(node: NodeInfo, total: number): void {
    const { row } = node;
    // Where room is being made for others, they count as well.
    const name = node.nominated.size === 0 ? this.#classes.of(node) : node.name;
    let shelf = this.#shelves.get(name);
    if (!shelf) {
      shelf = { name, rows: [], top: 0, size: 0 };
      this.#shelves.set(name, shelf);
    }
    const rows = shelf.rows[total] ?? [];
    shelf.rows[total] = rows;
    shelf.size++;
    if (total > shelf.top) shelf.top = total;
    this.#shelfOf[row] = shelf;
    this.#totals[row] = total;
    this.#places[row] = rows.length;
    rows.push(row);
  }

  #remove(row: number, total: number): void {
    this.#totals[row] = REFUSED;
    const shelf = this.#shelfOf[row];
    if (!shelf) return;
    if (--shelf.size === 0) this.#shelves.delete(shelf.name);
    const rows = shelf.rows[total] ?? [];
    const last = rows.pop();
    if (last === undefined || last === row) return;
    // The last one takes the place that becomes free.
    const place = this.#places[row] ?? 0;
    rows[place] = last;
    this.#places[last] = place;
  }
}

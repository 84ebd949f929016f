import { Heap } from '../../../lib/collections/heap.ts';
import { book, type Charges, fits, isHeld, someCharge } from './account.ts';
import { assignmentsOf, flavorsKey, type Menu, type Selection, selectFlavors } from './flavors.ts';
import type { History, Sweep } from './history.ts';
import { Migrations } from './migration.ts';
import { largestPart, reduced, slackOf } from './partial.ts';
import { findVictims, type Victim } from './preemption.ts';
import type { Claim, Queue, Shape } from './queue.ts';
import type { TreeNode } from './tree.ts';
import { type Assignment, compareEntries, type Decision, type Placer, type Waiting } from './types.ts';

/** Runs the search for one workload's flavors and victims, so that a crash in it can be traced to that workload. */
export type Examine = <T>(key: string, search: () => T) => T;

export interface PassOptions {
  readonly examine?: Examine;
  readonly placer?: Placer;
  /** Whether these victims from its namespace make room for a workload that has `needsVictimIn`. */
  readonly freesEnough?: (key: string, victims: readonly string[]) => boolean;
  /** Stop after the first admission. */
  readonly admitOne?: boolean;
  /** How many searches for victims may fail in each queue. Default: as many as keep the pass short. */
  readonly maxSearches?: number;
}

/** Queues that share quota. */
export interface Tree {
  readonly root: TreeNode;
  readonly queues: Queue[];
  /** When the next pass is needed. */
  dueAt: number;
  /** Changes with its workloads. */
  version: number;
}

/** A search for victims is the costly step, and its cost grows with the workloads that have quota. */
const searchesAmong = (holders: number) => Math.max(16, Math.min(256, Math.floor(4096 / holders)));
/** Keeps a pass short. Another one follows. */
const MAX_STEPS = 500;

/** A queue's candidate for the next admission step. */
interface Proposal {
  readonly line: Line;
  readonly shape: Shape;
  readonly entry: Waiting;
  readonly selection: Selection<Victim>;
  /** Set if the workload does not fit and is starving: the turn holds quota for it. */
  readonly starvingSince?: number;
  /** The step in which it was worked out. */
  readonly step: number;
}

/** A queue's progress through a pass. */
interface Line {
  readonly queue: Queue;
  /** The shapes that have not failed in this pass, each with its oldest workload. */
  readonly shapes: Heap<{ readonly shape: Shape; readonly entry: Waiting }>;
  readonly sweep: Sweep;
  /** How many more searches may fail. */
  searches: number;
  /** A shape has not had its search, which the next pass makes. */
  isCut: boolean;
  proposal?: Proposal;
}

/**
 * Allocates the free quota of one tree, one workload at a time, each time to the queue that ranks first
 * (`compareRanks`). A queue that runs out of searches for victims admits nothing behind that point, and the next pass
 * goes on from there.
 */
export class Pass {
  readonly #tree: Tree;
  readonly #history: History;
  readonly #now: number;
  readonly #options: PassOptions;
  readonly #lines = new Map<TreeNode, Line>();
  readonly #holds: Charges[] = [];
  readonly #decisions: Decision[] = [];
  #step = 0;
  #isDone = false;

  constructor(tree: Tree, history: History, now: number, options: PassOptions) {
    this.#options = options;
    this.#tree = tree;
    this.#history = history;
    this.#now = now;
  }

  run(): Decision[] {
    const tree = this.#tree;
    tree.dueAt = Number.POSITIVE_INFINITY;
    const migrations = new Migrations(tree.queues, this.#history.migratingTo);
    for (const queue of tree.queues) for (const claim of [...queue.claims.values()]) this.#admit(claim);
    const holders = tree.queues.reduce((sum, queue) => sum + queue.holders.size, 0);
    for (const queue of tree.queues) this.#open(queue, this.#options.maxSearches ?? searchesAmong(holders));
    this.#continueSweeps(this.#takeTurns());
    // Waiting workloads go first, and have another turn if this pass changed anything.
    if (tree.dueAt > this.#now) {
      const moves = migrations.start();
      this.#decisions.push(...moves);
      if (moves.length > 0) tree.dueAt = this.#now;
    }
    migrations.end();
    if (tree.dueAt > this.#now) this.#history.chains.end(tree.queues);
    for (const charges of this.#holds) book(charges, -1, 'held');
    return this.#decisions;
  }

  /** Returns whether it stopped at the turn of a queue that does not know yet which workload is next. */
  #takeTurns(): boolean {
    const { root } = this.#tree;
    for (let next = this.#winner(root); next && !this.#isDone; next = this.#winner(root)) {
      // Others may have taken the quota since. If the proposal still stands, it wins again.
      if (next.step === this.#step) {
        if (next.line.isCut && next.starvingSince === undefined) return true;
        this.#commit(next);
      }
      if (this.#step - this.#holds.length >= MAX_STEPS) break;
      this.#propose(next.line);
    }
    return false;
  }

  /** A sweep goes on whatever changes meanwhile, so that it reaches the end of any backlog. Then it is repeated. */
  #continueSweeps(isInterrupted: boolean): void {
    const tree = this.#tree;
    for (const { sweep, isCut } of this.#lines.values()) {
      sweep.isComplete = !isCut && !isInterrupted;
      if (isCut || sweep.version !== tree.version) tree.dueAt = this.#now;
    }
  }

  /** Admits a claim if its quota, and its room on the nodes, are free already. */
  #admit(claim: Claim): void {
    if (this.#isDone || !fits(claim.charges, 'actual')) return;
    const { placer, admitOne = false } = this.#options;
    const podSets = placer ? placer.reserve(claim.entry.key, claim.podSets) : claim.podSets;
    if (podSets) {
      this.#decisions.push(claim.queue.admit({ ...claim, podSets }, this.#now));
      this.#isDone = admitOne;
      if (admitOne) this.#tree.dueAt = this.#now;
    } else if (placer?.refusal(claim.podSets, [])) claim.queue.evict(claim);
  }

  #open(queue: Queue, searches: number): void {
    const { sweeps } = this.#history;
    const { version } = this.#tree;
    let sweep = sweeps.get(queue.config.name);
    if (!sweep || (sweep.isComplete && sweep.version !== version))
      sweep = { failed: new Set(), version, isComplete: true };
    sweeps.set(queue.config.name, sweep);
    queue.blocked = undefined;
    if (queue.inactive || queue.shapes.size === 0) return void sweeps.delete(queue.config.name);
    const shapes: Line['shapes'] = new Heap(
      (a, b) => queue.compare(a.entry, b.entry) < 0,
      ({ shape }) => shape.id,
    );
    const line = { queue, shapes, sweep, searches, isCut: false };
    for (const shape of queue.shapes.values()) advance(line, shape);
    this.#lines.set(queue.node, line);
    this.#propose(line);
  }

  #propose(line: Line): void {
    const { queue } = line;
    line.proposal = undefined;
    for (let first = line.shapes.peek(); first; first = line.shapes.peek()) {
      const { shape, entry } = first;
      const selection = this.#examine(line, shape, entry);
      const turn = selection ? { selection } : this.#whenBlocked(queue, shape, entry);
      if (turn) {
        line.proposal = { line, shape, entry, step: this.#step, ...turn };
        return;
      }
      skip(line, shape);
    }
  }

  #examine(line: Line, shape: Shape, entry: Waiting): Selection<Victim> | undefined {
    const { queue, sweep } = line;
    const hasFailed = sweep.failed.has(shape.id);
    // Only a quota check, which is too simple to need a guard. There may be thousands of these.
    if (hasFailed || line.searches <= 0) {
      if (!queue.preempts) shape.refusal = undefined;
      const selection = this.#search(queue, shape, () => undefined);
      // A later flavor may fit, although the policy is to preempt in an earlier one.
      const isOpen = !selection || shape.menu.choices.some(({ length }) => length > 1) || selection.menu !== shape.menu;
      // It fits now, so its failed search is out of date.
      if (hasFailed && selection && isOpen) {
        sweep.failed.delete(shape.id);
        return this.#examine(line, shape, entry) ?? selection;
      }
      if (queue.preempts && !hasFailed && isOpen) line.isCut = true;
      return selection;
    }
    const { queues } = this.#tree;
    const search = (spared: readonly string[]) => {
      if (!entry.doubt || entry.triedFlavors !== undefined) {
        const found = this.#search(queue, shape, (charges) => findVictims({ entry, queue, queues, spared }, charges));
        if (!found?.victims.length || untried(entry, found) || this.#mayEvict(entry, found.victims)) return found;
      }
      return this.#search(queue, shape, () => undefined);
    };
    const work = () => {
      shape.refusal = shape.spares = undefined;
      const selection = search([]);
      if (!selection?.victims.length) return selection;
      const spared = this.#history.chains.spared(entry, queues);
      shape.spares = spared.find((key) => selection.victims.some(({ holder }) => holder.entry.key === key));
      return shape.spares ? search(spared) : selection;
    };
    const { examine } = this.#options;
    const selection = examine ? examine(entry.key, work) : work();
    if (selection) {
      shape.spares = undefined;
      return selection;
    }
    line.searches--;
    if (queue.preempts) sweep.failed.add(shape.id);
    return undefined;
  }

  #mayEvict({ key, doubt, needsVictimIn }: Waiting, victims: readonly Victim[]): boolean {
    if (!needsVictimIn) return !doubt;
    const own = victims.map(({ holder }) => holder.entry.key).filter((one) => one.startsWith(`${needsVictimIn}/`));
    return own.length > 0 && this.#options.freesEnough?.(key, own) === true;
  }

  #search(
    queue: Queue,
    shape: Shape,
    preempt: (charges: Charges) => Victim[] | undefined,
  ): Selection<Victim> | undefined {
    const victimsFor = (charges: Charges) => {
      if (fits(charges, 'planned')) return isHeld(charges) ? undefined : [];
      return preempt(charges);
    };
    const select = (menu: Menu) =>
      selectFlavors(menu, queue.node, queue.config.flavorPolicy, (charges, options) => {
        const victims = victimsFor(charges);
        const refusal =
          victims &&
          this.#options.placer?.refusal(
            options,
            victims.map(({ holder }) => holder.entry.key),
          );
        if (!refusal) return victims;
        shape.refusal = refusal;
        return undefined;
      });
    return select(shape.menu) ?? largestPart(shape.menu.podSets, (part) => select(queue.menuOf(part)));
  }

  /** Starts the clock of a queue's first blocked workload, and proposes a hold once that has run out. */
  #whenBlocked(
    queue: Queue,
    shape: Shape,
    { key, doubt }: Waiting,
  ): Pick<Proposal, 'selection' | 'starvingSince'> | undefined {
    if (doubt || (queue.blocked && queue.blocked.key !== key)) return undefined;
    // Held quota would not make room on the nodes.
    if (shape.refusal) return undefined;
    const slack = slackOf(shape.menu.podSets);
    const smallest = slack > 0 ? queue.menuOf(reduced(shape.menu.podSets, slack)) : shape.menu;
    // Do not hold quota for a workload that needs quota which the lending queues are using.
    const selection = selectFlavors<Victim>(smallest, queue.node, queue.config.flavorPolicy, (charges) =>
      someCharge(charges, (account, amount) => amount > account.attainable()) ? undefined : [],
    );
    if (!selection) return undefined;
    const since = this.#history.blockedSince.get(key) ?? this.#now;
    this.#history.blockedSince.set(key, since);
    const holdAt = since + queue.config.holdAfterMs;
    queue.blocked = { key, holding: holdAt <= this.#now };
    if (queue.blocked.holding) return { selection, starvingSince: since };
    this.#tree.dueAt = Math.min(this.#tree.dueAt, holdAt);
    return undefined;
  }

  /** Each cohort passes up the proposal of the child that comes first. */
  #winner(node: TreeNode): Proposal | undefined {
    if (node.kind === 'ClusterQueue') return this.#lines.get(node)?.proposal;
    let best: Rank | undefined;
    for (const child of node.children) {
      const proposal = this.#winner(child);
      if (!proposal) continue;
      const height = proposal.line.queue.node.path.length - child.path.length;
      const borrows = proposal.selection.borrowing > height;
      const share = borrows && child.config.weight === 0 ? Number.MAX_VALUE : child.share();
      const rank = { proposal, borrows, share };
      if (!best || compareRanks(rank, best) < 0) best = rank;
    }
    return best?.proposal;
  }

  #commit({ line, shape, entry, selection, starvingSince }: Proposal): void {
    const { queue } = line;
    const { charges, victims } = selection;
    this.#step++;
    // The hold keeps its place during the trial.
    const podSets = untried(entry, selection);
    if (podSets) this.#decisions.push({ type: 'try', key: entry.key, podSets });
    if (podSets || starvingSince !== undefined) {
      book(charges, 1, 'held');
      this.#holds.push(charges);
      skip(line, shape);
      return;
    }
    for (const { holder, reason } of victims) {
      this.#history.chains.record(entry, holder.entry);
      if (holder.queue.evict(holder))
        this.#decisions.push({ type: 'preempt', key: holder.entry.key, by: entry.key, reason });
    }
    // Run another pass: failed shapes may fit into the leftover quota, or find victims now that shares have changed.
    this.#tree.dueAt = this.#now;
    this.#tree.version = this.#history.nextVersion();
    this.#admit(queue.claim(entry, selection));
    this.#history.blockedSince.delete(entry.key);
    if (queue.blocked?.key === entry.key) queue.blocked = undefined;
    advance(line, shape);
    if (queue.config.usageOrder) reorder(line);
  }
}

/** The assignments in which its pods need a dry run before it preempts, if they do. */
function untried({ triedFlavors }: Waiting, { menu, options, victims }: Selection<Victim>): Assignment[] | undefined {
  if (triedFlavors === undefined || victims.length === 0) return undefined;
  const podSets = assignmentsOf(menu, options);
  const key = flavorsKey(podSets.map(({ podSet, usage }) => [podSet.name, usage.map(({ flavor }) => flavor)]));
  return key === triedFlavors ? undefined : podSets;
}

function reorder({ shapes }: Line): void {
  const all = [...shapes.values()];
  for (const { shape } of all) shapes.remove(shape.id);
  for (const one of all) shapes.push(one);
}

function advance({ shapes }: Line, shape: Shape): void {
  const entry = shape.entries.peek();
  if (entry) shapes.push({ shape, entry });
  else shapes.remove(shape.id);
}

function skip(line: Line, shape: Shape): void {
  line.shapes.remove(shape.id);
  while (line.queue.config.strict && line.shapes.size > 0) line.shapes.pop();
}

interface Rank {
  readonly proposal: Proposal;
  readonly borrows: boolean;
  readonly share: number;
}

/** Nominal quota before borrowing, then the lowest share. Starving workloads win ties, so that their turn comes. */
const compareRanks = (a: Rank, b: Rank): number =>
  Number(a.borrows) - Number(b.borrows) ||
  a.share - b.share ||
  (a.proposal.starvingSince ?? Number.MAX_VALUE) - (b.proposal.starvingSince ?? Number.MAX_VALUE) ||
  compareEntries(a.proposal.entry, b.proposal.entry);

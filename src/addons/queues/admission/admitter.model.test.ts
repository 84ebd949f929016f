import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { isAhead, Quotas, Rules, type Work } from '../../../../test/support/queue-rules.ts';
import { Simulation } from '../../../../test/support/queue-simulation.ts';
import { Dice, flatWorld, treeWorld, type World } from '../../../../test/support/queue-worlds.ts';
import { caseCount, testSeeds } from '../../../../test/support/seed.ts';
import type { Decision, NodeConfig, QueueConfig, Usage, Waiting } from './types.ts';

// A sample of 40 says too little about the rate of cycles, unless it is always the same.
const SEEDS = Number(process.env.QUEUE_SEEDS ?? caseCount(40, 2000));
const TIMEOUT_MS = 3000 * SEEDS;

const workOf = (entry: Waiting, usage: readonly Usage[] = [], admittedAt?: number): Work => ({
  ...entry,
  admittedAt,
  usage,
  amounts: entry.podSets[0]?.amounts ?? {},
  excluded: Object.keys(entry.podSets[0]?.excluded ?? {}),
});

/** Notes where the admitter departs from the rules. */
class Comparison extends Simulation {
  readonly faults: string[] = [];
  quotas: Quotas;
  cycles = 0;
  /** How many choices between flavors were compared. */
  choices = 0;
  /** No preemption is under way, so the admitter and the rules see the same usage. */
  #isCalm = true;
  /** Those that a cycle restrained when the pass began. Their admission ends the cycle before it is checked. */
  #inCycle: readonly string[] = [];

  constructor(cohorts: readonly NodeConfig[], queues: readonly QueueConfig[]) {
    super(cohorts, queues);
    this.quotas = new Quotas(cohorts, queues);
    this.onDecision = (decision) => this.#check(decision);
  }

  get allWaiting(): Work[] {
    return [...this.waiting.values()].map((entry) => workOf(entry));
  }

  get allRunning(): Work[] {
    return [...this.running.values()].map(({ request, usage, admittedAt }) => workOf(request, usage, admittedAt));
  }

  override decide(): Decision[] {
    this.#isCalm = this.stopping.size === 0 && this.admitter.queues.values().every(({ claims }) => claims.size === 0);
    this.#inCycle = [...this.waiting.values()].filter((entry) => this.#sparesSome(entry)).map(({ key }) => key);
    return super.decide();
  }

  #sparesSome(entry: Waiting): boolean {
    return this.admitter.history.chains.spared(entry, [...this.admitter.queues.values()]).length > 0;
  }

  checkWaiting(): void {
    const [all, running] = [this.allWaiting, this.allRunning];
    for (const work of all) {
      const own = this.admitter.queueOf(work.key);
      if (own?.config.strict && all.some((other) => other.queue === work.queue && isAhead(other, work))) continue;
      if (!new Rules(this.quotas, work).canStart(running)) continue;
      if (!new Rules(this.quotas, work, { needsSharedShortage: true }).canStart(running)) continue;
      if (own?.shapeOf(work.key)?.spares) this.cycles++;
      else this.faults.push(`${work.key} could start`);
    }
  }

  #check(decision: Decision): void {
    const running = this.allRunning;
    const find = (key: string) => [...this.allWaiting, ...running].find((one) => one.key === key);
    const [work, starter] = [find(decision.key), find(decision.type === 'preempt' ? decision.by : decision.key)];
    if (!work || !starter) return void this.faults.push(`${decision.key} does not exist`);
    const rules = new Rules(this.quotas, starter);
    if (decision.type === 'admit') {
      const usage = decision.podSets.flatMap((podSet) => podSet.usage);
      if (!rules.fits(usage, running)) this.faults.push(`${work.key} does not fit`);
      this.#checkFlavors(rules, work, usage, running);
      return;
    }
    if (!rules.mayPreempt(work)) this.faults.push(`${starter.key} may not preempt ${work.key}`);
    // With several groups, the rules do not say whether the victims for one count as gone for the next.
    const claim = rules.options().length === 1 && this.admitter.queueOf(starter.key)?.claims.get(starter.key);
    const usage = claim ? claim.podSets.flatMap((podSet) => podSet.usage) : [];
    if (claim && rules.outcome(usage, running)) this.#checkFlavors(rules, starter, usage, running);
    this.#isCalm = false;
  }

  #checkFlavors(rules: Rules, work: Work, usage: readonly Usage[], running: readonly Work[]): void {
    const { key } = work;
    const taken = rules.options().map((group) => {
      const own = group.find((option) => option.every((one) => usage.some((other) => isDeepStrictEqual(one, other))));
      if (!own) this.faults.push(`${key} has no flavor for a resource group`);
      return { group, own };
    });
    if (!this.#isCalm || taken.every(({ group }) => group.length === 1)) return;
    const best = taken.map(({ group }) => rules.prefer(group.map((option) => rules.outcome(option, running))));
    if (best.length > 1 && best.some((one) => one?.preempts)) return;
    for (const [i, { group, own }] of taken.entries()) {
      if (group.length > 1) this.choices++;
      if (best[i]?.usage === own) continue;
      // With other victims than Kueue's, a flavor can rank differently.
      const reclaiming = new Rules(this.quotas, work, { reclaimsEachResource: true });
      if (reclaiming.prefer(group.map((option) => reclaiming.outcome(option, running)))?.usage === own) continue;
      if (this.#inCycle.includes(key) || this.#sparesSome({ ...work, podSets: [] })) this.cycles++;
      else this.faults.push(`${key} got ${own?.[0]?.flavor}, not ${best[i]?.usage[0]?.flavor}`);
    }
  }
}

/** Runs a random history. */
function compare(worldOf: (dice: Dice) => World, seed: number) {
  const dice = new Dice(seed);
  const world = worldOf(dice);
  let cohorts = world.cohorts();
  let queues = Array.from({ length: world.queueCount }, (_, i) => world.queue(`q${i}`));
  const cluster = new Comparison(cohorts, queues);
  // Cuts passes short, as a backlog of thousands would.
  cluster.maxSearches = dice.pick(1, 3, 16);
  const anyOf = (all: readonly Work[]) => all[dice.below(all.length)]?.key ?? '';
  let step = 0;
  for (; step < 80 && cluster.faults.length === 0; step++) {
    cluster.now += 1000;
    const [roll, name] = [dice.below(20), `q${dice.below(queues.length)}`];
    if (roll < 11) {
      const { amounts, excluded } = world.request();
      cluster.submit(name, amounts, { priority: dice.below(3), excluded });
    } else if (roll < 13) cluster.finish(anyOf(cluster.allRunning));
    else if (roll < 14) cluster.finish(anyOf(cluster.allWaiting));
    // Its pods have failed, and it is queued again.
    else if (roll < 15) cluster.stop(anyOf(cluster.allRunning));
    else if (roll < 18) cluster.setPriority(anyOf([...cluster.allWaiting, ...cluster.allRunning]), dice.below(5));
    else if (roll < 19) cluster.restart();
    else {
      queues = queues.map((one) => (one.name === name ? world.queue(name) : one));
      if (name === 'q0') cohorts = world.cohorts();
      cluster.quotas = new Quotas(cohorts, queues);
      cluster.reconfigure(queues, cohorts);
    }
    if (dice.below(3) === 0) {
      cluster.decide();
      continue;
    }
    for (const key of cluster.stopping) cluster.stop(key);
    cluster.settle();
    cluster.checkWaiting();
  }
  const { cycles, choices, preemptions } = cluster;
  const faults = cluster.faults.map((fault) => `seed ${seed}, step ${step}: ${fault}`);
  return { faults, cycles, choices, preemptions: preemptions.length };
}

function compareAll(world: (dice: Dice) => World, seeds: readonly number[]) {
  const results = seeds.map((seed) => compare(world, seed));
  const seedsWith = (count: 'cycles' | 'choices' | 'preemptions') => results.filter((one) => one[count] > 0).length;
  expect(results.flatMap(({ faults }) => faults)).toEqual([]);
  return seedsWith;
}

test("what can start by Kueue's rules does start, and nothing else, over submissions, failures and edits", {
  timeout: TIMEOUT_MS,
}, () => {
  const seedsWith = compareAll(flatWorld, [...testSeeds(SEEDS, 1), 149, 219, 671864, 61890928]);
  expect(seedsWith('preemptions')).toBeGreaterThan(SEEDS / 2);
  // The rules themselves can go round in a circle, but that must not become an excuse.
  expect(seedsWith('cycles')).toBeLessThan(SEEDS / 20);
});

test('so it does in trees of cohorts with several flavors, and in the flavor that the rules prefer', {
  timeout: TIMEOUT_MS,
}, () => {
  const count = Math.ceil(SEEDS / 4);
  const pinned = [39, 219, 287, 671398, 671597, 120468225, 995472124, 995472314, 995472859];
  const seedsWith = compareAll(treeWorld, [...testSeeds(count, 1), ...pinned]);
  expect(seedsWith('preemptions')).toBeGreaterThan(count / 2);
  expect(seedsWith('choices')).toBeGreaterThan(count / 2);
  // About one history in fifteen has a cycle.
  expect(seedsWith('cycles')).toBeLessThan(4 + count / 10);
});

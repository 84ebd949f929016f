import { expect, test } from 'vitest';
import { isAhead, Rules, type Work } from '../../../../test/support/queue-rules.ts';
import { queue, Simulation } from '../../../../test/support/queue-simulation.ts';
import { testSeeds } from '../../../../test/support/seed.ts';
import { seededRandom } from '../../../lib/seeded-random.ts';
import type { Waiting } from './types.ts';

const SEEDS = Number(process.env.QUEUE_SEEDS ?? 40);
const ONCE_FAILED = [149, 219];

const workOf = (entry: Waiting, admittedAt?: number): Work => ({
  ...entry,
  admittedAt,
  amounts: entry.podSets[0]?.amounts ?? {},
});

/** Runs a random history, and returns where the admitter departs from the rules. */
function compare(seed: number) {
  const random = seededRandom(seed);
  const below = (n: number) => Math.floor(random() * n);
  const pick = <T>(first: T, ...others: T[]): T => others[below(others.length + 1)] ?? first;
  const quota = () => {
    const nominal = below(12);
    const limit = (most: number) => (below(4) === 0 ? below(most + 1) : undefined);
    return { nominal, borrowingLimit: limit(8), lendingLimit: limit(nominal) };
  };
  const randomQueue = (name: string) =>
    queue(
      name,
      { cpu: quota(), gpu: quota() },
      {
        parent: 'all',
        weight: pick(1, 1, 2),
        strict: below(6) === 0,
        preemption: {
          reclaimWithinCohort: pick('Never', 'LowerPriority', 'Any', 'Any'),
          withinClusterQueue: pick('Never', 'LowerPriority', 'LowerOrNewerEqualPriority'),
        },
      },
    );
  let queues = Array.from({ length: 2 + below(3) }, (_, i) => randomQueue(`q${i}`));
  const cluster = new Simulation([], queues);
  // Cuts passes short, as a backlog of thousands would.
  cluster.maxSearches = pick(1, 3, 16);
  const waiting = () => [...cluster.waiting.values()].map((entry) => workOf(entry));
  const running = () => [...cluster.running.values()].map(({ request, admittedAt }) => workOf(request, admittedAt));
  const find = (key: string) => [...waiting(), ...running()].find((one) => one.key === key);
  const faults: string[] = [];
  let cycles = 0;
  cluster.onDecision = (decision) => {
    const work = find(decision.key);
    const by = decision.type === 'preempt' ? find(decision.by) : undefined;
    if (!work) faults.push(`${decision.key} does not exist`);
    else if (by && !new Rules(queues, by).mayPreempt(work)) faults.push(`${by.key} may not preempt ${work.key}`);
    else if (!by && !new Rules(queues, work).fits(running())) faults.push(`${work.key} does not fit`);
  };

  for (let step = 0; step < 80 && faults.length === 0; step++) {
    cluster.now += 1000;
    const [dice, name] = [below(20), `q${below(queues.length)}`];
    const anyOf = (all: readonly Work[]) => all[below(all.length)]?.key ?? '';
    if (dice < 11) cluster.submit(name, { cpu: 1 + below(9), gpu: pick(0, 0, 1, 4) }, { priority: below(3) });
    else if (dice < 13) cluster.finish(anyOf(running()));
    else if (dice < 14) cluster.finish(anyOf(waiting()));
    // Its pods have failed, and it is queued again.
    else if (dice < 15) cluster.stop(anyOf(running()));
    else if (dice < 18) cluster.setPriority(anyOf([...waiting(), ...running()]), below(5));
    else if (dice < 19) cluster.restart();
    else {
      queues = queues.map((one) => (one.name === name ? randomQueue(name) : one));
      cluster.reconfigure(queues);
    }
    if (below(3) === 0) {
      cluster.decide();
      continue;
    }
    for (const key of cluster.stopping) cluster.stop(key);
    cluster.settle();
    const [all, started] = [waiting(), running()];
    for (const work of all) {
      const own = cluster.admitter.queueOf(work.key);
      if (own?.config.strict && all.some((other) => other.queue === work.queue && isAhead(other, work))) continue;
      if (!new Rules(queues, work).canStart(started)) continue;
      if (own?.shapeOf(work.key)?.spares) cycles++;
      else faults.push(`${work.key} could start in step ${step}`);
    }
  }
  return { faults: faults.map((fault) => `seed ${seed}: ${fault}`), cycles, preemptions: cluster.preemptions.length };
}

test("what can start by Kueue's rules does start, and nothing else, over submissions, failures and edits", () => {
  const results = [...testSeeds(SEEDS, 1), ...ONCE_FAILED].map(compare);
  expect(results.flatMap(({ faults }) => faults)).toEqual([]);
  expect(results.filter(({ preemptions }) => preemptions > 0).length).toBeGreaterThan(SEEDS / 2);
  // The rules themselves can go round in a circle, but that must not become an excuse.
  expect(results.filter(({ cycles }) => cycles > 0).length).toBeLessThan(SEEDS / 20);
});

import { expect, test } from 'vitest';
import { cohort, queue, Simulation } from '../../../../test/support/queue-simulation.ts';
import { caseCount, testSeeds } from '../../../../test/support/seed.ts';
import { seededRandom } from '../../../lib/seeded-random.ts';
import type { NodeConfig, QueueConfig } from './types.ts';

const SEEDS = Number(process.env.QUEUE_SEEDS ?? caseCount(50, 150));
const RESOURCES = ['cpu', 'gpu'];

/** A random tree with random policies, and a source of random requests. */
function scenario(seed: number, fixed: Partial<QueueConfig> = {}) {
  const random = seededRandom(seed);
  const below = (n: number) => Math.floor(random() * n);
  const pick = <T>(...all: T[]): T => all[below(all.length)] as T;
  const quotas = (most: number, hasParent: boolean) =>
    Object.fromEntries(
      RESOURCES.map((resource) => {
        const nominal = below(most);
        const limit = (n: number) => (hasParent && below(4) === 0 ? below(n + 1) : undefined);
        return [resource, { nominal, borrowingLimit: limit(6), lendingLimit: limit(nominal) }];
      }),
    );
  const cohorts = [cohort('c0', quotas(10, false))];
  for (let i = 1; i < 1 + below(4); i++)
    cohorts.push(cohort(`c${i}`, quotas(4, true), { parent: `c${below(i)}`, weight: pick(0.5, 1, 3) }));
  const queues = Array.from({ length: 2 + below(4) }, (_, i) =>
    queue(`q${i}`, quotas(7, true), {
      parent: pick(...cohorts).name,
      weight: pick(0, 1, 1, 2),
      strict: below(5) === 0,
      holdAfterMs: pick(0, 5000, Number.POSITIVE_INFINITY),
      preemption: {
        reclaimWithinCohort: pick('Never', 'LowerPriority', 'Any', 'Any'),
        withinClusterQueue: pick('Never', 'LowerPriority', 'LowerOrNewerEqualPriority'),
      },
      ...fixed,
    }),
  );
  const cluster = new Simulation(cohorts, queues);
  const submit = () =>
    cluster.submit(pick(...queues).name, { cpu: 1 + below(4), gpu: pick(0, 0, 1, 3) }, { priority: below(3) });
  return { cluster, cohorts, queues, below, pick, submit };
}

/** Checks the limits from the configuration alone. Returns what a node can lend to its parent; negative if it borrows. */
function balance(node: NodeConfig, all: readonly NodeConfig[], cluster: Simulation, resource: string): number {
  const quota = node.quotas.find((one) => one.resource === resource);
  const children = all.filter(({ parent }) => parent === node.name);
  const lendable = (one: NodeConfig): number => {
    const own = one.quotas.find((each) => each.resource === resource);
    const below = all.filter(({ parent }) => parent === one.name).reduce((sum, child) => sum + lendable(child), 0);
    return Math.min((own?.nominal ?? 0) + below, own?.lendingLimit ?? Number.POSITIVE_INFINITY);
  };
  const left = children.reduce(
    (sum, child) => sum + balance(child, all, cluster, resource),
    (quota?.nominal ?? 0) - cluster.usage(node.name, resource),
  );
  const mayBorrow = node.parent ? (quota?.borrowingLimit ?? Number.POSITIVE_INFINITY) : 0;
  if (-left > mayBorrow) throw new Error(`${node.name} borrows ${-left} ${resource}`);
  return Math.min(left, lendable(node));
}

const forSeeds = (check: (seed: number) => void) => () => {
  for (const seed of testSeeds(SEEDS, 1)) {
    try {
      check(seed);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
};

test(
  'quota is never exceeded, and nothing is admitted twice, across restarts and slow evictions',
  forSeeds((seed) => {
    const { cluster, cohorts, queues, below, pick, submit } = scenario(seed);
    const all = [...cohorts, ...queues];
    for (let step = 0; step < 120; step++) {
      cluster.now += below(1000);
      const dice = below(10);
      if (dice < 4) submit();
      else if (dice < 6 && cluster.running.size > 0) cluster.finish(pick(...cluster.running.keys()));
      else if (dice < 9 && cluster.stopping.size > 0) cluster.stop(pick(...cluster.stopping));
      else if (dice === 9) cluster.restart();
      // The simulation throws if a running workload is admitted.
      cluster.decide();
      for (const resource of RESOURCES) balance(all[0] as NodeConfig, all, cluster, resource);
    }
    for (const key of [...cluster.running.keys(), ...cluster.waiting.keys()]) cluster.finish(key);
    const accounts = [...cluster.admitter.queues.values()].flatMap(({ node }) =>
      node.path.flatMap((one) => one.accounts()),
    );
    expect(accounts.flatMap(({ used }) => Object.values(used)).filter((amount) => amount !== 0)).toEqual([]);
  }),
);

test(
  'preemption converges, and unrelated workloads do not restart it',
  forSeeds((seed) => {
    const { cluster, queues, below, submit } = scenario(seed);
    for (let step = 0; step < 40; step++) {
      submit();
      cluster.now += below(2000);
      // Throws unless preemption converges.
      cluster.settle();
    }
    const before = cluster.preemptions.length;
    for (const { name } of queues) {
      const [key = ''] = cluster.submit(name, {});
      cluster.settle();
      cluster.finish(key);
      cluster.settle();
    }
    expect(cluster.preemptions.length).toBe(before);
  }),
);

test(
  'a queue that may reclaim always gets its nominal quota',
  forSeeds((seed) => {
    const { cluster, queues, pick, submit } = scenario(seed, {
      strict: false,
      preemption: { reclaimWithinCohort: 'Any' },
    });
    const owner = pick(...queues);
    for (let i = 0; i < 30; i++) submit();
    for (const entry of [...cluster.waiting.values()]) if (entry.queue === owner.name) cluster.finish(entry.key);
    cluster.settle();
    const [key = ''] = cluster.submit(
      owner.name,
      Object.fromEntries(owner.quotas.map((one) => [one.resource, one.nominal])),
    );
    cluster.settle();
    expect(cluster.running.has(key)).toBe(true);
  }),
);

test(
  'a workload within its nominal quota is not starved by a constant stream of others',
  forSeeds((seed) => {
    const { cluster, queues, pick, below } = scenario(seed, { holdAfterMs: 5000, strict: false, preemption: {} });
    const owner = pick(...queues);
    let key = '';
    for (let second = 0; !cluster.running.has(key); second++) {
      expect(second).toBeLessThan(150);
      cluster.now = second * 1000;
      for (const one of cluster.running.values()) if (one.admittedAt + 3000 <= cluster.now) cluster.finish(one.key);
      for (const { name } of queues) if (below(3) > 0) cluster.submit(name, { cpu: 1, gpu: below(2) });
      if (second === 6)
        [key = ''] = cluster.submit(
          owner.name,
          Object.fromEntries(owner.quotas.map((one) => [one.resource, one.nominal])),
        );
      cluster.settle();
    }
  }),
);

import { describe, expect, test } from 'vitest';
import { cohort, queue, Simulation } from '../../../../test/support/queue-simulation.ts';
import type { QueueConfig } from './types.ts';

const GB = 1e9;
const reclaim = { preemption: { reclaimWithinCohort: 'Any' } } as const;

describe('dominant resource fairness', () => {
  const paper = (more = {}) =>
    new Simulation(
      [cohort('all', { cpu: 9, memory: 18 * GB })],
      ['a', 'b'].map((name) => queue(name, { cpu: 0, memory: 0 }, { parent: 'all', ...more })),
    );
  const tasks = { a: { cpu: 1, memory: 4 * GB }, b: { cpu: 3, memory: GB } };

  test("admits 3 and 2 tasks in the DRF paper's example", () => {
    const cluster = paper();
    cluster.submit('a', tasks.a, { copies: 10 });
    cluster.submit('b', tasks.b, { copies: 10 });
    expect(cluster.settle()).toEqual({ a: 3, b: 2 });
    expect(cluster.shares()).toEqual({ a: expect.closeTo(2 / 3), b: expect.closeTo(2 / 3) });
  });

  test.each([
    ['a', 'b', 4],
    ['b', 'a', 3],
  ] as const)('preemption reaches the same result when %s came first', (first, second, alone) => {
    const cluster = paper(reclaim);
    cluster.submit(first, tasks[first], { copies: 10 });
    expect(cluster.settle()).toEqual({ [first]: alone });
    cluster.submit(second, tasks[second], { copies: 10 });
    expect(cluster.settle()).toEqual({ a: 3, b: 2 });
    expect(cluster.preemptions.map(({ reason }) => reason)).toEqual(['InCohortFairSharing']);
  });

  test('weights apply at each level of the tree, however many queues a cohort has', () => {
    const cluster = new Simulation(
      [
        cohort('root', { cpu: 48 }),
        cohort('big', {}, { parent: 'root', weight: 0.75 }),
        cohort('small', {}, { parent: 'root', weight: 0.25 }),
      ],
      [
        queue('a', { cpu: 0 }, { parent: 'big', weight: 2 }),
        queue('b', { cpu: 0 }, { parent: 'big' }),
        ...['c', 'd', 'e'].map((name) => queue(name, { cpu: 0 }, { parent: 'small' })),
      ],
    );
    for (const name of 'abcde') cluster.submit(name, { cpu: 1 }, { copies: 50 });
    expect(cluster.settle()).toEqual({ a: 24, b: 12, c: 4, d: 4, e: 4 });
  });

  test('a queue with weight zero borrows only quota that no other queue requests', () => {
    const cluster = new Simulation(
      [cohort('all', { cpu: 6 })],
      [queue('a', { cpu: 0 }, { parent: 'all', weight: 0 }), queue('b', { cpu: 0 }, { parent: 'all' })],
    );
    cluster.submit('a', { cpu: 1 }, { copies: 9 });
    cluster.submit('b', { cpu: 1 }, { copies: 9 });
    expect(cluster.settle()).toEqual({ b: 6 });
  });

  test("workload priority does not increase a queue's share", () => {
    const cluster = paper();
    cluster.submit('a', tasks.a, { copies: 10, priority: 1000 });
    cluster.submit('b', tasks.b, { copies: 10 });
    expect(cluster.settle()).toEqual({ a: 3, b: 2 });
  });
});

describe('quota', () => {
  test.each([
    ['no limits', {}, {}, 21],
    ['a borrowing limit', { borrowingLimit: 1 }, {}, 10],
    ['a lending limit', {}, { lendingLimit: 2 }, 11],
  ])('a queue borrows unused quota from its cohort with %s', (_, borrower, lender, expected) => {
    const cluster = new Simulation(
      [],
      [
        queue('a', { cpu: { nominal: 9, ...borrower } }, { parent: 'ab' }),
        queue('b', { cpu: { nominal: 12, ...lender } }, { parent: 'ab' }),
      ],
    );
    cluster.submit('a', { cpu: 1 }, { copies: 30 });
    expect(cluster.settle()).toEqual({ a: expected });
    cluster.submit('b', { cpu: 1 }, { copies: 30 });
    expect(cluster.settle().b ?? 0).toBe(21 - expected);
  });

  test('the limits of a cohort bind all queues below it together', () => {
    const cluster = new Simulation(
      [cohort('root', { cpu: 100 }), cohort('org', { cpu: { nominal: 2, borrowingLimit: 4 } }, { parent: 'root' })],
      ['a', 'b'].map((name) => queue(name, { cpu: 1 }, { parent: 'org' })),
    );
    for (const name of 'ab') cluster.submit(name, { cpu: 1 }, { copies: 20 });
    expect(cluster.settle()).toEqual({ a: 4, b: 4 });
  });

  test('a workload within nominal quota is admitted before one that borrows', () => {
    const cluster = new Simulation(
      [],
      [queue('a', { cpu: 0 }, { parent: 'ab' }), queue('b', { cpu: 4 }, { parent: 'ab' })],
    );
    cluster.submit('a', { cpu: 1 }, { priority: 100 });
    cluster.submit('b', { cpu: 4 });
    expect(cluster.settle()).toEqual({ b: 1 });
  });

  test('a covered resource without a quota cannot be borrowed', () => {
    const groups = [{ resources: ['cpu', 'gpu'], flavors: ['default'] }];
    const cluster = new Simulation([cohort('all', { gpu: 1 })], [queue('a', { cpu: 2 }, { parent: 'all', groups })]);
    cluster.submit('a', { cpu: 1, gpu: 1 });
    cluster.submit('a', { cpu: 1 });
    cluster.settle();
    expect(cluster.runningKeys()).toEqual(['a-1']);
  });

  test('a cycle of cohorts stops only the queues below it', () => {
    const cluster = new Simulation(
      [cohort('x', {}, { parent: 'y' }), cohort('y', {}, { parent: 'x' })],
      [queue('a', { cpu: 1 }, { parent: 'x' }), queue('b', { cpu: 1 })],
    );
    for (const name of 'ab') cluster.submit(name, { cpu: 1 });
    expect(cluster.settle()).toEqual({ b: 1 });
    expect(cluster.admitter.queues.get('a')?.inactive?.reason).toBe('CohortCycle');
  });

  test.each([
    [false, ['a-0', 'a-2']],
    [true, ['a-0']],
  ])('with StrictFIFO set to %s, admits %j', (strict, expected) => {
    const cluster = new Simulation([], [queue('a', { cpu: 4 }, { strict })]);
    for (const cpu of [3, 2, 1]) cluster.submit('a', { cpu });
    cluster.settle();
    expect(cluster.runningKeys()).toEqual(expected);
  });
});

describe('flavors', () => {
  const twoFlavors = (name: string, more = {}) => ({
    ...queue(name, {}, { parent: 'ab', ...more }),
    groups: [{ resources: ['cpu'], flavors: ['spot', 'fixed'] }],
    quotas: ['spot', 'fixed'].map((flavor) => ({ flavor, resource: 'cpu', nominal: 1 })),
  });
  const lower = { withinClusterQueue: 'LowerPriority' };

  test.each([
    [{}, ['spot', 'spot', 'fixed', 'fixed']],
    [{ whenCanBorrow: 'TryNextFlavor' }, ['spot', 'fixed', 'spot', 'fixed']],
  ])('with the flavor policy %j, assigns the flavors %j', (flavorPolicy, expected) => {
    const cluster = new Simulation([], [twoFlavors('a', { flavorPolicy }), twoFlavors('b')]);
    cluster.submit('a', { cpu: 1 }, { copies: 5 });
    cluster.settle();
    expect([...cluster.running.values()].map(({ usage }) => usage[0]?.flavor)).toEqual(expected);
  });

  test.each([
    [{}, 0],
    [{ whenCanPreempt: 'MayStopSearch' }, 1],
  ])('with the flavor policy %j and a free later flavor, preempts %i workloads', (flavorPolicy, expected) => {
    const cluster = new Simulation([], [twoFlavors('a', { flavorPolicy, preemption: lower })]);
    for (const priority of [0, 1]) {
      cluster.submit('a', { cpu: 1 }, { priority });
      cluster.settle();
    }
    expect(cluster.preemptions).toHaveLength(expected);
  });
});

describe('preemption', () => {
  const lent = (preemption: object) => {
    const cluster = new Simulation(
      [],
      [queue('a', { cpu: 4 }, { parent: 'ab', preemption }), queue('b', { cpu: 2 }, { parent: 'ab' })],
    );
    cluster.submit('b', { cpu: 1 }, { copies: 6, priority: 5 });
    cluster.settle();
    return cluster;
  };

  test.each([
    ['Never', 9, { b: 6 }],
    ['LowerPriority', 5, { b: 6 }],
    ['LowerPriority', 6, { a: 4, b: 2 }],
    ['Any', 0, { a: 4, b: 2 }],
  ])(
    'with reclaimWithinCohort %s and priority %i, the running workloads per queue are %j',
    (reclaimWithinCohort, priority, expected) => {
      const cluster = lent({ reclaimWithinCohort });
      cluster.submit('a', { cpu: 1 }, { copies: 9, priority });
      expect(cluster.settle()).toEqual(expected);
    },
  );

  test('the preemptor starts only after its victims have stopped, and the freed quota is kept for it', () => {
    const cluster = lent(reclaim.preemption);
    cluster.submit('a', { cpu: 2 });
    cluster.decide();
    expect(cluster.stopping).toEqual(new Set(['b-4', 'b-5']));
    cluster.stop('b-5');
    expect(cluster.decide()).toEqual([]);
    cluster.stop('b-4');
    expect(cluster.decide()).toMatchObject([{ type: 'admit', key: 'a-6' }]);
  });

  test('nothing is evicted unless that makes room, and no more than needed', () => {
    const cluster = new Simulation(
      [],
      [queue('a', { cpu: 7 }, { preemption: { withinClusterQueue: 'LowerPriority' } })],
    );
    for (const [cpu, priority] of [
      [1, 0],
      [3, 1],
      [3, 9],
    ] as const)
      cluster.submit('a', { cpu }, { priority });
    cluster.settle();
    cluster.submit('a', { cpu: 5 }, { priority: 5 });
    cluster.settle();
    expect(cluster.preemptions).toEqual([]);
    cluster.submit('a', { cpu: 3 }, { priority: 5 });
    cluster.settle();
    expect(cluster.preemptions).toMatchObject([{ key: 'a-1', reason: 'InClusterQueue' }]);
  });

  test('a workload preempts in its cohort and in its own queue together', () => {
    const preemption = { reclaimWithinCohort: 'Any', withinClusterQueue: 'LowerPriority' } as const;
    const cluster = new Simulation(
      [],
      [queue('a', { cpu: 4 }, { parent: 'ab', preemption }), queue('b', { cpu: 0 }, { parent: 'ab' })],
    );
    for (const name of 'ab') cluster.submit(name, { cpu: 2 });
    cluster.settle();
    cluster.submit('a', { cpu: 4 }, { priority: 1 });
    cluster.settle();
    expect(cluster.runningKeys()).toEqual(['a-2']);
  });

  test.each([
    [{ policy: 'Never' }, 0],
    [{ policy: 'LowerPriority', maxPriorityThreshold: 4 }, 0],
    [{ policy: 'LowerPriority', maxPriorityThreshold: 5 }, 2],
  ] as const)(
    'with borrowWithinCohort %j, a borrower starts %i workloads by preemption',
    (borrowWithinCohort, expected) => {
      const preemption = { ...reclaim.preemption, borrowWithinCohort };
      const cluster = new Simulation(
        [cohort('all', { cpu: 4 })],
        ['a', 'b'].map((name) => queue(name, { cpu: 0 }, { parent: 'all', preemption })),
      );
      cluster.submit('b', { cpu: 1 }, { copies: 4, priority: 5 });
      cluster.settle();
      cluster.submit('a', { cpu: 1 }, { copies: 4, priority: 6 });
      expect(cluster.settle().a ?? 0).toBe(expected);
    },
  );
});

describe('an edit while a guest borrows all 4 CPUs of an owner', () => {
  const owner = (more = {}, lendingLimit?: number) =>
    queue('a', { cpu: { nominal: 4, lendingLimit } }, { parent: 'ab', ...more });
  const guest = (cpu: number, parent?: string) => queue('b', { cpu }, { parent });
  const edits = (more = {}) =>
    [
      ['deleting the guest', [owner(more)]],
      ['taking the guest out of the cohort', [owner(more), guest(0)]],
      ['moving the guest to another cohort', [owner(more), guest(0, 'other')]],
      ["lowering the owner's lendingLimit", [owner(more, 0), guest(0, 'ab')]],
    ] as const;
  function edited(queues: readonly QueueConfig[]) {
    const cluster = new Simulation([], [owner(), guest(0, 'ab')]);
    cluster.submit('b', { cpu: 2 }, { copies: 2 });
    cluster.settle();
    cluster.reconfigure(queues);
    cluster.submit('a', { cpu: 2 }, { copies: 2 });
    return cluster;
  }

  test.each(edits())('%s frees quota only as its workloads end, also after a restart', (_, queues) => {
    const cluster = edited(queues);
    expect(cluster.settle()).toEqual({ b: 2 });
    cluster.restart();
    cluster.finish('b-0');
    expect(cluster.settle()).toEqual({ a: 1, b: 1 });
    cluster.finish('b-1');
    expect(cluster.settle()).toEqual({ a: 2 });
  });

  test.each(edits(reclaim))('%s lets the owner reclaim', (_, queues) => {
    expect(edited(queues).settle()).toEqual({ a: 2 });
  });

  test("leaves the cohort what the guest's own quota does not cover", () => {
    expect(edited([owner(), guest(2, 'other')]).settle()).toEqual({ a: 1, b: 2 });
  });
});

describe('a backlog', () => {
  /** The owner uses 2 of its 4 CPUs, and has 600 workloads of different sizes that cannot start. */
  function backlog(borrowed: number) {
    const cluster = new Simulation(
      [],
      [queue('a', { cpu: 4000 }, { parent: 'ab', ...reclaim }), queue('b', { cpu: 0 }, { parent: 'ab' })],
    );
    cluster.submit('a', { cpu: 2000 });
    const [borrower] = cluster.submit('b', { cpu: borrowed });
    cluster.settle();
    for (let i = 0; i < 600; i++) cluster.submit('a', { cpu: 3000 + i });
    return { cluster, borrower };
  }

  test('does not keep a later workload from reclaiming, or let a still later one take its place', () => {
    const { cluster, borrower } = backlog(1000);
    const [by] = cluster.submit('a', { cpu: 2000 });
    cluster.submit('a', { cpu: 1000 });
    expect(cluster.decide()).toEqual([]);
    cluster.settle();
    expect(cluster.preemptions).toMatchObject([{ key: borrower, by }]);
    expect(cluster.runningKeys()).toEqual(['a-0', by]);
  });

  test('is searched to its end although the queues change before every pass', () => {
    const { cluster, borrower } = backlog(2000);
    const [by] = cluster.submit('a', { cpu: 1000 });
    for (let pass = 0; pass < 3; pass++) {
      cluster.submit('b', { cpu: 5000 + pass });
      cluster.reconfigure([...cluster.admitter.queues.values()].map(({ config }) => config));
      cluster.decide();
    }
    expect(cluster.preemptions).toMatchObject([{ key: borrower, by }]);
  });
});

test('each victim of a long chain of preemptions may preempt in turn', () => {
  const cluster = new Simulation([], [queue('a', { cpu: 1 }, { preemption: { withinClusterQueue: 'LowerPriority' } })]);
  const keys = cluster.submit('a', { cpu: 1 }, { copies: 2 });
  cluster.settle();
  for (let priority = 1; priority < 10; priority++) {
    const key = keys[priority % 2] ?? '';
    cluster.setPriority(key, priority);
    cluster.decide();
    for (const victim of cluster.stopping) cluster.stop(victim);
    cluster.decide();
    expect(cluster.runningKeys()).toEqual([key]);
  }
});

describe('starvation', () => {
  /** Small workloads keep coming and last 4 s, at staggered times. Returns the second in which the large one starts. */
  function startOfLarge(cluster: Simulation, small: string, large: string): number | undefined {
    let key = '';
    for (let second = 0; second < 200; second++) {
      cluster.now = second * 1000;
      for (const one of cluster.running.values()) if (one.admittedAt + 4000 <= cluster.now) cluster.finish(one.key);
      cluster.submit(small, { cpu: 1 }, { copies: second < 4 ? 1 : 2 });
      if (second === 10) [key = ''] = cluster.submit(large, { cpu: 4 });
      cluster.settle();
      if (cluster.running.has(key)) return second;
    }
    return undefined;
  }
  const shared = (holdAfterMs: number) =>
    new Simulation(
      [cohort('all', { cpu: 4 })],
      ['a', 'b'].map((name) => queue(name, { cpu: 0 }, { parent: 'all', holdAfterMs, ...reclaim })),
    );

  // It is first in line at once in queue b, and after 6 s in queue a. Then come 30 s of being overtaken, and the drain.
  test.each([
    ['a', 50],
    ['b', 43],
  ])('a large workload in queue %s is neither starved nor preempted by a stream of small ones', (name, second) => {
    expect(startOfLarge(shared(Number.POSITIVE_INFINITY), 'a', name)).toBeUndefined();
    const cluster = shared(30_000);
    expect(startOfLarge(cluster, 'a', name)).toBe(second);
    cluster.submit(name === 'a' ? 'b' : 'a', { cpu: 1 });
    expect(cluster.settle()).toEqual({ [name]: 1 });
  });

  test("a hold blocks borrowers but not another queue's nominal quota", () => {
    const cluster = new Simulation(
      [],
      [
        queue('a', { cpu: 0 }, { parent: 'all', holdAfterMs: 0 }),
        queue('b', { cpu: 4 }, { parent: 'all' }),
        queue('c', { cpu: 0 }, { parent: 'all' }),
      ],
    );
    cluster.submit('c', { cpu: 1 });
    cluster.settle();
    cluster.submit('a', { cpu: 4 });
    cluster.submit('c', { cpu: 1 });
    expect(cluster.settle()).toEqual({ c: 1 });
    // Once the lending queue uses part of its quota, the workload cannot fit, so the hold ends.
    cluster.submit('b', { cpu: 1 });
    expect(cluster.settle()).toEqual({ b: 1, c: 2 });
  });

  test('no quota is held for a workload that can never fit', () => {
    const cluster = new Simulation([], [queue('a', { cpu: 4 }, { holdAfterMs: 0 })]);
    cluster.submit('a', { cpu: 5 });
    cluster.submit('a', { gpu: 1 });
    cluster.submit('a', { cpu: 1 });
    cluster.settle();
    expect(cluster.runningKeys()).toEqual(['a-2']);
  });
});

test('with PreemptionOverBorrowing, a full queue preempts its own workload and does not borrow a later flavor', () => {
  const quotas = (fixed: number, spot: number) => [
    { flavor: 'fixed', resource: 'cpu', nominal: fixed },
    { flavor: 'spot', resource: 'cpu', nominal: spot },
  ];
  const team = queue(
    'team',
    {},
    {
      parent: 'all',
      quotas: quotas(4, 0),
      groups: [{ resources: ['cpu'], flavors: ['fixed', 'spot'] }],
      preemption: { withinClusterQueue: 'LowerPriority' },
      flavorPolicy: { whenCanBorrow: 'TryNextFlavor', preference: 'PreemptionOverBorrowing' },
    },
  );
  const cluster = new Simulation([cohort('all', {}, { quotas: quotas(0, 4) })], [team]);
  cluster.submit('team', { cpu: 4 });
  cluster.settle();
  cluster.submit('team', { cpu: 4 }, { priority: 1 });
  cluster.settle();
  const flavorOf = (key: string) => cluster.running.get(key)?.usage[0]?.flavor;
  expect([flavorOf('team-0'), flavorOf('team-1')]).toEqual(['spot', 'fixed']);
});

test('a victim comes from the highest share at each level of the tree, not from the queue with the highest share', () => {
  const cluster = new Simulation(
    [cohort('all', {}), cohort('division', {}, { parent: 'all' }), cohort('lab', { cpu: 4 }, { parent: 'division' })],
    [
      queue('owner', { cpu: 4 }, { parent: 'all', ...reclaim }),
      queue('deep', { cpu: 0 }, { parent: 'lab' }),
      queue('shallow', { cpu: 0 }, { parent: 'division' }),
    ],
  );
  // The lab borrows only one of these five.
  cluster.submit('deep', { cpu: 1 }, { copies: 5 });
  cluster.submit('shallow', { cpu: 1 }, { copies: 3 });
  cluster.settle();
  cluster.submit('owner', { cpu: 1 });
  expect(cluster.settle()).toEqual({ owner: 1, deep: 5, shallow: 2 });
});

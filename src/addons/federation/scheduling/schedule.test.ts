import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { PlacementRules } from '../../../kube/api/contracts/federation/policies.ts';
import { apportion } from './apportion.ts';
import { withDraining } from './drain.ts';
import { type Cluster, UNREACHABLE } from './eligibility.ts';
import { type Decision, type Request, schedule } from './schedule.ts';

const cluster = (name: string, more: Partial<Cluster> = {}): Cluster => ({ name, labels: {}, taints: [], ...more });
const down = (name: string, since = 0) => cluster(name, { outage: { key: UNREACHABLE, since } });
const [a, b, c] = [cluster('a'), cluster('b'), cluster('c')] as const;
const free = new Map(Object.entries({ a: 10, b: 30, c: 5 }));

function run(
  rules: PlacementRules,
  replicas: number | undefined,
  clusters: readonly Cluster[],
  previous?: Decision,
  more: Partial<Request> = {},
) {
  const seeds = { selection: 'policy', remainder: 'web' };
  return schedule({
    rules,
    replicas,
    clusters,
    seeds,
    pinned: false,
    free: (name) => free.get(name) ?? 3,
    previous: previous && { ...previous, rules },
    now: 1_000_000,
    ...more,
  });
}

const equal: PlacementRules = { replicaScheduling: {} };
const byCapacity: PlacementRules = { replicaScheduling: { weightPreference: { dynamicWeight: 'AvailableReplicas' } } };
const packed: PlacementRules = { replicaScheduling: { replicaDivisionPreference: 'Aggregated' } };
const total = ({ shares }: Decision) => Object.values(shares).reduce((sum, share) => sum + share, 0);

describe('schedule', () => {
  test('selects by name and label', () => {
    const rules = { clusterAffinity: { exclude: ['a'], labelSelector: { matchLabels: { env: 'prod' } } } };
    const prod = { labels: { env: 'prod' } };
    const { shares, reasons } = run(rules, 2, [cluster('a', prod), cluster('b', prod), c]);
    expect(shares).toEqual({ b: 2 });
    expect([reasons.get('a'), reasons.get('c')]).toEqual(['excluded by name', 'labels do not match env=prod']);
  });

  test.each([a, b])('a workload with anti-affinity stays in $name when another cluster becomes free', (first) => {
    const rules = { ...equal, workloadAffinity: { antiAffinity: { groupByLabelKey: 'instance' } } };
    expect(run(rules, 1, [a, b], run(rules, 1, [first])).shares).toEqual({ [first.name]: 1 });
  });

  test.each([a, b])('the reasons for a Job in $name are final as soon as its rules change', (first) => {
    const job = { pinned: true, runsOnce: true };
    const rules = { ...equal, clusterAffinity: { clusterNames: [first.name] } };
    const previous = { ...run(rules, 1, [a, b], undefined, job), rules };
    const changed = run(equal, 1, [a, b], undefined, { ...job, previous });
    expect(changed.shares).toEqual({ [first.name]: 1 });
    expect(run(equal, 1, [a, b], changed, job)).toEqual(changed);
  });

  test('divides by capacity, or packs the fewest clusters', () => {
    expect(run(byCapacity, 9, [a, b, c]).shares).toEqual({ a: 2, b: 6, c: 1 });
    expect(run(packed, 35, [a, b, c]).shares).toEqual({ a: 5, b: 30 });
  });

  test('spreads over regions, with a replica in each', () => {
    const region = (name: string, value: string) =>
      cluster(name, { labels: { 'topology.kubernetes.io/region': value } });
    const clusters = [region('a', 'eu'), region('b', 'eu'), region('c', 'us'), cluster('unlabelled')];
    const rules = {
      ...packed,
      spreadConstraints: [{ spreadByField: 'region' as const, minGroups: 2 }, { maxGroups: 2 }],
    };
    const { shares } = run(rules, 4, clusters);
    expect([shares.c, (shares.a ?? 0) + (shares.b ?? 0)]).toEqual([1, 3]);
    expect(run(rules, 4, clusters.slice(0, 2))).toMatchObject({
      shares: {},
      problem: expect.stringContaining('need 2 values'),
    });
  });

  test('tolerates an outage for five minutes by default', () => {
    const before = run(equal, 6, [a, b, c]);
    expect(run(equal, 6, [down('a', 800_000), b, c], before)).toMatchObject({
      shares: { a: 2, b: 2, c: 2 },
      recheckAt: 1_100_000,
    });
    expect(run(equal, 6, [down('a', 700_000), b, c], before)).toMatchObject({
      shares: { b: 3, c: 3 },
      failedOver: ['a'],
    });
  });

  test('a restarted toleration does not undo a failover', () => {
    const moved = run(equal, 6, [down('a'), b, c], run(equal, 6, [a, b, c]));
    expect(run(equal, 6, [down('a', Number.POSITIVE_INFINITY), b, c], moved).shares).toEqual({ b: 3, c: 3 });
  });

  test('prefers the first affinity that is available', () => {
    const rules = { clusterAffinities: ['a', 'b'].map((name) => ({ affinityName: name, clusterNames: [name] })) };
    const moved = run(rules, 2, [down('a'), b, c], run(rules, 2, [a, b, c]));
    expect([moved.shares, run(rules, 2, [a, b, c], moved).shares]).toEqual([{ b: 2 }, { a: 2 }]);
  });

  test('a NoSchedule taint keeps replicas and adds none', () => {
    const tainted = cluster('a', { taints: [{ key: 'full', effect: 'NoSchedule' }] });
    expect(run(equal, 10, [tainted, b], run(equal, 4, [a, b])).shares).toEqual({ a: 2, b: 8 });
    expect(
      run({ ...equal, clusterTolerations: [{ key: 'full', operator: 'Exists' }] }, 10, [tainted, b]).shares,
    ).toEqual({ a: 5, b: 5 });
  });

  test('keeps the current placement if the rules match no cluster', () => {
    const previous = { ...run(equal, 4, [a, b]), rules: equal };
    expect(run({ clusterAffinity: { clusterNames: ['typo'] } }, 4, [a, b], undefined, { previous })).toMatchObject({
      shares: { a: 2, b: 2 },
      problem: expect.any(String),
    });
  });

  test('a pinned workload scales within its clusters, and returns to the volumes that it had', () => {
    const scale = (replicas: number, previous: Decision) => run(equal, replicas, [a, b, c], previous, { pinned: true });
    const placed = { ...run(equal, 4, [a, b]), shares: { a: 3, b: 1 }, home: { a: 3, b: 1 } };
    expect(scale(6, placed).shares).toEqual({ a: 4, b: 2 });
    expect(scale(4, scale(0, placed)).shares).toEqual({ a: 3, b: 1 });
  });

  test('a duplicated workload with volumes gains clusters but swaps none, and a Job gains none', () => {
    const rules = { clusterAffinity: { exclude: ['a'] } };
    const placed = run({}, 2, [a]);
    expect(run({}, 2, [a, b], placed, { pinned: true }).shares).toEqual({ a: 2, b: 2 });
    expect(run(rules, 2, [a, b], placed, { pinned: true }).shares).toEqual({ a: 2 });
    expect(run({}, 2, [b], placed, { pinned: true }).shares).toEqual({ a: 2 });
    expect(run({}, undefined, [a, b], run({}, undefined, [a]), { pinned: true, runsOnce: true }).shares).toEqual({
      a: 1,
    });
  });

  const anyRules = fc.record({
    replicaScheduling: fc.constantFrom(
      undefined,
      equal.replicaScheduling,
      byCapacity.replicaScheduling,
      packed.replicaScheduling,
    ),
    spreadConstraints: fc.constantFrom(undefined, [{ maxGroups: 1 }], [{ minGroups: 2, maxGroups: 2 }]),
  });
  const names = ['a', 'b', 'c', 'constructor'];
  const outages = fc.array(fc.subarray(names, { maxLength: 3 }), { maxLength: 4 });

  test('the outage of a selected cluster without replicas moves none', () => {
    const rules = { ...equal, spreadConstraints: [{ minGroups: 2, maxGroups: 2 }] };
    const without = (lost: string) => names.map((name) => (name === lost ? down(name) : cluster(name)));
    const first = run(rules, 1, without(''));
    expect([first.shares, run(rules, 1, without('constructor'), first).shares]).toEqual([{ b: 1 }, { b: 1 }]);
  });

  test('a replica leaves a lost stand-in for its home, although too few clusters are left for the spread', () => {
    const rules = { ...equal, spreadConstraints: [{ minGroups: 2, maxGroups: 2 }] };
    const without = (...lost: string[]) => names.map((name) => (lost.includes(name) ? down(name) : cluster(name)));
    const away = run(rules, 1, without('b'), run(rules, 1, without()));
    const back = run(rules, 1, without('a', 'c', 'constructor'), away);
    expect([away.shares, back.shares]).toEqual([{ c: 1 }, { b: 1 }]);
  });

  test('keeps every replica through outages, is stable, and fails back to where it began', () => {
    fc.assert(
      fc.property(
        anyRules,
        fc.integer({ min: 0, max: 40 }),
        fc.boolean(),
        outages,
        (rules, replicas, pinned, steps) => {
          const healthy = names.map((name) => cluster(name));
          const first = run(rules, replicas, healthy, undefined, { pinned });
          let decision = first;
          for (const lost of steps) {
            const clusters = names.map((name) => (lost.includes(name) ? down(name) : cluster(name)));
            decision = run(rules, replicas, clusters, decision, { pinned });
            if (rules.replicaScheduling) expect(total(decision)).toBe(replicas);
            if (pinned) expect(decision.shares).toEqual(first.shares);
            else expect(Object.keys(decision.shares).filter((name) => lost.includes(name))).toEqual([]);
            expect(run(rules, replicas, clusters, decision, { pinned, free: () => 1 }).shares).toEqual(decision.shares);
          }
          expect(run(rules, replicas, healthy, decision, { pinned }).shares).toEqual(first.shares);
        },
      ),
      { numRuns: 1000 },
    );
  });
});

test('apportion never lowers a share when the total grows', () => {
  fc.assert(
    fc.property(fc.nat(200), fc.array(fc.nat(20), { minLength: 1, maxLength: 6 }), (count, weights) => {
      const [before, after] = [apportion(count, weights), apportion(count + 1, weights)];
      expect(after.map((share, i) => share - (before[i] ?? 0)).sort()).toEqual([...weights.slice(1).map(() => 0), 1]);
    }),
    { numRuns: 1000 },
  );
});

test('replicas drain as their replacements become Ready, and scaling down does not wait', () => {
  const observed = (ready: number) => ({ ready: () => ready, isServing: () => true });
  const moving = withDraining({ b: 4 }, [{ cluster: 'a', replicas: 4 }], observed(1));
  expect(moving).toEqual([
    { cluster: 'a', replicas: 0, draining: 3 },
    { cluster: 'b', replicas: 4, starting: true },
  ]);
  expect(withDraining({ b: 4 }, moving, observed(4))).toEqual([{ cluster: 'b', replicas: 4 }]);
  expect(withDraining({ a: 2 }, [{ cluster: 'a', replicas: 4 }], observed(0))).toEqual([{ cluster: 'a', replicas: 2 }]);
});

test('a fieldSelector reads the topology and provider labels', () => {
  const matchExpressions = [
    { key: 'provider', operator: 'In', values: ['aws'] },
    { key: 'region', operator: 'NotIn', values: ['us'] },
  ] as const;
  const at = (name: string, region: string) =>
    cluster(name, { labels: { 'federation.skiff.dev/provider': 'aws', 'topology.kubernetes.io/region': region } });
  expect(
    run({ clusterAffinity: { fieldSelector: { matchExpressions } } }, 1, [at('a', 'us'), at('b', 'eu'), c]).shares,
  ).toEqual({ b: 1 });
});

test('overflowAffinities take the replicas that do not fit, and lose them first', () => {
  const overflowAffinities = [{ affinityName: 'cloud', clusterNames: ['b'] }];
  const rules = {
    ...byCapacity,
    clusterAffinities: [{ affinityName: 'own', clusterNames: ['a'], overflowAffinities }],
  };
  expect(run(rules, 8, [a, b, c]).shares).toEqual({ a: 8 });
  const peak = run(rules, 14, [a, b, c]);
  expect(peak.shares).toEqual({ a: 10, b: 4 });
  expect(run(rules, 11, [a, b, c], peak).shares).toEqual({ a: 10, b: 1 });
  expect(run(rules, 3, [a, b, c], peak).shares).toEqual({ a: 3 });
});

describe('a failover with a paused member', () => {
  const paused = cluster('b', { paused: true });

  test('gives the lost replicas to the members that can start them', () => {
    const before = run(equal, 6, [a, paused, c]);
    expect(before.shares).toEqual({ a: 2, b: 2, c: 2 });
    expect(run(equal, 6, [down('a'), paused, c], before).shares).toEqual({ b: 2, c: 4 });
  });

  test('skips a paused standby, unless it is the last', () => {
    const clusterAffinities = ['a', 'b', 'c'].map((name) => ({ affinityName: name, clusterNames: [name] }));
    const before = run({ clusterAffinities }, 2, [a, paused, c]);
    expect(run({ clusterAffinities }, 2, [down('a'), paused, c], before).shares).toEqual({ c: 2 });
    expect(run({ clusterAffinities }, 2, [down('a'), paused], before).shares).toEqual({ b: 2 });
  });

  test('stays as it is when the substitute is paused afterwards', () => {
    const during = run(equal, 6, [down('a'), b, c], run(equal, 6, [a, b, c]));
    expect(run(equal, 6, [down('a'), paused, c], during).shares).toEqual({ b: 3, c: 3 });
  });
});

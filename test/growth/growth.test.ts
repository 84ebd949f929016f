import { expect, test } from 'vitest';
import { findingsOf, type Result } from './results.ts';
import { runCases } from './supervisor.ts';

/** Cases that were quadratic or worse. */
const regressions = [
  'v1/Pod.spec.(tolerations|schedulingGates|volumes.configMap.items):distinct',
  'v1/Pod.spec.containers.ports:equal',
  'v1/ConfigMap.metadata.finalizers:distinct',
  '(rbac/|pod/devices|pod/statuses|apply/|endpoints/).*',
];

test('the request path executes at most n log n blocks, in former regressions and a seeded sample', async () => {
  const results: Result[] = [];
  await runCases(
    {
      only: ':(distinct|equal|empty|siblings)$',
      also: `^(${regressions.join('|')})$`,
      sample: 4,
      seed: 1,
      verbs: ['create', 'touch', 'apply'],
      items: 300,
      addons: [],
      shard: [0, 1],
      counts: true,
      idleMs: undefined,
      done: [],
    },
    (result) => results.push(result),
  );
  expect(results.length).toBe(15);
  expect(results.filter(({ large }) => (large[0]?.request ?? 0) < 1000)).toEqual([]);
  expect(results.flatMap((result) => findingsOf(result, 'counts'))).toEqual([]);
}, 600_000);

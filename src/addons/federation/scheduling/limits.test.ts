import { expect, test } from 'vitest';
import { apportion } from './apportion.ts';
import { standingOf, UNREACHABLE } from './eligibility.ts';

test('apportion terminates for replica counts beyond float precision', () => {
  for (let total = 1e17; total < 1e300; total *= 1e3)
    expect(apportion(total, [1, 7, 999_983]).reduce((a, b) => a + b) / total).toBeCloseTo(1);
});

test('a tolerationSeconds beyond the range of Date never expires', () => {
  const cluster = { name: 'a', labels: {}, taints: [], outage: { key: UNREACHABLE, since: 0 } } as const;
  const clusterTolerations = [{ operator: 'Exists', tolerationSeconds: 9e15 }] as const;
  expect(standingOf(cluster, { clusterTolerations }, 1, false)).toMatchObject({ state: 'kept', until: Infinity });
});

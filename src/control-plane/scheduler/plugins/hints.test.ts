import { expect, it } from 'vitest';
import { caseCount, testSeeds } from '../../../../test/support/seed.ts';
import { RandomCluster } from '../random-cluster.testing.ts';
import { interPodAffinity } from './inter-pod-affinity.ts';
import { podTopologySpread } from './pod-topology-spread.ts';

it.each([
  ['InterPodAffinity', interPodAffinity],
  ['PodTopologySpread', podTopologySpread],
])('the queueing hint of %s covers every pod change that makes a node feasible', (_, make) => {
  const seen = { true: 0, false: 0 };
  for (const seed of testSeeds(caseCount(50, 200))) {
    const cluster = new RandomCluster(seed);
    const plugin = make({ counts: cluster.cache.counts, selectors: { of: () => undefined } });
    const waiting = Array.from({ length: 5 }, () => cluster.newPod());
    for (let step = 0; step < 20; step++) {
      const before = waiting.map((pod) => cluster.evaluate(plugin, pod));
      const change = cluster.step();
      if (!change) continue;
      for (const [i, pod] of waiting.entries()) {
        const isHelped = [...cluster.evaluate(plugin, pod)].some(
          ([node, said]) => typeof said === 'number' && typeof before[i]?.get(node) === 'string',
        );
        const hint = plugin.isHelpedBy(pod, ...change);
        seen[`${hint}`]++;
        if (isHelped) expect(hint).toBe(true);
      }
    }
  }
  // The hint must not pass by always returning true.
  expect(seen.false).toBeGreaterThan(seen.true);
});

import { describe, expect, it } from 'vitest';
import { caseCount, testSeeds } from '../../../../test/support/seed.ts';
import { testScheduler } from '../../../../test/support/test-scheduler.ts';
import { nodes, type Pod } from '../../../kube/api/core/v1.gen.ts';
import { labelSet } from '../../../kube/api/machinery/labels.ts';
import { hostname, ReferenceSpread } from '../differential/reference-spread.testing.ts';
import { RandomCluster } from '../random-cluster.testing.ts';
import { podTopologySpread } from './pod-topology-spread.ts';

describe('PodTopologySpread against the reference implementation', () => {
  it.each(testSeeds(caseCount(12, 50)))('gives the same results on random clusters (seed %i)', (seed) => {
    for (let i = 0; i < 20; i++) {
      const cluster = new RandomCluster(1000 * seed + i);
      const defaultConstraints = cluster.maybe(0.3, () => [
        { topologyKey: 'rack', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' as const },
        { topologyKey: hostname, maxSkew: 2, whenUnsatisfiable: 'ScheduleAnyway' as const },
      ]);
      const selectors = {
        of: ({ metadata: { labels } }: Pod) => (labels?.app === 'web' ? labelSet(labels) : undefined),
      };
      const plugin = podTopologySpread({ counts: cluster.cache.counts, selectors }, { defaultConstraints });
      const rules = new ReferenceSpread(cluster, defaultConstraints, selectors.of);
      for (let step = 0; step < 10; step++) {
        const pod = cluster.newPod();
        expect(cluster.evaluate(plugin, pod)).toEqual(rules.evaluate(pod));
        cluster.step();
      }
    }
  });
});

it.each([
  [37, 'large'],
  [38, 'small'],
] as const)('in 1.%i, a constraint with an empty selector sends a pod to the %s node', async (minor, expected) => {
  await using cluster = await testScheduler({}, { large: 64, small: 2 }, { minor });
  for (const zone of ['large', 'small'])
    await cluster.update(nodes, zone, (node) => ({ ...node, metadata: { ...node.metadata, labels: { zone } } }));
  await cluster.addPod('other', { nodeName: 'large' });
  const spread = { maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'DoNotSchedule', labelSelector: {} } as const;
  await cluster.addPod('p', { topologySpreadConstraints: [spread] });
  expect(await cluster.outcome('p')).toBe(expected);
});

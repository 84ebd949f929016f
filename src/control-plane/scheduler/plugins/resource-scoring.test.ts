import { expect, test } from 'vitest';
import { Cache } from '../cache/cache.ts';
import { makeNode, makePod } from '../fixtures.testing.ts';
import { CycleState } from '../model/cycle-state.ts';
import { podInfo } from '../model/pod-info.ts';
import { nodeScorer } from './resource-scoring.ts';

test('a container keeps its default for a resource that the pod-level requests do not name', () => {
  const cache = new Cache();
  cache.setNode(makeNode({ name: 'a', cpu: '1', memory: '1000Mi' }));
  const containers = [
    { name: 'a', image: 'i', resources: { requests: { memory: '100Mi' } } },
    { name: 'b', image: 'i', resources: {} },
  ];
  const info = podInfo(makePod({ spec: { containers, resources: { requests: { cpu: '500m' } } } }));
  const resources = ['cpu', 'memory'].map((name) => ({ name, weight: 1 }));
  const scores = (['LeastAllocated', 'MostAllocated'] as const).flatMap((type) =>
    cache.nodes.map((node) => nodeScorer({ type, resources })(info, node, new CycleState())),
  );
  // 50 % of the CPU, and 100 MiB plus the default of 200 MiB.
  expect(scores).toEqual([60, 40]);
});

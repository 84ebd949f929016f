import { expect, test } from 'vitest';
import { NAMESPACE } from '../../../test/support/controller-cluster.ts';
import { testScheduler } from '../../../test/support/test-scheduler.ts';
import { nodes, type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import type { Minor } from '../../lib/kubernetes-version.ts';

/** Node `a` has four CPUs, one for each of its pods. Node `b` is empty. */
async function fullNode({
  minor = 38,
  fields = {},
  high = {},
}: {
  minor?: Minor;
  fields?: object;
  high?: Partial<Pod['spec']>;
} = {}) {
  const cluster = await testScheduler(fields, { a: 4, b: 16 }, { minor });
  for (const [name, priority] of Object.entries({ low: 1, medium: 5, high: 9, peer: 9 }))
    await cluster.addPod(name, { nodeName: 'a', priority, ...(name === 'high' && high) });
  return Object.assign(cluster, {
    async defer(name: string, cpu: string) {
      const body = { spec: { containers: [{ name: 'c', resources: { requests: { cpu }, limits: { cpu } } }] } };
      await cluster.client
        .resource(pods)
        .patch(NAMESPACE, name, { type: 'strategic', body }, { subresource: 'resize' });
      const held = { cpu: '1' };
      await cluster.report(name, {
        phase: 'Running',
        conditions: [{ type: 'PodResizePending', status: 'True', reason: 'Deferred' }],
        containerStatuses: [{ name: 'c', image: 'i', allocatedResources: held, resources: { requests: held } }],
      });
    },
    victims: async () =>
      (await cluster.list(pods)).flatMap(({ metadata }) => (metadata.deletionTimestamp ? metadata.name : [])),
    failures: async () => (await cluster.events()).filter((event) => event.startsWith('FailedScheduling')),
  });
}

test('a deferred resize preempts only what it needs on its node, and is then marked as evaluated', async () => {
  await using cluster = await fullNode();
  await cluster.defer('high', '2');
  await cluster.advance(30_000);
  expect(await cluster.victims()).toEqual(['low']);
  expect(await cluster.failures()).toContain(
    'FailedScheduling: 0/1 nodes are available: 1 Insufficient cpu. preemption: found potential victims for pod resize on node a, preempting 1 victims',
  );
  expect(await cluster.failures()).toContain(
    'FailedScheduling: 0/1 nodes are available: 1 Insufficient cpu. preemption: not eligible due to a terminating pod on the assigned node.',
  );
  await cluster.reap();
  const { status } = await cluster.get(pods, 'high');
  expect(status.nominatedNodeName).toBeUndefined();
  expect(status.conditions?.find(({ type }) => type === 'SchedulerEvaluationCompleted')).toMatchObject({
    status: 'True',
    reason: 'DeferredPodResize',
    observedGeneration: 2,
  });
  expect(await cluster.victims()).toEqual([]);
});

test("another pod's deferred resize counts only with what it holds", async () => {
  await using cluster = await fullNode();
  await cluster.defer('low', '3');
  await cluster.defer('medium', '4');
  expect(await cluster.victims()).toEqual([]);
  await cluster.defer('high', '2');
  expect(await cluster.victims()).toEqual(['low']);
});

test('a resize waits while its node disables preemption', async () => {
  await using cluster = await fullNode();
  const disable = (disableResizePreemption: string[]) =>
    cluster.update(nodes, 'a', (node) => ({ ...node, spec: { podPreemptionPolicy: { disableResizePreemption } } }));
  await disable(['example.com/autoscaler']);
  await cluster.defer('high', '3');
  expect(await cluster.victims()).toEqual([]);
  expect(await cluster.failures()).toEqual([
    'FailedScheduling: 0/1 nodes are available: 1 node had resize preemption disabled. preemption: 0/1 nodes are available: 1 Preemption is not helpful for pod resize.',
  ]);
  await disable([]);
  expect(await cluster.victims()).toEqual(['low', 'medium']);
});

const without = (name: string) => ({ profiles: [{ plugins: { multiPoint: { disabled: [{ name }] } } }] });

test.each([
  ['in 1.37', { minor: 37 }],
  ['with preemptionPolicy Never', { high: { preemptionPolicy: 'Never' } }],
  ["for another scheduler's pod", { high: { schedulerName: 'other' } }],
  ['without DeferredPodScheduling', { fields: without('DeferredPodScheduling') }],
  ['without DefaultPreemption', { fields: without('DefaultPreemption') }],
] as const)('nothing is preempted %s', async (_, options) => {
  await using cluster = await fullNode(options);
  await cluster.defer('high', '2');
  expect(await cluster.victims()).toEqual([]);
});

import { join } from 'node:path';
import { FakeClock, nodes, pods, startCluster } from 'skiff/testing';
import { expect, onTestFinished, test } from 'vitest';

test('batch pods succeed or fail, and spot nodes become unreachable and recover', async () => {
  const clock = new FakeClock();
  const { client, stop, waitFor } = await startCluster({
    clock,
    simulation: join(import.meta.dirname, 'cluster.yaml'),
  });
  onTestFinished(stop);
  const count = async (fieldSelector: string) => (await client.resource(pods).list('', { fieldSelector })).items.length;
  const tainted = async (key: string) =>
    (await client.resource(nodes).list('')).items
      .filter(({ spec }) => spec.taints?.some((taint) => taint.key === key))
      .map(({ metadata }) => metadata.name);

  await waitFor(async () => (await count('spec.nodeName=')) === 0, 60_000);
  expect(await count('status.phase=Pending')).toBe(160);
  const inZone = await client.resource(nodes).list('', { labelSelector: 'topology.kubernetes.io/zone=b' });
  expect(inZone.items).toHaveLength(4);

  await clock.advance(120_000);
  expect(await tainted('example.com/gpu')).toEqual(['gpu-0', 'gpu-1']);
  expect(await tainted('node.kubernetes.io/disk-pressure')).toEqual(['full-0']);
  expect(await Promise.all(['Running', 'Succeeded', 'Failed'].map((phase) => count(`status.phase=${phase}`)))).toEqual([
    60, 85, 15,
  ]);
  expect(await tainted('node.kubernetes.io/unreachable')).toEqual(['spot-4', 'spot-5', 'spot-6']);

  await clock.advance(70_000);
  expect(await tainted('node.kubernetes.io/unreachable')).toEqual([]);
});

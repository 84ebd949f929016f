import { expect, test } from 'vitest';
import { testScheduler } from '../../../test/support/test-scheduler.ts';
import { nodes, persistentvolumeclaims, persistentvolumes, pods } from '../../kube/api/core/v1.gen.ts';
import { csidrivers, csistoragecapacities, storageclasses } from '../../kube/api/storage/v1.gen.ts';
import { withPlugins } from './fixtures.testing.ts';
import type { AnyPlugin } from './framework/types.ts';

type Cluster = Awaited<ReturnType<typeof testScheduler>>;

const names = (...all: readonly string[]) => all.map((name) => ({ name }));
const all = { disabled: names('*') };
const start = (plugins: object, cpus: Record<string, number>, pluginConfig: readonly object[] = []) =>
  testScheduler({ profiles: [{ plugins, pluginConfig }] }, cpus);
const named = (name: string) => ({ matchFields: [{ key: 'metadata.name', operator: 'In' as const, values: [name] }] });

test('filters and scores work although their preFilter and preScore are disabled', async () => {
  await using cluster = await start({ preFilter: all, preScore: all }, { big: 100, small: 2 });
  await cluster.addPod('selective', { nodeSelector: { no: 'node' } });
  expect(await cluster.outcome('selective')).toMatch("2 node(s) didn't match Pod's node affinity/selector");
  const preferredDuringSchedulingIgnoredDuringExecution = [{ weight: 1, preference: named('small') }];
  await cluster.addPod('p', { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution } } });
  expect(await cluster.outcome('p')).toBe('small');
});

test('a preFilter restricts the nodes although its filter is disabled', async () => {
  await using cluster = await start({ filter: { disabled: names('NodeAffinity') } }, { big: 100, small: 2 });
  const requiredDuringSchedulingIgnoredDuringExecution = { nodeSelectorTerms: [named('small')] };
  await cluster.addPod('p', { affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution } } });
  await cluster.addPod('selective', { nodeSelector: { no: 'node' } });
  expect([await cluster.outcome('p'), await cluster.outcome('selective')]).toEqual(['small', 'big']);
});

test.each([
  [1, 'big'],
  [-1, 'small'],
  [2 ** 31 - 1, 'big'],
])('with weight %i for NodeResourcesFit, pods go to the %s node', async (weight, node) => {
  const score = { ...all, enabled: [{ name: 'NodeResourcesFit', weight }] };
  await using cluster = await start({ score }, { big: 100, small: 4 });
  for (const name of ['p', 'q', 'r']) await cluster.addPod(name);
  expect(await Promise.all(['p', 'q', 'r'].map(cluster.outcome))).toEqual([node, node, node]);
});

const refusal = { code: 'Unschedulable', plugin: 'Mine', reasons: ['not today'] } as const;

test.each<[string, Partial<AnyPlugin>, object]>([
  ['filter, whose preFilter is disabled', { preFilter: () => 'Skip', filter: () => refusal }, { preFilter: all }],
  ['permit, whose preFilter is disabled', { preFilter: () => 'Skip', permit: () => refusal }, { preFilter: all }],
  ['preFilter, with perNode', { perNode: true, preFilter: () => refusal }, {}],
])("a cached ranking does not bypass a plugin's %s", async (_, methods, plugins) => {
  const configuration = withPlugins({ Mine: () => ({ name: 'Mine', ...methods }) }, plugins);
  await using cluster = await testScheduler({}, { a: 1 }, { configuration });
  await cluster.addPod('p');
  expect(await cluster.outcome('p')).toMatch('not today');
});

const storage = { storageClassName: 'late', accessModes: ['ReadWriteOnce' as const] };

async function addPodWithClaim(cluster: Cluster, provisioner: string) {
  await cluster.create(storageclasses, {
    metadata: { name: 'late' },
    provisioner,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const spec = { ...storage, resources: { requests: { storage: '1Gi' } } };
  await cluster.create(persistentvolumeclaims, { metadata: { name: 'data' }, spec });
  await cluster.addPod('p', { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] });
}

test('without its filter, VolumeBinding binds no volume and rejects no node', async () => {
  await using cluster = await start({ filter: { disabled: names('VolumeBinding') } }, { a: 1 });
  await addPodWithClaim(cluster, 'kubernetes.io/no-provisioner');
  expect(await cluster.outcome('p')).toBe('a');
});

test('without VolumeBinding, VolumeZone holds a pod until its immediate claim is bound', async () => {
  await using cluster = await start({ multiPoint: { disabled: names('VolumeBinding') } }, { a: 1 });
  await cluster.create(persistentvolumeclaims, {
    metadata: { name: 'data' },
    spec: { ...storage, storageClassName: '', resources: { requests: { storage: '1Gi' } } },
  });
  await cluster.addPod('p', { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] });
  expect(await cluster.outcome('p')).toMatch('PersistentVolumeClaim had no pv name and storageClass name');
});

test.each([
  ['the fullest', [0, 10], 'tight'],
  ['the emptiest', [10, 0], 'roomy'],
  ['by default from 1.37 the emptiest', [], 'roomy'],
])('the shape of VolumeBinding can prefer %s volume or pool', async (_, scores, expected) => {
  const shape = scores.map((score, i) => ({ utilization: 100 * i, score }));
  const sizes = Object.entries({ tight: '2Gi', roomy: '10Gi' });
  // The other scores favour the node with more CPUs.
  const startScoring = () =>
    shape.length > 0
      ? start({}, { tight: 1, roomy: 1 }, [{ name: 'VolumeBinding', args: { shape } }])
      : testScheduler({}, { tight: 5, roomy: 4 }, { minor: 37 });
  await using withVolumes = await startScoring();
  await using withPools = await startScoring();
  await withPools.create(csidrivers, { metadata: { name: 'disk.test' }, spec: { storageCapacity: true } });
  for (const [name, size] of sizes) {
    await withPools.client.resource(nodes).patch('', name, { type: 'merge', body: { metadata: { labels: { name } } } });
    const pool = { storageClassName: 'late', capacity: size, nodeTopology: { matchLabels: { name } } };
    await withPools.create(csistoragecapacities, { metadata: { name }, ...pool });
    const nodeAffinity = { required: { nodeSelectorTerms: [named(name)] } };
    const spec = { ...storage, capacity: { storage: size }, local: { path: '/data' }, nodeAffinity };
    const volume = await withVolumes.create(persistentvolumes, { metadata: { name }, spec });
    await withVolumes.client.resource(persistentvolumes).updateStatus({ ...volume, status: { phase: 'Available' } });
  }
  for (const cluster of [withVolumes, withPools]) {
    await addPodWithClaim(cluster, 'disk.test');
    expect((await cluster.get(pods, 'p')).status.nominatedNodeName).toBe(expected);
  }
});

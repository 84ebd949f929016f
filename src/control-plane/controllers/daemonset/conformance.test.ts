/** The DaemonSet and ControllerRevision behaviours of Kubernetes' conformance suite, under their conformance titles. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { checkCollection, checkStatusEndpoints } from '../../../../test/support/controller-conformance.ts';
import { controllerrevisions, type DaemonSet, daemonsets } from '../../../kube/api/apps/v1.gen.ts';
import { nodes, pods } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { startDaemonSetController } from './daemonset-controller.ts';
import { targetNode } from './placement.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startDaemonSetController);
  for (const name of ['a', 'b']) await cluster.node(name);
});
afterEach(() => cluster.stop());

const labels = { 'daemonset-name': 'daemon' };
const daemon = (more: Draft<DaemonSet['spec']['template']['spec']> = {}, name = 'daemon'): Draft<DaemonSet> => ({
  metadata: { name },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: 'app', image: 'old' }], ...more } },
  },
});
const useImage = (image: string) => {
  const body = { spec: { template: { spec: { containers: [{ name: 'app', image }] } } } };
  return cluster.client.resource(daemonsets).patch(NAMESPACE, 'daemon', { type: 'strategic', body });
};
/** Running pods as NODE=IMAGE: "a=old b=old". */
const running = async () =>
  (await cluster.list(pods))
    .filter(({ status, metadata }) => status.phase === 'Running' && !metadata.deletionTimestamp)
    .map((pod) => `${targetNode(pod)}=${pod.spec.containers[0]?.image}`)
    .sort()
    .join(' ');
async function settle(): Promise<void> {
  for (let round = 0; round < 4; round++) {
    await cluster.quiet();
    await cluster.ready();
    await cluster.reap();
  }
}

test('Daemon set should run and stop simple daemon', async () => {
  await cluster.create(daemonsets, daemon());
  await settle();
  expect(await running()).toBe('a=old b=old');
  const [pod] = await cluster.list(pods);
  await cluster.client.resource(pods).delete(NAMESPACE, pod?.metadata.name ?? '');
  await settle();
  expect(await running()).toBe('a=old b=old');
  expect((await cluster.list(pods)).map(({ metadata }) => metadata.uid)).not.toContain(pod?.metadata.uid);
});

test('Daemon set should run and stop complex daemon', async () => {
  const paint = (color: string) =>
    cluster.update(nodes, 'a', (node) => ({ ...node, metadata: { ...node.metadata, labels: { color } } }));
  await cluster.create(daemonsets, daemon({ nodeSelector: { color: 'blue' } }));
  await settle();
  expect(await running()).toBe('');
  await paint('blue');
  await settle();
  expect(await running()).toBe('a=old');
  await paint('green');
  await settle();
  expect(await running()).toBe('');
  await cluster.update(daemonsets, 'daemon', (was) => {
    const template = { ...was.spec.template, spec: { ...was.spec.template.spec, nodeSelector: { color: 'green' } } };
    return { ...was, spec: { ...was.spec, template, updateStrategy: { type: 'RollingUpdate' as const } } };
  });
  await settle();
  expect(await running()).toBe('a=old');
});

test('Daemon set should retry creating failed daemon pods', async () => {
  await cluster.create(daemonsets, daemon());
  await settle();
  const [pod] = await cluster.list(pods);
  await cluster.finish('Failed', pod?.metadata.name ?? '');
  await settle();
  expect(await running()).toBe('a=old b=old');
  expect((await cluster.list(pods)).map(({ metadata }) => metadata.uid)).not.toContain(pod?.metadata.uid);
});

test('Daemon set should update pod when spec was updated and update strategy is RollingUpdate', async () => {
  await cluster.create(daemonsets, daemon());
  await settle();
  const hashes = async () =>
    new Set((await cluster.list(pods)).map((pod) => pod.metadata.labels?.['controller-revision-hash']));
  const [before] = await hashes();
  await useImage('new');
  await settle();
  expect(await running()).toBe('a=new b=new');
  expect((await hashes()).size).toBe(1);
  expect(await hashes()).not.toContain(before);
  expect((await cluster.list(controllerrevisions)).map(({ revision }) => revision).sort()).toEqual([1, 2]);
});

test('Daemon set should rollback without unnecessary restarts', async () => {
  await cluster.create(daemonsets, daemon());
  await settle();
  const uids = async () => (await cluster.list(pods)).map(({ metadata }) => metadata.uid);
  const before = await uids();
  // Pods with this image never become ready, so the rollout stalls at the first.
  await useImage('never-ready');
  await cluster.quiet();
  await cluster.reap();
  const kept = (await uids()).filter((uid) => before.includes(uid));
  expect(kept).toHaveLength(1);
  await useImage('old');
  await settle();
  expect(await running()).toBe('a=old b=old');
  expect(await uids()).toEqual(expect.arrayContaining(kept));
});

test('Daemon set should list and delete a collection of DaemonSets', () =>
  checkCollection(cluster, daemonsets, [daemon()]));

test('Daemon set should verify changes to a daemon set status', async () => {
  await cluster.create(daemonsets, daemon());
  await settle();
  await checkStatusEndpoints(cluster, daemonsets, 'daemon');
});

test('ControllerRevision should manage the lifecycle of a ControllerRevision', async () => {
  const resource = cluster.client.resource(controllerrevisions);
  const labelSelector = 'daemonset-name=daemon';
  const list = async () => (await resource.list('', { labelSelector })).items;
  const patch = async (name: string, label: string) => {
    const body = { metadata: { labels: { [name]: label } } };
    return (await resource.patch(NAMESPACE, name, { type: 'strategic', body })).metadata.labels?.[name];
  };
  const { metadata } = await cluster.create(daemonsets, daemon());
  await settle();
  const [initial] = await list();
  expect(await list()).toHaveLength(1);
  expect(await patch(initial?.metadata.name ?? '', 'patched')).toBe('patched');
  const made = await resource.create(NAMESPACE, {
    metadata: { name: 'daemon-made', labels, ownerReferences: initial?.metadata.ownerReferences },
    data: initial?.data,
    revision: (initial?.revision ?? 0) + 1,
  });
  expect(made.metadata.ownerReferences?.[0]?.uid).toBe(metadata.uid);
  // Both have the same data, so the controller deletes the older one.
  await settle();
  expect((await list()).map((one) => one.metadata.name)).toEqual(['daemon-made']);
  expect(await patch('daemon-made', 'updated')).toBe('updated');
  await useImage('new');
  await settle();
  expect(await list()).toHaveLength(2);
  await resource.deleteCollection(NAMESPACE, { labelSelector: 'daemon-made=updated' });
  await settle();
  expect((await list()).map(({ revision }) => revision)).toEqual([3]);
});

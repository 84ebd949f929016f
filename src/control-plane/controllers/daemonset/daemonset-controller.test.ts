import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { controllerrevisions, type DaemonSet, daemonsets } from '../../../kube/api/apps/v1.gen.ts';
import { events, nodes, pods } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { int64 } from '../../../kube/schema/json/int64.ts';
import { REVISION_LABEL } from '../shared/revisions.ts';
import { startDaemonSetController } from './daemonset-controller.ts';
import { targetNode } from './placement.ts';
import { planUpdate, podsByNode } from './plan.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startDaemonSetController);
  for (const name of ['a', 'b', 'c']) await cluster.node(name, name === 'c' ? {} : { disk: 'ssd' });
});
afterEach(() => cluster.stop());

type Spec = Draft<DaemonSet['spec']>;
const template = (image: string, more: object = {}) => ({
  metadata: { labels: { app: 'agent' } },
  spec: { containers: [{ name: 'c', image }], ...more },
});
const agent = (more: Spec = {}): Draft<DaemonSet> => ({
  metadata: { name: 'agent' },
  spec: {
    selector: { matchLabels: { app: 'agent' } },
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1, maxSurge: 0 } },
    revisionHistoryLimit: 10,
    template: template('v1'),
    ...more,
  },
});
const change = (spec: Spec) =>
  cluster.update(daemonsets, 'agent', (d) => ({ ...d, spec: { ...d.spec, ...spec } as DaemonSet['spec'] }));
const status = async () => (await cluster.get(daemonsets, 'agent')).status;
/** Pods as NODE:IMAGE: "a:v1 b:v2". */
const places = async () =>
  (await cluster.list(pods))
    .filter((pod) => !pod.metadata.deletionTimestamp)
    .map((pod) => `${targetNode(pod)}:${pod.spec.containers[0]?.image}`)
    .sort()
    .join(' ');

test('creates a pod per node, with the default tolerations and node affinity', async () => {
  await cluster.create(daemonsets, agent());
  expect(await places()).toBe('a:v1 b:v1 c:v1');
  const [pod] = await cluster.list(pods);
  expect(pod?.spec.tolerations?.map(({ key, effect }) => `${key}:${effect}`)).toEqual([
    'node.kubernetes.io/not-ready:NoExecute',
    'node.kubernetes.io/unreachable:NoExecute',
    'node.kubernetes.io/disk-pressure:NoSchedule',
    'node.kubernetes.io/memory-pressure:NoSchedule',
    'node.kubernetes.io/pid-pressure:NoSchedule',
    'node.kubernetes.io/unschedulable:NoSchedule',
  ]);
  const [revision] = await cluster.list(controllerrevisions);
  const hash = revision?.metadata.labels?.['controller-revision-hash'];
  expect(revision?.metadata.name).toBe(`agent-${hash}`);
  expect(revision?.revision).toBe(1);
  expect(pod?.metadata.labels?.['controller-revision-hash']).toBe(hash);
  expect(await status()).toMatchObject({
    desiredNumberScheduled: 3,
    currentNumberScheduled: 3,
    updatedNumberScheduled: 3,
    numberUnavailable: 3,
    observedGeneration: 1,
  });
  await cluster.ready();
  expect(await status()).toMatchObject({ numberReady: 3, numberAvailable: 3 });
});

test('follows added, relabeled and deleted nodes', async () => {
  await cluster.create(daemonsets, agent({ template: template('v1', { nodeSelector: { disk: 'ssd' } }) }));
  expect(await places()).toBe('a:v1 b:v1');
  await cluster.node('d', { disk: 'ssd' });
  expect(await places()).toBe('a:v1 b:v1 d:v1');
  await cluster.update(nodes, 'a', (node) => ({ ...node, metadata: { ...node.metadata, labels: {} } }));
  await cluster.update(nodes, 'c', (node) => ({ ...node, metadata: { ...node.metadata, labels: { disk: 'ssd' } } }));
  expect(await places()).toBe('b:v1 c:v1 d:v1');
  await cluster.client.resource(nodes).delete('', 'd');
  await cluster.quiet();
  expect(await places()).toBe('b:v1 c:v1');
});

test('only a NoExecute taint removes an existing pod', async () => {
  await cluster.create(daemonsets, agent());
  const taint = (name: string, effect: 'NoSchedule' | 'NoExecute') =>
    cluster.update(nodes, name, (node) => ({ ...node, spec: { ...node.spec, taints: [{ key: 'k', effect }] } }));
  await taint('a', 'NoSchedule');
  await taint('b', 'NoExecute');
  expect(await places()).toBe('a:v1 c:v1');
  expect(await status()).toMatchObject({ desiredNumberScheduled: 1, numberMisscheduled: 1 });
});

test('a rolling update replaces one pod at a time, waiting for availability', async () => {
  await cluster.create(daemonsets, agent());
  await cluster.ready();
  await change({ template: template('v2') });
  await cluster.reap();
  for (let done = 1; done <= 3; done++) {
    expect((await places()).match(/v2/g)).toHaveLength(done);
    await cluster.ready();
    await cluster.reap();
  }
  expect(await places()).toBe('a:v2 b:v2 c:v2');
  expect(await status()).toMatchObject({ updatedNumberScheduled: 3, numberAvailable: 3, observedGeneration: 2 });
  expect((await cluster.list(controllerrevisions)).map((r) => r.revision).sort()).toEqual([1, 2]);
});

test('maxSurge creates the new pod before deleting the old one', async () => {
  await cluster.create(
    daemonsets,
    agent({ updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }),
  );
  await cluster.ready();
  await change({ template: template('v2') });
  expect((await places()).match(/v1/g)).toHaveLength(3);
  expect((await places()).match(/v2/g)).toHaveLength(1);
  for (let round = 0; round < 4; round++) {
    await cluster.ready();
    await cluster.reap();
  }
  expect(await places()).toBe('a:v2 b:v2 c:v2');
});

test('OnDelete updates a pod only when it is deleted', async () => {
  await cluster.create(daemonsets, agent({ updateStrategy: { type: 'OnDelete' } }));
  await cluster.ready();
  await change({ template: template('v2') });
  expect(await places()).toBe('a:v1 b:v1 c:v1');
  const pod = (await cluster.list(pods)).find((p) => targetNode(p) === 'b');
  await cluster.client.resource(pods).delete(NAMESPACE, pod?.metadata.name ?? '');
  await cluster.quiet();
  await cluster.reap();
  expect(await places()).toBe('a:v1 b:v2 c:v1');
});

test('a rollback renumbers the old revision, and history is pruned to its limit', async () => {
  await cluster.create(daemonsets, agent({ revisionHistoryLimit: 1, updateStrategy: { type: 'OnDelete' } }));
  for (const version of ['v2', 'v1', 'v3']) await change({ template: template(version) });
  for (const pod of await cluster.list(pods)) await cluster.client.resource(pods).delete(NAMESPACE, pod.metadata.name);
  await cluster.quiet();
  await cluster.reap();
  const kept = await cluster.list(controllerrevisions);
  expect(kept.map((r) => r.revision).sort()).toEqual([3, 4]);
});

test('replaces failed pods with exponential backoff', async () => {
  await cluster.create(
    daemonsets,
    agent({ template: template('v1', { nodeSelector: { 'kubernetes.io/hostname': 'a' } }) }),
  );
  const [first] = await cluster.list(pods);
  await cluster.finish('Failed');
  await cluster.reap();
  expect(await places()).toBe('a:v1');
  expect((await cluster.list(pods))[0]?.metadata.uid).not.toBe(first?.metadata.uid);
  expect(await cluster.events()).toContain(
    `FailedDaemonPod: Found failed daemon pod ${NAMESPACE}/${first?.metadata.name} on node a, will try to kill it`,
  );
  await cluster.finish('Failed');
  const [second] = await cluster.list(pods);
  await cluster.advance(500);
  expect((await cluster.list(pods))[0]?.metadata.uid).toBe(second?.metadata.uid);
  await cluster.advance(600);
  await cluster.reap();
  expect((await cluster.list(pods))[0]?.metadata.uid).not.toBe(second?.metadata.uid);
});

test('writes ControllerRevision data with sorted keys', async () => {
  await cluster.create(daemonsets, agent());
  const [revision] = await cluster.list(controllerrevisions);
  expect(JSON.stringify(revision?.data)).toContain(
    '{"spec":{"template":{"$patch":"replace","metadata":{"labels":{"app":"agent"}},"spec":{"containers":[{"image":"v1",',
  );
});

test('reuses a revision with unsorted keys from 0.1.0, and increments revision numbers above 2^53', async () => {
  const { spec } = await cluster.client.resource(daemonsets).create(NAMESPACE, agent(), { dryRun: true });
  await cluster.create(controllerrevisions, {
    metadata: { name: 'agent-old', labels: { app: 'agent', 'controller-revision-hash': 'old' } },
    data: { spec: { template: { ...spec.template, $patch: 'replace' } } },
    revision: int64(9007199254740992n),
  });
  await cluster.create(daemonsets, agent());
  const hashes = (await cluster.list(pods)).map(({ metadata }) => metadata.labels?.['controller-revision-hash']);
  expect(hashes).toEqual(['old', 'old', 'old']);
  await change({ template: template('v2') });
  const numbers = (await cluster.list(controllerrevisions)).map(({ revision }) => `${revision}`);
  expect(numbers.sort()).toEqual(['9007199254740992', '9007199254740993']);
});

test('the next surge pod waits until the replaced pod is deleted', async () => {
  await cluster.create(daemonsets, agent({ updateStrategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } } }));
  await cluster.ready();
  const set = await change({ template: template('v2') });
  // No write succeeds, as if the new pod had become ready in the middle of a reconcile.
  cluster.failures = 2;
  await cluster.ready();
  const all = await cluster.list(pods);
  const hash = all.find(({ spec }) => spec.containers[0]?.image === 'v2')?.metadata.labels?.[REVISION_LABEL] ?? '';
  const placements = ['a', 'b', 'c'].map((name) => ({ name, shouldRun: true, mayStay: true }));
  const plan = planUpdate({ set, nodes: placements, pods: podsByNode(all), hash, now: cluster.clock.now() });
  expect([plan.create.length, plan.remove.length]).toEqual([0, 1]);
});

test('pods of the current template generation stay, whatever their hash', async () => {
  await cluster.create(daemonsets, agent());
  await cluster.ready();
  const body = { metadata: { labels: { [REVISION_LABEL]: 'other' } } };
  for (const { metadata } of await cluster.list(pods))
    await cluster.client.resource(pods).patch(NAMESPACE, metadata.name, { type: 'merge', body });
  const before = await cluster.list(pods);
  await cluster.restart();
  expect(await cluster.list(pods)).toEqual(before);
  expect(await status()).toMatchObject({ updatedNumberScheduled: 3 });
});

test('an adopted pod is not up to date just because its former DaemonSet had the same generation', async () => {
  const labels = { app: 'agent', [REVISION_LABEL]: 'other', 'pod-template-generation': '1' };
  await cluster.create(pods, { metadata: { name: 'old', labels }, spec: template('v0', { nodeName: 'a' }).spec });
  await cluster.advance(1000);
  await cluster.create(daemonsets, agent());
  await cluster.reap();
  expect(await places()).toBe('a:v1 b:v1 c:v1');
});

test('a revision in the form of an earlier version is taken over without a restart', async () => {
  const labels = { app: 'agent', [REVISION_LABEL]: 'old' };
  const written = { ...template('v1'), metadata: { creationTimestamp: null, labels: { app: 'agent' } } };
  const data = { spec: { template: { $patch: 'replace', ...written } } };
  await cluster.create(controllerrevisions, { metadata: { name: 'agent-old', labels }, revision: 3, data });
  await cluster.create(pods, { metadata: { name: 'old', labels }, spec: template('v1', { nodeName: 'a' }).spec });
  await cluster.create(daemonsets, agent());
  expect((await cluster.get(pods, 'old')).metadata.deletionTimestamp).toBeUndefined();
  expect(await cluster.list(controllerrevisions)).toHaveLength(1);
});

test('a deleted revision comes back with the hash that Kubernetes gave its pods', async () => {
  const metadata = { name: 'agent-old', labels: { app: 'agent', [REVISION_LABEL]: 'old' } };
  await cluster.create(controllerrevisions, { metadata, revision: 1, data: { spec: { template: template('v1') } } });
  await cluster.create(daemonsets, agent());
  await cluster.client.resource(controllerrevisions).delete(NAMESPACE, metadata.name);
  await cluster.quiet();
  expect(await cluster.list(controllerrevisions)).toMatchObject([{ metadata }]);
});

test('a deleted current revision is created again, and an orphaned one adopted', async () => {
  const { uid } = (await cluster.create(daemonsets, agent())).metadata;
  const api = cluster.client.resource(controllerrevisions);
  const name = (await cluster.list(controllerrevisions))[0]?.metadata.name ?? '';
  await api.delete(NAMESPACE, name);
  await cluster.quiet();
  await api.patch(NAMESPACE, name, { type: 'merge', body: { metadata: { ownerReferences: null } } });
  await cluster.quiet();
  expect((await cluster.get(controllerrevisions, name)).metadata.ownerReferences).toMatchObject([{ uid }]);
});

test('an update does not delete a pod again that the same sync has removed from its node', async () => {
  const metadata = { labels: { app: 'agent' }, finalizers: ['example.com/slow'] };
  await cluster.create(daemonsets, agent({ template: { ...template('v1'), metadata } }));
  await change({ template: template('v2', { nodeSelector: { disk: 'ssd' } }) });
  const deletions = (await cluster.list(events)).filter(({ reason }) => reason?.endsWith('Delete'));
  expect(deletions.map(({ reason, count }) => `${reason} ${count}`)).toEqual(Array(3).fill('SuccessfulDelete 1'));
});

import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { FaultyClient } from '../../../../test/support/faulty-client.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import { deployments, statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import { newControllerRef } from '../../../kube/api/machinery/owner-references.ts';
import { type PodDisruptionBudgetSpec, poddisruptionbudgets } from '../../../kube/api/policy/v1.gen.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { startDeploymentController } from '../deployment/deployment-controller.ts';
import { startReplicaSetController } from '../replicaset/replicaset-controller.ts';
import { startDisruptionController } from './disruption-controller.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startDisruptionController, startDeploymentController, startReplicaSetController);
  await cluster.node('n');
});
afterEach(() => cluster.stop());

const labels = { app: 'web' };
const deployment = (replicas: number) =>
  cluster.create(deployments, {
    metadata: { name: 'web' },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { nodeName: 'n', containers: [{ name: 'c', image: 'i' }] } },
    },
  });
const lone = (name: string) => cluster.create(pods, podDraft(name, { nodeName: 'n' }, { labels }));
const budget = (spec: Partial<PodDisruptionBudgetSpec>, name = 'pdb') =>
  cluster.create(poddisruptionbudgets, { metadata: { name }, spec: { selector: { matchLabels: labels }, ...spec } });
const status = async () => (await cluster.get(poddisruptionbudgets, 'pdb')).status;
const told = async () => (await cluster.events()).filter((event) => !event.startsWith('S'));

test('computes maxUnavailable from the scale of the Deployment', async () => {
  await deployment(4);
  await budget({ maxUnavailable: '30%' });
  expect(await status()).toMatchObject({
    expectedPods: 4,
    desiredHealthy: 2,
    currentHealthy: 0,
    disruptionsAllowed: 0,
    observedGeneration: 1,
    conditions: [{ type: 'DisruptionAllowed', status: 'False', reason: 'InsufficientPods', observedGeneration: 1 }],
  });
  await cluster.ready();
  expect(await status()).toMatchObject({
    currentHealthy: 4,
    disruptionsAllowed: 2,
    conditions: [{ type: 'DisruptionAllowed', status: 'True', reason: 'SufficientPods' }],
  });
});

test('computes an integer minAvailable from the existing pods', async () => {
  for (const name of ['a', 'b', 'c']) await lone(name);
  await cluster.ready('a', 'b');
  await budget({ minAvailable: 1 });
  expect(await status()).toMatchObject({
    expectedPods: 3,
    desiredHealthy: 1,
    currentHealthy: 2,
    disruptionsAllowed: 1,
  });
});

test('an eviction counts against the budget until the pod is gone or two minutes pass', async () => {
  for (const name of ['a', 'b']) await lone(name);
  await cluster.ready();
  await budget({ minAvailable: 1 });
  const pdb = await cluster.get(poddisruptionbudgets, 'pdb');
  const disruptedPods = { a: formatTime(cluster.clock.now()) };
  await cluster.client
    .resource(poddisruptionbudgets)
    .updateStatus({ ...pdb, status: { ...pdb.status, disruptionsAllowed: 0, disruptedPods } });
  await cluster.quiet();
  expect(await status()).toMatchObject({ currentHealthy: 1, disruptionsAllowed: 0, disruptedPods });
  await cluster.advance(121_000);
  expect(await status()).toMatchObject({ currentHealthy: 2, disruptionsAllowed: 1 });
  expect((await status()).disruptedPods).toBeUndefined();
  expect(await told()).toEqual(["NotDeleted: Pod was expected by PDB test/test to be deleted but it wasn't"]);
});

test('rejects an eviction once the budget is used up', async () => {
  await deployment(2);
  await cluster.ready();
  await budget({ maxUnavailable: 1 });
  const evict = (name: string) =>
    cluster.client.resource(pods).createSubresource(NAMESPACE, name, 'eviction', { metadata: { name } });
  const [first, second] = (await cluster.list(pods)).map(({ metadata }) => metadata.name);
  await evict(first ?? '');
  await cluster.quiet();
  await expect(evict(second ?? '')).rejects.toThrow(
    "Cannot evict pod as it would violate the pod's disruption budget.",
  );
});

test("allows no disruptions and reports SyncFailed if a pod's controller is missing", async () => {
  await cluster.create(
    pods,
    podDraft(
      'p',
      { nodeName: 'n' },
      {
        labels,
        ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'gone', uid: 'u', controller: true }],
      },
    ),
  );
  await budget({ maxUnavailable: 1 });
  const message = 'found no controllers for pod "p"';
  expect(await status()).toMatchObject({
    disruptionsAllowed: 0,
    conditions: [{ type: 'DisruptionAllowed', status: 'False', reason: 'SyncFailed', message }],
  });
  expect(await told()).toEqual([
    `CalculateExpectedPodCountFailed: Failed to calculate the number of expected pods: ${message}`,
  ]);
});

test.each([
  ['apps/v1', 'DaemonSet', 'daemonsets.apps does not implement the scale subresource'],
  ['example.com/v1', 'Thing', 'no matches for kind "Thing" in version "example.com/v1"'],
])('reports why the scale of a %s %s is unavailable', async (apiVersion, kind, message) => {
  const ownerReferences = [{ apiVersion, kind, name: 'o', uid: 'u', controller: true }];
  const spec = { nodeName: 'n', containers: [{ name: 'c', image: 'i' }] };
  await cluster.create(pods, { metadata: { name: 'p', labels, ownerReferences }, spec });
  await budget({ minAvailable: '50%' });
  expect((await status()).conditions).toMatchObject([{ status: 'False', reason: 'SyncFailed', message }]);
});

test("follows its pods' controller when no pod changes", async () => {
  const set = await cluster.create(statefulsets, {
    metadata: { name: 'db' },
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'i' }] } },
    },
  });
  const ownerReferences = [newControllerRef(set)];
  for (const name of ['a', 'b'])
    await cluster.create(pods, podDraft(name, { nodeName: 'n' }, { labels, ownerReferences }));
  await cluster.ready();
  await budget({ maxUnavailable: 1 });
  expect(await status()).toMatchObject({ expectedPods: 2, disruptionsAllowed: 1 });
  const api = cluster.client.resource(statefulsets);
  await api.patch(NAMESPACE, 'db', { type: 'merge', body: { spec: { replicas: 3 } } });
  await cluster.quiet();
  expect(await status()).toMatchObject({ expectedPods: 3, disruptionsAllowed: 0 });
  await api.delete(NAMESPACE, 'db');
  await cluster.quiet();
  expect((await status()).conditions).toMatchObject([{ reason: 'SyncFailed' }]);
});

test('records NoPods and UnmanagedPods events', async () => {
  await budget({ maxUnavailable: 1 });
  await lone('a');
  expect(await told()).toEqual([
    'NoPods: No matching pods found',
    'UnmanagedPods: Pods selected by this PodDisruptionBudget (selector: &LabelSelector{MatchLabels:map[string]string{app: web,},MatchExpressions:[]LabelSelectorRequirement{},}) were found to be unmanaged. As a result, the status of the PDB cannot be calculated correctly, which may result in undefined behavior. To account for these pods please set ".spec.minAvailable" field of the PDB to an integer value.',
  ]);
});

test('resets a stale DisruptionTarget condition after two minutes', async () => {
  await lone('a');
  const condition = { type: 'DisruptionTarget', status: 'True', lastTransitionTime: formatTime(cluster.clock.now()) };
  await cluster.report('a', { phase: 'Running', conditions: [condition] });
  const found = async () =>
    (await cluster.get(pods, 'a')).status.conditions?.find(({ type }) => type === 'DisruptionTarget')?.status;
  await cluster.advance(119_000);
  expect(await found()).toBe('True');
  await cluster.advance(1000);
  expect(await found()).toBe('False');
});

test('keeps a DisruptionTarget condition that the kubelet set', async () => {
  await lone('a');
  const lastTransitionTime = formatTime(cluster.clock.now());
  const condition = { type: 'DisruptionTarget', status: 'True', reason: 'TerminationByKubelet', lastTransitionTime };
  await cluster.report('a', { phase: 'Running', conditions: [condition] });
  await cluster.advance(300_000);
  expect((await cluster.get(pods, 'a')).status.conditions).toContainEqual(expect.objectContaining(condition));
});

test('a budget does not stay at SyncFailed after two failed writes', async () => {
  let writes = 0;
  await cluster.stop();
  cluster = await testCluster((context) => {
    // The second write reports the failure of the first, and wakes the budget for the third.
    const onWrite = <R>(_: unknown, send: () => Promise<R>) =>
      [1, 3].includes(++writes) ? Promise.reject(new Error('the store is unreachable')) : send();
    const client = new FaultyClient({ server: () => context.client, clock: context.clock, onWrite });
    return startDisruptionController({ ...context, client });
  });
  await lone('a');
  await cluster.ready();
  await budget({ minAvailable: 0 });
  await cluster.advance(60_000);
  expect(await status()).toMatchObject({ disruptionsAllowed: 1, conditions: [{ reason: 'SufficientPods' }] });
  expect(writes).toBe(4);
});

import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { type Deployment, deployments, type ReplicaSet, replicasets } from '../../../kube/api/apps/v1.gen.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { startReplicaSetController } from '../replicaset/replicaset-controller.ts';
import { startDeploymentController } from './deployment-controller.ts';
import { DESIRED_REPLICAS, REVISION, REVISION_HISTORY, ROLLBACK } from './revisions.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startDeploymentController, startReplicaSetController);
});
afterEach(() => cluster.stop());

type Spec = Draft<Deployment['spec']>;

const template = (image: string) => ({
  metadata: { labels: { app: 'web' } },
  spec: { containers: [{ name: 'c', image }] },
});
const web = (more: Spec = {}): Draft<Deployment> => ({
  metadata: { name: 'web' },
  spec: {
    replicas: 3,
    selector: { matchLabels: { app: 'web' } },
    strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%', maxUnavailable: '25%' } },
    progressDeadlineSeconds: 600,
    revisionHistoryLimit: 10,
    template: template('v1'),
    ...more,
  },
});
const change = (spec: Spec) =>
  cluster.update(deployments, 'web', (d) => ({ ...d, spec: { ...d.spec, ...spec } as Deployment['spec'] }));
const now = () => cluster.get(deployments, 'web');
const image = (set: ReplicaSet) => set.spec.template.spec.containers[0]?.image ?? '';
/** The replicas of each ReplicaSet, by image: "v1=2". */
const sizes = async () =>
  (await cluster.list(replicasets))
    .map((set) => `${image(set)}=${set.spec.replicas}`)
    .sort()
    .join(' ');
const setOf = async (which: string) => (await cluster.list(replicasets)).find((set) => image(set) === which);
const condition = async (type: string) => (await now()).status.conditions?.find((c) => c.type === type);
/** Marks pods ready until the rollout makes no more progress. */
const rollOut = async () => {
  for (let before = ''; ; ) {
    await cluster.ready();
    await cluster.reap();
    const after = `${await sizes()} ${(await now()).status.availableReplicas}`;
    if (after === before) return;
    before = after;
  }
};

test('the first rollout creates a ReplicaSet named by hash, with a revision, conditions and an event', async () => {
  await cluster.create(deployments, web());
  const [set] = await cluster.list(replicasets);
  const hash = set?.metadata.labels?.['pod-template-hash'] ?? '';
  expect(hash).toMatch(/^[bcdfghjklmnpqrstvwxz2456789]{6,10}$/);
  expect(set?.metadata.name).toBe(`web-${hash}`);
  expect(set?.spec.selector.matchLabels).toEqual({ app: 'web', 'pod-template-hash': hash });
  expect(set?.spec.template.metadata.labels).toEqual({ app: 'web', 'pod-template-hash': hash });
  expect(set?.metadata.annotations).toEqual({
    [REVISION]: '1',
    'deployment.kubernetes.io/desired-replicas': '3',
    'deployment.kubernetes.io/max-replicas': '4',
  });
  expect((await now()).metadata.annotations?.[REVISION]).toBe('1');
  expect(await condition('Available')).toMatchObject({
    status: 'False',
    reason: 'MinimumReplicasUnavailable',
    message: 'Deployment does not have minimum availability.',
  });
  expect(await condition('Progressing')).toMatchObject({
    status: 'True',
    reason: 'ReplicaSetUpdated',
    message: `ReplicaSet "web-${hash}" is progressing.`,
  });
  await cluster.ready();
  expect((await now()).status).toMatchObject({
    observedGeneration: 1,
    replicas: 3,
    updatedReplicas: 3,
    readyReplicas: 3,
    availableReplicas: 3,
  });
  expect(await condition('Available')).toMatchObject({ status: 'True', reason: 'MinimumReplicasAvailable' });
  expect(await condition('Progressing')).toMatchObject({
    status: 'True',
    reason: 'NewReplicaSetAvailable',
    message: `ReplicaSet "web-${hash}" has successfully progressed.`,
  });
  expect(await cluster.events()).toContain(`ScalingReplicaSet: Scaled up replica set web-${hash} from 0 to 3`);
});

test('a rolling update stays within maxSurge and maxUnavailable, and records each step', async () => {
  await cluster.create(
    deployments,
    web({ replicas: 4, strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 1 } } }),
  );
  await rollOut();
  const old = (await setOf('v1'))?.metadata.name;
  await change({ template: template('v2') });
  // The new ReplicaSet gets one pod from maxSurge and one from maxUnavailable.
  expect(await sizes()).toBe('v1=3 v2=2');
  for (let round = 0; round < 10; round++) {
    const all = await cluster.list(pods);
    expect(all.length).toBeLessThanOrEqual(5);
    expect(all.filter((pod) => pod.status.phase === 'Running').length).toBeGreaterThanOrEqual(3);
    const next = all.find((pod) => pod.status.phase !== 'Running');
    if (!next) break;
    await cluster.ready(next.metadata.name);
    await cluster.reap();
  }
  expect(await sizes()).toBe('v1=0 v2=4');
  const told = (await cluster.events()).filter((event) => event.includes(`replica set ${old} `));
  expect(told).toContain(`ScalingReplicaSet: Scaled down replica set ${old} from 4 to 3`);
  expect((await now()).metadata.annotations?.[REVISION]).toBe('2');
  expect((await now()).status).toMatchObject({ replicas: 4, updatedReplicas: 4, availableReplicas: 4 });
});

test('a rollback reuses the old ReplicaSet with a new revision', async () => {
  await cluster.create(deployments, web());
  await rollOut();
  await change({ template: template('v2') });
  await rollOut();
  await change({ template: template('v1') });
  await rollOut();
  expect(await cluster.list(replicasets)).toHaveLength(2);
  expect(await sizes()).toBe('v1=3 v2=0');
  const annotations = (await setOf('v1'))?.metadata.annotations;
  expect(annotations?.[REVISION]).toBe('3');
  expect(annotations?.[REVISION_HISTORY]).toBe('1');
  expect((await now()).metadata.annotations?.[REVISION]).toBe('3');
});

test('Recreate waits until all old pods are gone', async () => {
  await cluster.create(deployments, web({ strategy: { type: 'Recreate', rollingUpdate: undefined } }));
  await rollOut();
  const held = (await cluster.list(pods))[0]?.metadata.name ?? '';
  const finalizers = { metadata: { finalizers: ['test/hold'] } };
  await cluster.client.resource(pods).patch(NAMESPACE, held, { type: 'merge', body: finalizers });
  await change({ template: template('v2') });
  await cluster.reap();
  expect(await sizes()).toBe('v1=0');
  await cluster.client
    .resource(pods)
    .patch(NAMESPACE, held, { type: 'merge', body: { metadata: { finalizers: null } } });
  await cluster.quiet();
  expect(await sizes()).toBe('v1=0 v2=3');
});

test('pausing a Recreate rollout starts no pod before the old ones are gone', async () => {
  await cluster.create(deployments, web({ strategy: { type: 'Recreate', rollingUpdate: undefined } }));
  await rollOut();
  await change({ template: template('v2') });
  await rollOut();
  const held = (await cluster.list(pods))[0]?.metadata.name ?? '';
  const hold = (finalizers: string[] | null) =>
    cluster.client.resource(pods).patch(NAMESPACE, held, { type: 'merge', body: { metadata: { finalizers } } });
  await hold(['test/hold']);
  await change({ template: template('v1') });
  await cluster.reap();
  await change({ paused: true });
  expect(await sizes()).toBe('v1=0 v2=0');
  await hold(null);
  await cluster.quiet();
  expect(await sizes()).toBe('v1=3 v2=0');
});

test('reports ProgressDeadlineExceeded, and clears it when the rollout completes', async () => {
  await cluster.create(deployments, web({ progressDeadlineSeconds: 60 }));
  const name = (await setOf('v1'))?.metadata.name;
  await cluster.advance(58_000);
  expect((await condition('Progressing'))?.reason).toBe('ReplicaSetUpdated');
  await cluster.advance(5_000);
  expect(await condition('Progressing')).toMatchObject({
    status: 'False',
    reason: 'ProgressDeadlineExceeded',
    message: `ReplicaSet "${name}" has timed out progressing.`,
  });
  await cluster.ready();
  expect(await condition('Progressing')).toMatchObject({ status: 'True', reason: 'NewReplicaSetAvailable' });
});

test('downtime does not count against the progress deadline', async () => {
  await cluster.create(deployments, web({ progressDeadlineSeconds: 60 }));
  await cluster.advance(50_000);
  await cluster.restart();
  cluster.clock.jump(3_600_000);
  await cluster.advance(58_000);
  expect((await condition('Progressing'))?.reason).toBe('ReplicaSetUpdated');
  await cluster.advance(5_000);
  expect((await condition('Progressing'))?.reason).toBe('ProgressDeadlineExceeded');
});

test('a paused Deployment scales but does not roll out', async () => {
  await cluster.create(deployments, web());
  await rollOut();
  await change({ paused: true, template: template('v2') });
  expect(await sizes()).toBe('v1=3');
  expect(await condition('Progressing')).toMatchObject({
    status: 'Unknown',
    reason: 'DeploymentPaused',
    message: 'Deployment is paused',
  });
  await change({ replicas: 5 });
  expect(await sizes()).toBe('v1=5');
  await change({ paused: false });
  expect((await condition('Progressing'))?.status).toBe('True');
  await rollOut();
  expect(await sizes()).toBe('v1=0 v2=5');
});

test('deletes the oldest ReplicaSets beyond revisionHistoryLimit', async () => {
  await cluster.create(deployments, web({ revisionHistoryLimit: 1 }));
  await rollOut();
  for (const version of ['v2', 'v3', 'v4']) {
    await change({ template: template(version) });
    await rollOut();
  }
  expect(await sizes()).toBe('v3=0 v4=3');
});

test('a hash collision increments collisionCount and changes the name', async () => {
  const first = await cluster.create(deployments, web());
  const name = (await setOf('v1'))?.metadata.name ?? '';
  await cluster.client.resource(deployments).delete(NAMESPACE, 'web', { propagationPolicy: 'Orphan' });
  const taken = await cluster.get(replicasets, name);
  await cluster.client.resource(replicasets).update({
    ...taken,
    metadata: { ...taken.metadata, ownerReferences: [], labels: { other: 'x' }, finalizers: [] },
  });
  const finalizers = (
    await cluster.client
      .resource(deployments)
      .get(NAMESPACE, 'web')
      .catch(() => undefined)
  )?.metadata;
  if (finalizers) {
    await cluster.client
      .resource(deployments)
      .patch(NAMESPACE, 'web', { type: 'merge', body: { metadata: { finalizers: null } } });
  }
  await cluster.quiet();
  await cluster.create(deployments, web());
  await cluster.advance(1000);
  const mine = (await cluster.list(replicasets)).filter(
    (set) => set.metadata.ownerReferences?.[0]?.kind === 'Deployment',
  );
  expect(mine).toHaveLength(1);
  expect(mine[0]?.metadata.ownerReferences?.[0]?.uid).not.toBe(first.metadata.uid);
  expect(mine[0]?.metadata.name).not.toBe(name);
  expect((await now()).status.collisionCount).toBe(1);
});

test('the rollback annotation restores the earlier template and its change-cause', async () => {
  const because = (cause: string) =>
    cluster.update(deployments, 'web', (d) => ({
      ...d,
      metadata: { ...d.metadata, annotations: { ...d.metadata.annotations, 'kubernetes.io/change-cause': cause } },
    }));
  const ask = (revision: string) =>
    cluster.update(deployments, 'web', (d) => ({
      ...d,
      metadata: { ...d.metadata, annotations: { ...d.metadata.annotations, [ROLLBACK]: revision } },
    }));
  await cluster.create(deployments, web());
  await because('first');
  await rollOut();
  await ask('0');
  await change({ template: template('v2') });
  await because('second');
  await rollOut();
  await ask('0');
  await rollOut();
  expect(await sizes()).toBe('v1=3 v2=0');
  const { annotations } = (await now()).metadata;
  expect(annotations).toEqual({ [REVISION]: '3', 'kubernetes.io/change-cause': 'first' });
  await ask('3');
  await ask('7');
  const told = (await cluster.events()).filter((event) => event.startsWith('DeploymentRollback'));
  expect(told).toEqual([
    'DeploymentRollbackRevisionNotFound: Unable to find last revision.',
    'DeploymentRollback: Rolled back deployment "web" to revision 1',
    'DeploymentRollbackTemplateUnchanged: The rollback revision contains the same template as current deployment "web"',
    'DeploymentRollbackRevisionNotFound: Unable to find the revision to rollback to.',
  ]);
  expect((await now()).metadata.annotations?.[ROLLBACK]).toBeUndefined();
});

test('truncates a long name to fit the hash', async () => {
  const name = 'w'.repeat(253);
  await cluster.create(deployments, { ...web(), metadata: { name } });
  const [set] = await cluster.list(replicasets);
  expect(set?.metadata.name).toHaveLength(253);
  expect(set?.metadata.name).toMatch(/^w+-[a-z0-9]+$/);
});

test('copies the ReplicaFailure condition from the ReplicaSet', async () => {
  cluster.refusePods = 'exceeded quota';
  await cluster.create(deployments, web());
  expect(await condition('ReplicaFailure')).toMatchObject({
    status: 'True',
    reason: 'FailedCreate',
    message: 'pods is forbidden: exceeded quota',
  });
  cluster.refusePods = '';
  await cluster.advance(5000);
  expect(await condition('ReplicaFailure')).toBeUndefined();
});

test('counts terminating pods in terminatingReplicas', async () => {
  const { metadata, spec } = template('v1');
  await cluster.create(deployments, web({ template: { metadata, spec: { ...spec, nodeName: 'n' } } }));
  await change({ replicas: 1 });
  expect((await now()).status).toMatchObject({ replicas: 1, terminatingReplicas: 2 });
  await cluster.reap();
  expect((await now()).status.terminatingReplicas).toBe(0);
});

test('counts and rolls back revisions above 2^53 exactly', async () => {
  const revision = async (which: string) => (await setOf(which))?.metadata.annotations?.[REVISION];
  await cluster.create(replicasets, {
    metadata: { name: 'adopted', labels: { app: 'web' }, annotations: { [REVISION]: '7100000000000000432' } },
    spec: { replicas: 0, selector: { matchLabels: { app: 'web' } }, template: template('v0') },
  });
  await cluster.create(deployments, web());
  expect(await revision('v1')).toBe('7100000000000000433');
  const annotations = { [ROLLBACK]: '7100000000000000432' };
  await cluster.update(deployments, 'web', (d) => ({ ...d, metadata: { ...d.metadata, annotations } }));
  expect(await revision('v0')).toBe('7100000000000000434');
});

test('a ReplicaSet of the right size with a stale desired-replicas annotation does not stop a rollout', async () => {
  await cluster.create(deployments, web());
  await rollOut();
  const name = (await setOf('v1'))?.metadata.name ?? '';
  const body = { metadata: { annotations: { [DESIRED_REPLICAS]: '7' } } };
  await cluster.client.resource(replicasets).patch(NAMESPACE, name, { type: 'merge', body });
  await change({ template: template('v2') });
  await rollOut();
  expect(await sizes()).toBe('v1=0 v2=3');
});

test.for([0, 1000])('lowering replicas as a rollout without surge begins does not hang it (lag %i ms)', async (ms) => {
  const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } } as const;
  await cluster.create(deployments, web({ strategy }));
  await rollOut();
  // With the lag, the old ReplicaSet has two replicas and the new one none when the Deployment asks for two.
  cluster.lag = { pods: ms };
  await change({ template: template('v2') });
  if (ms > 0) expect(await sizes()).toBe('v1=2 v2=0');
  await change({ replicas: 2 });
  cluster.lag = {};
  await cluster.advance(ms);
  await rollOut();
  expect(await sizes()).toBe('v1=0 v2=2');
});

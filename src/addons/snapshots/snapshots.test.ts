import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventuallyFinds } from '../../../test/support/eventually.ts';
import type { SubjectAccessReview } from '../../kube/api/authorization/v1.gen.ts';
import {
  SNAPSHOT_GROUP,
  volumesnapshotclasses,
  volumesnapshotcontents,
  volumesnapshots,
} from '../../kube/api/contracts/volume-snapshots.ts';
import { events, nodes, persistentvolumeclaims, pods } from '../../kube/api/core/v1.gen.ts';
import { SIZED_DRIVER } from '../../kube/api/helpers/sized-volumes.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { ResourceType } from '../../kube/api/machinery/resource.ts';
import { clusterrolebindings, rolebindings } from '../../kube/api/rbac/v1.gen.ts';
import { storageclasses } from '../../kube/api/storage/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { realClock } from '../../lib/async/clock.ts';
import { startCluster } from '../../testing/cluster/index.ts';
import { installSnapshotApi } from './install.ts';

const apiVersion = `${SNAPSHOT_GROUP}/v1`;
const subjectaccessreviews: ResourceType<SubjectAccessReview> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  resource: 'subjectaccessreviews',
  kind: 'SubjectAccessReview',
  namespaced: false,
};
let cluster: Awaited<ReturnType<typeof startCluster>>;
let client: Client;

const claim = (name: string, snapshot?: string, spec: object = {}) =>
  client.resource(persistentvolumeclaims).create('default', {
    metadata: { name },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'sized',
      resources: { requests: { storage: '1Gi' } },
      ...(snapshot && { dataSource: { apiGroup: SNAPSHOT_GROUP, kind: 'VolumeSnapshot', name: snapshot } }),
      ...spec,
    },
  });
const snapshot = (name: string, source: object, namespace = 'default') =>
  client
    .resource(volumesnapshots)
    .create(namespace, { apiVersion, kind: 'VolumeSnapshot', metadata: { name }, spec: { source } });
const statusOf = (name: string, namespace = 'default') =>
  expect.poll(async () => (await client.resource(volumesnapshots).get(namespace, name)).status, { interval: 10 });
const phaseOf = (name: string) =>
  expect.poll(async () => (await client.resource(persistentvolumeclaims).get('default', name)).status.phase, {
    interval: 10,
  });

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, addons: ['snapshots'] });
  client = cluster.client;
  await installSnapshotApi(client, { env: {}, clock: realClock });
  await client.resource(storageclasses).create('', { metadata: { name: 'sized' }, provisioner: SIZED_DRIVER });
  await claim('data');
  await eventuallyFinds(
    'the claim to be bound',
    async () => (await client.resource(persistentvolumeclaims).get('default', 'data')).spec.volumeName,
    10_000,
  );
});
afterAll(() => cluster.stop());

test.each([
  ['admin', 'create', 'volumesnapshots', true],
  ['edit', 'delete', 'volumesnapshots', true],
  ['view', 'create', 'volumesnapshots', false],
  ['admin', 'create', 'volumesnapshotcontents', false],
])('the role %s may read snapshots, and %s %s: %s', async (role, verb, resource, allowed) => {
  const [apiGroup, user] = ['rbac.authorization.k8s.io', `${role}-${resource}`];
  await client.resource(rolebindings).create('default', {
    metadata: { name: user },
    roleRef: { apiGroup, kind: 'ClusterRole', name: role },
    subjects: [{ apiGroup, kind: 'User', name: user }],
  });
  const may = async (attributes: { verb: string; resource: string }) => {
    const resourceAttributes = { namespace: 'default', group: SNAPSHOT_GROUP, ...attributes };
    const review = await client.resource(subjectaccessreviews).create('', { spec: { user, resourceAttributes } });
    return review.status?.allowed;
  };
  await expect.poll(() => may({ verb: 'list', resource: 'volumesnapshots' })).toBe(true);
  await expect.poll(() => may({ verb, resource })).toBe(allowed);
});

test('a snapshot becomes ready, restores a claim, is refused to another namespace, and goes with its content', async () => {
  const { metadata } = await snapshot('first', { persistentVolumeClaimName: 'data' });
  const content = `snapcontent-${metadata.uid}`;
  await statusOf('first').toMatchObject({ readyToUse: true, boundVolumeSnapshotContentName: content });
  await claim('restored', 'first');
  await phaseOf('restored').toBe('Bound');
  await snapshot('first', { volumeSnapshotContentName: content }, 'kube-public');
  await statusOf('first', 'kube-public').toMatchObject({
    readyToUse: false,
    error: { message: expect.stringContaining('names another VolumeSnapshot') },
  });
  await client.resource(volumesnapshots).delete('kube-public', 'first');
  const contents = client.resource(volumesnapshotcontents);
  expect((await contents.get('', content)).metadata.deletionTimestamp).toBeUndefined();
  await client.resource(volumesnapshots).delete('default', 'first');
  await expect.poll(() => contents.get('', content).catch(unlessNotFound), { interval: 10 }).toBeUndefined();
});

const claimIsGone = (name: string) =>
  expect
    .poll(() => client.resource(persistentvolumeclaims).get('default', name).catch(unlessNotFound), {
      interval: 10,
      timeout: 10_000,
    })
    .toBeUndefined();

test('a claim that is deleted right after the request for its snapshot or clone stays until they are done', async () => {
  const claims = client.resource(persistentvolumeclaims);
  for (const name of ['snapshotted', 'cloned']) {
    await claim(name);
    await phaseOf(name).toBe('Bound');
  }
  await snapshot('last-state', { persistentVolumeClaimName: 'snapshotted' });
  await claims.delete('default', 'snapshotted');
  await claim('clone', undefined, { dataSource: { kind: 'PersistentVolumeClaim', name: 'cloned' } });
  await claims.delete('default', 'cloned');
  await statusOf('last-state').toMatchObject({ readyToUse: true });
  await phaseOf('clone').toBe('Bound');
  await claimIsGone('snapshotted');
  await claimIsGone('cloned');
});

test('a snapshot that cannot be taken keeps its deleted claim, with an event, until it is deleted too', async () => {
  await claim('held');
  await phaseOf('held').toBe('Bound');
  await client.resource(volumesnapshots).create('default', {
    apiVersion,
    kind: 'VolumeSnapshot',
    metadata: { name: 'stuck' },
    spec: { source: { persistentVolumeClaimName: 'held' }, volumeSnapshotClassName: 'absent' },
  });
  await client.resource(persistentvolumeclaims).delete('default', 'held');
  const messages = async () => (await client.resource(events).list('default')).items.map(({ message }) => message);
  await expect
    .poll(messages, { interval: 10 })
    .toContainEqual(expect.stringContaining('"stuck" is still to be copied'));
  await phaseOf('held').toBe('Bound');
  await client.resource(volumesnapshots).delete('default', 'stuck');
  await claimIsGone('held');
});

test("a claim says that its snapshot is on another cluster's node, as after a restore by Velero", async () => {
  const { metadata } = await snapshot('original', { persistentVolumeClaimName: 'data' });
  await statusOf('original').toMatchObject({ readyToUse: true });
  const contents = client.resource(volumesnapshotcontents);
  const { spec, status } = await contents.get('', `snapcontent-${metadata.uid}`);
  const [node] = (await client.resource(nodes).list('')).items;
  const source = { snapshotHandle: status?.snapshotHandle?.replace(node?.metadata.name ?? '', 'gone') };
  const volumeSnapshotRef = { namespace: 'default', name: 'imported' };
  const imported = { ...spec, source, volumeSnapshotRef, deletionPolicy: 'Retain' } as const;
  await contents.create('', {
    apiVersion,
    kind: 'VolumeSnapshotContent',
    metadata: { name: 'imported' },
    spec: imported,
  });
  await snapshot('imported', { volumeSnapshotContentName: 'imported' });
  await claim('from-elsewhere', 'imported');
  await expect
    .poll(async () => (await client.resource(events).list('default')).items.map(({ message }) => message))
    .toContainEqual(expect.stringContaining('"imported" is not ready: node "gone" does not exist'));
});

test('a missing claim is reported in the status', async () => {
  await snapshot('typo', { persistentVolumeClaimName: 'date' });
  await statusOf('typo').toMatchObject({ error: { message: 'PersistentVolumeClaim "date" does not exist' } });
});

test("never writes the status of another driver's snapshot", async () => {
  await client.resource(volumesnapshotclasses).create('', {
    apiVersion,
    kind: 'VolumeSnapshotClass',
    metadata: { name: 'other' },
    driver: 'csi.example.com',
    deletionPolicy: 'Delete',
  });
  await snapshot('after-class', { persistentVolumeClaimName: 'data' });
  await statusOf('after-class').toMatchObject({ readyToUse: true });
  await client.resource(volumesnapshots).create('default', {
    apiVersion,
    kind: 'VolumeSnapshot',
    metadata: { name: 'foreign' },
    spec: { source: { volumeSnapshotContentName: 'not-imported-yet' }, volumeSnapshotClassName: 'other' },
  });
  const reasons = async () =>
    (await client.resource(events).list('default')).items.flatMap(({ involvedObject, reason }) =>
      involvedObject.name === 'foreign' ? reason : [],
    );
  await expect.poll(reasons, { interval: 10 }).toEqual(['SnapshotControllerMissing']);
  await statusOf('foreign').toBeUndefined();
});

test('installing again changes nothing', async () => {
  expect(await installSnapshotApi(client, { env: {}, clock: realClock })).toEqual(
    Array(3).fill(expect.stringContaining('Kept the existing CRD')),
  );
});

test("leaves VolumeSnapshots to the user's snapshot-controller, and still serves its contents", async () => {
  const api = client.resource(pods);
  const containers = [{ name: 'main', image: 'example.com/sig-storage/snapshot-controller:v8' }];
  await api.create('default', {
    metadata: { name: 'controller' },
    spec: { containers, terminationGracePeriodSeconds: 0 },
  });
  await expect
    .poll(async () => (await api.get('default', 'controller')).status.phase, { interval: 10 })
    .toBe('Running');
  const bind = (name: string) =>
    client.resource(clusterrolebindings).create('', {
      metadata: { name: `controller-${name}` },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
      subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'default' }],
    });
  await bind('view');
  await snapshot('unprivileged', { persistentVolumeClaimName: 'data' });
  await statusOf('unprivileged').toMatchObject({ readyToUse: true });
  await bind('cluster-admin');
  const { metadata } = await snapshot('theirs', { persistentVolumeClaimName: 'data' });
  const { uid } = (await client.resource(persistentvolumeclaims).get('default', 'data')).metadata;
  const contents = client.resource(volumesnapshotcontents);
  const name = `snapcontent-${metadata.uid}`;
  await contents.create('', {
    apiVersion,
    kind: 'VolumeSnapshotContent',
    metadata: { name },
    spec: {
      deletionPolicy: 'Delete',
      driver: SIZED_DRIVER,
      source: { volumeHandle: `sized-${uid}` },
      volumeSnapshotRef: { namespace: 'default', name: 'theirs', uid: metadata.uid },
    },
  });
  await expect.poll(async () => (await contents.get('', name)).status?.readyToUse, { interval: 10 }).toBe(true);
  await statusOf('theirs').toBeUndefined();
  await api.delete('default', 'controller');
  await statusOf('theirs').toMatchObject({ readyToUse: true });
});

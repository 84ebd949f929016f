import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import { testSeed } from '../../../../test/support/seed.ts';
import {
  type PersistentVolume,
  type PersistentVolumeClaim,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
} from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { storageclasses } from '../../../kube/api/storage/v1.gen.ts';
import { seededRandom } from '../../../lib/seeded-random.ts';
import { startPersistentVolumeBinder } from './persistent-volume-binder.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startPersistentVolumeBinder);
});
afterEach(() => cluster.stop());

const volume = (name: string, storage: string, spec: Draft<PersistentVolume['spec']> = {}) =>
  cluster.create(persistentvolumes, {
    metadata: { name },
    spec: { capacity: { storage }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/data' }, ...spec },
  });
const claim = (name: string, storage: string, spec: Draft<PersistentVolumeClaim['spec']> = {}) =>
  cluster.create(persistentvolumeclaims, {
    metadata: { name },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } }, storageClassName: '', ...spec },
  });
const phases = async () => {
  const both = [...(await cluster.list(persistentvolumes)), ...(await cluster.list(persistentvolumeclaims))];
  return Object.fromEntries(both.map(({ metadata, status }) => [metadata.name, status.phase]));
};
const remove = async (name: string) => {
  await cluster.client.resource(persistentvolumeclaims).delete(NAMESPACE, name);
  await cluster.quiet();
};

test('binds a claim to the smallest volume that is large enough', async () => {
  await volume('large', '10Gi');
  await volume('fit', '3Gi', { accessModes: ['ReadWriteOnce', 'ReadOnlyMany'] });
  await volume('snug', '2Gi');
  await volume('small', '1Gi');
  await volume('other', '2Gi', { storageClassName: 'fast' });
  expect((await phases()).snug).toBe('Available');
  const { metadata } = await claim('data', '2Gi');
  const bound = await cluster.get(persistentvolumeclaims, 'data');
  expect(bound).toMatchObject({
    metadata: {
      annotations: { 'pv.kubernetes.io/bind-completed': 'yes', 'pv.kubernetes.io/bound-by-controller': 'yes' },
    },
    spec: { volumeName: 'snug' },
    status: { phase: 'Bound', accessModes: ['ReadWriteOnce'], capacity: { storage: '2Gi' } },
  });
  expect(await cluster.get(persistentvolumes, 'snug')).toMatchObject({
    metadata: { annotations: { 'pv.kubernetes.io/bound-by-controller': 'yes' } },
    spec: { claimRef: { kind: 'PersistentVolumeClaim', namespace: NAMESPACE, name: 'data', uid: metadata.uid } },
    status: { phase: 'Bound' },
  });
  expect(await phases()).toMatchObject({ large: 'Available', fit: 'Available', small: 'Available' });
});

test('a claim waits until there is a volume for it', async () => {
  await claim('data', '1Gi', { selector: { matchLabels: { disk: 'ssd' } } });
  await volume('any', '1Gi');
  expect(await phases()).toEqual({ data: 'Pending', any: 'Available' });
  expect(await cluster.events()).toContain(
    'FailedBinding: no persistent volumes available for this claim and no storage class is set',
  );
  await cluster.update(persistentvolumes, 'any', (pv) => ({
    ...pv,
    metadata: { ...pv.metadata, labels: { disk: 'ssd' } },
  }));
  expect(await phases()).toEqual({ data: 'Bound', any: 'Bound' });
});

test('a Released volume binds again only after its claimRef is cleared', async () => {
  await volume('disk', '1Gi');
  await claim('first', '1Gi');
  await remove('first');
  await claim('second', '1Gi');
  expect(await phases()).toEqual({ disk: 'Released', second: 'Pending' });
  await cluster.update(persistentvolumes, 'disk', ({ spec: { claimRef: _, ...spec }, ...pv }) => ({ ...pv, spec }));
  expect(await phases()).toEqual({ disk: 'Bound', second: 'Bound' });
});

test('the Delete policy deletes a volume without a provisioner, or reports why it cannot', async () => {
  const policy = { persistentVolumeReclaimPolicy: 'Delete' } as const;
  const required = {
    nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In' as const, values: ['n'] }] }],
  };
  await volume('a', '1Gi', { ...policy, hostPath: { path: '/tmp/x' } });
  await volume('b', '2Gi', { ...policy, hostPath: { path: '/etc' } });
  await volume('c', '3Gi', { ...policy, hostPath: undefined, local: { path: '/d' }, nodeAffinity: { required } });
  await volume('d', '4Gi', { ...policy, hostPath: undefined, csi: { driver: 'd', volumeHandle: 'h' } });
  for (const [name, size] of Object.entries({ w: '1Gi', x: '2Gi', y: '3Gi', z: '4Gi' })) await claim(name, size);
  for (const name of ['w', 'x', 'y', 'z']) await remove(name);
  expect(await phases()).toEqual({ b: 'Failed', c: 'Failed', d: 'Released' });
  expect((await cluster.get(persistentvolumes, 'b')).status.message).toBe(
    'host_path deleter only supports /tmp/.+ but received provided /etc',
  );
  expect((await cluster.get(persistentvolumes, 'c')).status.message).toBe(
    'error getting deleter volume plugin for volume "c": no deletable volume plugin matched',
  );
});

test('a volume that is recycled is emptied by a pod and can be bound again', async () => {
  await volume('disk', '1Gi', { persistentVolumeReclaimPolicy: 'Recycle' });
  await claim('data', '1Gi');
  await remove('data');
  const recycler = await cluster.client.resource(pods).get('default', 'recycler-for-disk');
  expect(recycler.spec.volumes).toMatchObject([{ hostPath: { path: '/data' } }]);
  expect(await phases()).toEqual({ disk: 'Released' });
  await cluster.client.resource(pods).updateStatus({ ...recycler, status: { ...recycler.status, phase: 'Succeeded' } });
  await cluster.quiet();
  expect(await phases()).toEqual({ disk: 'Available' });
  expect((await cluster.get(persistentvolumes, 'disk')).spec.claimRef).toBeUndefined();
  expect(await cluster.client.resource(pods).list('default')).toMatchObject({ items: [] });
  expect(await cluster.events()).toEqual(['VolumeRecycled: Volume recycled']);
});

test("an unrelated pod with the recycler's name is not deleted and does not count as recycling", async () => {
  await volume('disk', '1Gi', { persistentVolumeReclaimPolicy: 'Recycle' });
  await claim('data', '1Gi');
  const { uid = '' } = (await cluster.get(persistentvolumes, 'disk')).spec.claimRef ?? {};
  const api = cluster.client.resource(pods);
  const other = await api.create('default', {
    metadata: { name: 'recycler-for-disk', annotations: { 'skiff.dev/recycles-after': uid } },
    spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'app' }] },
  });
  await api.updateStatus({ ...other, status: { ...other.status, phase: 'Succeeded' } });
  await remove('data');
  expect(await phases()).toEqual({ disk: 'Failed' });
  expect((await api.get('default', 'recycler-for-disk')).metadata.deletionTimestamp).toBeUndefined();
  expect((await cluster.events()).join()).toContain("is not this volume's recycler");
});

test.each<[string, Draft<PersistentVolume['spec']>, Draft<PersistentVolumeClaim['spec']>]>([
  ['its class', { storageClassName: 'gold' }, {}],
  ['its access modes', {}, { accessModes: ['ReadWriteOncePod'] }],
  ['its volume mode', {}, { volumeMode: 'Block' }],
  ['its attributes', {}, { volumeAttributesClassName: 'gold' }],
])('does not bind a volume that mismatches in %s', async (_, ofVolume, ofClaim) => {
  await volume('disk', '1Gi', ofVolume);
  await claim('data', '1Gi', ofClaim);
  expect(await phases()).toEqual({ disk: 'Available', data: 'Pending' });
});

test('events explain why a claim is pending, and which pod it waits for', async () => {
  const create = (name: string, more: object) => cluster.create(storageclasses, { metadata: { name }, ...more });
  await create('manual', { provisioner: 'kubernetes.io/no-provisioner' });
  await create('lazy', { provisioner: 'disks.example.com', volumeBindingMode: 'WaitForFirstConsumer' });
  await claim('a', '1Gi', { storageClassName: 'manual' });
  await claim('b', '1Gi', { storageClassName: 'nowhere' });
  await claim('c', '1Gi', { storageClassName: 'lazy' });
  await cluster.create(pods, podDraft('web', { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'c' } }] }));
  expect(await cluster.events()).toEqual([
    'ProvisioningFailed: no volume plugin matched name: kubernetes.io/no-provisioner',
    'ProvisioningFailed: storageclass.storage.k8s.io "nowhere" not found',
    'WaitForFirstConsumer: waiting for first consumer to be created before binding',
    'WaitForPodScheduled: waiting for pod web to be scheduled',
  ]);
});

test('maps an in-tree provisioner to its CSI driver', async () => {
  await cluster.create(storageclasses, { metadata: { name: 'gp2' }, provisioner: 'kubernetes.io/aws-ebs' });
  await claim('data', '1Gi', { storageClassName: 'gp2' });
  expect((await cluster.get(persistentvolumeclaims, 'data')).metadata.annotations).toMatchObject({
    'volume.kubernetes.io/storage-provisioner': 'ebs.csi.aws.com',
  });
});

test('honors pre-binding by claimRef and by volumeName', async () => {
  await volume('taken', '1Gi', { claimRef: { namespace: NAMESPACE, name: 'late' } });
  await volume('free', '5Gi');
  await claim('quick', '1Gi');
  await claim('picky', '1Gi', { volumeName: 'taken' });
  await claim('late', '1Gi');
  expect((await cluster.get(persistentvolumeclaims, 'quick')).spec.volumeName).toBe('free');
  expect((await cluster.get(persistentvolumeclaims, 'late')).spec.volumeName).toBe('taken');
  expect((await phases()).picky).toBe('Pending');
  await volume('tiny', '1Mi');
  await claim('greedy', '1Gi', { volumeName: 'tiny' });
  expect(await cluster.events()).toEqual(
    expect.arrayContaining([
      'FailedBinding: volume "taken" already bound to a different claim.',
      'VolumeMismatch: Cannot bind to requested volume "tiny": requested PV is too small',
    ]),
  );
});

test('WaitForFirstConsumer requests provisioning only after a node is selected', async () => {
  const provisioner = 'disks.example.com';
  await cluster.create(storageclasses, {
    metadata: { name: 'lazy', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  await volume('not-mine-to-give', '1Gi', { storageClassName: 'lazy' });
  const { storageClassName: _, ...spec } = (await claim('data', '1Gi')).spec;
  await remove('data');
  // No storageClassName, as if created before there was a default class.
  const { metadata } = await cluster.create(persistentvolumeclaims, { metadata: { name: 'data' }, spec });
  expect(await cluster.get(persistentvolumeclaims, 'data')).toMatchObject({ spec: { storageClassName: 'lazy' } });
  expect(await cluster.events()).toContain(
    'WaitForFirstConsumer: waiting for first consumer to be created before binding',
  );
  const mark = { 'volume.kubernetes.io/selected-node': 'n' };
  await cluster.update(persistentvolumeclaims, 'data', (pvc) => ({
    ...pvc,
    metadata: { ...pvc.metadata, annotations: { ...pvc.metadata.annotations, ...mark } },
  }));
  expect((await cluster.get(persistentvolumeclaims, 'data')).metadata.annotations).toMatchObject({
    'volume.kubernetes.io/storage-provisioner': provisioner,
    'volume.beta.kubernetes.io/storage-provisioner': provisioner,
  });
  await volume('made', '1Gi', {
    storageClassName: 'lazy',
    claimRef: { namespace: NAMESPACE, name: 'data', uid: metadata.uid },
  });
  expect(await phases()).toMatchObject({ data: 'Bound', made: 'Bound', 'not-mine-to-give': 'Available' });
});

test('a claim stops waiting for a pod once its class stays deleted', async () => {
  const lazy = { metadata: { name: 'lazy' }, provisioner: 'disks.example.com' };
  await cluster.create(storageclasses, { ...lazy, volumeBindingMode: 'WaitForFirstConsumer' });
  await volume('disk', '1Gi', { storageClassName: 'lazy' });
  await claim('data', '1Gi', { storageClassName: 'lazy' });
  await cluster.client.resource(storageclasses).delete('', 'lazy');
  await cluster.quiet();
  await cluster.advance(9000);
  expect((await phases()).data).toBe('Pending');
  await cluster.advance(1000);
  expect((await phases()).data).toBe('Bound');
});

test('a claim whose volume is gone becomes Lost and takes no other volume', async () => {
  await volume('disk', '1Gi');
  await claim('data', '1Gi');
  await cluster.update(persistentvolumes, 'disk', (pv) => ({ ...pv, metadata: { ...pv.metadata, finalizers: [] } }));
  await cluster.client.resource(persistentvolumes).delete('', 'disk');
  await cluster.quiet();
  await volume('more', '1Gi');
  expect(await phases()).toEqual({ data: 'Lost', more: 'Available' });
  expect(await cluster.events()).toContain(
    'ClaimLost: Bound claim has lost its PersistentVolume. Data on the volume is lost!',
  );
});

describe('a volume that is created again', () => {
  const api = () => cluster.client.resource(persistentvolumes);
  const holder = async () => (await cluster.get(persistentvolumes, 'disk')).spec.claimRef?.name;
  const erasable = { persistentVolumeReclaimPolicy: 'Delete', hostPath: { path: '/tmp/x' } } as const;
  let uid: string;
  beforeEach(async () => {
    await volume('disk', '1Gi');
    ({ uid } = (await claim('owner', '1Gi')).metadata);
    await api().patch('', 'disk', { type: 'merge', body: { metadata: { finalizers: null } } });
    await api().delete('', 'disk');
    await cluster.quiet();
    expect(await phases()).toEqual({ owner: 'Lost' });
  });

  test.each([
    ['no claimRef', () => ({})],
    ['a claimRef by name', () => ({ claimRef: { namespace: NAMESPACE, name: 'owner' } })],
    ['its old claimRef', () => ({ claimRef: { namespace: NAMESPACE, name: 'owner', uid } })],
  ])('with %s goes to its claim, and is never Available to others', async (_, spec) => {
    await claim('any', '1Gi');
    await claim('by-name', '1Gi', { volumeName: 'disk' });
    const free: string[] = [];
    const watch = api().watch(
      '',
      {},
      {
        event: (_, { spec, status }) => void (status.phase === 'Available' && !spec.claimRef && free.push('disk')),
        end() {},
      },
    );
    await volume('disk', '1Gi', spec());
    watch.stop();
    expect(free).toEqual([]);
    expect(await phases()).toEqual({ disk: 'Bound', owner: 'Bound', any: 'Pending', 'by-name': 'Pending' });
    expect(await holder()).toBe('owner');
  });

  test('while the controller is down goes to its claim, whatever the order of the list', async () => {
    await claim('any', '1Gi');
    await claim('by-name', '1Gi', { volumeName: 'disk' });
    cluster.failures = 2;
    await volume('disk', '1Gi');
    await api().patch(
      '',
      'disk',
      { type: 'merge', body: { status: { phase: 'Available' } } },
      { subresource: 'status' },
    );
    cluster.failures = 0;
    await cluster.restart();
    expect(await phases()).toEqual({ disk: 'Bound', owner: 'Bound', any: 'Pending', 'by-name': 'Pending' });
  });

  test('returns to its claim when the claimRef is cleared', async () => {
    await volume('disk', '1Gi');
    await claim('any', '1Gi');
    await cluster.update(persistentvolumes, 'disk', ({ spec: { claimRef: _, ...spec }, ...pv }) => ({ ...pv, spec }));
    expect(await phases()).toEqual({ disk: 'Bound', owner: 'Bound', any: 'Pending' });
    expect(await holder()).toBe('owner');
  });

  test('is not reclaimed for the UID of an earlier claim', async () => {
    await volume('disk', '1Gi', { ...erasable, claimRef: { namespace: NAMESPACE, name: 'owner', uid: 'earlier' } });
    expect(await phases()).toEqual({ disk: 'Pending', owner: 'Lost' });
    expect((await cluster.events()).join()).toContain('Remove spec.claimRef.uid to bind them.');
    await api().patch('', 'disk', { type: 'merge', body: { spec: { claimRef: { uid: null } } } });
    await cluster.quiet();
    expect(await phases()).toEqual({ disk: 'Bound', owner: 'Bound' });
  });

  test('is not reclaimed with a lost claim that is being deleted', async () => {
    const finalize = (finalizers: string[]) =>
      cluster.update(persistentvolumeclaims, 'owner', (pvc) => ({ ...pvc, metadata: { ...pvc.metadata, finalizers } }));
    await finalize(['example.com/hold']);
    await remove('owner');
    await volume('disk', '1Gi', erasable);
    await finalize([]);
    expect(await phases()).toEqual({ disk: 'Available' });
  });

  test('is not reclaimed with a deleted claim that the cache still has', async () => {
    cluster.lag = { persistentvolumeclaims: 1000 };
    await remove('owner');
    await volume('disk', '1Gi', erasable);
    await cluster.advance(1000);
    expect(await phases()).toEqual({ disk: 'Available' });
  });
});

test('bindings stay one-to-one although a third of the writes fail', async () => {
  const random = seededRandom(testSeed(7));
  const size = () => `${1 + Math.floor(random() * 4)}Gi`;
  cluster.failures = 0.33;
  cluster.lag = { persistentvolumes: 500, persistentvolumeclaims: 200 };
  for (let i = 0; i < 12; i++) {
    await cluster.client.resource(persistentvolumes).create('', {
      metadata: { name: `v${i}` },
      spec: { capacity: { storage: size() }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/data' } },
    });
    await cluster.client.resource(persistentvolumeclaims).create(NAMESPACE, {
      metadata: { name: `c${i}` },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: size() } }, storageClassName: '' },
    });
    await cluster.advance(1000);
    if (i % 4 === 3) await cluster.restart();
  }
  cluster.failures = 0;
  await cluster.advance(1_200_000);
  const volumes = await cluster.list(persistentvolumes);
  const claims = await cluster.list(persistentvolumeclaims);
  const bound = claims.filter(({ status }) => status.phase === 'Bound');
  expect(bound.length).toBeGreaterThan(6);
  expect(bound.map(({ metadata, spec }) => `${spec.volumeName} ${metadata.uid}`).sort()).toEqual(
    volumes
      .filter(({ status }) => status.phase === 'Bound')
      .map(({ metadata, spec }) => `${metadata.name} ${spec.claimRef?.uid}`)
      .sort(),
  );
  const free = volumes.filter(({ status }) => status.phase === 'Available');
  expect(bound.length + free.length).toBe(volumes.length);
});

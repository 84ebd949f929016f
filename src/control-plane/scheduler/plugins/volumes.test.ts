import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import {
  nodes,
  type PersistentVolume,
  type PersistentVolumeClaim,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
} from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { csidrivers, csinodes, csistoragecapacities, storageclasses } from '../../../kube/api/storage/v1.gen.ts';
import { startPersistentVolumeBinder } from '../../controllers/persistentvolume/persistent-volume-binder.ts';
import { startScheduler } from '../scheduler.ts';

const NO_VOLUME = 'node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)';

let cluster: TestCluster;
async function start(...controllers: (typeof startPersistentVolumeBinder)[]): Promise<void> {
  cluster = await testCluster(...controllers, startScheduler);
  for (const name of ['a', 'b']) {
    await cluster.node(name);
    const body = { status: { allocatable: { cpu: '4', memory: '8Gi', pods: '110' } } };
    await cluster.client.resource(nodes).patch('', name, { type: 'merge', body }, { subresource: 'status' });
  }
  await cluster.quiet();
}
beforeEach(() => start(startPersistentVolumeBinder));
afterEach(() => cluster.stop());

/** Events without PostFilter's suffix, which never matters here. */
const told = async () =>
  (await cluster.events()).map((text) => text.replace(/ (no new claims to deallocate, preemption: .*|not found)$/, ''));

const on = (node: string): Draft<PersistentVolume['spec']> => ({
  nodeAffinity: {
    required: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] }],
    },
  },
});
const volume = (name: string, spec: Draft<PersistentVolume['spec']> = {}) =>
  cluster.create(persistentvolumes, {
    metadata: { name },
    spec: { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/data' }, ...spec },
  });
const claim = (name: string, storageClassName = '') =>
  cluster.create(persistentvolumeclaims, {
    metadata: { name },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, storageClassName },
  });
const pod = (name: string, ...claims: string[]) =>
  cluster.create(
    pods,
    podDraft(name, { volumes: claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } })) }),
  );
const lazyClass = (provisioner: string) =>
  cluster.create(storageclasses, {
    metadata: { name: 'lazy' },
    provisioner,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
const nodeOf = async (name: string) => (await cluster.get(pods, name)).spec.nodeName;
const annotationsOf = async (name: string) =>
  (await cluster.get(persistentvolumeclaims, name)).metadata.annotations ?? {};

test('a pod waits for its claims, and is scheduled on a node that can access their volumes', async () => {
  await pod('early', 'data');
  await claim('data');
  await cluster.advance(15_000);
  expect(await nodeOf('early')).toBeUndefined();
  await volume('disk', on('b'));
  await cluster.advance(15_000);
  expect(await nodeOf('early')).toBe('b');
  expect(await told()).toEqual(
    expect.arrayContaining([
      'FailedScheduling: 0/2 nodes are available: persistentvolumeclaim "data" not found.',
      'FailedScheduling: 0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims.',
    ]),
  );
  await claim('far');
  await volume('away', on('c'));
  await pod('lost', 'far');
  expect(await told()).toContain(
    "FailedScheduling: 0/2 nodes are available: 2 node(s) didn't match PersistentVolume's node affinity.",
  );
});

test.for([
  [['missing', 'near'], `2 ${NO_VOLUME}`],
  [['near', 'missing'], `1 node(s) didn't match PersistentVolume's node affinity, 1 ${NO_VOLUME}`],
] as const)('of the bound claims %j, a node reports the first that fails', async ([claims, reasons]) => {
  // The volume controller would mark the claim as lost.
  await cluster.stop();
  await start();
  await volume('near', on('b'));
  // VolumeZone reports a missing volume earlier, unless it is ephemeral.
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } } as const;
  const volumes = claims.map((name) => ({ name, ephemeral: { volumeClaimTemplate: { spec } } }));
  const { uid } = (await cluster.create(pods, podDraft('p', { volumes }))).metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid, controller: true }];
  for (const name of claims) {
    await cluster.create(persistentvolumeclaims, {
      metadata: { name: `p-${name}`, ownerReferences, annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
      spec: { ...spec, volumeName: name },
    });
  }
  await cluster.advance(15_000);
  expect(await told()).toContain(`FailedScheduling: 0/2 nodes are available: ${reasons}.`);
});

test('volumes of several claims are chosen together, on one node', async () => {
  await lazyClass('kubernetes.io/no-provisioner');
  const lazy = { storageClassName: 'lazy' };
  await volume('a1', { ...lazy, ...on('a') });
  for (const name of ['b1', 'b2']) await volume(name, { ...lazy, ...on('b') });
  await claim('one', 'lazy');
  await claim('two', 'lazy');
  expect((await cluster.get(persistentvolumeclaims, 'one')).status.phase).toBe('Pending');
  await pod('p', 'one', 'two');
  await cluster.advance(5_000);
  expect(await nodeOf('p')).toBe('b');
  const bound = (await cluster.list(persistentvolumeclaims)).map(({ spec }: PersistentVolumeClaim) => spec.volumeName);
  expect(bound.sort()).toEqual(['b1', 'b2']);
  await claim('three', 'lazy');
  await claim('four', 'lazy');
  await pod('q', 'three', 'four');
  expect(await told()).toContain(
    "FailedScheduling: 0/2 nodes are available: 2 node(s) didn't find available persistent volumes to bind.",
  );
});

test('a provisioner can clear the selected node, and provisioning does not block other pods', async () => {
  await lazyClass('disks.example.com');
  const { metadata } = await claim('data', 'lazy');
  await pod('p', 'data');
  const node = (await annotationsOf('data'))['volume.kubernetes.io/selected-node'] ?? '';
  expect(['a', 'b']).toContain(node);
  await pod('other');
  expect(await nodeOf('other')).toBeDefined();
  expect(await nodeOf('p')).toBeUndefined();

  await cluster.update(persistentvolumeclaims, 'data', (pvc) => {
    const { 'volume.kubernetes.io/selected-node': _, ...annotations } = pvc.metadata.annotations ?? {};
    return { ...pvc, metadata: { ...pvc.metadata, annotations } };
  });
  await cluster.advance(15_000);
  const again = (await annotationsOf('data'))['volume.kubernetes.io/selected-node'] ?? '';
  expect(['a', 'b']).toContain(again);
  await volume('made', {
    storageClassName: 'lazy',
    claimRef: { namespace: NAMESPACE, name: 'data', uid: metadata.uid },
    ...on(again),
  });
  await cluster.advance(15_000);
  expect(await nodeOf('p')).toBe(again);
});

test('deleting a pod that waits for provisioning records no PreBind failure', async () => {
  await lazyClass('disks.example.com');
  await claim('data', 'lazy');
  await pod('p', 'data');
  expect(Object.keys(await annotationsOf('data'))).toContain('volume.kubernetes.io/selected-node');
  await cluster.client.resource(pods).delete(NAMESPACE, 'p', { gracePeriodSeconds: 0 });
  await cluster.quiet();
  expect((await cluster.list(pods)).length).toBe(0);
  expect((await told()).filter((text) => text.includes('PreBind'))).toEqual([]);
});

test('concurrent pods do not get the same volume', async () => {
  await lazyClass('kubernetes.io/no-provisioner');
  for (const name of ['one', 'two']) await volume(name, { storageClassName: 'lazy' });
  for (const name of ['x', 'y', 'z']) await claim(name, 'lazy');
  cluster.lag = { persistentvolumes: 100, persistentvolumeclaims: 100 };
  await Promise.all(['x', 'y', 'z'].map((name) => pod(name, name)));
  await cluster.advance(60_000);
  const placed = (await cluster.list(pods)).filter(({ spec }) => spec.nodeName);
  expect(placed).toHaveLength(2);
  const claims = (await cluster.list(persistentvolumeclaims)).map(({ spec }) => spec.volumeName ?? '').sort();
  expect(claims).toEqual(['', 'one', 'two']);
});

test('only one pod can use a ReadWriteOncePod claim', async () => {
  await volume('disk', { accessModes: ['ReadWriteOncePod'] });
  await cluster.create(persistentvolumeclaims, {
    metadata: { name: 'data' },
    spec: {
      accessModes: ['ReadWriteOncePod'],
      resources: { requests: { storage: '1Gi' } },
      storageClassName: '',
    },
  });
  await pod('first', 'data');
  await pod('second', 'data');
  expect(await told()).toContain(
    'FailedScheduling: 0/2 nodes are available: 2 node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod.',
  );
  await cluster.client.resource(pods).delete(NAMESPACE, 'first', { gracePeriodSeconds: 0 });
  await cluster.advance(15_000);
  expect(await nodeOf('second')).toBeDefined();
});

test('a pod is scheduled in the zone of its volume', async () => {
  const zone = 'topology.kubernetes.io/zone';
  for (const name of ['a', 'b'])
    await cluster.update(nodes, name, (node) => ({
      ...node,
      metadata: { ...node.metadata, labels: { ...node.metadata.labels, [zone]: `zone-${name}` } },
    }));
  const labelled = async (name: string, value: string) => {
    await cluster.create(persistentvolumes, {
      metadata: { name, labels: { [zone]: value } },
      spec: { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/data' } },
    });
    await claim(name);
    await pod(name, name);
  };
  await labelled('there', 'zone-b__zone-c');
  expect(await nodeOf('there')).toBe('b');
  await labelled('nowhere', 'zone-c');
  expect(await told()).toContain('FailedScheduling: 0/2 nodes are available: 2 node(s) had no available volume zone.');
});

test('a node takes no more volumes than its driver can attach', async () => {
  const driver = 'disks.example.com';
  for (const name of ['a', 'b'])
    await cluster.create(csinodes, {
      metadata: { name },
      spec: { drivers: [{ name: driver, nodeID: name, allocatable: { count: 1 } }] },
    });
  for (const name of ['one', 'two', 'three']) {
    await volume(name, { hostPath: undefined, csi: { driver, volumeHandle: name } });
    await claim(name);
    await pod(name, name);
  }
  expect(new Set([await nodeOf('one'), await nodeOf('two')]).size).toBe(2);
  expect(await told()).toContain('FailedScheduling: 0/2 nodes are available: 2 node(s) exceed max volume count.');
  const [taken] = (await cluster.list(persistentvolumeclaims)).filter(({ metadata }) => metadata.name === 'one');
  expect(taken?.status.phase).toBe('Bound');
  // An attached volume does not count twice.
  await pod('again', 'one');
  expect(await nodeOf('again')).toBe(await nodeOf('one'));
});

test('in-tree volumes count against the CSI driver that they were migrated to', async () => {
  for (const [name, count] of Object.entries({ a: 1, b: 0 }))
    await cluster.create(csinodes, {
      metadata: { name },
      spec: { drivers: [{ name: 'ebs.csi.aws.com', nodeID: name, allocatable: { count } }] },
    });
  for (const [name, volumeID] of Object.entries({ first: 'vol-1', inline: 'vol-2' }))
    await cluster.create(pods, podDraft(name, { volumes: [{ name, awsElasticBlockStore: { volumeID } }] }));
  for (const [name, volumeID] of Object.entries({ same: 'aws://zone/vol-1', bound: 'vol-3' })) {
    await volume(name, { hostPath: undefined, awsElasticBlockStore: { volumeID } });
    await claim(name);
    await pod(name, name);
  }
  await lazyClass('kubernetes.io/aws-ebs');
  await claim('unbound', 'lazy');
  await pod('unbound', 'unbound');
  expect([await nodeOf('first'), await nodeOf('same')]).toEqual(['a', 'a']);
  for (const name of ['inline', 'bound', 'unbound'])
    expect((await cluster.get(pods, name)).status.conditions?.[0]?.message, name).toMatch(
      '2 node(s) exceed max volume count',
    );
});

test('provisions on a node with enough storage capacity', async () => {
  await lazyClass('disks.example.com');
  await cluster.create(csidrivers, { metadata: { name: 'disks.example.com' }, spec: { storageCapacity: true } });
  const capacity = (name: string, size: string) =>
    cluster.create(csistoragecapacities, {
      metadata: { name },
      storageClassName: 'lazy',
      capacity: size,
      nodeTopology: { matchLabels: { 'kubernetes.io/hostname': name } },
    });
  await capacity('a', '1Mi');
  await claim('data', 'lazy');
  await pod('p', 'data');
  expect(await told()).toContain(
    'FailedScheduling: 0/2 nodes are available: 2 node(s) did not have enough free storage.',
  );
  await capacity('b', '1Ti');
  await cluster.advance(15_000);
  expect((await annotationsOf('data'))['volume.kubernetes.io/selected-node']).toBe('b');
});

test('pods on one node do not share a single-writer disk', async () => {
  const web = (name: string, readOnly: boolean) =>
    cluster.create(
      pods,
      podDraft(name, {
        nodeSelector: { 'kubernetes.io/hostname': 'a' },
        volumes: [{ name: 'v', iscsi: { targetPortal: 'p', iqn: 'iqn.2026-01.com.example:disk', lun: 0, readOnly } }],
      }),
    );
  for (const name of ['one', 'two']) await web(name, true);
  expect([await nodeOf('one'), await nodeOf('two')]).toEqual(['a', 'a']);
  await web('writer', false);
  expect(await told()).toContain(
    "FailedScheduling: 0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, 1 node(s) had no available disk.",
  );
});

test('a waiting pod does not get the recreated volume of a lost claim', async () => {
  await lazyClass('kubernetes.io/no-provisioner');
  await volume('disk', { storageClassName: 'lazy' });
  for (const name of ['owner', 'stranger']) {
    await claim(name, 'lazy');
    await pod(name, name);
  }
  await cluster.client.resource(persistentvolumes).delete('', 'disk');
  await cluster.quiet();
  expect((await cluster.get(persistentvolumeclaims, 'owner')).status.phase).toBe('Lost');
  await volume('disk', { storageClassName: 'lazy' });
  await cluster.advance(15_000);
  expect((await cluster.get(persistentvolumes, 'disk')).spec.claimRef?.name).toBe('owner');
  expect(await nodeOf('stranger')).toBeUndefined();
});

test('a claim that a pod lists twice takes one volume', async () => {
  await lazyClass('kubernetes.io/no-provisioner');
  await volume('only', { storageClassName: 'lazy', ...on('b') });
  await claim('data', 'lazy');
  const volumes = ['one', 'two'].map((name) => ({ name, persistentVolumeClaim: { claimName: 'data' } }));
  await cluster.create(pods, podDraft('p', { volumes }));
  expect(await nodeOf('p')).toBe('b');
});

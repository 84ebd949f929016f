import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  NAMESPACE,
  type TestCluster,
  testCluster,
  testClusterAt,
} from '../../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import {
  nodes,
  type PersistentVolume,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
  type Taint,
} from '../../../kube/api/core/v1.gen.ts';
import { attachmentName, uniqueVolumeName } from '../../../kube/api/helpers/volume-attachments.ts';
import { csidrivers, type VolumeAttachment, volumeattachments } from '../../../kube/api/storage/v1.gen.ts';
import { RESYNC_MS } from '../../../kube/client/resync.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import { startAttachDetachController } from './attach-detach-controller.ts';

const DRIVER = 'disks.example.com';
const inUse = (volume: string) => uniqueVolumeName(DRIVER, `handle-${volume}`);

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startAttachDetachController);
  for (const name of ['a', 'b']) await node(name);
});
afterEach(() => cluster.stop());

const node = (name: string) =>
  cluster.create(nodes, {
    metadata: { name, annotations: { 'volumes.kubernetes.io/controller-managed-attach-detach': 'true' } },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  });
/** Creates a bound PersistentVolume and its claim. */
async function volume(name: string, modes: PersistentVolume['spec']['accessModes'] = ['ReadWriteOnce']) {
  const claim = await cluster.create(persistentvolumeclaims, {
    metadata: { name },
    spec: { accessModes: modes, resources: { requests: { storage: '1Gi' } }, volumeName: name },
  });
  await cluster.create(persistentvolumes, {
    metadata: { name },
    spec: {
      capacity: { storage: '1Gi' },
      accessModes: modes,
      csi: { driver: DRIVER, volumeHandle: `handle-${name}` },
      claimRef: { namespace: NAMESPACE, name, uid: claim.metadata.uid },
    },
  });
  await cluster.client.resource(persistentvolumeclaims).updateStatus({ ...claim, status: { phase: 'Bound' } });
  await cluster.quiet();
}
const pod = (name: string, nodeName: string, claimName: string) =>
  cluster.create(pods, podDraft(name, { nodeName, volumes: [{ name: 'v', persistentVolumeClaim: { claimName } }] }));
const removePod = async (name: string) => {
  await cluster.client.resource(pods).delete(NAMESPACE, name, { gracePeriodSeconds: 0 });
  await cluster.quiet();
};
/** "node volume" of each attachment. */
const attachments = async () => {
  const all = await cluster.list(volumeattachments);
  return all.map(({ spec }) => `${spec.nodeName} ${spec.source.persistentVolumeName}`).sort();
};
/** Updates attachment status as the external-attacher would. */
async function report(change: Partial<VolumeAttachment['status']>) {
  for (const one of await cluster.list(volumeattachments))
    await cluster.client.resource(volumeattachments).updateStatus({ ...one, status: { ...one.status, ...change } });
  await cluster.quiet();
}
const setNode = async (name: string, status: object, taints?: readonly Taint[]) => {
  const old = await cluster.get(nodes, name);
  if (taints) await cluster.client.resource(nodes).patch('', name, { type: 'merge', body: { spec: { taints } } });
  await cluster.client.resource(nodes).patch('', name, { type: 'merge', body: { status } }, { subresource: 'status' });
  await cluster.quiet();
  return old;
};
const attachedTo = async (name: string) => (await cluster.get(nodes, name)).status.volumesAttached;

test("attaches a volume to its pod's node and reports it in the node status", async () => {
  await volume('disk');
  await pod('web', 'a', 'disk');
  expect(await cluster.list(volumeattachments)).toMatchObject([
    {
      metadata: { name: attachmentName(DRIVER, 'handle-disk', 'a') },
      spec: { attacher: DRIVER, nodeName: 'a', source: { persistentVolumeName: 'disk' } },
    },
  ]);
  expect(await attachedTo('a')).toBeUndefined();
  await report({ attached: true });
  expect(await attachedTo('a')).toEqual([{ name: 'kubernetes.io/csi/disks.example.com^handle-disk', devicePath: '' }]);
  await cluster.restart();
  expect(await cluster.events()).toEqual(['SuccessfulAttachVolume: AttachVolume.Attach succeeded for volume "disk" ']);
});

test('detaches a volume when its last pod is gone and the node has unmounted it', async () => {
  await volume('disk');
  await pod('web', 'a', 'disk');
  await pod('worker', 'a', 'disk');
  await report({ attached: true });
  await setNode('a', { volumesInUse: [inUse('disk')] });
  await removePod('web');
  await cluster.finish('Succeeded', 'worker');
  await cluster.advance(3_600_000);
  expect(await attachments()).toEqual(['a disk']);
  await setNode('a', { volumesInUse: [] });
  expect(await attachments()).toEqual([]);
  expect(await attachedTo('a')).toBeUndefined();
});

test('force-detaches from an unreachable node after six minutes', async () => {
  await volume('disk');
  await pod('web', 'a', 'disk');
  await setNode('a', { volumesInUse: [inUse('disk')], conditions: [{ type: 'Ready', status: 'Unknown' }] });
  await removePod('web');
  await cluster.advance(359_000);
  expect(await attachments()).toEqual(['a disk']);
  await cluster.advance(1_000);
  expect(await attachments()).toEqual([]);
});

test('detaches at once from a node with the out-of-service taint', async () => {
  await volume('disk');
  await pod('web', 'a', 'disk');
  await setNode('a', { volumesInUse: [inUse('disk')] });
  await removePod('web');
  expect(await attachments()).toEqual(['a disk']);
  await setNode('a', {}, [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }]);
  expect(await attachments()).toEqual([]);
});

test.each([
  [36, 'Multi-Attach error'],
  [37, 'Waiting for detach'],
] as const)(
  'in 1.%i, a ReadWriteOnce volume waits until it is detached from the other node',
  async (minor, problem) => {
    await cluster.stop();
    cluster = await testClusterAt(minor, startAttachDetachController);
    for (const name of ['a', 'b']) await node(name);
    await volume('disk');
    await pod('old', 'a', 'disk');
    await pod('new', 'b', 'disk');
    expect(await attachments()).toEqual(['a disk']);
    expect(await cluster.events()).toEqual([
      `FailedAttachVolume: ${problem} for volume "disk" Volume is already used by pod(s) old`,
    ]);
    await removePod('old');
    expect(await attachments()).toEqual(['b disk']);
  },
);

test('attaches a ReadWriteMany volume to several nodes', async () => {
  await volume('files', ['ReadWriteMany']);
  await pod('one', 'a', 'files');
  await pod('two', 'b', 'files');
  expect(await attachments()).toEqual(['a files', 'b files']);
});

test('records attach timeouts and errors as pod events', async () => {
  await volume('disk');
  await pod('web', 'a', 'disk');
  await cluster.advance(120_000);
  await report({ attachError: { message: 'no such disk' } });
  expect(await cluster.events()).toEqual([
    'FailedAttachVolume: AttachVolume.Attach failed for volume "disk" : timed out waiting for external-attacher of disks.example.com CSI driver to attach volume handle-disk',
    'FailedAttachVolume: AttachVolume.Attach failed for volume "disk" : no such disk',
  ]);
});

test('ignores drivers with attachRequired false, and attachments that others created', async () => {
  await cluster.create(csidrivers, { metadata: { name: DRIVER }, spec: { attachRequired: false } });
  await volume('files');
  await pod('web', 'a', 'files');
  await cluster.create(volumeattachments, {
    metadata: { name: 'by-hand' },
    spec: { attacher: DRIVER, nodeName: 'a', source: { persistentVolumeName: 'files' } },
  });
  expect((await cluster.list(volumeattachments)).map(({ metadata }) => metadata.name)).toEqual(['by-hand']);
});

test('converges despite failed writes and lagging informers', async () => {
  cluster.failures = 0.3;
  cluster.lag = { pods: 30, volumeattachments: 200, nodes: 100 };
  for (const name of ['x', 'y', 'z']) {
    await volume(name);
    await pod(`old-${name}`, 'a', name);
  }
  await cluster.advance(10_000);
  for (const name of ['x', 'y', 'z']) {
    await removePod(`old-${name}`);
    await pod(`new-${name}`, 'b', name);
  }
  await cluster.restart();
  cluster.failures = 0;
  await cluster.advance(1_000_000);
  expect(await attachments()).toEqual(['b x', 'b y', 'b z']);
});

test('a ReadWriteOnce volume is attached to one node while the cache of attachments lags', async () => {
  await volume('data');
  cluster.lag = { volumeattachments: 1000 };
  await pod('first', 'a', 'data');
  await pod('second', 'b', 'data');
  await cluster.advance(2000);
  expect(await attachments()).toEqual(['a data']);
  await removePod('first');
  await cluster.advance(2000);
  expect(await attachments()).toEqual(['b data']);
});

test('a volume is attached although its PersistentVolume reaches the cache last', async () => {
  cluster.lag = { persistentvolumes: 1000 };
  await volume('data');
  await pod('p', 'a', 'data');
  await cluster.advance(1000);
  expect(await attachments()).toEqual(['a data']);
});

test('the resync detaches a volume although the event of its pod was missed', async () => {
  await volume('data');
  await pod('user', 'a', 'data');
  await cluster.quiet();
  const add = vi.spyOn(WorkQueue.prototype, 'add').mockImplementation(() => {});
  await removePod('user').finally(() => add.mockRestore());
  expect(await attachments()).toEqual(['a data']);
  await cluster.advance(RESYNC_MS);
  expect(await attachments()).toEqual([]);
});

test("detaches a pod's volume a minute after its CSIDriver has stopped requiring an attachment", async () => {
  await volume('disk');
  await pod('web', 'a', 'disk');
  await cluster.create(csidrivers, { metadata: { name: DRIVER }, spec: { attachRequired: false } });
  await cluster.advance(59_000);
  expect(await attachments()).toEqual(['a disk']);
  await cluster.advance(1_000);
  expect(await attachments()).toEqual([]);
});

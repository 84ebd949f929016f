import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type CoreFixture, coreFixture } from '../../../../../test/support/core-fixture.ts';
import { eventually } from '../../../../../test/support/eventually.ts';
import { storedPod } from '../../../../../test/support/pods.ts';
import {
  events,
  nodes,
  type Pod,
  persistentvolumeclaims,
  persistentvolumes,
  secrets,
  type Volume,
} from '../../../../kube/api/core/v1.gen.ts';
import { attachmentName, uniqueVolumeName } from '../../../../kube/api/helpers/volume-attachments.ts';
import { csidrivers, csinodes, type VolumeAttachment, volumeattachments } from '../../../../kube/api/storage/v1.gen.ts';
import { InformerFactory } from '../../../../kube/client/informer.ts';
import { silent } from '../../../../lib/log.ts';
import { PluginWatcher } from '../../plugins/watcher.ts';
import type { VolumeManager } from '../types.ts';
import { type FakeMounter, fakeMounter } from '../util/fake-mounter.testing.ts';
import { createVolumeManager } from '../volume-manager.ts';
import { startCsi } from './csi.ts';
import { TestDriver, type TestDriverOptions } from './driver.testing.ts';

/** Real sockets and directories do not follow the fake clock. */
const never = new AbortController().signal;
const driverName = 'disks.example.com';
const volumeName = uniqueVolumeName(driverName, 'disk-1');

let root: string;
let fixture: CoreFixture;
let informers: InformerFactory;
let mounter: FakeMounter;
let csi: Awaited<ReturnType<typeof startCsi>>;
let plugins: PluginWatcher;
let manager: VolumeManager;
const drivers: TestDriver[] = [];

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'skiff-csi-'));
  fixture = coreFixture();
  mounter = fakeMounter();
  await fixture.client.resource(nodes).create('', { metadata: { name: 'node' } });
  await start();
});
afterEach(async () => {
  await stop();
  for (const driver of drivers.splice(0)) driver.close();
  await fixture[Symbol.asyncDispose]();
  await rm(root, { recursive: true, force: true });
});

async function start(): Promise<void> {
  const { client, clock } = fixture;
  informers = new InformerFactory(client, { clock, log: silent });
  const common = { client, clock, mounter, log: silent };
  plugins = new PluginWatcher({ ...common, rootDir: root });
  await plugins.start();
  csi = await startCsi({ ...common, plugins, nodes: informers.informer(nodes), nodeName: 'node', rootDir: root });
  manager = createVolumeManager({
    ...common,
    podsDir: join(root, 'pods'),
    allocatable: { cpu: '2', memory: '1Gi', ephemeralStorage: '10Gi' },
    csi: csi.volumes,
  });
  informers.start();
}

async function stop(): Promise<void> {
  await manager.stop();
  await csi.stop();
  await plugins.stop();
  informers.stop();
}

async function register(options: Partial<TestDriverOptions> = {}): Promise<TestDriver> {
  const driver = new TestDriver({ name: driverName, ...options });
  drivers.push(driver);
  await driver.listen(join(root, 'plugins_registry', 'disks.sock'));
  await eventually(() => expect(driver.registrations[0]).toEqual({ pluginRegistered: true, error: '' }));
  return driver;
}

/** A driver's hook that fails one method. */
const failing = (step: () => string, code: status) => (method: string) => {
  if (method === step()) throw Object.assign(new Error('refused'), { code });
};

const driversOfNode = async () => (await fixture.client.resource(csinodes).get('', 'node')).spec.drivers ?? [];

const messages = async (reason: string) =>
  (await fixture.client.resource(events).list('')).items.filter((e) => e.reason === reason).map((e) => e.message);

async function announce(spec: object): Promise<void> {
  await fixture.client.resource(csidrivers).create('', { metadata: { name: driverName }, spec });
}

/** A bound claim and its volume. */
async function persistent(spec: object = {}, mode: 'ReadWriteOnce' | 'ReadWriteMany' = 'ReadWriteOnce'): Promise<void> {
  const claims = fixture.client.resource(persistentvolumeclaims);
  const claim = await claims.create('default', {
    metadata: { name: 'data' },
    spec: { volumeName: 'pv', accessModes: [mode], resources: { requests: { storage: '1Gi' } } },
  });
  await claims.updateStatus({ ...claim, status: { phase: 'Bound', capacity: { storage: '1Gi' } } });
  await fixture.client.resource(persistentvolumes).create('', {
    metadata: { name: 'pv' },
    spec: {
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '1Gi' },
      claimRef: { namespace: 'default', name: 'data', uid: claim.metadata.uid },
      csi: { driver: driverName, volumeHandle: 'disk-1', fsType: 'ext4', volumeAttributes: { color: 'red' } },
      mountOptions: ['noatime'],
      ...spec,
    },
  });
}

const pod = (uid: string, volume: Omit<Volume, 'name'> = { persistentVolumeClaim: { claimName: 'data' } }): Pod =>
  storedPod(
    uid,
    {
      serviceAccountName: 'robot',
      containers: [{ name: 'main', resources: {}, volumeMounts: [{ name: 'v', mountPath: '/data' }] }],
      volumes: [{ name: 'v', ...volume }],
    },
    { namespace: 'default' },
  );

const mount = async (of: Pod) => {
  const volumes = await manager.mount(of, never, async () => '');
  return (await volumes.mountsFor('main', new Map())).mounts[0];
};
async function tearDown(uid: string): Promise<void> {
  await manager.unmount(uid);
  await manager.unstaged(uid);
}
const inUse = async () => (await fixture.client.resource(nodes).get('', 'node')).status.volumesInUse ?? [];

/** Does what the attach/detach controller and the driver's attacher would. */
async function attach(result: VolumeAttachment['status'] = { attached: true }): Promise<void> {
  const attachments = fixture.client.resource(volumeattachments);
  const attachment = await attachments.create('', {
    metadata: { name: attachmentName(driverName, 'disk-1', 'node') },
    spec: { attacher: driverName, nodeName: 'node', source: { persistentVolumeName: 'pv' } },
  });
  await attachments.updateStatus({ ...attachment, status: result });
  const body = { status: { volumesAttached: result.attached ? [{ name: volumeName, devicePath: '' }] : [] } };
  await fixture.client.resource(nodes).patch('', 'node', { type: 'merge', body }, { subresource: 'status' });
}

/** Lets time pass in steps until `check` passes. */
const advanceUntil = (stepMs: number, check: () => unknown) =>
  eventually(async () => {
    await fixture.clock.advance(stepMs);
    await check();
  });
const mountDir = (uid: string, name = 'pv') => join(root, 'pods', uid, 'volumes', 'kubernetes.io~csi', name, 'mount');

describe('usage', () => {
  const usage = [
    { unit: 'INODES', available: 90, total: 100, used: 10 },
    { unit: 'BYTES', available: 2 ** 40, total: 2 ** 41, used: 2 ** 39 },
  ];
  const usageOf = (of: Pod) => manager.usage(of, of.spec.volumes?.[0] ?? { name: '' });

  it('comes from NodeGetVolumeStats once the volume is published', async () => {
    const driver = await register({ capabilities: ['GET_VOLUME_STATS'], usage });
    await announce({ attachRequired: false });
    await persistent();
    expect(await usageOf(pod('a'))).toBeUndefined();
    await mount(pod('a'));
    expect(await usageOf(pod('a'))).toEqual({
      availableBytes: 2 ** 40,
      capacityBytes: 2 ** 41,
      usedBytes: 2 ** 39,
      inodesFree: 90,
      inodes: 100,
      inodesUsed: 10,
    });
    expect(driver.calls.at(-1)).toMatchObject({ request: { volumeId: 'disk-1', volumePath: mountDir('a') } });
  });

  it('is not requested from a driver without the capability', async () => {
    const driver = await register({ usage });
    await announce({ attachRequired: false });
    await persistent();
    await mount(pod('a'));
    expect(await usageOf(pod('a'))).toBeUndefined();
    expect(driver.take()).toEqual(['publish']);
  });
});

describe('registration', () => {
  it('lists a driver in the CSINode while its socket exists', async () => {
    await eventually(async () => expect(await driversOfNode()).toEqual([]));
    const driver = await register({
      info: { maxVolumesPerNode: '7', accessibleTopology: { segments: { 'disks.example.com/rack': 'r1' } } },
    });
    expect(await driversOfNode()).toEqual([
      {
        name: driverName,
        nodeID: 'id-of-disks.example.com',
        topologyKeys: ['disks.example.com/rack'],
        allocatable: { count: 7 },
      },
    ]);
    const node = await fixture.client.resource(nodes).get('', 'node');
    expect(node.metadata.labels).toEqual({ 'disks.example.com/rack': 'r1' });
    expect(node.metadata.annotations).toEqual({
      'csi.volume.kubernetes.io/nodeid': '{"disks.example.com":"id-of-disks.example.com"}',
    });
    driver.close();
    await eventually(async () => expect(await driversOfNode()).toEqual([]));
    expect((await fixture.client.resource(nodes).get('', 'node')).metadata.annotations).toBeUndefined();
  });

  it('updates the volume limit in one write, every nodeAllocatableUpdatePeriodSeconds', async () => {
    await announce({ nodeAllocatableUpdatePeriodSeconds: 10 });
    const info = { maxVolumesPerNode: '7' };
    await register({ info });
    const revision = async () =>
      Number((await fixture.client.resource(csinodes).get('', 'node')).metadata.resourceVersion);
    for (const count of [5, 9]) {
      const before = await revision();
      info.maxVolumesPerNode = String(count);
      await fixture.clock.advance(10_000);
      await eventually(async () => expect(await driversOfNode()).toMatchObject([{ allocatable: { count } }]));
      expect(await revision()).toBe(before + 1);
    }
  });

  it('keeps a driver across an agent restart, and drops one that left meanwhile', async () => {
    const driver = await register();
    await stop();
    driver.close();
    await start();
    await fixture.clock.advance(29_000);
    expect(await driversOfNode()).toHaveLength(1);
    await fixture.clock.advance(1_000);
    await eventually(async () => expect(await driversOfNode()).toEqual([]));
  });

  it('rejects a driver whose topology conflicts with a node label', async () => {
    await fixture.client
      .resource(nodes)
      .patch('', 'node', { type: 'merge', body: { metadata: { labels: { rack: 'a' } } } });
    const driver = new TestDriver({ name: driverName, info: { accessibleTopology: { segments: { rack: 'b' } } } });
    drivers.push(driver);
    await driver.listen(join(root, 'plugins_registry', 'disks.sock'));
    await eventually(() => expect(driver.registrations[0]?.error).toContain('driver reported "rack":"b"'));
    expect(await driversOfNode()).toEqual([]);
  });

  it('is restored after the Node is re-created', async () => {
    await register();
    await fixture.client.resource(nodes).delete('', 'node');
    await fixture.client.resource(csinodes).delete('', 'node');
    await fixture.client.resource(nodes).create('', { metadata: { name: 'node' } });
    await eventually(async () => expect(await driversOfNode()).toHaveLength(1));
  });
});

describe('a persistent volume', () => {
  it('is staged once per node, and unstaged after the last pod', async () => {
    await announce({ attachRequired: false });
    await persistent();
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'] });
    expect(await mount(pod('a'))).toMatchObject({ hostPath: mountDir('a'), readonly: false });
    await mount(pod('b', { persistentVolumeClaim: { claimName: 'data', readOnly: true } }));
    const [stage, first, second] = driver.calls.map(({ request }) => request);
    const volume = {
      volumeId: 'disk-1',
      volumeContext: { color: 'red' },
      volumeCapability: {
        block: null,
        mount: { fsType: 'ext4', mountFlags: ['noatime'], volumeMountGroup: '' },
        accessMode: { mode: 'SINGLE_NODE_WRITER' },
      },
    };
    const stagingTargetPath = stage?.stagingTargetPath as string;
    expect(stage).toMatchObject(volume);
    expect(stagingTargetPath).toMatch(join(root, 'plugins/kubernetes.io/csi/disks.example.com'));
    expect(existsSync(stagingTargetPath)).toBe(true);
    expect(first).toMatchObject({ ...volume, stagingTargetPath, targetPath: mountDir('a'), readonly: false });
    expect(second).toMatchObject({ stagingTargetPath, targetPath: mountDir('b'), readonly: true });
    expect(driver.take()).toEqual(['stage', 'publish', 'publish']);

    await tearDown('a');
    expect(driver.take()).toEqual(['unpublish']);
    await tearDown('b');
    expect(driver.take()).toEqual(['unpublish', 'unstage']);
    expect(existsSync(stagingTargetPath)).toBe(false);
    expect(await manager.mountedPods()).toEqual([]);
  });

  it('adds the group of its gid annotation', async () => {
    await announce({ attachRequired: false });
    await persistent();
    await register();
    const body = { metadata: { annotations: { 'pv.beta.kubernetes.io/gid': '1234' } } };
    await fixture.client.resource(persistentvolumes).patch('', 'pv', { type: 'merge', body });
    expect((await manager.mount(pod('a'), never, async () => '')).groups).toEqual([1234]);
  });

  it('is mounted once attached, with the publish context', async () => {
    await persistent();
    const driver = await register();
    const api = fixture.client.resource(nodes);
    const mounted = mount(pod('a'));
    await eventually(async () => expect((await api.get('', 'node')).status.volumesInUse).toEqual([volumeName]));
    expect(driver.take()).toEqual([]);
    await attach({ attached: true, attachmentMetadata: { device: '/dev/sdx' } });
    await mounted;
    expect(driver.calls[0]?.request.publishContext).toEqual({ device: '/dev/sdx' });
    for (const volumesInUse of [null, [volumeName, 'kubernetes.io/csi/other^stale']]) {
      await api.patch('', 'node', { type: 'merge', body: { status: { volumesInUse } } }, { subresource: 'status' });
      await eventually(async () => expect((await api.get('', 'node')).status.volumesInUse).toEqual([volumeName]));
    }
    await tearDown('a');
    expect((await api.get('', 'node')).status.volumesInUse ?? []).toEqual([]);
  });

  it('times out if it is never attached', async () => {
    await persistent();
    const failed = mount(pod('a')).catch((error: Error) => error.message);
    await eventually(async () =>
      expect((await fixture.client.resource(nodes).get('', 'node')).status.volumesInUse).toBeDefined(),
    );
    await fixture.clock.advance(123_000);
    expect(await failed).toBe(
      'Unable to attach or mount volumes: unmounted volumes=[v], unattached volumes=[v], failed to process volumes=[]: context deadline exceeded',
    );
  });

  it("reports failures with the kubelet's messages", async () => {
    await announce({ attachRequired: false });
    await persistent();
    await expect(mount(pod('a'))).rejects.toThrow(
      'MountVolume.MountDevice failed for volume "pv" : kubernetes.io/csi: driver name disks.example.com not found in the list of registered CSI drivers',
    );
    await manager.remove('a');
    await manager.unstaged('a');
    let step = 'stage';
    const driver = await register({
      capabilities: ['STAGE_UNSTAGE_VOLUME'],
      does: (method) => {
        if (method === step) throw Object.assign(new Error('no such disk'), { code: status.NOT_FOUND });
      },
    });
    const why = 'rpc error: code = NotFound desc = no such disk';
    await expect(mount(pod('a'))).rejects.toThrow(`MountVolume.MountDevice failed for volume "pv" : ${why}`);
    step = 'publish';
    await expect(mount(pod('a'))).rejects.toThrow(`MountVolume.SetUp failed for volume "pv" : ${why}`);
    step = '';
    await mount(pod('a'));
    expect(driver.take()).toEqual(['stage', 'stage', 'publish', 'publish']);
  });

  it.each([
    ['stage', status.NOT_FOUND, []],
    ['stage', status.DEADLINE_EXCEEDED, ['unstage']],
    ['publish', status.NOT_FOUND, ['unstage']],
    ['publish', status.ABORTED, ['unpublish', 'unstage']],
  ])('undoes only what may have had an effect when %s fails with code %i', async (step, code, undone) => {
    await announce({ attachRequired: false });
    await persistent();
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'], does: failing(() => step, code) });
    for (const _ of [1, 2]) await expect(mount(pod('a'))).rejects.toThrow('refused');
    driver.take();
    await tearDown('a');
    expect(driver.take()).toEqual(undone);
    expect(await manager.mountedPods()).toEqual([]);
  });

  it("undoes an earlier agent's work, although the driver refuses to repeat it", async () => {
    await announce({ attachRequired: false });
    await persistent();
    let step = '';
    const does = failing(() => step, status.PERMISSION_DENIED);
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'], does });
    await mount(pod('a'));
    await stop();
    await start();
    await eventually(() => expect(driver.registrations).toHaveLength(2));
    step = 'stage';
    for (const uid of ['a', 'b']) await expect(mount(pod(uid))).rejects.toThrow('refused');
    driver.take();
    for (const uid of ['a', 'b']) await tearDown(uid);
    expect(driver.take()).toEqual(['unpublish', 'unstage']);
  });

  it('is staged again for the next pod after unstaging failed', async () => {
    await announce({ attachRequired: false });
    await persistent();
    const does = failing(() => 'unstage', status.DEADLINE_EXCEEDED);
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'], does });
    await mount(pod('a'));
    await manager.unmount('a');
    await eventually(async () => expect(await messages('FailedUnmount')).toHaveLength(1));
    driver.take();
    await mount(pod('b'));
    await fixture.clock.advance(60_000);
    await manager.unstaged('a');
    expect(driver.take()).toEqual(['stage', 'publish']);
  });

  it('lets its pod go while the driver is still unstaging it, and stays in use', async () => {
    await persistent();
    await attach();
    const hang = Promise.withResolvers();
    const does = (method: string) => method === 'unstage' && hang.promise;
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'], does });
    await mount(pod('a'));
    await manager.remove('a');
    expect(await manager.mountedPods()).toEqual([]);
    await eventually(() => expect(driver.calls.at(-1)?.method).toBe('unstage'));
    expect(await inUse()).toEqual([volumeName]);
    hang.resolve(undefined);
    await manager.unstaged('a');
    expect(await inUse()).toEqual([]);
  });

  it('stays in use, also across an agent restart, until a failing unstage succeeds', async () => {
    await persistent();
    await attach();
    let step = 'unstage';
    const driver = await register({
      capabilities: ['STAGE_UNSTAGE_VOLUME'],
      does: failing(() => step, status.INTERNAL),
    });
    await mount(pod('a'));
    await manager.remove('a');
    await eventually(async () =>
      expect((await fixture.client.resource(events).list('')).items).toMatchObject([
        {
          involvedObject: { kind: 'Node', name: 'node' },
          reason: 'FailedUnmount',
          message: 'UnmountDevice failed for volume "pv" : rpc error: code = Internal desc = refused',
        },
      ]),
    );
    await stop();
    driver.take();
    await start();
    await advanceUntil(1_000, () => expect(driver.take()).toContain('unstage'));
    expect(await inUse()).toEqual([volumeName]);
    step = '';
    await advanceUntil(1_000, async () => expect(await inUse()).toEqual([]));
    await eventually(async () => expect(await readdir(join(root, 'plugins/skiff.dev/unstaging'))).toEqual([]));
  });

  it('waits ten minutes for a driver that is gone, if nothing is mounted', async () => {
    await persistent();
    await attach();
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'] });
    await mount(pod('a'));
    driver.close();
    await eventually(async () => expect(await driversOfNode()).toEqual([]));
    const since = fixture.clock.now();
    await manager.remove('a');
    await advanceUntil(30_000, async () => expect(await inUse()).toEqual([]));
    expect(fixture.clock.now() - since).toBeGreaterThanOrEqual(600_000);
    expect((await messages('FailedUnmount'))[0]).toContain('not found in the list of registered CSI drivers');
  });

  it('is unstaged before its pod goes if that cannot be recorded', async () => {
    await persistent();
    await attach();
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'] });
    await mount(pod('a'));
    await symlink('missing/too', join(root, 'plugins', 'skiff.dev'));
    await manager.remove('a');
    expect(driver.take()).toEqual(['stage', 'publish', 'unpublish', 'unstage']);
    expect(await inUse()).toEqual([]);
  });

  it('gives up the attachment that it waits for once the CSIDriver requires none', async () => {
    await persistent();
    await register();
    const mounted = mount(pod('a'));
    await eventually(async () => expect(await inUse()).toEqual([volumeName]));
    await announce({ attachRequired: false });
    await fixture.clock.advance(10_000);
    await mounted;
    expect(await inUse()).toEqual([]);
  });

  it('keeps the attachment that it was mounted with although the CSIDriver requires none', async () => {
    await persistent();
    await attach();
    const driver = await register();
    await mount(pod('a'));
    await announce({ attachRequired: false });
    for (const registrations of [2, 3]) {
      await stop();
      await start();
      await eventually(() => expect(driver.registrations).toHaveLength(registrations));
      await mount(pod('a'));
      expect(await inUse()).toEqual([volumeName]);
    }
  });

  it.each([
    [{ nodeAllocatableUpdatePeriodSeconds: 3600 }, status.RESOURCE_EXHAUSTED, 'AttachLimitError', 3],
    [{ nodeAllocatableUpdatePeriodSeconds: 3600 }, status.INTERNAL, 'Error', 7],
    [{}, status.RESOURCE_EXHAUSTED, 'Error', 7],
  ])(
    'with the CSIDriver %j and attach error %i, fails with %s and leaves the limit at %i',
    async (spec, errorCode, name, count) => {
      await announce(spec);
      await persistent();
      await attach({ attached: false, attachError: { message: 'no slot', errorCode } });
      const info = { maxVolumesPerNode: '7' };
      await register({ info });
      info.maxVolumesPerNode = '3';
      const failed = expect(mount(pod('a'))).rejects.toMatchObject({ name });
      await eventually(async () => expect(await inUse()).toEqual([volumeName]));
      await fixture.clock.advance(123_000);
      await failed;
      expect(await driversOfNode()).toMatchObject([{ allocatable: { count } }]);
    },
  );

  it('is torn down after an agent restart', async () => {
    await announce({ attachRequired: false });
    await persistent({ volumeMode: 'Block' });
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'] });
    const wrong = pod('a');
    await expect(mount(wrong)).rejects.toThrow('volume v has volumeMode Block, but is specified in volumeMounts');
    const containers = [{ name: 'main', resources: {}, volumeDevices: [{ name: 'v', devicePath: '/dev/v' }] }];
    await manager.mount({ ...wrong, spec: { ...wrong.spec, containers } }, never, async () => '');
    const target = join(root, 'plugins/kubernetes.io/csi/volumeDevices/publish/pv/a');
    expect(driver.calls[1]?.request).toMatchObject({
      targetPath: target,
      volumeCapability: { block: {}, mount: null },
    });
    expect(await readlink(join(root, 'pods/a/volumeDevices/kubernetes.io~csi/pv'))).toBe(
      '/var/lib/kubelet/plugins/kubernetes.io/csi/volumeDevices/publish/pv/a',
    );
    await stop();
    driver.take();
    driver.registrations.length = 0;
    await start();
    await eventually(() => expect(driver.registrations).not.toEqual([]));
    await tearDown('a');
    expect(driver.take()).toEqual(['unpublish', 'unstage']);
    expect(await manager.mountedPods()).toEqual([]);
  });

  it.each([
    [['vol_data.json'], ['unpublish', 'unstage']],
    [['vol_data.checkpoint'], ['unpublish', 'unstage']],
    [['vol_data.json', 'vol_data.checkpoint'], []],
  ])('is torn down after a restart with %j corrupted', async (files, calls) => {
    await announce({ attachRequired: false });
    await persistent();
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'] });
    await mount(pod('a'));
    await stop();
    for (const file of files) await writeFile(join(mountDir('a'), '..', file), '{"specVol');
    driver.take();
    driver.registrations.length = 0;
    await start();
    await eventually(() => expect(driver.registrations).not.toEqual([]));
    await tearDown('a');
    expect(driver.take()).toEqual(calls);
    expect(await manager.mountedPods()).toEqual([]);
    await eventually(async () =>
      expect(await messages('CheckpointCorrupted')).toEqual([expect.stringContaining(String(files[0]))]),
    );
  });

  it('names a hung driver in an event, and unpublishes only after the call has returned', async () => {
    await announce({ attachRequired: false, volumeLifecycleModes: ['Persistent', 'Ephemeral'] });
    await persistent();
    const hang = Promise.withResolvers();
    let publishes = 0;
    const driver = await register({ does: (method) => method === 'publish' && ++publishes === 1 && hang.promise });
    const deleted = new AbortController();
    const mounted = manager.mount(pod('a'), deleted.signal, async () => '');
    await eventually(() => expect(driver.take()).toEqual(['publish']));
    await fixture.clock.advance(10_000);
    await eventually(async () =>
      expect(await messages('PluginNotResponding')).toEqual([expect.stringContaining(`CSI driver ${driverName}`)]),
    );
    deleted.abort(new Error('deleted'));
    await expect(mounted).rejects.toThrow('deleted');
    const unmounted = manager.unmount('a');
    // An early unpublish would reach the driver before another pod's mount completes.
    await mount(pod('b', { csi: { driver: driverName } }));
    expect(driver.take()).toEqual(['publish']);
    hang.resolve(undefined);
    await unmounted;
    expect(driver.take()).toEqual(['unpublish']);
  });

  it.each([
    ['ReadWriteMany', {}, ['expand']],
    ['ReadWriteMany', { 'volume.kubernetes.io/node-expansion-not-required': 'true' }, []],
    ['ReadWriteOnce', {}, []],
  ] as const)(
    'with %s and the annotations %j gets %j after its claim has grown elsewhere',
    async (mode, annotations, calls) => {
      await announce({ attachRequired: false });
      await persistent({}, mode);
      const driver = await register({ capabilities: ['EXPAND_VOLUME'] });
      await mount(pod('a'));
      const capacity = { storage: '2Gi' };
      const claims = fixture.client.resource(persistentvolumeclaims);
      await fixture.client.resource(persistentvolumes).patch('', 'pv', { type: 'merge', body: { spec: { capacity } } });
      await claims.patch('default', 'data', { type: 'merge', body: { metadata: { annotations } } });
      const body = { status: { capacity } };
      const grown = await claims.patch('default', 'data', { type: 'merge', body }, { subresource: 'status' });
      for (const uid of ['b', 'c']) await mount(pod(uid));
      expect(driver.take()).toEqual(['publish', 'publish', ...calls, 'publish']);
      expect(await claims.get('default', 'data')).toEqual(grown);
    },
  );

  it('is expanded online', async () => {
    await announce({ attachRequired: false });
    await persistent();
    let problem: Error | undefined = Object.assign(new Error('not now'), { code: status.INTERNAL });
    const driver = await register({
      capabilities: ['EXPAND_VOLUME'],
      does: (method) => {
        if (method === 'expand' && problem) throw problem;
      },
    });
    await mount(pod('a'));
    expect(driver.take()).toEqual(['publish']);
    const { client, clock } = fixture;
    const claims = client.resource(persistentvolumeclaims);
    const grown = { spec: { capacity: { storage: '2Gi' } } };
    await client.resource(persistentvolumes).patch('', 'pv', { type: 'merge', body: grown });
    const pending = {
      allocatedResourceStatuses: { storage: 'NodeResizePending' },
      conditions: [{ type: 'FileSystemResizePending', status: 'True' }],
    };
    await claims.patch('default', 'data', { type: 'merge', body: { status: pending } }, { subresource: 'status' });
    const about = async () => (await claims.get('default', 'data')).status;
    await clock.advance(60_000);
    await eventually(async () => expect((await about())?.conditions).toHaveLength(2));
    expect((await about())?.conditions?.[1]).toMatchObject({
      type: 'NodeResizeError',
      message: 'failed to expand pvc with rpc error: code = Internal desc = not now',
    });
    problem = undefined;
    await clock.advance(60_000);
    await eventually(async () => expect((await about())?.capacity).toEqual({ storage: '2Gi' }));
    expect(await about()).not.toHaveProperty('allocatedResourceStatuses.storage');
    expect((await about())?.conditions ?? []).toEqual([]);
    expect(driver.calls[1]?.request).toMatchObject({
      volumePath: mountDir('a'),
      capacityRange: { requiredBytes: String(2 * 1024 ** 3) },
    });
    await eventually(async () => {
      const reasons = (await client.resource(events).list('default')).items.map(({ reason }) => reason);
      expect(reasons.sort()).toEqual([
        'FileSystemResizeSuccessful',
        'FileSystemResizeSuccessful',
        'VolumeResizeFailed',
      ]);
    });
  });

  it.each([
    ['9Gi', status.PERMISSION_DENIED, 'NodeResizeInProgress'],
    ['5Gi', status.PERMISSION_DENIED, 'NodeResizeInfeasible'],
    ['9Gi', status.OUT_OF_RANGE, 'NodeResizeInfeasible'],
  ])('with a request of %s, an expansion to 9Gi that fails with code %i is %s', async (storage, code, stage) => {
    await announce({ attachRequired: false });
    // The driver has rounded the size up.
    await persistent({ capacity: { storage: '10Gi' } });
    await register({ capabilities: ['EXPAND_VOLUME'], does: failing(() => 'expand', code) });
    const claims = fixture.client.resource(persistentvolumeclaims);
    await claims.patch('default', 'data', { type: 'merge', body: { spec: { resources: { requests: { storage } } } } });
    const pending = {
      allocatedResources: { storage: '9Gi' },
      allocatedResourceStatuses: { storage: 'NodeResizePending' },
    };
    await claims.patch('default', 'data', { type: 'merge', body: { status: pending } }, { subresource: 'status' });
    await mount(pod('a'));
    expect((await claims.get('default', 'data')).status).toMatchObject({
      allocatedResourceStatuses: { storage: stage },
      conditions: [{ type: 'NodeResizeError' }],
    });
  });
});

describe('an inline ephemeral volume', () => {
  const inline = { csi: { driver: driverName, nodePublishSecretRef: { name: 'key' }, readOnly: true } };

  it('gets pod info, and is republished every minute with requiresRepublish', async () => {
    await announce({ podInfoOnMount: true, volumeLifecycleModes: ['Ephemeral'], requiresRepublish: true });
    await fixture.client.resource(secrets).create('default', {
      metadata: { name: 'key' },
      data: { password: Buffer.from('s3cret').toString('base64') },
    });
    const driver = await register({ capabilities: ['STAGE_UNSTAGE_VOLUME'] });
    expect(await mount(pod('a', inline))).toMatchObject({ hostPath: mountDir('a', 'v'), readonly: true });
    expect(driver.calls[0]?.request).toMatchObject({
      volumeId: expect.stringMatching(/^csi-[0-9a-f]{64}$/),
      stagingTargetPath: '',
      readonly: true,
      secrets: { password: 's3cret' },
      volumeContext: {
        'csi.storage.k8s.io/pod.name': 'a',
        'csi.storage.k8s.io/pod.namespace': 'default',
        'csi.storage.k8s.io/pod.uid': 'a',
        'csi.storage.k8s.io/serviceAccount.name': 'robot',
        'csi.storage.k8s.io/ephemeral': 'true',
      },
    });
    expect(driver.take()).toEqual(['publish']);
    await fixture.clock.advance(60_000);
    await eventually(() => expect(driver.take()).toEqual(['publish']));
    await tearDown('a');
    expect(driver.take()).toEqual(['unpublish']);
  });

  it('requires a CSIDriver with the Ephemeral mode', async () => {
    await register();
    await expect(mount(pod('a', inline))).rejects.toThrow(
      'MountVolume.NewMounter initialization failed for volume "v" : volume mode "Ephemeral" not supported by driver disks.example.com (no CSIDriver object)',
    );
  });
});

it('translates paths for a containerized driver', async () => {
  await announce({ attachRequired: false });
  await persistent();
  const dir = join(root, 'plugins', 'disks');
  await mkdir(dir, { recursive: true });
  const driver = new TestDriver({ name: driverName });
  drivers.push(driver);
  await driver.listen(join(dir, 'csi.sock'));
  await register({ endpoint: '/var/lib/kubelet/plugins/disks/csi.sock' });
  expect(await mount(pod('a'))).toMatchObject({ hostPath: mountDir('a') });
  expect(driver.calls[0]?.request.targetPath).toBe('/var/lib/kubelet/pods/a/volumes/kubernetes.io~csi/pv/mount');
});

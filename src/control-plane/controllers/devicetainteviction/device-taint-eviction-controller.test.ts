import { afterEach, beforeEach, expect, test } from 'vitest';
import { type TestCluster, testClusterAt } from '../../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import {
  type DeviceTaint,
  type DeviceToleration,
  devicetaintrules,
  resourceclaims,
  resourceslices,
} from '../../../kube/api/resource/v1.gen.ts';
import { startDeviceTaintEvictionController } from './device-taint-eviction-controller.ts';

const driver = 'gpu.example.com';
const taint: DeviceTaint = { key: 'broken', effect: 'NoExecute' };
let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testClusterAt(37, startDeviceTaintEvictionController);
  await slice('one', 1);
});
afterEach(() => cluster.stop());

const slice = (name: string, generation: number, ...taints: DeviceTaint[]) =>
  cluster.create(resourceslices, {
    metadata: { name },
    spec: {
      driver,
      nodeName: 'n',
      pool: { name: 'n', generation, resourceSliceCount: 1 },
      devices: [{ name: 'gpu-0', taints }, { name: 'gpu-1' }],
    },
  });
const setTaints = (...taints: DeviceTaint[]) =>
  cluster.update(resourceslices, 'one', (old) => ({
    ...old,
    spec: { ...old.spec, devices: [{ name: 'gpu-0', taints }, { name: 'gpu-1' }] },
  }));

/** A pod that runs with a device of its own. */
async function user(name: string, device: string, ...tolerations: DeviceToleration[]): Promise<void> {
  await cluster.create(resourceclaims, {
    metadata: { name },
    spec: { devices: { requests: [{ name: 'gpu', exactly: { deviceClassName: driver, tolerations } }] } },
  });
  const { metadata } = await cluster.create(
    pods,
    podDraft(name, { nodeName: 'n', resourceClaims: [{ name: 'gpu', resourceClaimName: name }] }),
  );
  const results = [{ request: 'gpu', driver, pool: 'n', device, tolerations }];
  const claim = await cluster.get(resourceclaims, name);
  const reservedFor = [{ resource: 'pods', name, uid: metadata.uid }];
  const status = { allocation: { devices: { results } }, reservedFor };
  await cluster.client.resource(resourceclaims).updateStatus({ ...claim, status });
  await cluster.quiet();
}
const going = async (name: string) => (await cluster.get(pods, name)).metadata.deletionTimestamp !== undefined;

test('evicts only the pods that use a tainted device without tolerating it', async () => {
  await user('p', 'gpu-0');
  await user('tolerant', 'gpu-0', { key: 'broken', operator: 'Exists' });
  await user('elsewhere', 'gpu-1');
  expect(await going('p')).toBe(false);
  await setTaints({ key: 'slow', effect: 'NoSchedule' }, taint);
  expect([await going('p'), await going('tolerant'), await going('elsewhere')]).toEqual([true, false, false]);
  expect((await cluster.get(pods, 'p')).status.conditions).toEqual([
    expect.objectContaining({
      type: 'DisruptionTarget',
      status: 'True',
      reason: 'DeletionByDeviceTaintManager',
      message: 'Device Taint manager: deleting due to NoExecute taint',
    }),
  ]);
  expect(await cluster.events()).toEqual(['DeviceTaintManagerEviction: Marking for deletion']);
});

test('tolerationSeconds starts again after a restart, and stands still during a suspension', async () => {
  await user('p', 'gpu-0', { operator: 'Exists', tolerationSeconds: 60 });
  await setTaints(taint);
  await cluster.advance(30_000);
  await cluster.restart();
  await cluster.advance(30_000);
  cluster.clock.jump(3_600_000);
  await cluster.advance(29_000);
  expect(await going('p')).toBe(false);
  await cluster.advance(1_000);
  expect(await going('p')).toBe(true);
});

test('cancels the eviction when the taint is removed or a new pool generation lacks it', async () => {
  await user('p', 'gpu-0', { operator: 'Exists', tolerationSeconds: 60 });
  await setTaints(taint);
  await setTaints();
  expect(await cluster.events()).toEqual(['DeviceTaintManagerEviction: Cancelling deletion']);
  await setTaints(taint);
  await slice('two', 2);
  await cluster.advance(120_000);
  expect(await going('p')).toBe(false);
});

const rule = (effect: DeviceTaint['effect'], deviceSelector?: { driver?: string; device?: string }) =>
  cluster.create(devicetaintrules, {
    metadata: { name: 'rule' },
    spec: { deviceSelector, taint: { ...taint, effect } },
  });
const progress = async () =>
  (await cluster.get(devicetaintrules, 'rule')).status.conditions?.map((one) => `${one.reason}: ${one.message}`);

test('a DeviceTaintRule previews its evictions with the effect None, and reports their progress with NoExecute', async () => {
  await user('p', 'gpu-0');
  await user('later', 'gpu-0', { key: 'broken', operator: 'Exists', tolerationSeconds: 60 });
  await user('elsewhere', 'gpu-1');
  await rule('None', { driver, device: 'gpu-0' });
  expect(await progress()).toEqual([
    expect.stringContaining(
      'NoEffect: 1 published device selected. 2 allocated devices selected. 2 pods would be evicted in 1 namespace if',
    ),
  ]);
  await cluster.advance(120_000);
  await cluster.update(devicetaintrules, 'rule', (old) => ({
    ...old,
    spec: { ...old.spec, taint: { ...old.spec.taint, effect: taint.effect } },
  }));
  await cluster.advance(5000);
  expect([await going('p'), await going('later')]).toEqual([true, false]);
  expect(await progress()).toEqual([
    expect.stringContaining('PodsPendingEviction: 1 pod needs to be evicted in 1 namespace.'),
  ]);
  await cluster.advance(55_000);
  await cluster.advance(5000);
  expect([await going('later'), await going('elsewhere')]).toEqual([true, false]);
  expect(await progress()).toEqual(['Completed: 2 pods evicted since starting the controller.']);
});

test('deleting a DeviceTaintRule cancels its evictions, and one without a selector evicts nothing', async () => {
  await user('p', 'gpu-0', { key: 'broken', operator: 'Exists', tolerationSeconds: 60 });
  await rule('NoExecute', {});
  await cluster.client.resource(devicetaintrules).delete('', 'rule');
  await rule('NoExecute');
  await cluster.advance(120_000);
  expect(await going('p')).toBe(false);
  expect(await cluster.events()).toEqual(['DeviceTaintManagerEviction: Cancelling deletion']);
});

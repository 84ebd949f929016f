import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import { nodes, type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import {
  type Device,
  type DeviceClassSpec,
  deviceclasses,
  type ResourceClaim,
  type ResourceClaimSpec,
  resourceclaims,
  resourceclaimtemplates,
  resourceslices,
} from '../../../kube/api/resource/v1.gen.ts';
import { seededRandom } from '../../../lib/seeded-random.ts';
import { startResourceClaimController } from '../../controllers/resourceclaim/resource-claim-controller.ts';
import { startScheduler } from '../scheduler.ts';

const DRIVER = 'gpu.example.com';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startResourceClaimController, (context) =>
    startScheduler({ ...context, random: seededRandom(1) }),
  );
  for (const name of ['a', 'b']) {
    await cluster.node(name);
    const body = { status: { allocatable: { cpu: '4', memory: '8Gi', pods: '110' } } };
    await cluster.client.resource(nodes).patch('', name, { type: 'merge', body }, { subresource: 'status' });
  }
  await deviceClass('gpu');
  await cluster.quiet();
});
afterEach(() => cluster.stop());

const deviceClass = (name: string, spec: Draft<DeviceClassSpec> = {}) =>
  cluster.create(deviceclasses, { metadata: { name }, spec });
const slice = (nodeName: string, ...devices: Draft<Device>[]) =>
  cluster.create(resourceslices, {
    metadata: { name: `${nodeName}-gpus` },
    spec: { driver: DRIVER, nodeName, pool: { name: nodeName, generation: 1, resourceSliceCount: 1 }, devices },
  });
const oneGpu: Draft<ResourceClaimSpec> = {
  devices: { requests: [{ name: 'gpu', exactly: { deviceClassName: 'gpu' } }] },
};
const template = (spec = oneGpu) =>
  cluster.create(resourceclaimtemplates, { metadata: { name: 'gpu' }, spec: { spec } });
const claim = (name: string, spec = oneGpu) => cluster.create(resourceclaims, { metadata: { name }, spec });
const pod = (name: string, spec: Draft<Pod['spec']> = fromTemplate) => cluster.create(pods, podDraft(name, spec));
const fromTemplate = { resourceClaims: [{ name: 'gpu', resourceClaimTemplateName: 'gpu' }] } as Draft<Pod['spec']>;
const withClaim = (resourceClaimName: string, more = {}) =>
  ({ resourceClaims: [{ name: 'gpu', resourceClaimName }], ...more }) as Draft<Pod['spec']>;
const nodeOf = async (name: string) => (await cluster.get(pods, name)).spec.nodeName;
const devicesOf = ({ status }: ResourceClaim) =>
  (status.allocation?.devices.results ?? []).map(({ pool, device }) => `${pool}/${device}`);
/** The allocated devices. */
const inUse = async () => (await cluster.list(resourceclaims)).flatMap(devicesOf).sort();
const none =
  'no new claims to deallocate, preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.';

test('each pod of a template gets its own device, and a pending pod gets a released device', async () => {
  await slice('a', { name: 'gpu-0' }, { name: 'gpu-1' });
  await slice('b', { name: 'gpu-0' });
  await template();
  for (const name of ['p', 'q', 'r', 's']) await pod(name);
  const late = (await cluster.list(pods)).filter(({ spec }) => !spec.nodeName);
  expect(late).toHaveLength(1);
  expect(await inUse()).toEqual(['a/gpu-0', 'a/gpu-1', 'b/gpu-0']);
  expect(await cluster.events()).toContain(
    'FailedScheduling: 0/2 nodes are available: 2 cannot allocate all claims. still not schedulable, preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.',
  );
  await cluster.finish('Succeeded', 'p');
  await cluster.advance(2_000);
  expect(await nodeOf(late[0]?.metadata.name ?? '')).toBeDefined();
  expect(await inUse()).toHaveLength(3);
});

test("a claim's status has its devices, node selector and consumers", async () => {
  await slice('b', { name: 'gpu-0' });
  await claim('mine');
  const { metadata } = await pod('p', withClaim('mine'));
  expect(await nodeOf('p')).toBe('b');
  expect(await cluster.get(resourceclaims, 'mine')).toMatchObject({
    metadata: { finalizers: ['resource.kubernetes.io/delete-protection'] },
    status: {
      allocation: {
        devices: { results: [{ request: 'gpu', driver: DRIVER, pool: 'b', device: 'gpu-0' }] },
        nodeSelector: {
          nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['b'] }] }],
        },
        allocationTimestamp: expect.any(String),
      },
      reservedFor: [{ resource: 'pods', name: 'p', uid: metadata.uid }],
    },
  });
  // Other pods can share the claim on its node.
  await pod('q', withClaim('mine'));
  expect(await nodeOf('q')).toBe('b');
  expect((await cluster.get(resourceclaims, 'mine')).status.reservedFor).toHaveLength(2);
});

test('a pod is not scheduled until its claims exist', async () => {
  await slice('a', { name: 'gpu-0' });
  await pod('p', withClaim('late'));
  expect(await cluster.events()).toEqual([]);
  await claim('other');
  expect(await nodeOf('p')).toBeUndefined();
  await claim('late');
  expect(await nodeOf('p')).toBe('a');
});

test('a pod waits for device classes and for devices', async () => {
  await claim('mine', { devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'fpga' } }] } });
  await pod('p', withClaim('mine'));
  expect(await cluster.events()).toEqual([
    `FailedScheduling: 0/2 nodes are available: request r: device class fpga does not exist. ${none}`,
  ]);
  await deviceClass('fpga');
  await cluster.advance(2_000);
  expect(await nodeOf('p')).toBeUndefined();
  await slice('a', { name: 'fpga-0' });
  await cluster.advance(4_000);
  expect(await nodeOf('p')).toBe('a');
});

test('a failing selector is reported and rejects all nodes', async () => {
  await slice('a', { name: 'gpu-0' });
  const selectors = [{ cel: { expression: `device.attributes["${DRIVER}"].size > 1` } }];
  await claim('mine', { devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'gpu', selectors } }] } });
  await pod('p', withClaim('mine'));
  expect(await cluster.events()).toEqual([
    'FailedScheduling: running "DynamicResources" filter plugin: claim test/mine: selector #0: CEL runtime error: no such key: size',
  ]);
});

test('a pod whose allocation failed with an error is bound when its backoff ends', async () => {
  const gpu = (name: string, numa: number) => ({ name, attributes: { numa: { int: numa } } });
  await slice('a', gpu('gpu-0', 0), gpu('gpu-1', 1));
  const requests = [{ name: 'r', exactly: { deviceClassName: 'gpu', allocationMode: 'All' as const } }];
  await claim('mine', { devices: { requests, constraints: [{ matchAttribute: `${DRIVER}/numa` }] } });
  await pod('p', withClaim('mine'));
  expect((await cluster.get(pods, 'p')).status.conditions).toMatchObject([{ reason: 'SchedulerError' }]);
  const body = { spec: { pool: { generation: 2 }, devices: [gpu('gpu-0', 0)] } };
  await cluster.client.resource(resourceslices).patch('', 'a-gpus', { type: 'merge', body });
  await cluster.advance(999);
  expect(await nodeOf('p')).toBeUndefined();
  await cluster.advance(1);
  expect(await nodeOf('p')).toBe('a');
});

test('an unused claim whose devices are on the wrong node is reallocated', async () => {
  await slice('a', { name: 'gpu-0' });
  await claim('mine');
  await pod('p', withClaim('mine'));
  expect(await nodeOf('p')).toBe('a');
  await slice('b', { name: 'gpu-0' });
  // Restore the allocation manually once no pod uses the claim.
  const held = await cluster.get(resourceclaims, 'mine');
  await cluster.client.resource(pods).delete(NAMESPACE, 'p', { gracePeriodSeconds: 0 });
  await cluster.quiet();
  const free = await cluster.get(resourceclaims, 'mine');
  const guarded = await cluster.client
    .resource(resourceclaims)
    .update({ ...free, metadata: { ...free.metadata, finalizers: held.metadata.finalizers } });
  const { allocation } = held.status;
  await cluster.client
    .resource(resourceclaims)
    .updateStatus({ ...guarded, status: { ...(allocation && { allocation }) } });
  await pod('q', withClaim('mine', { nodeSelector: { 'kubernetes.io/hostname': 'b' } }));
  await cluster.advance(2_000);
  expect(await nodeOf('q')).toBe('b');
  expect(await inUse()).toEqual(['b/gpu-0']);
});

test('prefers a node that satisfies an earlier subrequest', async () => {
  await slice('a', { name: 'old', attributes: { year: { int: 2020 } } });
  await slice('b', { name: 'new', attributes: { year: { int: 2026 } } });
  const from = (name: string, year: number) => ({
    name,
    deviceClassName: 'gpu',
    selectors: [{ cel: { expression: `device.attributes["${DRIVER}"].year >= ${year}` } }],
  });
  await template({ devices: { requests: [{ name: 'gpu', firstAvailable: [from('new', 2026), from('any', 0)] }] } });
  await pod('p');
  await pod('q');
  expect([await nodeOf('p'), await nodeOf('q')]).toEqual(['b', 'a']);
});

test('binds a pod once its device is ready, and gives up on a failure condition', async () => {
  const conditions = { bindingConditions: ['attached'], bindingFailureConditions: ['broken'] };
  await slice('a', { name: 'gpu-0', ...conditions });
  await claim('mine');
  await pod('p', withClaim('mine'));
  expect(await cluster.events()).toEqual([
    'BindingConditionsPending: waiting for binding conditions for device on node a',
  ]);
  const report = async (type: string) => {
    const current = await cluster.get(resourceclaims, 'mine');
    const condition = {
      type,
      status: 'True',
      reason: 'Said',
      message: 'so',
      lastTransitionTime: '2026-01-01T00:00:00Z',
    } as const;
    const device = { driver: DRIVER, pool: 'a', device: 'gpu-0', conditions: [condition] };
    await cluster.client
      .resource(resourceclaims)
      .updateStatus({ ...current, status: { ...current.status, devices: [device] } });
    await cluster.quiet();
  };
  await report('broken');
  expect(await cluster.events()).toContain(
    'FailedScheduling: running PreBind plugin "DynamicResources": claim mine binding failed: reason=Said, message="so"',
  );
  await cluster.advance(10_000);
  expect(await nodeOf('p')).toBeUndefined();
  expect((await cluster.events()).filter((text) => text.startsWith('FailedScheduling')).at(-1)).toContain(
    '2 resourceclaim not available on the node. deallocation of ResourceClaim completed',
  );
  await report('attached');
  await cluster.advance(10_000);
  expect(await nodeOf('p')).toBe('a');
});

test('allocates devices for extended resource requests', async () => {
  await deviceClass('fast', { extendedResourceName: 'example.com/gpu' });
  await slice('b', { name: 'gpu-0' }, { name: 'gpu-1' });
  const limits = { 'example.com/gpu': '1' };
  const greedy = { containers: [{ name: 'c', image: 'i', resources: { limits } }] };
  const { metadata } = await pod('p', greedy);
  expect(await nodeOf('p')).toBe('b');
  const [made] = await cluster.list(resourceclaims);
  expect(made).toMatchObject({
    metadata: {
      name: expect.stringMatching(/^p-extended-resources-.{5}$/),
      annotations: { 'resource.kubernetes.io/extended-resource-claim': 'true' },
      ownerReferences: [{ kind: 'Pod', name: 'p', uid: metadata.uid, controller: true }],
    },
    spec: {
      devices: { requests: [{ name: 'container-0-request-0', exactly: { deviceClassName: 'fast', count: 1 } }] },
    },
    status: { reservedFor: [{ resource: 'pods', name: 'p' }] },
  });
  expect((await cluster.get(pods, 'p')).status.extendedResourceClaimStatus).toEqual({
    resourceClaimName: made?.metadata.name,
    requestMappings: [{ containerName: 'c', resourceName: 'example.com/gpu', requestName: 'container-0-request-0' }],
  });
  await pod('q', greedy);
  await pod('r', greedy);
  expect(await nodeOf('r')).toBeUndefined();
  await cluster.finish('Succeeded', 'p');
  await cluster.advance(5_000);
  expect(await nodeOf('r')).toBe('b');
  expect(await cluster.list(resourceclaims)).toHaveLength(2);
});

test("prefers a node's own extended resource to devices", async () => {
  await deviceClass('fast', { extendedResourceName: 'example.com/gpu' });
  const body = { status: { allocatable: { 'example.com/gpu': '1' } } };
  await cluster.client.resource(nodes).patch('', 'a', { type: 'merge', body }, { subresource: 'status' });
  await cluster.quiet();
  await pod('p', { containers: [{ name: 'c', image: 'i', resources: { limits: { 'example.com/gpu': '1' } } }] });
  expect(await nodeOf('p')).toBe('a');
  expect(await cluster.list(resourceclaims)).toEqual([]);
});

test.each([0.2, 0.3, 0.4, 0.5, 0.6])(
  'no device is allocated twice or leaked despite failed writes (%d), lagging informers and restarts',
  async (failures) => {
    await slice('a', { name: 'gpu-0' }, { name: 'gpu-1' }, { name: 'gpu-2' });
    await slice('b', { name: 'gpu-0' }, { name: 'gpu-1' });
    await template();
    cluster.failures = failures;
    cluster.lag = { resourceclaims: 400, pods: 200, resourceslices: 100 };
    const check = async () => {
      const used = await inUse();
      expect(new Set(used).size, used.join()).toBe(used.length);
    };
    for (let i = 0; i < 12; i++) {
      await pod(`p-${i}`);
      await cluster.advance(700);
      await check();
      if (i % 5 === 4) await cluster.restart();
      if (i % 3 === 2) await cluster.finish('Succeeded', `p-${i - 1}`, `p-${i - 2}`);
    }
    cluster.failures = 0;
    for (let i = 0; i < 10; i++) {
      await cluster.advance(60_000);
      await check();
    }
    // Eight have finished, and the remaining four have one device each.
    const left = (await cluster.list(pods)).filter(({ status }) => status.phase !== 'Succeeded');
    expect(left.filter(({ spec }) => spec.nodeName)).toHaveLength(left.length);
    expect(await inUse()).toHaveLength(left.length);
  },
);

test('deleting a duplicate ResourceSlice requeues the pods that need its pool', async () => {
  const { spec } = await slice('a', { name: 'gpu-0' });
  await cluster.create(resourceslices, { metadata: { name: 'duplicate' }, spec });
  await claim('mine');
  await pod('p', withClaim('mine'));
  expect(await nodeOf('p')).toBeUndefined();
  await cluster.client.resource(resourceslices).delete('', 'duplicate');
  await cluster.advance(1000);
  expect(await nodeOf('p')).toBe('a');
});

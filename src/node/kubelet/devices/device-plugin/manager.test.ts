import { existsSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { devicesFixture, never } from '../../../../../test/support/devices-fixture.ts';
import { eventually } from '../../../../../test/support/eventually.ts';
import { TestDevicePlugin, type TestDevicePluginOptions } from './device-plugin.testing.ts';

const GPU = 'example.com/gpu';
let node: Awaited<ReturnType<typeof devicesFixture>>;
beforeEach(async () => {
  node = await devicesFixture();
});

function create(options: Partial<TestDevicePluginOptions> = {}) {
  const plugin = new TestDevicePlugin({ resource: GPU, ids: ['a', 'b', 'c'], ...options });
  onTestFinished(() => plugin.close());
  return plugin;
}

async function register(options: Partial<TestDevicePluginOptions> = {}) {
  const plugin = create(options);
  await plugin.register(node.rootDir);
  await eventually(async () =>
    expect(JSON.stringify(await node.podResources('GetAllocatableResources'))).toContain(options.resource ?? GPU),
  );
  return plugin;
}

const container = (name: string, count: number, resource = GPU) => ({
  name,
  resources: { limits: { [resource]: String(count) } },
});
const pod = (name: string, count = 1, resource = GPU) =>
  node.addPod(name, { containers: [container('main', count, resource)] });
const devicesOf = async (...args: Parameters<typeof node.run>) => (await node.run(...args))?.env.DEVICES;
const amounts = () => Object.values(node.devices.nodeResources()).map((list) => list[GPU]);

it('loads and writes nothing for a node without plugins', async () => {
  expect(await node.run(pod('p'))).toBeUndefined();
  expect(existsSync(join(node.rootDir, 'device-plugins.checkpoint'))).toBe(false);
});

it('gives each device to one pod at a time', async () => {
  await register();
  const [first, second, third] = [pod('first', 2), pod('second'), pod('third')];
  expect(await Promise.all([devicesOf(first), devicesOf(second)])).toEqual(['a,b', 'c']);
  await expect(node.run(third)).rejects.toThrow(`container main needs 1 of ${GPU}, and 0 are healthy and free`);
  expect(node.events).toEqual([expect.stringMatching(/^FailedAllocateDevices: /)]);
  await node.devices.release(first);
  expect(await devicesOf(third)).toBe('a');
});

it('registers through the plugin watcher too', async () => {
  const plugin = create();
  await plugin.listen(join(node.rootDir, 'plugins_registry', 'gpu.sock'));
  await eventually(() => expect(amounts()).toEqual(['3', '3']));
  plugin.close();
  await eventually(() => expect(amounts()).toEqual(['3', '0']));
});

it.each([
  [{ version: 'v1alpha' }, 'version "v1alpha" is not supported; use v1beta1'],
  [{ resourceName: 'cpu' }, 'the resource name "cpu" is invalid'],
  [{ resourceName: 'kubernetes.io/gpu' }, 'is invalid; use the form vendor.example/name'],
  [{ endpoint: '../other.sock' }, 'name a socket in the device-plugins directory'],
  [{ endpoint: 'missing.sock' }, `GetDevicePluginOptions of device plugin ${GPU} failed`],
])('refuses a registration with %j', async (request, message) => {
  await expect(create().register(node.rootDir, request)).rejects.toThrow(message);
  expect(node.devices.nodeResources().capacity).toEqual({});
});

it('follows the preference, reuses the devices of init containers and calls PreStartContainer at each start', async () => {
  const plugin = await register({ preStart: true, prefer: (available) => ['unknown', ...available.toReversed()] });
  const sidecar = { ...container('sidecar', 1), restartPolicy: 'Always' };
  const p = node.addPod('p', { initContainers: [container('init', 2), sidecar], containers: [container('main', 2)] });
  await node.run(p);
  await node.run(p);
  const calls = ['Allocate c,b', 'Allocate c', 'Allocate b,a', 'PreStartContainer b,a', 'PreStartContainer b,a'];
  expect(plugin.calls).toEqual(calls);
});

it('leaves a resource to DRA if the scheduler did', async () => {
  const plugin = await register();
  const requestMappings = [{ containerName: 'main', resourceName: GPU, requestName: 'r' }];
  const status = { extendedResourceClaimStatus: { resourceClaimName: 'claim', requestMappings } };
  await expect(node.run(node.addPod('p', { containers: [container('main', 1)] }, status))).rejects.toThrow('"claim"');
  expect(plugin.calls).toEqual([]);
});

it('reports health to the node and the pod', async () => {
  const plugin = await register();
  const p = pod('p');
  await node.run(p);
  const health = (state: string) => [{ name: GPU, resources: [{ resourceID: 'a', health: state }] }];
  expect(node.health(p)).toEqual(health('Healthy'));
  for (const id of ['a', 'b']) plugin.setHealthy(id, false);
  await eventually(() => expect(amounts()).toEqual(['3', '1']));
  expect(node.health(p)).toEqual(health('Unhealthy'));
  expect(await devicesOf(pod('next'))).toBe('c');
  plugin.close();
  await eventually(() => expect(node.health(p)).toEqual(health('Unknown')));
  expect(amounts()).toEqual(['3', '0']);
  await node.clock.advance(300_000);
  expect(amounts()).toEqual(['0', '0']);
  await node.clock.advance(300_000);
  await expect(node.run(pod('late'))).rejects.toThrow('is not registered');
});

it('keeps allocations and capacity across a restart, and restarts containers without the plugin', async () => {
  await register();
  const p = pod('p', 2);
  await node.run(p);
  await node.restart();
  expect(existsSync(join(node.rootDir, 'device-plugins', 'example.com-gpu.sock'))).toBe(false);
  expect(await devicesOf(p)).toBe('a,b');
  expect(amounts()).toEqual(['3', '3']);
  await node.clock.advance(30_000);
  expect(amounts()).toEqual(['3', '0']);
  await register();
  expect(await devicesOf(pod('next'))).toBe('c');
});

it('after a reboot waits for the plugin, and allocates the same devices again', async () => {
  await register({ ids: ['b'] });
  const p = pod('p');
  await node.run(p);
  await node.reboot();
  await expect(node.run(p)).rejects.toThrow(`the device plugin for ${GPU} is not registered`);
  const plugin = await register();
  await node.run(p);
  expect(plugin.calls).toEqual(['Allocate b']);
});

it.each([
  ['corrupted', (file: string) => truncateSync(file, 40), 1],
  ['deleted', rmSync, 0],
])('restores allocations from the runtime if the checkpoint is %s', async (_, damage, events) => {
  await register();
  const p = pod('p', 2);
  await node.run(p);
  await node.restart(() => damage(join(node.rootDir, 'device-plugins.checkpoint')));
  await register();
  expect(node.events.filter((event) => event.startsWith('CheckpointCorrupted'))).toHaveLength(events);
  expect([await devicesOf(pod('next')), await devicesOf(p)]).toEqual(['c', 'a,b']);
});

it('advertises no zero for a resource that only the containers name, until its plugin is overdue', async () => {
  await register();
  await node.run(pod('p'));
  await node.restart(() => truncateSync(join(node.rootDir, 'device-plugins.checkpoint')));
  expect(amounts()).toEqual([undefined, undefined]);
  await node.restart();
  expect(amounts()).toEqual([undefined, undefined]);
  await expect(node.run(pod('next'))).rejects.toThrow(`the device plugin for ${GPU} is not registered`);
  await node.clock.advance(30_000);
  expect(amounts()).toEqual(['0', '0']);
});

it('starts no pod without its devices while plugins register after a corruption', async () => {
  await register();
  await node.restart(() => truncateSync(join(node.rootDir, 'device-plugins.checkpoint')));
  await expect(node.run(pod('p'))).rejects.toThrow(`waiting for a device plugin to register ${GPU}`);
});

it('names a hung plugin, serves other resources, and assigns nothing to a pod deleted meanwhile', async () => {
  const hang = Promise.withResolvers();
  const plugin = await register({ does: () => hang.promise });
  await register({ resource: 'example.com/nic' });
  const deleted = new AbortController();
  const prepared = node.devices.prepare(pod('p'), deleted.signal);
  await eventually(() => expect(plugin.calls).toEqual(['Allocate a']));
  await node.clock.advance(10_000);
  expect(node.events).toEqual([expect.stringContaining(`PluginNotResponding: Device plugin ${GPU} has not answered`)]);
  expect(await devicesOf(pod('other', 1, 'example.com/nic'))).toBe('a');
  deleted.abort(new Error('deleted'));
  await expect(prepared).rejects.toThrow('deleted');
  hang.resolve(undefined);
  expect(await node.devices.prepare(pod('all', 3), never)).toBeUndefined();
});

it('serves the pod resources API', async () => {
  const plugin = await register();
  await node.run(pod('p'));
  const device = (id: string, numa: string) => ({
    resourceName: GPU,
    deviceIds: [id],
    topology: { nodes: [{ id: numa }] },
  });
  const containers = [{ name: 'main', devices: [device('a', '0')], cpuIds: [], dynamicResources: [] }];
  const podResources = { name: 'p', namespace: 'default', containers };
  expect(await node.podResources('List')).toEqual({ podResources: [podResources] });
  expect(await node.podResources('Get', { podName: 'p', podNamespace: 'default' })).toEqual({ podResources });
  await expect(node.podResources('Get', { podName: 'p', podNamespace: 'x' })).rejects.toThrow('not found');
  plugin.setHealthy('c', false);
  const devices = [device('a', '0'), device('b', '1')];
  await eventually(async () =>
    expect(await node.podResources('GetAllocatableResources')).toEqual({ devices, cpuIds: [] }),
  );
});

it('injects no CDI device for a start that the deletion of the pod has abandoned', async () => {
  await register({ respond: () => ({ cdiDevices: [{ name: 'example.com/gpu=a' }] }) });
  const p = pod('p');
  expect((await node.run(p))?.cdiDevices).toEqual(['example.com/gpu=a']);
  const deletion = new AbortController();
  const edits = node.devices.containerEdits(p, 'main', deletion.signal);
  deletion.abort(new Error('the pod is being deleted'));
  await expect(edits).rejects.toThrow('the pod is being deleted');
});

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { TYPE } from '../../src/addons/dns/protocol/wire.ts';
import { ClusterZone } from '../../src/addons/dns/zone.ts';
import { serviceexports, serviceimports } from '../../src/addons/federation/api/services.ts';
import { setPaused } from '../../src/addons/federation/commands/pause.ts';
import { PROBE_PATIENCE_MS } from '../../src/addons/federation/services/routes.ts';
import { findCondition } from '../../src/kube/api/machinery/conditions.ts';
import { silent } from '../../src/lib/log.ts';
import {
  endpointslices,
  InformerFactory,
  namespaces,
  nodes,
  pods,
  realClock,
  services,
  startCluster,
  type TestCluster,
} from '../../src/testing/cluster/index.ts';
import { createPolicy, find, selectorFor, startMember, type TestMember } from '../support/federation.ts';

let hub: TestCluster;
let a: TestMember;
let b: TestMember;
beforeAll(async () => {
  hub = await startCluster({ addons: ['federation'], nodes: 0 });
  [a, b] = [await startMember(hub, 'a', { nodes: 0 }), await startMember(hub, 'b', { nodes: 0 })];
});
afterAll(async () => {
  for (const cluster of [hub, a, b]) await cluster.stop();
});

async function exportService({ client }: TestCluster, name: string, address: string, spec: object = {}) {
  await client
    .resource(services)
    .create('default', { metadata: { name }, spec: { ports: [{ name: 'http', port: 80 }], ...spec } });
  await client.resource(endpointslices).create('default', {
    metadata: { name, labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    endpoints: [{ addresses: [address], hostname: 'pod-0', nodeName: 'node' }],
    ports: [{ name: 'http', port: 8080 }],
  });
  await client.resource(serviceexports).create('default', { metadata: { name } });
}

/** "SOURCE ADDRESS PORTS" of each imported endpoint. */
async function imported({ client }: TestCluster, name: string) {
  const { items } = await client
    .resource(endpointslices)
    .list('default', { labelSelector: `multicluster.kubernetes.io/service-name=${name}` });
  return items
    .map(
      ({ metadata, endpoints, ports }) =>
        `${metadata.labels?.['multicluster.kubernetes.io/source-cluster']} ${endpoints?.[0]?.addresses} ${ports?.length ?? 0}`,
    )
    .sort();
}

const conditionOf = async (member: TestCluster, name: string, type: string) =>
  findCondition((await find(member, serviceexports, 'default', name))?.status?.conditions, type);

async function resolve({ client }: TestCluster, name: string) {
  const informers = new InformerFactory(client, { clock: realClock, log: silent });
  const sources = { services: informers.informer(services), slices: informers.informer(endpointslices) };
  const zone = new ClusterZone({
    ...sources,
    clusterDomain: 'clusterset.local',
    imports: true,
    ranges: [],
    serverIPs: [],
    random: () => 0,
  });
  informers.start();
  await informers.waitForSync();
  informers.stop();
  return zone
    .answer(`${name}.default.svc.clusterset.local`.split('.'), TYPE.A)
    ?.answers.map(({ data }) => 'address' in data && data.address);
}

test('a policy for a ServiceImport limits the members that get it', async () => {
  await exportService(a, 'limited', '10.1.0.9');
  const importers = () =>
    Promise.all([a, b].map(async (member) => Boolean(await find(member, serviceimports, 'default', 'limited'))));
  await expect.poll(importers).toEqual([true, true]);
  await createPolicy(hub.client, 'default', {
    resourceSelectors: [{ ...selectorFor(serviceimports), name: 'limited' }],
    placement: { clusterAffinity: { clusterNames: ['b'] } },
  });
  await expect.poll(importers).toEqual([false, true]);
  await a.client.resource(serviceexports).delete('default', 'limited');
  await expect.poll(importers).toEqual([false, false]);
});

test('imports a Service from both clusters under one address, until nobody exports it', async () => {
  expect(await resolve(b, 'web')).toBeUndefined();
  await exportService(a, 'web', '10.1.0.1');
  await exportService(b, 'web', '10.2.0.1');
  await expect.poll(() => imported(b, 'web')).toEqual(['a 10.1.0.1 1', 'b 10.2.0.1 1']);
  const ips = await resolve(b, 'web');
  expect(ips).toHaveLength(1);
  await expect
    .poll(() => find(b, serviceimports, 'default', 'web'))
    .toMatchObject({
      spec: { type: 'ClusterSetIP', ips, ports: [{ name: 'http', port: 80 }] },
      status: { clusters: [{ cluster: 'a' }, { cluster: 'b' }] },
    });
  await expect.poll(() => conditionOf(a, 'web', 'Conflict')).toMatchObject({ status: 'False' });

  await a.client.resource(serviceexports).delete('default', 'web');
  await expect.poll(() => imported(a, 'web')).toEqual(['b 10.2.0.1 1']);
  await b.client.resource(services).delete('default', 'web');
  await expect.poll(() => conditionOf(b, 'web', 'Valid')).toMatchObject({ status: 'False', reason: 'NoService' });
  await expect
    .poll(async () => [
      await find(a, serviceimports, 'default', 'web'),
      await imported(a, 'web'),
      await resolve(a, 'web'),
    ])
    .toEqual([undefined, [], undefined]);
});

test('names the pods of a headless Service by cluster, and lets the oldest export decide a conflict', async () => {
  await exportService(a, 'db', '10.1.0.2', { clusterIP: 'None', ipFamilyPolicy: 'SingleStack' });
  await exportService(b, 'db', '10.2.0.2', { ports: [{ name: 'http', port: 81 }] });
  await expect
    .poll(() => conditionOf(b, 'db', 'Conflict'))
    .toMatchObject({ status: 'True', reason: 'TypeConflict,PortConflict' });
  await expect.poll(() => imported(a, 'db')).toEqual(['a 10.1.0.2 1', 'b 10.2.0.2 0']);
  // The hub writes the import's Service independently of its EndpointSlices.
  await expect.poll(() => resolve(a, 'db')).toBeDefined();
  expect([await resolve(a, 'db'), await resolve(a, 'pod-0.b.db'), await resolve(a, 'pod-0.db')]).toEqual([
    ['10.1.0.2', '10.2.0.2'],
    ['10.2.0.2'],
    [],
  ]);
});

test('a paused member gets no new import, but the endpoints of those that it has', async () => {
  await exportService(a, 'known', '10.1.0.7');
  await expect.poll(() => resolve(b, 'known')).toHaveLength(1);
  await setPaused(hub.client, 'b', true);
  await exportService(a, 'held', '10.1.0.8');
  await expect.poll(() => imported(a, 'held')).toHaveLength(1);
  const body = { endpoints: [{ addresses: ['10.1.0.6'] }] };
  await a.client.resource(endpointslices).patch('default', 'known', { type: 'merge', body });
  await expect.poll(() => imported(b, 'known')).toEqual(['a 10.1.0.6 1']);
  expect([await find(b, serviceimports, 'default', 'held'), await imported(b, 'held')]).toEqual([undefined, []]);
  await setPaused(hub.client, 'b', false);
  await expect.poll(() => imported(b, 'held')).toEqual(['a 10.1.0.8 1']);
});

test('imports into a namespace once it exists, and creates none', async () => {
  await a.client.resource(namespaces).create('', { metadata: { name: 'shop' } });
  await a.client.resource(services).create('shop', { metadata: { name: 'cart' }, spec: { ports: [{ port: 80 }] } });
  await a.client.resource(serviceexports).create('shop', { metadata: { name: 'cart' } });
  await expect.poll(() => find(a, serviceimports, 'shop', 'cart')).toBeDefined();
  await b.client.resource(namespaces).create('', { metadata: { name: 'shop' } });
  await expect.poll(() => find(b, serviceimports, 'shop', 'cart')).toBeDefined();
});

test('does not import endpoints from an overlapping pod range, and says why', async () => {
  for (const { client } of [a, b])
    await client.resource(nodes).create('', {
      metadata: { name: 'node' },
      spec: { podCIDRs: ['10.244.0.0/24'] },
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    });
  await exportService(a, 'api', '10.244.0.5');
  await expect
    .poll(async () => (await conditionOf(a, 'api', 'Routable'))?.message)
    .toContain('the pod range 10.244.0.0/24 of a overlaps that of b');
  await expect.poll(async () => [await imported(a, 'api'), await imported(b, 'api')]).toEqual([['a 10.244.0.5 1'], []]);
});

test('reports an unreachable pod range once the probe has waited long enough, without any event', async () => {
  const c = await startMember(hub, 'c', { nodes: 0 });
  onTestFinished(() => c.stop());
  await c.client.resource(nodes).create('', {
    metadata: { name: 'node' },
    spec: { podCIDRs: ['10.245.0.0/24'] },
    status: {
      conditions: [{ type: 'Ready', status: 'True' }],
      nodeInfo: { containerRuntimeVersion: 'containerd://1.6.20' },
    },
  });
  await exportService(a, 'far', '10.244.0.6');
  const expectRoutable = (reason: string) =>
    expect
      .poll(() => find(c, serviceimports, 'default', 'far'))
      .toHaveProperty(
        'status.conditions',
        expect.arrayContaining([expect.objectContaining({ type: 'Routable', reason })]),
      );
  const probeOfA = async () =>
    (await c.client.resource(pods).list('')).items.find(({ metadata }) => metadata.name === 'route-to-a');
  await expect.poll(probeOfA).toBeDefined();
  await expectRoutable('Probing');

  const probe = await probeOfA();
  // Late enough for the events of this write to have passed.
  const startedAt = new Date(Date.now() - PROBE_PATIENCE_MS + 2000).toISOString();
  const container = { name: 'probe', started: false, state: { running: { startedAt } } };
  const body = { status: { containerStatuses: [container] } };
  await c.client
    .resource(pods)
    .patch(probe?.metadata.namespace ?? '', 'route-to-a', { type: 'merge', body }, { subresource: 'status' });
  await expectRoutable('PodRangeUnreachable');
});

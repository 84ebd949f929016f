/** What Kubernetes' conformance tests of Services and their endpoints ask of API and controllers, each under its name. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Endpoints, endpoints, pods, type Service, services } from '../../src/kube/api/core/v1.gen.ts';
import { type EndpointSlice, endpointslices } from '../../src/kube/api/discovery/v1.gen.ts';
import type { Draft } from '../../src/kube/api/machinery/resource.ts';
import { ipaddresses, servicecidrs } from '../../src/kube/api/networking/v1.gen.ts';
import type { TestCluster } from '../../src/testing/cluster/index.ts';
import { startBriskCluster } from '../support/brisk-clock.ts';
import { checkLifecycle, untilGone } from '../support/lifecycle.ts';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startBriskCluster({ nodes: 2 });
});
afterAll(() => cluster.stop());

const serve = (namespace: string, name: string, spec: Draft<Service['spec']>) =>
  cluster.client.resource(services).create(namespace, { metadata: { name }, spec });
const run = (namespace: string, name: string, ports: Record<string, number>, labels: Record<string, string> = {}) =>
  cluster.client.resource(pods).create(namespace, {
    metadata: { name, labels: { app: 'web', ...labels } },
    spec: {
      containers: [
        {
          name: 'c',
          image: 'i',
          ports: Object.entries(ports).map(([port, containerPort]) => ({ name: port, containerPort })),
        },
      ],
    },
  });
const remove = (namespace: string, name: string) =>
  cluster.client.resource(pods).delete(namespace, name, { gracePeriodSeconds: 0 });
const slicesOf = async (namespace: string, name: string): Promise<readonly EndpointSlice[]> =>
  (
    await cluster.client
      .resource(endpointslices)
      .list(namespace, { labelSelector: `kubernetes.io/service-name=${name}` })
  ).items;
/** "pod:port" of all that is ready, by slices and by Endpoints: both must say the same. */
const served = async (namespace: string, name: string): Promise<string[] | undefined> => {
  const slices = (await slicesOf(namespace, name)).flatMap(({ endpoints: all, ports }) =>
    (all ?? []).flatMap(({ conditions, targetRef }) =>
      conditions.ready ? (ports ?? []).map(({ port }) => `${targetRef?.name}:${port}`) : [],
    ),
  );
  const { subsets = [] } = await cluster.client.resource(endpoints).get(namespace, name);
  const legacy = subsets.flatMap(({ addresses = [], ports = [] }) =>
    addresses.flatMap(({ targetRef }) => ports.map(({ port }) => `${targetRef?.name}:${port}`)),
  );

  return slices.sort().join() === legacy.sort().join() ? slices : undefined;
};
const expectServed = (namespace: string, name: string, ...wanted: string[]) =>
  cluster.waitFor(
    async () => (await served(namespace, name).catch(() => undefined))?.join() === wanted.join() || undefined,
  );

test('EndpointSlice should create Endpoints and EndpointSlices for Pods matching a Service', async () => {
  const namespace = await cluster.createNamespace('slices');
  await run(namespace, 'pod1', { 'example-name': 3000 }, { one: 'yes' });
  await run(namespace, 'pod2', { 'example-name': 3001, other: 3002 });
  await serve(namespace, 'int-port', {
    selector: { one: 'yes' },
    ports: [{ name: 'example', port: 80, targetPort: 3000 }],
  });
  await serve(namespace, 'named-port', { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 'example-name' }] });
  await serve(namespace, 'no-match', {
    selector: { app: 'nobody' },
    ports: [{ port: 80, targetPort: 'example-name' }],
  });
  await expectServed(namespace, 'int-port', 'pod1:3000');
  await expectServed(namespace, 'named-port', 'pod1:3000', 'pod2:3001');
  await expectServed(namespace, 'no-match');
  const [slice] = await slicesOf(namespace, 'int-port');
  const pod = await cluster.client.resource(pods).get(namespace, 'pod1');
  expect(slice?.endpoints).toEqual([
    expect.objectContaining({
      addresses: [pod.status.podIP],
      nodeName: pod.spec.nodeName,
      targetRef: expect.objectContaining({ kind: 'Pod', name: 'pod1', uid: pod.metadata.uid }),
    }),
  ]);
});

test('EndpointSlice should create and delete EndpointSlices for a Service with a selector that matches no pods', async () => {
  const namespace = await cluster.createNamespace('slices');
  await serve(namespace, 'empty', { selector: { app: 'nobody' }, ports: [{ port: 80 }] });
  await cluster.waitFor(async () => (await slicesOf(namespace, 'empty')).length === 1 || undefined);
  expect((await slicesOf(namespace, 'empty'))[0]?.endpoints ?? []).toEqual([]);
  await cluster.client.resource(services).delete(namespace, 'empty');
  await cluster.waitFor(async () => (await slicesOf(namespace, 'empty')).length === 0 || undefined);
});

test('EndpointSlice should support creating EndpointSlice API operations', async () =>
  checkLifecycle(cluster, endpointslices, await cluster.createNamespace('slices'), (name) => ({
    metadata: { name },
    addressType: 'IPv4' as const,
    endpoints: [{ addresses: ['1.2.3.4', '5.6.7.8'] }],
    ports: [{ name: 'a', port: 80 }],
  })));

test('EndpointSliceMirroring should mirror a custom Endpoints resource through create update and delete', async () => {
  const namespace = await cluster.createNamespace('mirror');
  await serve(namespace, 'custom', { ports: [{ name: 'example', port: 80 }] });
  const keep = (ip: string, port: number): Draft<Endpoints> => ({
    metadata: { name: 'custom' },
    subsets: [{ ports: [{ name: 'example', port, protocol: 'TCP' }], addresses: [{ ip }] }],
  });
  const mirrored = async () =>
    (await slicesOf(namespace, 'custom')).flatMap(({ endpoints: all, ports }) =>
      (all ?? []).map(({ addresses }) => `${addresses}:${ports?.[0]?.port}`),
    );
  const api = cluster.client.resource(endpoints);
  await api.create(namespace, keep('10.1.2.3', 80));
  await cluster.waitFor(async () => (await mirrored()).join() === '10.1.2.3:80' || undefined);
  await api.patch(namespace, 'custom', { type: 'merge', body: keep('10.2.3.4', 9090) });
  await cluster.waitFor(async () => (await mirrored()).join() === '10.2.3.4:9090' || undefined);
  await api.delete(namespace, 'custom');
  await cluster.waitFor(async () => (await slicesOf(namespace, 'custom')).length === 0 || undefined);
});

test('Endpoints should test the lifecycle of an Endpoint', async () => {
  const namespace = await cluster.createNamespace('endpoints');
  await checkLifecycle(cluster, endpoints, namespace, (name) => ({
    metadata: { name, labels: { 'test-endpoint-static': 'true' } },
    subsets: [{ addresses: [{ ip: '10.0.0.24' }], ports: [{ name: 'http', port: 80, protocol: 'TCP' as const }] }],
  }));
  const api = cluster.client.resource(endpoints);
  await api.create(namespace, { metadata: { name: 'patched' } });
  const subsets = [{ addresses: [{ ip: '10.0.0.25' }], ports: [{ name: 'http-test', port: 8080, protocol: 'TCP' }] }];
  expect((await api.patch(namespace, 'patched', { type: 'strategic', body: { subsets } })).subsets).toEqual(subsets);
});

test('EndpointsController should create Endpoints for Pods matching a Service', async () => {
  const namespace = await cluster.createNamespace('endpoints');
  await serve(namespace, 'web', { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 'http' }] });
  await run(namespace, 'pod1', { http: 8080 });
  await expectServed(namespace, 'web', 'pod1:8080');
});

test('EndpointsController should create and delete Endpoints for a Service with a selector that matches no pods', async () => {
  const namespace = await cluster.createNamespace('endpoints');
  await serve(namespace, 'empty', { selector: { app: 'nobody' }, ports: [{ port: 80 }] });
  const made = await cluster.waitFor(() =>
    cluster.client
      .resource(endpoints)
      .get(namespace, 'empty')
      .catch(() => undefined),
  );
  expect(made.subsets ?? []).toEqual([]);
  await cluster.client.resource(services).delete(namespace, 'empty');
  await untilGone(cluster, endpoints, namespace, 'empty');
});

test('Service endpoints latency should not be very high', async () => {
  const namespace = await cluster.createNamespace('latency');
  await run(namespace, 'pod', { http: 80 });
  const times: number[] = [];
  for (let i = 0; i < 100; i++) {
    const start = performance.now();
    await serve(namespace, `latency-${i}`, { selector: { app: 'web' }, ports: [{ port: 80 }] });
    await expectServed(namespace, `latency-${i}`, 'pod:80');
    times.push(performance.now() - start);
  }
  times.sort((a, b) => a - b);
  expect(times[50]).toBeLessThan(20_000);
  expect(times[90]).toBeLessThan(50_000);
});

test('ServiceCIDR and IPAddress API should support IPAddress API operations', () =>
  checkLifecycle(cluster, ipaddresses, '', (name) => ({
    metadata: { name: `192.168.42.${1 + ['one', 'two', 'kept'].indexOf(name)}` },
    spec: { parentRef: { group: 'gateway.networking.k8s.io', resource: 'gateways', namespace: 'default', name: 'gw' } },
  })));

test('ServiceCIDR and IPAddress API should support ServiceCIDR API operations', async () => {
  const api = cluster.client.resource(servicecidrs);
  // What covers them lets them go at once when they are deleted, but for the grace period.
  await api.create('', { metadata: { name: 'one' }, spec: { cidrs: ['203.0.113.0/28'] } });
  const ready = await cluster.waitFor(async () => {
    const found = await api.get('', 'one');
    return found.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True')
      ? found
      : undefined;
  });
  const condition = {
    type: 'e2e',
    status: 'True',
    reason: 'E2E',
    message: 'm',
    lastTransitionTime: '2026-01-01T00:00:00Z',
  };
  const updated = await api.updateStatus({
    ...ready,
    status: { conditions: [...(ready.status.conditions ?? []), { ...condition, status: 'True' }] },
  });
  expect(updated.status.conditions).toHaveLength(2);
  const body = { metadata: { annotations: { patched: 'yes' } }, status: { conditions: [condition] } };
  const patched = await api.patch('', 'one', { type: 'merge', body }, { subresource: 'status' });
  expect(patched.status.conditions).toEqual([condition]);
  await api.deleteCollection('', { fieldSelector: 'metadata.name=one' });
  await cluster.waitFor(
    async () => ((await api.list('')).items.every(({ metadata }) => metadata.name !== 'one') ? true : undefined),
    20_000,
  );
});

test.each([
  ['ClusterIP', 'ExternalName'],
  ['ExternalName', 'ClusterIP'],
  ['ExternalName', 'NodePort'],
  ['NodePort', 'ExternalName'],
] as const)('Services should be able to change the type from %s to %s', async (from, to) => {
  const namespace = await cluster.createNamespace('types');
  const api = cluster.client.resource(services);
  const specOf = (type: typeof from | typeof to): Draft<Service['spec']> =>
    type === 'ExternalName'
      ? { type, externalName: 'foo.example.com' }
      : { type, ports: [{ port: 80, protocol: 'TCP' }] };
  const before = await serve(namespace, 'changing', specOf(from));
  const gone = to === 'ExternalName' ? { ports: null } : { externalName: null };
  const body = { spec: { ...gone, ...specOf(to) } };
  const { spec: after } = await api.patch(namespace, 'changing', { type: 'merge', body });
  const has = ({ clusterIP: ip, ports = [] }: Service['spec']) => [Boolean(ip), ports.some(({ nodePort }) => nodePort)];
  const wanted = { ClusterIP: [true, false], NodePort: [true, true], ExternalName: [false, false] };
  expect([has(before.spec), has(after)]).toEqual([wanted[from], wanted[to]]);
});

test('Services should complete a service status lifecycle', async () => {
  const namespace = await cluster.createNamespace('status');
  await serve(namespace, 'web', {
    type: 'LoadBalancer',
    ports: [{ name: 'http', port: 80, protocol: 'TCP' }],
    loadBalancerClass: 'example.com/internal-vip',
  });
  const api = cluster.client.resource(services);
  expect((await api.getSubresource<Service>(namespace, 'web', 'status')).status).toEqual({ loadBalancer: {} });
  const status = { loadBalancer: { ingress: [{ ip: '203.0.113.1', ipMode: 'VIP' }] } };
  const body = { metadata: { annotations: { patchedstatus: 'true' } }, status };
  const patched = await api.patch(namespace, 'web', { type: 'merge', body }, { subresource: 'status' });
  expect([patched.metadata.annotations?.patchedstatus, patched.status]).toEqual(['true', status]);
  const conditions = [
    {
      type: 'StatusUpdate',
      status: 'True' as const,
      reason: 'E2E',
      message: 'm',
      lastTransitionTime: '2026-01-01T00:00:00Z',
    },
  ];
  const updated = await api.updateStatus({ ...patched, status: { ...patched.status, conditions } });
  expect(updated.status).toEqual({ ...status, conditions });
  const labels = { 'test-service': 'patched' };
  expect(
    (await api.patch(namespace, 'web', { type: 'strategic', body: { metadata: { labels } } })).metadata.labels,
  ).toEqual(labels);
  await api.delete(namespace, 'web');
  await untilGone(cluster, services, namespace, 'web');
});

test('Services should delete a collection of services', async () => {
  const namespace = await cluster.createNamespace('collection');
  const api = cluster.client.resource(services);
  for (const [name, label] of [
    ['a', 'gone'],
    ['b', 'gone'],
    ['c', 'stays'],
  ] as const) {
    await api.create(namespace, { metadata: { name, labels: { e2e: label } }, spec: { ports: [{ port: 80 }] } });
  }
  expect((await api.list(namespace)).items).toHaveLength(3);
  await api.deleteCollection(namespace, { labelSelector: 'e2e=gone' });
  const left = await cluster.waitFor(async () => {
    const { items } = await api.list(namespace);
    return items.length === 1 ? items : undefined;
  });
  expect(left[0]?.metadata.name).toBe('c');
});

test('Services should serve a basic endpoint from pods', async () => {
  const namespace = await cluster.createNamespace('basic');
  await serve(namespace, 'web', { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 80 }] });
  await expectServed(namespace, 'web');
  await run(namespace, 'pod1', { http: 80 });
  await expectServed(namespace, 'web', 'pod1:80');
  await run(namespace, 'pod2', { http: 80 });
  await expectServed(namespace, 'web', 'pod1:80', 'pod2:80');
  await remove(namespace, 'pod1');
  await expectServed(namespace, 'web', 'pod2:80');
  await remove(namespace, 'pod2');
  await expectServed(namespace, 'web');
});

test('Services should serve multiport endpoints from pods', async () => {
  const namespace = await cluster.createNamespace('multiport');
  await serve(namespace, 'web', {
    selector: { app: 'web' },
    ports: [
      { name: 'portname1', port: 80, targetPort: 'svc1' },
      { name: 'portname2', port: 81, targetPort: 'svc2' },
    ],
  });
  await expectServed(namespace, 'web');
  await run(namespace, 'pod1', { svc1: 100 });
  await expectServed(namespace, 'web', 'pod1:100');
  await run(namespace, 'pod2', { svc2: 101 });
  await expectServed(namespace, 'web', 'pod1:100', 'pod2:101');
  await remove(namespace, 'pod1');
  await expectServed(namespace, 'web', 'pod2:101');
  await remove(namespace, 'pod2');
  await expectServed(namespace, 'web');
});

import { afterEach, beforeEach, expect, test } from 'vitest';
import { type CoreFixture, coreFixture } from '../../../test/support/core-fixture.ts';
import { endpoints, services } from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { InformerFactory } from '../../kube/client/informer.ts';
import { FakeClock, settle } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { ensureKubernetesService, startKubernetesServiceController } from './kubernetes-service.ts';

let servers: readonly string[];
const itself = { clusterIP: '10.96.0.1', servers: async () => servers.map((address) => ({ address, port: 6443 })) };
let f: CoreFixture;
let clock: FakeClock;
let informers: InformerFactory;
let controller: ReturnType<typeof startKubernetesServiceController>;
beforeEach(async () => {
  servers = ['192.0.2.1'];
  f = coreFixture();
  clock = new FakeClock();
  await ensureKubernetesService(f.client, itself);
  informers = new InformerFactory(f.client, { clock, log: silent });
  controller = startKubernetesServiceController({ ...itself, client: f.client, informers, clock, log: silent });
  informers.start();
  await informers.waitForSync();
  await settled();
});
afterEach(async () => {
  await controller.stop();
  informers.stop();
  await f[Symbol.asyncDispose]();
});

const settled = async () => {
  for (let i = 0; i < 5; i++) await settle();
};
const read = async () => {
  const service = await f.client.resource(services).get('default', 'kubernetes');
  const { subsets } = await f.client.resource(endpoints).get('default', 'kubernetes');
  const slice = await f.client.resource(endpointslices).get('default', 'kubernetes');
  return [
    `${service.spec.type} ${service.spec.clusterIP} ${service.spec.ports?.map(({ port, targetPort }) => `${port}:${targetPort}`)}`,
    subsets?.flatMap(({ addresses = [], ports = [] }) => addresses.map(({ ip }) => `${ip}:${ports[0]?.port}`)),
    slice.endpoints?.flatMap(({ addresses }) => addresses),
  ];
};
const well = ['ClusterIP 10.96.0.1 443:6443', ['192.0.2.1:6443'], ['192.0.2.1']];

test('a server with an external address tells agents its internal one', async () => {
  await ensureKubernetesService(f.client, { ...itself, hasExternalAddress: true });
  const { metadata } = await f.client.resource(endpointslices).get('default', 'kubernetes');
  expect(metadata.annotations).toEqual({ 'skiff.io/api-servers': 'https://192.0.2.1:6443' });
});

// Titles are those of Kubernetes' conformance tests.
test.each([
  'API Server should provide secure master service',
  'API Server should have Endpoints and EndpointSlices pointing to API Server',
])('%s', async () => {
  expect(await read()).toEqual(well);
});

test('Services should find a service from listing all namespaces', async () => {
  const { items } = await f.client.resource(services).list('');
  expect(items.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`)).toContain('default/kubernetes');
});

test('the endpoints follow API servers that join and leave', async () => {
  servers = ['192.0.2.1', '192.0.2.2'];
  controller.enqueue();
  await settled();
  expect(await read()).toEqual([well[0], ['192.0.2.1:6443', '192.0.2.2:6443'], servers]);
  servers = ['192.0.2.1'];
  controller.enqueue();
  await settled();
  expect(await read()).toEqual(well);
});

test('recreates the deleted Service, Endpoints and EndpointSlice', async () => {
  expect(await read()).toEqual(well);
  await f.client.resource(services).delete('default', 'kubernetes');
  await f.client.resource(endpoints).delete('default', 'kubernetes');
  await f.client.resource(endpointslices).delete('default', 'kubernetes');
  await settled();
  expect(await read()).toEqual(well);
});

test('reverts changes but keeps added labels', async () => {
  const damage = (body: object) => ['default', 'kubernetes', { type: 'merge', body }] as const;
  const ports = [{ name: 'x', port: 80 }];
  const metadata = { labels: { mine: 'yes' } };
  await f.client.resource(services).patch(...damage({ metadata, spec: { type: 'NodePort', ports } }));
  const subsets = [{ addresses: [{ ip: '192.0.2.99' }], ports: [{ port: 1 }] }];
  await f.client.resource(endpoints).patch(...damage({ subsets }));
  await f.client.resource(endpointslices).patch(...damage({ endpoints: [{ addresses: ['192.0.2.99'] }] }));
  await settled();
  expect(await read()).toEqual(well);
  const after = await f.client.resource(services).get('default', 'kubernetes');
  expect(after.metadata.labels?.mine).toBe('yes');
});

import { decode } from 'dns-packet';
import { beforeAll, expect, test } from 'vitest';
import { FakeCluster, makeService, makeSlice } from '../../../test/support/proxy-fixtures.ts';
import { type Service, services } from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { withAnnotations } from '../../kube/api/machinery/annotations.ts';
import { FakeClock, settle } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import type { DnsClient } from '../../node/dataplane/dns-clients.ts';
import { encodeQuery } from './protocol/wire.ts';
import { makeQuery, Resolver } from './resolver.ts';
import { ClusterZone } from './zone.ts';

const peer: DnsClient = { uid: 'u', namespace: 'default', labels: {}, addresses: ['10.244.0.99'], hasAllPorts: true };
const clients: Record<string, DnsClient | undefined> = {
  peer,
  'new api': { ...peer, labels: { app: 'api' } },
  'new replica': { ...peer, labels: { app: 'many' } },
  'other namespace': { ...peer, namespace: 'other', labels: { app: 'api' } },
  'other proxy': { ...peer, hasAllPorts: false },
  'plain pod': undefined,
};
let resolver: Resolver;

const headless = (name: string, annotations: Record<string, string>): Service =>
  withAnnotations(
    makeService(name, { clusterIP: 'None', selector: { app: name }, publishNotReadyAddresses: true }),
    annotations,
  );
const vip = (name: string, clusterIP: string): Service =>
  withAnnotations(makeService(`${name}--vip`, { clusterIP, selector: { app: name } }), {
    'skiff.dev/all-ports': 'true',
  });

beforeAll(async () => {
  const cluster = new FakeCluster(new FakeClock());
  cluster.put(
    services,
    headless('api', { 'skiff.dev/resolve-to': 'api--vip', 'skiff.dev/dns-aliases': 'my_api,api.example.com' }),
    vip('api', '10.96.0.50'),
    headless('stopped', { 'skiff.dev/resolve-to': 'stopped--vip' }),
    vip('stopped', '10.96.0.51'),
    headless('many', { 'skiff.dev/resolve-to': 'missing' }),
  );
  cluster.put(
    endpointslices,
    ...['api', 'api--vip'].map((name) => makeSlice(name, [{ ip: '10.244.0.5' }])),
    makeSlice('many', [{ ip: '10.244.0.6' }, { ip: '10.244.0.7' }]),
  );
  const { informers } = cluster;
  const zone = new ClusterZone({
    services: informers.informer(services),
    slices: informers.informer(endpointslices),
    clusterDomain: 'cluster.local',
    ranges: [],
    serverIPs: [],
    random: () => 0,
  });
  informers.start();
  await settle();
  resolver = new Resolver(zone, { resolve: () => Promise.reject(new Error('no upstream')) }, silent);
  resolver.clientAt = (source) => clients[source];
});

test.each([
  ['peer', 'api', '10.96.0.50'],
  ['peer', 'my_api', '10.96.0.50'],
  ['peer', 'api.example.com', '10.96.0.50'],
  ['peer', 'api.default.svc.cluster.local', '10.96.0.50'],
  ['peer', 'many', '10.244.0.6 10.244.0.7'],
  ['peer', 'stopped', 'NXDOMAIN'],
  ['peer', 'example.com', 'forwarded'],
  ['peer', 'example.api', 'forwarded'],
  ['new api', 'api', '10.244.0.99'],
  ['new replica', 'many', '10.244.0.6 10.244.0.7 10.244.0.99'],
  ['other namespace', 'api', 'forwarded'],
  ['other namespace', 'api.example.com', 'forwarded'],
  ['other namespace', 'api.default.svc.cluster.local', '10.96.0.50'],
  ['other proxy', 'api', '10.244.0.5'],
  ['plain pod', 'api', 'forwarded'],
  ['plain pod', 'api.default.svc.cluster.local', '10.244.0.5'],
])('for the client "%s", %s is %s', async (client, name, expected) => {
  const bytes = (await resolver.respond(encodeQuery(7, makeQuery(name.split('.'))), 'udp', client)) ?? Buffer.of();
  const addresses = (decode(bytes).answers ?? []).flatMap((one) =>
    one.type === 'A' && one.name === name ? one.data : [],
  );
  expect([addresses.join(' '), '', 'forwarded', 'NXDOMAIN'][bytes.readUInt16BE(2) & 15]).toBe(expected);
});

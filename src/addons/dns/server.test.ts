import { createSocket } from 'node:dgram';
import { connect } from 'node:net';
import { decode, encode, streamEncode } from 'dns-packet';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../../test/support/free-port.ts';
import { FakeCluster, makeService, makeSlice } from '../../../test/support/proxy-fixtures.ts';
import { services } from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { realClock } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { Registry } from '../../lib/metrics.ts';
import { exchangeTcp, exchangeUdp } from '../../node/dataplane/dns-exchange.ts';
import { listen } from '../../node/dataplane/dns-listener.ts';
import { type DnsServer, startDns } from './dns.ts';
import { Forwarder } from './forwarder.ts';
import { encodeQuery, parseQuery, readAnswer } from './protocol/wire.ts';
import { makeQuery, Resolver } from './resolver.ts';
import { emptyConfig, parseDnsConfig } from './rules/config.ts';
import { ClusterZone } from './zone.ts';

const cluster = new FakeCluster(realClock);
const NAME = 'web.default.svc.cluster.local';
/** A second server acts as the upstream, with one name in its own zone. */
const outside = new FakeCluster(realClock);
let world: DnsServer;
let server: DnsServer;

beforeAll(async () => {
  cluster.put(
    services,
    makeService('web', { clusterIP: '10.96.0.50' }),
    makeService('ext', {
      type: 'ExternalName',
      clusterIP: '',
      clusterIPs: [],
      externalName: 'web.default.svc.outside.test',
    }),
  );
  cluster.put(endpointslices, makeSlice('web', [{ ip: '10.244.0.9' }]));
  outside.put(
    services,
    makeService('web', { clusterIP: '198.51.100.9' }),
    makeService('many', { clusterIP: 'None', clusterIPs: [] }),
  );
  outside.put(
    endpointslices,
    makeSlice(
      'many',
      Array.from({ length: 250 }, (_, i) => ({ ip: `10.1.0.${i}` })),
    ),
  );
  const common = { clock: realClock, log: silent, bind: [{ address: '127.0.0.1', port: 0 }] };
  const starting = startDns({ ...common, informers: outside.informers, clusterDomain: 'outside.test', upstreams: [] });
  outside.informers.start();
  world = await starting;
  const own = startDns({
    ...common,
    informers: cluster.informers,
    clusterDomain: 'cluster.local',
    upstreams: world.addresses,
  });
  cluster.informers.start();
  server = await own;
});

afterAll(async () => {
  await server?.stop();
  await world?.stop();
  cluster.informers.stop();
  outside.informers.stop();
});

function at(): { address: string; port: number } {
  const [address] = server.addresses;
  if (!address) throw new Error('not listening');
  return address;
}

async function ask(name: string, exchange = exchangeUdp, id = 9) {
  const accept = (answer: Buffer) => (answer.readUInt16BE(0) === id ? answer : undefined);
  const bytes = await exchange(at(), encodeQuery(id, makeQuery(name.split('.'))), accept, AbortSignal.timeout(5000));
  return decode(bytes);
}

test('answers over UDP and TCP', async () => {
  for (const exchange of [exchangeUdp, exchangeTcp]) {
    const answer = await ask(NAME, exchange);
    expect(answer).toMatchObject({ flag_aa: true, flag_ra: true });
    expect(answer.answers?.[0]).toMatchObject({ type: 'A', data: '10.96.0.50' });
  }
});

test('forwards external names, over TCP for long responses', async () => {
  expect((await ask('web.default.svc.outside.test')).answers?.[0]).toMatchObject({ data: '198.51.100.9' });
  expect((await ask('many.default.svc.outside.test', exchangeTcp)).answers).toHaveLength(250);
  expect(await ask('many.default.svc.outside.test')).toMatchObject({ flag_tc: true, flag_aa: false });
});

test("resolves an ExternalName's target upstream", async () => {
  const { answers } = await ask('ext.default.svc.cluster.local');
  expect(answers?.map((answer) => answer.type)).toEqual(['CNAME', 'A']);
});

test('answers pipelined TCP queries that arrive in fragments', async () => {
  const { address, port } = at();
  const question = (id: number) =>
    streamEncode({
      type: 'query',
      id,
      flags: 0x100,
      questions: [{ type: 'A', name: id % 2 ? NAME : 'web.default.svc.outside.test' }],
    });
  const bytes = Buffer.concat(Array.from({ length: 100 }, (_, id) => question(id)));
  const socket = connect({ host: address, port });
  const seen = new Set<number>();
  let received = Buffer.alloc(0);
  await new Promise<void>((resolve, reject) => {
    socket.on('error', reject);
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      while (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0)) {
        const end = 2 + received.readUInt16BE(0);
        seen.add(decode(received.subarray(2, end)).id ?? -1);
        received = received.subarray(end);
      }
      if (seen.size === 100) resolve();
    });
    for (let i = 0; i < bytes.length; i += 37) socket.write(bytes.subarray(i, i + 37));
  });
  socket.destroy();
  expect(seen.size).toBe(100);
});

test('returns error codes for unsupported and malformed queries', async () => {
  const send = async (packet: Parameters<typeof encode>[0], patch?: (bytes: Buffer) => void) => {
    const bytes = encode(packet);
    patch?.(bytes);
    const answer = await exchangeUdp(at(), bytes, (reply) => reply, AbortSignal.timeout(5000));
    return answer.readUInt16BE(2) & 15;
  };
  const base = { type: 'query', id: 1, flags: 0x100 } as const;
  expect(await send({ ...base, questions: [{ type: 'A', name: NAME, class: 'CH' }] })).toBe(5);
  expect(await send({ ...base, questions: [{ type: 'AXFR', name: 'cluster.local' }] })).toBe(4);
  // The encoder lacks ANY, so overwrite the type, which precedes the class at the end.
  const any = (bytes: Buffer) => void bytes.writeUInt16BE(255, bytes.length - 4);
  expect(await send({ ...base, questions: [{ type: 'A', name: NAME }] }, any)).toBe(4);
  expect(await send({ ...base, questions: [] })).toBe(1);
  const twice = { type: 'A', name: NAME } as const;
  expect(await send({ ...base, questions: [twice, twice] })).toBe(1);
  const status = (bytes: Buffer) => void bytes.writeUInt16BE(0x1000, 2);
  expect(await send({ ...base, questions: [twice] }, status)).toBe(4);
});

test('never throws on arbitrary input, and never replies to a response', async () => {
  const forwarder = new Forwarder({ upstreams: [], clock: realClock, log: silent, random: () => 0 });
  const informers = cluster.informers;
  const zone = new ClusterZone({
    services: informers.informer(services),
    slices: informers.informer(endpointslices),
    clusterDomain: 'cluster.local',
    ranges: [],
    serverIPs: [],
    random: () => 0,
  });
  const resolver = new Resolver(zone, forwarder, silent);
  const proper = encodeQuery(3, makeQuery(NAME.split('.')));
  const damaged = fc
    .array(fc.tuple(fc.nat(proper.length - 1), fc.nat(255)), { minLength: 1, maxLength: 6 })
    .map((changes) => {
      const copy = Buffer.from(proper);
      for (const [where, value] of changes) copy[where] = value;
      return copy;
    });
  const noise = fc.uint8Array({ maxLength: 600 }).map((bytes) => Buffer.from(bytes));
  const cut = fc.nat(proper.length).map((length) => proper.subarray(0, length));
  await fc.assert(
    fc.asyncProperty(fc.oneof(damaged, noise, cut), fc.constantFrom('udp', 'tcp'), async (message, transport) => {
      const answer = await resolver.respond(message, transport);
      if (message.length >= 12 && (message[2] ?? 0) & 0x80) expect(answer).toBeUndefined();
      if (!answer) return;
      expect(answer.readUInt16BE(2) & 0x8000).toBe(0x8000);
      if (transport === 'udp') expect(answer.length).toBeLessThanOrEqual(1232);
    }),
    { numRuns: 5000 },
  );
  fc.assert(
    fc.property(noise, (message) => {
      readAnswer(message, 1, Buffer.from([0, 0, 1, 0, 1]));
      parseQuery(message);
    }),
    { numRuns: 3000 },
  );
  zone.close();
});

test('detects a forwarding loop', async () => {
  const looping = new FakeCluster(realClock);
  const port = await freePort();
  const errors: unknown[] = [];
  const log = silent.child({}, { level: 'error' });
  log.error = (object: unknown) => void errors.push(object);
  // An intermediate forwarder, like a host resolver that points back at the cluster.
  const between = createSocket('udp4');
  const back = createSocket('udp4');
  between.on('message', (message) => back.send(message, port, '127.0.0.1'));
  await new Promise<void>((resolve) => between.bind(0, '127.0.0.1', resolve));
  const starting = startDns({
    informers: looping.informers,
    clusterDomain: 'cluster.local',
    bind: [{ address: '127.0.0.1', port }],
    upstreams: [{ address: '127.0.0.1', port: between.address().port }],
    clock: realClock,
    log,
  });
  looping.informers.start();
  const dns = await starting;
  const answered = new Promise<void>((resolve) => back.once('message', () => resolve()));
  await answered;
  expect(errors).toHaveLength(1);
  const reply = await exchangeUdp(
    { address: '127.0.0.1', port },
    encodeQuery(1, makeQuery(['a', 'test'])),
    (bytes) => bytes,
    AbortSignal.timeout(5000),
  );
  expect(reply.readUInt16BE(2) & 15).toBe(2);
  await dns.stop();
  looping.informers.stop();
  between.close();
  back.close();
});

test('rejects an address in use', async () => {
  const { address, port } = at();
  const resolver = new Resolver(
    new ClusterZone({
      services: cluster.informers.informer(services),
      slices: cluster.informers.informer(endpointslices),
      clusterDomain: 'x',
      ranges: [],
      serverIPs: [],
      random: () => 0,
    }),
    new Forwarder({ upstreams: [], clock: realClock, log: silent, random: () => 0 }),
    silent,
  );
  await expect(listen(resolver, address, port, silent)).rejects.toThrow('EADDRINUSE');
});

test('limits TCP connections per client address', async () => {
  const open = () => connect({ host: '127.0.0.1', port: at().port }).on('error', () => {});
  const held = Array.from({ length: 32 }, open);
  await Promise.all(held.map((socket) => new Promise((resolve) => socket.once('connect', resolve))));
  await new Promise((resolve) => open().once('close', resolve));
  for (const socket of held) socket.destroy();
  await expect
    .poll(() =>
      exchangeTcp(
        at(),
        encodeQuery(1, makeQuery(NAME.split('.'))),
        (answer) => answer.length > 0 || undefined,
        AbortSignal.timeout(5000),
      ).catch(() => false),
    )
    .toBe(true);
});

test('stub domains, upstreams and static hosts follow the configuration, and responses are counted', async () => {
  const metrics = new Registry();
  const common = { clock: realClock, log: silent, bind: [{ address: '127.0.0.1', port: 0 }], upstreams: [] };
  const own = await startDns({ ...common, informers: cluster.informers, clusterDomain: 'cluster.local', metrics });
  const [local, remote] = [own, world].map(({ addresses }) => addresses[0]);
  const lookUp = async (name: string, type = 1) => {
    const query = encodeQuery(1, makeQuery(name.split('.'), type));
    const bytes = await exchangeUdp(local ?? at(), query, (answer) => answer, AbortSignal.timeout(5000));
    const { answers = [], flags = 0 } = decode(bytes);
    return flags & 15 ? flags & 15 : answers.map((answer) => 'data' in answer && answer.data);
  };
  const configure = (data: Record<string, string>) => own.configure(parseDnsConfig(data, 'cluster.local').config);
  const [name, SERVFAIL] = ['web.default.svc.outside.test', 2];
  try {
    expect(await lookUp(name)).toBe(SERVFAIL);
    configure({ stubDomains: `{svc.outside.test: ["127.0.0.1:${remote?.port}"], test: ["127.0.0.1:${local?.port}"]}` });
    expect(await lookUp(name)).toEqual(['198.51.100.9']);
    expect(await lookUp('other.outside.test')).toBe(SERVFAIL);
    own.configure(emptyConfig);
    expect(await lookUp(name)).toBe(SERVFAIL);
    configure({ upstreamNameservers: `["127.0.0.1:${remote?.port}"]` });
    expect(await lookUp(name)).toEqual(['198.51.100.9']);

    configure({ hosts: `192.0.2.7 ${name} nas.lan` });
    expect(await lookUp('NAS.lan')).toEqual(['192.0.2.7']);
    expect(await lookUp('nas.lan', 28)).toEqual([]);
    expect(await lookUp('7.2.0.192.in-addr.arpa', 12)).toEqual([name]);
    expect(await lookUp('ext.default.svc.cluster.local')).toEqual([name, '192.0.2.7']);
    const lines: string[] = [];
    metrics.render(lines);
    expect(lines).toContain('skiff_dns_responses_total{source="forward",rcode="SERVFAIL"} 3');
    expect(lines).toContain('skiff_dns_responses_total{source="local",rcode="NOERROR"} 4');
  } finally {
    await own.stop();
  }
});

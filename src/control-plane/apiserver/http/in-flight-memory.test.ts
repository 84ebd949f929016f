import { once } from 'node:events';
import type { ClientHttp2Stream } from 'node:http2';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { realClock } from '../../../lib/async/clock.ts';
import { MemoryBudget } from '../../../lib/memory/memory-budget.ts';
import { Fairness } from '../flowcontrol/fairness.ts';
import { CONNECTION_BYTES } from '../in-flight/costs.ts';
import { ask, json, TestServer, testCertificate } from './server.testing.ts';
import type { HttpServerOptions } from './server.ts';

const MIB = 2 ** 20;
const path = '/api/v1/namespaces/ns/configmaps';
const as = (authorization: string) => ({ authorization, 'content-type': 'application/json' });
const jane = { name: 'user jane', isPrivileged: false };
const configMap = (name: string, bytes: number) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'ns' },
  data: { a: 'x'.repeat(bytes) },
});

/** Users share 6 MiB. */
async function start(options: Partial<HttpServerOptions> = {}) {
  const memory = new MemoryBudget({ bufferBytes: 8 * MIB, workBytes: 8 * MIB }, realClock);
  const server = await TestServer.start({
    memory,
    authenticate: ({ headers }) => ({
      name: String(headers.authorization),
      groups: [String(headers.authorization), 'system:authenticated'],
    }),
    ...options,
  });
  onTestFinished(() => server.stop());
  async function raw(text: string) {
    const socket = connect({ port: server.port, host: '127.0.0.1', ca: testCertificate().cert }).on('error', () => {});
    onTestFinished(() => void socket.destroy());
    await once(socket, 'secureConnect');
    socket.write(text);
    return socket;
  }
  const create = (user: string, bytes: number) =>
    server.http1('POST', path, as(user), JSON.stringify(configMap('new', bytes)));
  return { memory, server, raw, create };
}

const upload = (bytes: number) =>
  `POST ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: jane\r\nContent-Type: application/json\r\nContent-Length: ${bytes}\r\n\r\n{`;

function statusesOf(streams: readonly ClientHttp2Stream[]): number[] {
  const statuses: number[] = [];
  for (const stream of streams)
    stream.on('error', () => {}).on('response', (head) => statuses.push(head[':status'] ?? 0));
  return statuses;
}

test("unfinished uploads give way to another user's, and their client is told why", async () => {
  const { memory, raw, create } = await start();
  const first = await raw(upload(2.5 * MIB));
  await expect.poll(() => memory.bytesOf(jane)).toBeGreaterThan(2 * MIB);
  await raw(upload(2.5 * MIB));
  await expect.poll(() => memory.bytesOf(jane)).toBeGreaterThan(5 * MIB);
  const refused = await create('jane', 2 * MIB + 1000);
  expect([refused.status, refused.headers['retry-after']]).toEqual([429, '1']);
  expect(json(refused).message).toContain("the requests of user jane exceed their share of the server's memory");
  expect((await create('joe', 2 * MIB)).status).toBe(201);
  expect(String((await once(first, 'data'))[0])).toMatch(/^HTTP\/1.1 429 /);
});

test("on a large server, one user's uploads stop at their own limit", async () => {
  const memory = new MemoryBudget({ bufferBytes: 1024 * MIB, workBytes: 1024 * MIB }, realClock);
  const { raw, create } = await start({ memory });
  for (let i = 0; i < 32; i++) await raw(upload(3 * MIB));
  await expect.poll(() => memory.bytesOf(jane)).toBeGreaterThan(99 * MIB);
  const statuses = [await create('jane', MIB), await create('jane', 1), await create('joe', MIB)];
  expect(statuses.map(({ status }) => status)).toEqual([429, 201, 201]);
});

test('an upload that was refused is not executed when its rest arrives', async () => {
  const { memory, server, raw, create } = await start();
  const body = JSON.stringify(configMap('late', 2.9e6));
  const sockets = [await raw(upload(body.length)), await raw(upload(body.length))];
  await expect.poll(() => memory.bytesOf(jane)).toBeGreaterThan(5 * MIB);
  await create('joe', 2 * MIB);
  const answers = sockets.map(async (socket) => {
    socket.write(body.slice(1));
    return String((await once(socket, 'data'))[0]).slice(9, 12);
  });
  expect((await Promise.all(answers)).sort()).toEqual(['201', '429']);
  expect(server.core.calls.filter(({ method }) => method === 'create')).toHaveLength(2);
});

test('HTTP/2 uploads without a length are refused early, and all is returned with the connection', async () => {
  const { memory, server } = await start();
  const session = server.session();
  const streams = Array.from({ length: 8 }, () => session.request({ ':method': 'POST', ':path': path, ...as('jane') }));
  const statuses = statusesOf(streams);
  for (const stream of streams) stream.write(Buffer.alloc(MIB / 2, ' '));
  await expect.poll(() => statuses.length).toBeGreaterThanOrEqual(5);
  expect(new Set(statuses)).toEqual(new Set([429]));
  session.destroy();
  await expect.poll(() => memory.bufferedBytes).toBe(0);
});

test('unread responses count once for each object, and further ones are refused', async () => {
  const { memory, server } = await start();
  for (let i = 0; i < 10; i++) server.core.put('configmaps', configMap(`n${i}`, MIB));
  const session = server.session({ initialWindowSize: 1024 });
  const get = (i: number) => session.request({ ':path': `${path}/n${i}`, ...as('jane') });
  const same = statusesOf(Array.from({ length: 20 }, () => get(0)));
  await expect.poll(() => same).toEqual(Array(20).fill(200));
  expect(memory.bytesOf(jane)).toBeLessThan(2 * MIB);
  const others = statusesOf(Array.from({ length: 9 }, (_, i) => get(i + 1)));
  await expect.poll(() => others).toEqual([200, 200, 200, 200, 429, 429, 429, 429, 429]);
  expect((await server.http2('GET', `${path}/n9`, as('joe'))).body.length).toBeGreaterThan(MIB);
});

test("a user's idle watches end cleanly to make room for another user", async () => {
  const { memory, server, create } = await start();
  const streams = [server.session(), server.session()].flatMap((session) =>
    Array.from({ length: 230 }, () => session.request({ ':path': `${path}?watch=1`, ...as('jane') }).resume()),
  );
  const statuses = statusesOf(streams);
  await expect.poll(() => statuses.length).toBe(streams.length);
  const ended = Promise.race(streams.map((stream) => once(stream, 'close').then(() => stream.rstCode)));
  expect((await create('joe', 2 * MIB)).status).toBe(201);
  expect(await ended).toBe(0);
  expect(memory.bytesOf(jane)).toBeLessThan(4 * MIB);
  expect(server.core.watchers.size).toBeLessThan(streams.length);
});

test('connections with unfinished headers give way to new ones', async () => {
  const { memory, raw, create } = await start();
  const head = `GET / HTTP/1.1\r\nA: ${'x'.repeat(120_000)}`;
  const first = (await raw(head)).resume();
  for (let i = 0; i < 50; i++) await raw(head);
  await expect.poll(() => first.destroyed).toBe(true);
  expect(memory.bufferedBytes).toBeLessThanOrEqual(6 * MIB);
  expect((await create('joe', 1)).status).toBe(201);
});

test("a connection counts for its last user, and a node's not at all", async () => {
  const { memory, server } = await start();
  const session = server.session();
  await ask(session, 'GET', path, as('jane'));
  expect([memory.bytesOf(jane), memory.bufferedBytes]).toEqual([CONNECTION_BYTES, CONNECTION_BYTES]);
  await once(session.request({ ':path': `${path}?watch=1`, ...as('system:nodes') }), 'response');
  expect(memory.bufferedBytes).toBe(0);
});

test('pipelined requests are released with their connection', async () => {
  const { memory, server, raw } = await start();
  const socket = await raw(`GET ${path}?watch=1 HTTP/1.1\r\nHost: a\r\nAuthorization: jane\r\n\r\n`.repeat(5));
  await expect.poll(() => server.core.watchers.size).toBe(5);
  socket.destroy();
  await expect.poll(() => [memory.bufferedBytes, server.core.watchers.size]).toEqual([0, 0]);
});

test('unfinished uploads give up seats that another user needs', async () => {
  const fairness = new Fairness({ clock: realClock, seats: 2 });
  onTestFinished(() => fairness.close());
  const { raw, create } = await start({ fairness });
  const seats = () => fairness.levels.reduce((sum, { requests }) => sum + requests.seatsInUse, 0);
  for (let i = 0; i < 2; i++) await raw(upload(100));
  await expect.poll(seats).toBe(2);
  expect((await create('joe', 1)).status).toBe(429);
  await expect.poll(async () => (await create('joe', 1)).status).toBe(201);
});

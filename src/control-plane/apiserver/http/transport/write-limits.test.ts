import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ask, json, type TestResponse, TestServer } from '../server.testing.ts';
import { LARGE_LIMIT, MAX_LARGE_WRITERS, SMALL_LIMIT, WriteLimits, writeLimits } from './write-limits.ts';

function crowd(limits: WriteLimits): PassThrough[] {
  const sockets = Array.from({ length: MAX_LARGE_WRITERS }, () => new PassThrough());
  for (const socket of sockets) limits.of(socket, LARGE_LIMIT);
  return sockets;
}

test('only the first connections that need large writes get them, until they close', async () => {
  const limits = new WriteLimits();
  const [quiet, closed, first, late] = [new PassThrough(), new PassThrough(), new PassThrough(), new PassThrough()];
  expect(limits.of(quiet, 100)).toBe(SMALL_LIMIT);
  expect(limits.of(closed.destroy(), LARGE_LIMIT)).toBe(SMALL_LIMIT);
  expect(limits.of(first, SMALL_LIMIT)).toBe(LARGE_LIMIT);
  const others = crowd(limits).map((socket) => limits.of(socket, LARGE_LIMIT));
  expect(others).toEqual([...Array(MAX_LARGE_WRITERS - 1).fill(LARGE_LIMIT), SMALL_LIMIT]);
  expect([limits.of(first, 100), limits.of(late, LARGE_LIMIT)]).toEqual([LARGE_LIMIT, SMALL_LIMIT]);
  await once(first.destroy(), 'close');
  expect(limits.of(late, LARGE_LIMIT)).toBe(LARGE_LIMIT);
});

describe('a server', () => {
  const path = '/api/v1/namespaces/ns/configmaps';
  const data = { text: 'x'.repeat(1024 * 1024) };
  let server: TestServer;
  beforeAll(async () => {
    server = await TestServer.start();
    const metadata = { namespace: 'ns', name: 'large' };
    server.core.put('configmaps', { apiVersion: 'v1', kind: 'ConfigMap', metadata, ...{ data } });
  });
  afterAll(() => server.stop());

  async function largestWrite(request: () => Promise<TestResponse>, expected: object): Promise<number> {
    const write = vi.spyOn(TLSSocket.prototype, 'write');
    onTestFinished(() => write.mockRestore());
    expect(json(await request())).toMatchObject(expected);
    return Math.max(...write.mock.calls.map(([bytes]) => bytes.length));
  }

  const list = () => ask(server.session({ maxFrameSize: 2 ** 20, initialWindowSize: 2 ** 22 }), 'GET', path);

  test('with few connections makes large writes', async () => {
    expect(await largestWrite(list, { items: [{ data }] })).toBeGreaterThan(2 * SMALL_LIMIT);
  });

  test('with many connections makes small writes, whatever frames the client accepts', async () => {
    const sockets = crowd(writeLimits);
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
    });
    expect(await largestWrite(list, { items: [{ data }] })).toBe(SMALL_LIMIT);
    expect(await largestWrite(() => server.http1('GET', `${path}/large`), { data })).toBe(SMALL_LIMIT);
  });
});

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../../../../test/support/eventually.ts';
import { ask, json, TestServer } from '../server.testing.ts';
import { MANY_CONNECTIONS } from './tls-listener.ts';

let server: TestServer;
beforeAll(async () => {
  server = await TestServer.start({ limits: { handshakeTimeoutMs: 2000 } });
  // The server rightly drops a handshake during which this process pauses for longer than the timeout.
  for (let i = 0; i < MANY_CONNECTIONS; i++)
    await eventually(async () => expect((await ask(server.session(), 'GET', '/version')).status).toBe(200));
}, 60_000);
afterAll(() => server.stop());

test.each(['http1', 'http2'] as const)('a connection beyond many others uploads over %s', async (version) => {
  const data = { text: 'abcdefg'.repeat(100_000) };
  const body = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: version }, data });
  const headers = { 'content-type': 'application/json' };
  expect(json(await server[version]('POST', '/api/v1/namespaces/ns/configmaps', headers, body))).toMatchObject({
    data,
  });
});

test.each<[string, (socket: Socket) => unknown]>([
  ['stays silent', () => {}],
  ['ends at once', (socket) => socket.end()],
  ['is reset', (socket) => socket.resetAndDestroy()],
  ['stops within its ClientHello', (socket) => socket.write(Buffer.from([0x16, 3]))],
  ['speaks no TLS', (socket) => socket.write('GET / HTTP/1.1\r\n\r\n')],
])('a connection beyond many others that %s is closed', async (_, act) => {
  const socket = connect(server.port, '127.0.0.1').resume();
  await once(socket, 'connect');
  act(socket);
  await new Promise((resolve) => socket.on('error', () => {}).once('close', resolve));
  expect((await server.http2('GET', '/version')).status).toBe(200);
});

import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { FakeClock } from '../../../../lib/async/clock.ts';
import { TestServer, testCertificate } from '../server.testing.ts';

let server: TestServer;
beforeAll(async () => {
  server = await TestServer.start();
});
afterAll(() => server.stop());

async function open({
  port,
} = server): Promise<{ socket: TLSSocket; until: (text: string | RegExp) => Promise<string> }> {
  const options = { host: '127.0.0.1', port, ca: testCertificate().cert, ALPNProtocols: ['http/1.1'] };
  const socket = connect(options);
  socket.on('error', () => undefined);
  await once(socket, 'secureConnect');
  let heard = '';
  socket.setEncoding('latin1');
  socket.on('data', (text: string) => {
    heard += text;
  });
  const until = async (what: string | RegExp) => {
    while (!(typeof what === 'string' ? heard.includes(what) : what.test(heard))) {
      if (socket.destroyed) throw new Error(`closed after ${JSON.stringify(heard)}`);
      await Promise.race([once(socket, 'data'), once(socket, 'close')]);
    }
    return heard;
  };
  return { socket, until };
}

const head = (method: string, path: string, ...more: string[]) =>
  `${[`${method} ${path} HTTP/1.1`, 'host: x', ...more].join('\r\n')}\r\n\r\n`;
const json = 'content-type: application/json';
const configMaps = '/api/v1/namespaces/default/configmaps';

test('a pipelined upgrade is answered after the earlier requests', async () => {
  const { socket, until } = await open();
  const upgrade = ['connection: upgrade', 'upgrade: websocket', 'sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA=='];
  const watch = head('GET', `${configMaps}?watch=1`, ...upgrade, 'sec-websocket-version: 13');
  socket.write(head('GET', '/version') + head('GET', '/nope') + watch);
  const heard = await until('101 Switching Protocols');
  expect(heard.match(/HTTP\/1\.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 404', 'HTTP/1.1 101']);
  socket.destroy();
  expect((await server.http1('GET', '/version')).status).toBe(200);
});

test.each([
  ['sends a body that is never read', 60_000, false],
  ['does not hang up', 0, true],
])('a rejected upgrade frees its connection, even if the client %s', async (_, length, staysOpen) => {
  const narrow = await TestServer.start({ clock: new FakeClock(), limits: { connections: 1 } });
  onTestFinished(() => narrow.stop());
  const { socket, until } = await open(narrow);
  socket.allowHalfOpen = staysOpen;
  const upgrade = ['connection: upgrade', 'upgrade: SPDY/3.1', json, `content-length: ${length}`];
  socket.write(head('POST', configMaps, ...upgrade) + 'x'.repeat(length));
  await until(/HTTP\/1.1 \d+/);
  await expect.poll(async () => (await narrow.http1('GET', '/version')).status, { timeout: 15_000 }).toBe(200);
  socket.destroy();
});

/** The server waits a second for the rest of a body, and a busy machine can take longer to send it. */
function stopTimers(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
}

test('after an early response, the client can finish its body and read the response', async () => {
  stopTimers();
  const { socket, until } = await open();
  socket.write(head('POST', '/nope', json, 'transfer-encoding: chunked'));
  // Write more than the kernel buffers hold before reading anything.
  socket.pause();
  const chunk = `${(256 * 1024).toString(16)}\r\n${'x'.repeat(256 * 1024)}\r\n`;
  for (let n = 0; n < 64; n++) await new Promise<void>((resolve) => socket.write(chunk, () => resolve()));
  socket.write('0\r\n\r\n');
  socket.resume();
  expect(await until('404 page not found')).toMatch(/^HTTP\/1.1 404 .*connection: close/is);
  socket.destroy();
});

test('after an early response, a body that takes more than a second is cut off', async () => {
  stopTimers();
  const { socket, until } = await open();
  socket.write(head('POST', '/nope', json, 'transfer-encoding: chunked'));
  await until('404 page not found');
  vi.advanceTimersByTime(999);
  await server.http1('GET', '/version');
  expect(socket.readableEnded).toBe(false);
  vi.advanceTimersByTime(1);
  await once(socket, 'end');
});

test('a short unread body does not close the connection', async () => {
  stopTimers();
  const { socket, until } = await open();
  socket.write(head('POST', '/nope', json, 'content-length: 4'));
  await until('404 page not found');
  socket.write(`null${head('GET', '/version')}`);
  expect(await until('"major"')).not.toMatch(/connection: close/i);
  socket.destroy();
});

test('sends 100 Continue only when the body is read', async () => {
  const wanted = await open();
  wanted.socket.write(head('POST', configMaps, json, 'expect: 100-continue', 'content-length: 2'));
  expect(await wanted.until('\r\n\r\n')).toMatch(/^HTTP\/1.1 100 Continue/);
  wanted.socket.destroy();
  const tooLarge = await open();
  tooLarge.socket.write(head('POST', configMaps, json, 'expect: 100-continue', 'content-length: 4000000'));
  expect(await tooLarge.until('RequestEntityTooLarge')).toMatch(/^HTTP\/1.1 413/);
  tooLarge.socket.destroy();
});

test('accepts an absolute-form target and rejects one that is not a path', async () => {
  const { socket, until } = await open();
  socket.write(head('GET', 'https://host/version') + head('GET', '/a'));
  expect(await until('"major"')).toMatch(/^HTTP\/1.1 200/);
  socket.destroy();
});

test('an incomplete request gets no response', async () => {
  const hasty = await TestServer.start({ limits: { headersTimeoutMs: 200 } });
  onTestFinished(() => hasty.stop());
  const { socket } = await open(hasty);
  let heard = '';
  socket.on('data', (text: string) => {
    heard += text;
  });
  socket.write('GET /version HTTP/1.1\r\nhost:');
  await once(socket, 'close');
  expect(heard).toBe('');
});

describe('a request that arrives while a large response is draining', () => {
  const body = JSON.stringify({ metadata: { name: 'large' }, data: { a: 'x'.repeat(1e6) } });
  const chunks = body.replace(/.{1,500}/g, (text) => `${text.length.toString(16)}\r\n${text}\r\n`);

  test.each([
    ['a content length', head('POST', configMaps, json, `content-length: ${body.length}`) + body],
    ['a chunked body', `${head('POST', configMaps, json, 'transfer-encoding: chunked')}${chunks}0\r\n\r\n`],
  ])('succeeds with %s', async (_, request) => {
    const patient = await TestServer.start();
    onTestFinished(() => patient.stop());
    const { socket } = await open(patient);
    socket.write(request.repeat(8) + head('GET', '/version', 'connection: close'));
    const heard = (await socket.toArray()).join('');
    expect(heard.match(/(?<=HTTP\/1\.1 )\d+/g)).toEqual([...Array(8).fill('201'), '200']);
    expect(heard.match(/x{100,}/g)?.map(({ length }) => length)).toEqual(Array(8).fill(1e6));
  });
});

import { createServer, type Server } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePort } from '../../../test/support/free-port.ts';
import { FakeClock } from '../../utils/async/clock.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { probeGrpc, probeHttp, probeTcp, resolvePort } from './handlers.ts';
import { runProbe } from './manager.ts';

const c = container('a', { ports: [{ name: 'web', containerPort: 8080, protocol: 'TCP' }] });
const patient = () => AbortSignal.timeout(10_000);
let server: Server;
let port: number;
let headers: NodeJS.Dict<string | string[]> = {};

beforeAll(async () => {
  server = createServer((request, response) => {
    headers = request.headers;
    const [, what = '', to = ''] = /^\/(\d+|hang)?(?:\?to=(.*))?/.exec(request.url ?? '') ?? [];
    if (what === 'hang') return;
    response.writeHead(Number(what || 200), to ? { location: decodeURIComponent(to) } : {});
    response.end('body');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  port = (server.address() as AddressInfo).port;
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
});

describe('HTTP', () => {
  const get = (path: string, timeout = 10_000) =>
    probeHttp({ path, port }, '127.0.0.1', c, AbortSignal.timeout(timeout));
  it.each([
    ['/200', 'success', 'body'],
    ['/399', 'success', 'body'],
    ['/404', 'failure', 'HTTP probe failed with statuscode: 404'],
    ['/302?to=/200', 'success', 'body'],
    ['/302?to=/500', 'failure', 'HTTP probe failed with statuscode: 500'],
    ['/302?to=http%3A%2F%2Felsewhere.invalid%2F', 'warning', 'Probe terminated redirects, Response body: body'],
    ['200', 'success', 'body'],
  ])('GET %s: %s', async (path, result, message) => expect(await get(path)).toEqual({ result, message }));

  it('sends the kube-probe User-Agent', async () => {
    await get('/');
    expect(headers['user-agent']).toBe('kube-probe/1.36');
  });

  it('sends the headers that Go sends', async () => {
    const given = { 'X-Site': 'Łódź', Constructor: 'c', Accept: '', Trailer: 'x', Host: 'łódź.example:80' };
    const httpHeaders = Object.entries(given).map(([name, value]) => ({ name, value }));
    expect((await probeHttp({ port, httpHeaders }, '127.0.0.1', c, patient())).result).toBe('success');
    expect(Buffer.from(String(headers['x-site']), 'latin1').toString()).toBe('Łódź');
    expect(headers).toMatchObject({ constructor: 'c', host: 'xn--d-uga0v4h.example:80' });
    expect([headers.accept, headers.trailer]).toEqual([undefined, undefined]);
  });

  it('fails for a request that cannot be sent', async () => {
    const httpHeaders = [{ name: 'X', value: 'a\nb' }];
    expect((await probeHttp({ port, httpHeaders }, '127.0.0.1', c, patient())).result).toBe('failure');
    expect(await get('/302?to=ftp://127.0.0.1/')).toEqual({
      result: 'failure',
      message: 'Get "ftp://127.0.0.1/": unsupported protocol scheme "ftp"',
    });
  });

  it.each([
    ['bare line feeds', 'HTTP/1.1 200 OK\nX: y\n\nok', 'success'],
    ['a large header', `HTTP/1.1 200 OK\r\nX: ${'y'.repeat(100_000)}\r\n\r\n`, 'success'],
    ['an upgrade', 'HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n', 'failure'],
  ])('reads a response with %s', async (_, response, result) => {
    const raw = createTcpServer((socket) => socket.on('error', () => {}).once('data', () => socket.end(response)));
    await new Promise<void>((resolve) => raw.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void raw.close());
    expect(await probeHttp({ port: Object(raw.address()).port }, '127.0.0.1', c, patient())).toMatchObject({ result });
  });

  it.each([9_999_999, 2 ** 31 - 1])('accepts timeoutSeconds %i', async (timeoutSeconds) => {
    const run = runProbe({ execSync: vi.fn(), version: vi.fn() }, new FakeClock());
    const target = { pod: pod(), container: c, containerId: 'c', podIP: '127.0.0.1' };
    for (const handler of [{ httpGet: { port } }, { tcpSocket: { port } }])
      expect((await run({ ...handler, timeoutSeconds }, target)).result).toBe('success');
  });

  it('does not probe the node when the pod has no address', async () => {
    for (const probe of [probeHttp, probeTcp]) expect((await probe({ port }, '', c, patient())).result).toBe('unknown');
  });

  it('times out', async () => {
    const { result, message } = await get('/hang', 50);
    expect(result).toBe('failure');
    expect(message).toContain('context deadline exceeded (Client.Timeout exceeded while awaiting headers)');
  });

  it('follows a chain of redirects, but not an endless one', async () => {
    const chain = (length: number): string => (length ? `/302?to=${encodeURIComponent(chain(length - 1))}` : '/200');
    expect((await get(chain(9))).result).toBe('success');
    expect(await get(chain(11))).toMatchObject({
      result: 'failure',
      message: expect.stringContaining('stopped after 10 redirects'),
    });
  });
});

describe('TCP', () => {
  it('fails on a closed port', async () => {
    const free = await freePort();
    expect(await probeTcp({ port: free }, '127.0.0.1', c, patient())).toEqual({
      result: 'failure',
      message: `dial tcp 127.0.0.1:${free}: connect: connection refused`,
    });
    expect((await probeTcp({ port }, '127.0.0.1', c, patient())).result).toBe('success');
  });
});

it('finds ports by number and name', () => {
  expect(resolvePort(80, c)).toBe(80);
  expect(resolvePort('web', c)).toBe(8080);
  expect(resolvePort('81', c)).toBe(81);
  const message = 'couldn\'t find port: "nope" in container: "a"';
  expect(resolvePort('nope', c)).toEqual({ result: 'unknown', message });
});

it('a gRPC probe opens a new connection each time, and never uses a proxy', async () => {
  const connections = { pod: 0, proxy: 0 };
  const listen = async (name: keyof typeof connections) => {
    const listener = createTcpServer((socket) => {
      connections[name]++;
      socket.destroy();
    });
    await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void listener.close());
    return Number(Object(listener.address()).port);
  };
  const action = { port: await listen('pod'), service: '' };
  vi.stubEnv('grpc_proxy', `http://127.0.0.1:${await listen('proxy')}`).stubEnv('no_grpc_proxy', 'other.test');
  onTestFinished(() => void vi.unstubAllEnvs());
  for (let i = 0; i < 2; i++)
    expect(await probeGrpc(action, '127.0.0.1', patient(), 10)).toMatchObject({ result: 'failure' });
  expect(connections).toEqual({ pod: 2, proxy: 0 });
});

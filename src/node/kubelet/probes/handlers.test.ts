import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createHttp2Server, createSecureServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePort } from '../../../../test/support/free-port.ts';
import { listenOnLoopback } from '../../../../test/support/test-relay.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { ensureCertificates } from '../../../machine/state/pki/certificates.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { probeGrpc, probeHttp, probeTcp } from './handlers.ts';
import { runProbe } from './manager.ts';
import { resolvePort } from './port.ts';

const c = container('a', { ports: [{ name: 'web', containerPort: 8080, protocol: 'TCP' }] });
const patient = () => AbortSignal.timeout(10_000);
const OK = 'HTTP/1.1 200 OK\r\n';
const CHUNKED = `${OK}Transfer-Encoding: chunked\r\n\r\n`;
let server: Server;
let port: number;
let rawHeaders: string[] = [];
let headers: NodeJS.Dict<string | string[]> = {};

beforeAll(async () => {
  server = createServer((request, response) => {
    ({ headers, rawHeaders } = request);
    const [, what = '', to = ''] = /^\/(\d+|hang|stream)?(?:\?to=(.*))?/.exec(request.url ?? '') ?? [];
    if (what === 'hang') return;
    if (what === 'stream') return void response.write('event');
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
    ['/399', 'warning', 'Probe terminated redirects, Response body: body'],
    ['/300?to=/500', 'warning', 'Probe terminated redirects, Response body: body'],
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
    expect(rawHeaders).toEqual(expect.arrayContaining(['Host', 'User-Agent', 'X-Site']));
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
    ['spaces before the status', 'HTTP/1.1   200 OK\r\n\r\n', 'success'],
    ['spaces in header names', `${OK}X-A : y\r\nX B: y\r\n z\r\n\r\n`, 'success'],
    ['a repeated length', `${OK}Content-Length: 2\r\nContent-Length: 2\r\n\r\nok`, 'success'],
    ['two lengths', `${OK}Content-Length: 2\r\nContent-Length: 3\r\n\r\nok`, 'failure'],
    ['bytes after the body', `${OK}Content-Length: 2\r\n\r\nok\nmore`, 'success'],
    ['a body after 204', 'HTTP/1.1 204 No Content\r\nContent-Length: 9\r\n\r\nok', 'success'],
    ['an interim response', `HTTP/1.1 103 Early Hints\r\n\r\n${OK}\r\n`, 'success'],
    ['chunks', `${CHUNKED}1;x\r\no\r\n1\r\nk\r\n0\r\n\r\n`, 'success'],
    ['a body beyond the limit', `${CHUNKED}fffff\r\n${'y'.repeat(20_000)}`, 'success'],
    ['a missing last chunk', `${CHUNKED}2\r\nok\r\n`, 'unknown'],
    ['a malformed chunk', `${CHUNKED}ok\r\n`, 'unknown'],
    ['a short body', 'HTTP/1.1 500 Error\r\nContent-Length: 5\r\n\r\nok', 'unknown'],
    ['no end of the headers', OK, 'failure'],
    ['a header without a colon', `${OK}hello\r\n\r\n`, 'failure'],
    ['another protocol', 'SSH-2.0-OpenSSH\r\n', 'failure'],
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

  it('counts a body that does not end as neither success nor failure', async () => {
    expect(await get('/stream', 300)).toMatchObject({
      result: 'unknown',
      message: expect.stringContaining('reading body'),
    });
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

it('an HTTPS probe speaks HTTP/1.1 or HTTP/2, and reports a server without TLS', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-probes-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const { serving } = ensureCertificates(dir, { hostnames: [], ips: [] });
  const httpHeaders = [
    { name: 'Host', value: 'shop.example' },
    { name: 'X-Key', value: 'k' },
  ];
  const ask = (to: number) => probeHttp({ port: to, scheme: 'HTTPS', httpHeaders }, '127.0.0.1', c, patient());
  const one = createHttpsServer(serving, ({ headers }, response) =>
    response.end(`1 ${headers.host} ${headers['x-key']}`),
  );
  const two = createSecureServer(serving, ({ authority, headers }, response) =>
    response.end(`2 ${authority} ${headers['x-key']}`),
  );
  onTestFinished(() => void [one.close(), two.close()]);
  expect(await ask(await listenOnLoopback(one))).toEqual({ result: 'success', message: '1 shop.example k' });
  expect(await ask(await listenOnLoopback(two))).toEqual({ result: 'success', message: '2 shop.example k' });
  expect((await ask(port)).message).toContain('http: server gave HTTP response to HTTPS client');
});

it('an HTTP probe speaks HTTP/2 without TLS only if it says so, also after a redirect', async () => {
  const two = createHttp2Server(({ url, scheme }, response) =>
    url === '/' ? response.writeHead(302, { location: '/next' }).end() : response.end(`${scheme} ${url}`),
  );
  onTestFinished(() => void two.close());
  const ask = (to: number, protocol: 'HTTP1' | 'HTTP2') =>
    probeHttp({ port: to, path: '/', protocol }, '127.0.0.1', c, patient());
  const h2c = await listenOnLoopback(two);
  expect(await ask(h2c, 'HTTP2')).toEqual({ result: 'success', message: 'http /next' });
  expect([(await ask(h2c, 'HTTP1')).result, (await ask(port, 'HTTP2')).result]).toEqual(['failure', 'failure']);
});

it('a gRPC probe with TLS accepts any certificate, and names no server', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-probes-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const health = createSecureServer(ensureCertificates(dir, { hostnames: [], ips: [] }).serving, (_, response) => {
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': '0' });
    response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
  });
  const names: unknown[] = [];
  health.on('secureConnection', ({ servername }) => names.push(servername));
  onTestFinished(() => void health.close());
  const action = { port: await listenOnLoopback(health), service: '' };
  expect((await probeGrpc({ ...action, mode: 'TLS' }, '127.0.0.1', patient(), 10)).result).toBe('success');
  expect(names).toEqual([false]);
  for (const mismatch of [action, { port, service: '', mode: 'TLS' } as const])
    expect((await probeGrpc(mismatch, '127.0.0.1', AbortSignal.timeout(300), 1)).result).toBe('failure');
});

it('a gRPC probe connects again within its timeout', async () => {
  const serving = Buffer.from([0, 0, 0, 0, 2, 8, 1]);
  const health = createHttp2Server((_, response) => {
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': '0' });
    response.end(serving);
  });
  let connections = 0;
  const listener = createTcpServer((socket) =>
    connections++ === 0 ? socket.destroy() : health.emit('connection', socket),
  );
  onTestFinished(() => void listener.close());
  const action = { port: await listenOnLoopback(listener), service: '' };
  expect(await probeGrpc(action, '127.0.0.1', patient(), 10)).toEqual({
    result: 'success',
    message: 'service healthy',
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
  let timeout = new AbortController();
  const listen = async (name: keyof typeof connections) => {
    const listener = createTcpServer((socket) => {
      connections[name]++;
      socket.destroy();
      timeout.abort();
    });
    await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void listener.close());
    return Number(Object(listener.address()).port);
  };
  const action = { port: await listen('pod'), service: '' };
  vi.stubEnv('grpc_proxy', `http://127.0.0.1:${await listen('proxy')}`).stubEnv('no_grpc_proxy', 'other.test');
  onTestFinished(() => void vi.unstubAllEnvs());
  for (let i = 0; i < 2; i++) {
    timeout = new AbortController();
    expect(await probeGrpc(action, '127.0.0.1', timeout.signal, 10)).toEqual({
      result: 'failure',
      message: expect.stringContaining('timeout: failed to connect service'),
    });
  }
  expect(connections).toEqual({ pod: 2, proxy: 0 });
});

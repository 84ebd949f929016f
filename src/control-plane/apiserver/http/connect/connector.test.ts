import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createHttpsServer, type Server } from 'node:https';
import { type AddressInfo, Socket } from 'node:net';
import { connect } from 'node:tls';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { storedPod } from '../../../../../test/support/pods.ts';
import { type ExecRequest, extendedCommand } from '../../../../kube/api/contracts/extended-exec.ts';
import type { Pod, Service } from '../../../../kube/api/core/v1.gen.ts';
import type { Endpoint, EndpointSlice } from '../../../../kube/api/discovery/v1.gen.ts';
import type { MemberPodsSlot } from '../../../../kube/component-base/member-pods.ts';
import type { Authorizer } from '../../interfaces/authorizer.ts';
import { everybody, json, TestServer, testCertificate } from '../server.testing.ts';
import { createConnector } from './connector.ts';
import { podUpstream, serviceUpstream, splitSchemeNamePort } from './proxy.ts';

let kubelet: Server;
let server: TestServer;
/** Requests that the kubelet received. */
let asked: IncomingMessage[];
let answer: (request: IncomingMessage) => { status: number; body: string | Buffer; headers?: Record<string, string> };
let authorizer: Authorizer;
const memberPods: MemberPodsSlot = {};

beforeEach(async () => {
  asked = [];
  authorizer = everybody;
  answer = () => ({ status: 200, body: 'line\n' });
  const tls = testCertificate();
  kubelet = createHttpsServer(tls, (request, response) => {
    asked.push(request);
    const { status, body, headers } = answer(request);
    response.writeHead(status, headers).end(body);
  });
  kubelet.on('upgrade', (request: IncomingMessage, socket, head: Buffer) => {
    asked.push(request);
    socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: SPDY/3.1\r\n\r\n');
    socket.write(head);
    socket.pipe(socket);
    socket.on('error', () => {});
  });
  await new Promise<void>((resolve) => kubelet.listen(0, '127.0.0.1', resolve));
  const { port } = kubelet.address() as AddressInfo;
  server = await TestServer.start({
    connector: {
      handles: (request) => connector().handles(request),
      serve: (request) => connector().serve(request),
    },
    memberPods,
    revocation: { onChange: () => {}, endsConnection: () => false, endsRequest: () => false },
    limits: { shutdownMs: 200 },
  });
  const connector = () =>
    createConnector({
      core: server.core,
      authorizer,
      nodes: { kubeletFor: () => ({ host: '127.0.0.1', port, tls: { ca: tls.cert } }) },
      memberPods,
      random: () => 0,
    });
  const metadata = {
    name: 'web.east',
    namespace: 'ns',
    uid: 'u',
    resourceVersion: '0',
    creationTimestamp: '2026-01-01T00:00:00Z',
  };
  const remote: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { nodeName: 'far', containers: [{ name: 'c', resources: {} }] },
    status: {},
  };
  const member = { host: '127.0.0.1', port, tls: { ca: tls.cert }, token: 'hub' };
  memberPods.current = {
    find: async (_, name) =>
      name === metadata.name ? { pod: remote, server: member, path: '/member/web' } : undefined,
    list: async () => [remote],
    workload: async () => undefined,
  };
  pod('one', ['c']);
  pod('two', ['a', 'b'], ['i']);
  pod('waiting', ['c'], [], '');
});

afterEach(async () => {
  await server.stop();
  kubelet.closeAllConnections();
  await new Promise((resolve) => kubelet.close(resolve));
});

function pod(name: string, containers: string[], init: string[] = [], nodeName = 'node'): void {
  const named = (names: string[]) => names.map((n) => ({ name: n, image: 'x' }));
  const spec = { nodeName, containers: named(containers), initContainers: named(init) };
  server.core.put('pods', { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace: 'ns' }, ...{ spec } });
}

const path = (name: string, sub: string) => `/api/v1/namespaces/ns/pods/${name}/${sub}`;

test.each(['http1', 'http2'] as const)('logs over %s', async (version) => {
  answer = () => ({ status: 200, body: 'x'.repeat(3_000_000) });
  const url = path('one', 'log?follow=true&tailLines=5&timestamps=1&sinceSeconds=60');
  const { status, headers, body } = await server[version]('GET', url, { authorization: 'Bearer secret' });
  expect([status, headers['content-type'], body.length]).toEqual([200, 'text/plain', 3_000_000]);
  expect(asked[0]?.url).toBe('/containerLogs/ns/one/c?follow=true&timestamps=true&tailLines=5&sinceSeconds=60');
  expect(asked[0]?.headers.authorization).toBeUndefined();
});

test.each([
  ['binary.k8s.io', 'a line\n'],
  ['base64.binary.k8s.io', Buffer.from('a line\n').toString('base64')],
])('logs by WebSocket as %s', async (protocol, expected) => {
  answer = () => ({ status: 200, body: 'a line\n' });
  const socket = server.webSocket(path('one', 'log'), ['unknown', protocol]);
  const messages: string[] = [];
  socket.on('message', (data) => messages.push(String(data)));
  const [code] = await once(socket, 'close');
  expect([code, socket.protocol, messages]).toEqual([1000, protocol, ['', expected]]);
});

test("a kubelet's redirect of a log request is neither followed nor passed on", async () => {
  answer = () => ({ status: 302, body: '', headers: { location: '/elsewhere' } });
  const { headers } = await server.http1('GET', path('one', 'log'));
  expect([headers.location, asked.map(({ url }) => url)]).toEqual([undefined, ['/containerLogs/ns/one/c']]);
});

test('rejects an unknown subprotocol', async () => {
  const socket = server.webSocket(path('one', 'log'), ['unknown']);
  const [error] = await once(socket, 'error');
  expect(String(error)).toContain('400');
});

test.each([
  [
    path('two', 'log'),
    400,
    'a container name must be specified for pod two, choose one of: [a b] or one of the init containers: [i]',
  ],
  [path('two', 'log?container=x'), 400, 'container x is not valid for pod two'],
  [path('none', 'log'), 404, 'pods "none" not found'],
  [path('waiting', 'exec?command=ls'), 400, 'pod waiting does not have a host assigned'],
  [path('one', 'exec?command=ls'), 400, 'Upgrade request required'],
  [
    path('one', 'log?tailLines=-1'),
    422,
    'PodLogOptions "" is invalid: tailLines: Invalid value: -1: must be greater than or equal to 0',
  ],
  [path('one', 'portforward?ports=80,x'), 400, 'strconv.ParseInt: parsing "x": invalid syntax'],
  [path('one', 'log?limitBytes=x'), 400, 'strconv.ParseInt: parsing "x": invalid syntax'],
])('%s is %d', async (url, status, message) => {
  const refused = await server.http1('GET', url);
  expect([refused.status, json(refused).message]).toEqual([status, message]);
  expect(asked).toEqual([]);
});

test('resources named after Object.prototype members are not found', async () => {
  for (const made of ['constructor', 'namespaces/x/constructor/y/z', 'namespaces/x/__proto__/y/z'])
    expect((await server.http1('GET', `/api/v1/${made}`)).status).toBe(404);
});

test('the log of an unscheduled pod is empty', async () => {
  const { status, body } = await server.http1('GET', path('waiting', 'log'));
  expect([status, body.length]).toEqual([204, 0]);
});

test.each([
  [
    400,
    'container "c" in pod "one" is waiting to start: ContainerCreating',
    400,
    'container "c" in pod "one" is waiting to start: ContainerCreating',
  ],
  [404, 'nope', 404, 'the server could not find the requested resource ( pods/log one)'],
  [500, 'broken', 500, 'an error on the server ("broken") has prevented the request from succeeding ( pods/log one)'],
])("maps a kubelet's %d response", async (status, body, expected, message) => {
  answer = () => ({ status, body });
  const refused = await server.http1('GET', path('one', 'log'));
  expect([refused.status, json(refused).message]).toEqual([expected, message]);
});

/** Upgrades over a raw connection. Resolves with everything received once it includes `until`. */
function upgrade(url: string, send: string, until: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const { cert } = testCertificate();
    const socket = connect({ host: '127.0.0.1', port: server.port, ca: cert }, () => {
      socket.write(
        `POST ${url} HTTP/1.1\r\nhost: x\r\nauthorization: Bearer secret\r\nconnection: Upgrade\r\nupgrade: SPDY/3.1\r\nx-stream-protocol-version: v4.channel.k8s.io\r\n\r\n`,
      );
    });
    let got = '';
    socket.on('data', (chunk) => {
      if (got === '' && send) socket.write(send);
      got += chunk.toString('latin1');
      if (got.includes(until)) {
        socket.destroy();
        resolve(got);
      }
    });
    socket.on('error', reject);
    socket.on('close', () => resolve(got));
  });
}

test('exec tunnels bytes to and from the kubelet', async () => {
  const payload = 'x'.repeat(500_000);
  const url = path('two', 'exec?container=b&command=sh&command=-c&command=a%20b&stdin=true&stdout=1&tty=true');
  const got = await upgrade(url, `${payload}END`, 'END');
  expect(got).toMatch(/^HTTP\/1.1 101 Switching Protocols/);
  expect(got).toContain(payload);
  const [request] = asked;
  expect(request?.method).toBe('POST');
  expect(request?.url).toBe('/exec/ns/two/b?input=1&output=1&tty=1&command=sh&command=-c&command=a+b');
  expect(request?.headers).toMatchObject({ upgrade: 'SPDY/3.1', 'x-stream-protocol-version': 'v4.channel.k8s.io' });
  expect(request?.headers.authorization).toBeUndefined();
});

test.each([
  ['pods/one', 'exec?command=sh&command=-c&container=c&stdin=1&tty=0', 'PodExecOptions'],
  ['pods/one', 'attach?container=c&stdout=true', 'PodAttachOptions'],
  ['pods/one', 'portforward?ports=80,81', 'PodPortForwardOptions'],
  ['pods/one', 'proxy/a/b', 'PodProxyOptions'],
  ['services/s', 'proxy', 'ServiceProxyOptions'],
])('%s %s is admitted as %s', async (target, rest, kind) => {
  await server.http1('GET', `/api/v1/namespaces/ns/${target}/${rest}`);
  const asks: Record<string, object> = {
    PodExecOptions: { stdin: true, container: 'c', command: ['sh', '-c'] },
    PodAttachOptions: { stdout: true, container: 'c' },
    PodPortForwardOptions: { ports: [80, 81] },
    PodProxyOptions: { path: '/a/b' },
    ServiceProxyOptions: {},
  };
  const call = server.core.calls.find(({ method }) => method === 'connect');
  expect(call?.options).toEqual({ apiVersion: 'v1', kind, ...asks[kind] });
  expect(call?.target).toMatchObject({
    namespace: 'ns',
    name: target.split('/')[1],
    subresource: rest.split(/[?/]/)[0],
  });
});

test('exec, attach and port-forward require the verb create even with GET; logs and proxies do not', async () => {
  authorizer = { authorize: ({ verb }) => ({ allowed: verb !== 'create', reason: 'no rule' }) };
  for (const sub of ['exec?command=ls', 'attach', 'portforward']) {
    const refused = await server.http1('GET', path('one', sub));
    expect([refused.status, json(refused).message]).toEqual([403, 'pods "one" is forbidden: no rule']);
  }
  expect((await server.http1('GET', path('waiting', 'log'))).status).toBe(204);
  expect((await server.http1('GET', path('one', 'proxy'))).status).toBe(400);
});

test('another user, copying and signals require pods/exec-as, which the client cannot claim itself', async () => {
  const url = (request: ExecRequest) =>
    path(
      'one',
      `exec?${new URLSearchParams([['elevated', '1'], ['stdout', '1'], ...extendedCommand(request).map((word): [string, string] => ['command', word])])}`,
    );
  const isElevated = () => new URL(asked.at(-1)?.url ?? '', 'https://kubelet').searchParams.has('elevated');
  await upgrade(url({ op: 'exec', user: 'root' }), 'hello', 'hello');
  expect(isElevated()).toBe(true);
  authorizer = { authorize: ({ subresource }) => ({ allowed: subresource === 'exec', reason: 'no rule' }) };
  await upgrade(url({ op: 'exec', workdir: '/' }), 'hello', 'hello');
  expect(isElevated()).toBe(false);
  for (const request of [
    { op: 'exec', user: '0' },
    { op: 'read', path: '/' },
    { op: 'write', path: '/' },
    { op: 'sync' },
    { op: 'signal', signal: 19 },
  ] as const) {
    const refused = await server.http1('GET', url(request));
    expect([refused.status, json(refused).message]).toEqual([403, expect.stringContaining('pods/exec-as')]);
  }
});

test('a request that admission rejects is neither looked up nor connected', async () => {
  for (const url of [path('none', 'exec?command=forbidden'), path('none', 'proxy/forbidden')]) {
    expect((await server.http1('GET', url)).status).toBe(403);
  }
  expect(asked).toEqual([]);
});

test('a session that the kubelet cuts off causes no warning of a listener leak', async () => {
  const warn = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warn.mockRestore());
  kubelet.once('connection', (tcp) =>
    kubelet.on('upgrade', (_, socket) =>
      socket
        .unpipe()
        .resume()
        .once('data', () => tcp instanceof Socket && tcp.resetAndDestroy()),
    ),
  );
  expect(await upgrade(path('one', 'exec?command=ls'), 'exit', 'never sent')).toMatch(/^HTTP\/1.1 101 /);
  expect(warn.mock.calls.map(([warning]) => String(warning))).toEqual([]);
});

test('port-forward goes to the pod', async () => {
  await upgrade(path('one', 'portforward'), 'hello', 'hello');
  expect(asked[0]?.url).toBe('/portForward/ns/one');
});

test('a rejected upgrade gets a plain HTTP response', async () => {
  const got = await upgrade(path('none', 'exec?command=ls'), '', 'not found');
  expect(got).toMatch(/^HTTP\/1.1 404 Not Found/);
  expect(asked).toEqual([]);
});

const notSwitched = (status: string) => `HTTP/1.1 ${status}\r\ncontent-length: 4\r\n\r\nnope`;

test.each([
  [path('one', 'exec?command=ls'), notSwitched('400 Bad Request'), /^HTTP\/1.1 400 .*nope/s],
  [path('one', 'attach'), notSwitched('200 OK'), /^HTTP\/1.1 503 .*invalid upgrade response: status code 200/s],
  [path('one', 'portforward'), `HTTP/1.1 100 Continue\r\n\r\n${notSwitched('403 Forbidden')}`, /^HTTP\/1.1 403 /],
  [path('one', 'exec?command=ls'), notSwitched('302 Found\r\nlocation: /elsewhere'), /^HTTP\/1.1 503 /],
  [path('one', 'exec?command=ls'), 'not HTTP\r\n\r\n', /^HTTP\/1.1 503 /],
])('without a 101, no byte of the client reaches the backend (%#)', async (url, response, expected) => {
  let received = '';
  const backendClosed = new Promise((resolve) => {
    kubelet.removeAllListeners('upgrade').on('upgrade', (_, socket, head: Buffer) => {
      received += head;
      socket.on('data', (chunk) => (received += chunk));
      socket.on('error', resolve).on('end', () => resolve(socket.destroy()));
      socket.write(response);
    });
  });
  const next = 'GET /next HTTP/1.1\r\nhost: x\r\n\r\n';
  const client = connect({ host: '127.0.0.1', port: server.port, ca: testCertificate().cert });
  client.write(`POST ${url} HTTP/1.1\r\nhost: x\r\nconnection: Upgrade\r\nupgrade: SPDY/3.1\r\n\r\n${next}`);
  let got = '';
  client.on('data', (chunk) => (got += chunk)).once('data', () => client.write(next));
  await Promise.all([once(client, 'close'), backendClosed]);
  expect(got).toMatch(expected);
  expect(received).toBe('');
});

test('an upgrade request with a body is refused', async () => {
  const client = connect({ host: '127.0.0.1', port: server.port, ca: testCertificate().cert });
  const headers = 'host: x\r\nconnection: Upgrade\r\nupgrade: SPDY/3.1\r\ncontent-length: 2';
  client.write(`POST ${path('one', 'attach')} HTTP/1.1\r\n${headers}\r\n\r\nhi`);
  expect((await client.toArray()).join('')).toContain('an upgrade request must not have a body');
  expect(asked).toEqual([]);
});

test('proxies', async () => {
  const backend = createServer((request, response) => response.end(request.url));
  await new Promise<void>((resolve) => backend.listen(0, '127.0.0.1', resolve));
  try {
    // A pod IP on the server's own host is rejected.
    const status = { podIP: '127.0.0.1' };
    server.core.put('pods', {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'local', namespace: 'ns' },
      ...{ spec: { containers: [] }, status },
    });
    const refused = await server.http1('GET', path(`local:${(backend.address() as AddressInfo).port}`, 'proxy/x'));
    expect([refused.status, json(refused).message]).toEqual([400, 'address not allowed']);
  } finally {
    backend.close();
  }
  server.core.put('nodes', { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' } });
  answer = (request) => ({ status: 418, body: `${request.method} ${request.url}` });
  const proxied = await server.http2('POST', '/api/v1/nodes/n/proxy/a%3Fb//c?d=e', {}, 'body');
  expect([proxied.status, proxied.body.toString()]).toEqual([418, 'POST /a%3Fb//c?d=e']);
});

const nodeProxy = '/api/v1/nodes/https:n:/proxy';
const addNode = () => server.core.put('nodes', { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' } });

test('the proxy states the length of a body in bytes', async () => {
  addNode();
  await server.http1('POST', nodeProxy, {}, 'größer');
  expect(asked.map(({ headers }) => headers['content-length'])).toEqual(['8']);
});

test('GET and HEAD of a proxy without a trailing slash answer 301, and nothing else does', async () => {
  addNode();
  for (const method of ['GET', 'HEAD']) {
    const { status, headers } = await server.http2(method, `${nodeProxy}?a=b`);
    expect([status, headers.location]).toEqual([301, `${nodeProxy}/?a=b`]);
  }
  expect((await server.http1('GET', `${nodeProxy}/`)).status).toBe(200);
  expect((await server.http1('POST', nodeProxy)).status).toBe(200);
  expect(asked.map(({ method, url }) => `${method} ${url}`)).toEqual(['GET /', 'POST /']);
});

test.each([
  ['text/html; charset=utf-8', 'identity', (text: string) => Buffer.from(text), nodeProxy],
  ['text/html', 'gzip', (text: string) => gzipSync(text), nodeProxy],
  ['text/html', 'br', (text: string) => brotliCompressSync(text), nodeProxy],
  ['text/plain', 'identity', (text: string) => Buffer.from(text), ''],
])('the proxy prefixes redirects, and links in HTML only: %s, %s', async (type, encoding, encode, prefix) => {
  addNode();
  const body = encode('<a href="/orders">test</a>');
  const headers = { 'content-type': type, 'content-encoding': encoding, 'content-length': `${body.length}` };
  answer = (request) => ({
    status: 302,
    body,
    headers: { ...headers, location: `https://${request.headers.host}/login` },
  });
  const got = await server.http1('GET', `${nodeProxy}/`);
  expect(got.body.toString()).toBe(`<a href="${prefix}/orders">test</a>`);
  expect(got.headers.location).toBe(`${nodeProxy}/login`);
  expect(got.headers['content-encoding'] ?? 'identity').toBe('identity');
});

test('resolves proxy targets', () => {
  expect(splitSchemeNamePort('x')).toEqual({ scheme: '', name: 'x', port: '' });
  expect(splitSchemeNamePort('x:http')).toEqual({ scheme: '', name: 'x', port: 'http' });
  expect(splitSchemeNamePort('https:x:443')).toEqual({ scheme: 'https', name: 'x', port: '443' });
  for (const bad of ['', ':80', 'ftp:x:1', 'a:b:c:d']) expect(splitSchemeNamePort(bad)).toBeUndefined();

  const web = {
    spec: { containers: [{ ports: [{ name: 'http', containerPort: 8080 }] }] },
    status: { podIP: '10.0.0.1' },
  };
  // Only the fields that are read.
  const pod = web as unknown as Pod;
  expect(podUpstream(pod, '', '')).toMatchObject({ host: '10.0.0.1', port: 8080 });
  expect(podUpstream(pod, 'https', 'http')).toMatchObject({ port: 8080, tls: { rejectUnauthorized: false } });
  expect(() => podUpstream({ ...web, status: { podIP: '169.254.169.254' } } as unknown as Pod, '', '')).toThrow(
    'address not allowed',
  );
  // A name could resolve to another address after the check.
  expect(() => podUpstream({ ...pod, status: { podIP: 'pod.example' } }, '', '')).toThrow('address not allowed');
});

describe('the service proxy', () => {
  const metadata = (name: string) => ({ name, namespace: 'ns', uid: '', resourceVersion: '', creationTimestamp: '' });
  const service: Service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: metadata('s'),
    spec: { ports: [{ name: 'web', protocol: 'TCP', port: 80, targetPort: 8080 }] },
    status: { loadBalancer: {} },
  };
  const addresses = new Map([
    ['a', '10.0.0.1'],
    ['b', '10.0.0.2'],
    ['local', '127.0.0.1'],
  ]);
  const findPod = async (name: string): Promise<Pod | undefined> => {
    const ip = addresses.get(name);
    return ip ? storedPod(name, {}, metadata(name), { podIPs: [{ ip }] }) : undefined;
  };
  const endpoint = (address: string, name?: string, namespace = 'ns', ready = true): Endpoint => ({
    addresses: [address],
    conditions: { ready },
    ...(name && { targetRef: { kind: 'Pod', namespace, name } }),
  });
  const choose = (endpoints: Endpoint[], port = '80', find = findPod) => {
    const slice: EndpointSlice = {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: metadata('s-1'),
      addressType: 'IPv4',
      ports: [{ name: 'web', port: 8080 }],
      endpoints,
    };
    return serviceUpstream(service, [slice], '', port, 0.9, find);
  };

  test('chooses a ready endpoint of the port, and skips a stale one', async () => {
    const endpoints = [endpoint('10.0.0.1', 'a', 'ns', false), endpoint('10.0.0.2', 'b'), endpoint('10.0.0.3', 'gone')];
    expect(await choose(endpoints)).toEqual({ host: '10.0.0.2', port: 8080 });
    await expect(choose([], 'web')).rejects.toThrow(/^no endpoints available for service "s"$/);
    await expect(choose(endpoints, 'other')).rejects.toThrow('no service port "other" found for service "s"');
  });

  test("reaches only addresses of pods in the Service's namespace", async () => {
    for (const forged of [endpoint('192.0.2.1'), endpoint('192.0.2.1', 'a'), endpoint('10.0.0.1', 'a', 'other')])
      await expect(choose([forged])).rejects.toThrow('only endpoints whose targetRef is a pod of this namespace');
    await expect(choose([endpoint('127.0.0.1', 'local')])).rejects.toThrow('address not allowed');
  });

  test('looks up a bounded number of pods', async () => {
    const find = vi.fn(findPod);
    const forged = Array.from({ length: 1000 }, () => endpoint('192.0.2.1', 'a'));
    await expect(choose(forged, '80', find)).rejects.toThrow('no endpoints available');
    expect(find).toHaveBeenCalledTimes(16);
  });
});

describe("a federation member's pod", () => {
  test("is reached with the hub's token, never with the user's identity", async () => {
    const { status } = await server.http1('GET', path('web.east', 'log?tailLines=5&other=1'), {
      authorization: 'Bearer secret',
    });
    expect([status, asked[0]?.url, asked[0]?.headers.authorization]).toEqual([
      200,
      '/member/web/log?tailLines=5&container=c',
      'Bearer hub',
    ]);
    await upgrade(path('web.east', 'exec?command=ls&stdout=1&elevated=1'), 'hello', 'hello');
    expect(asked[1]?.url).toBe('/member/web/exec?container=c&stdout=true&command=ls');
  });

  test("gets only the client's headers that the stream needs", async () => {
    await server.http1('GET', path('web.east', 'log'), { cookie: 'session=1', 'x-auth-request-access-token': 't' });
    const names = Object.keys(asked[0]?.headers ?? {});
    expect(names.filter((name) => /cookie|x-auth/.test(name))).toEqual([]);
    expect(names).toContain('authorization');
  });

  test('is not deleted on the hub, and kubectl is told so', async () => {
    const { status, headers } = await server.http1('DELETE', '/api/v1/namespaces/ns/pods/web.east', {
      'user-agent': 'kubectl/v1.36.0',
    });
    expect([status, String(headers.warning)]).toEqual([404, expect.stringContaining('runs in a member cluster')]);
  });

  test('needs the same rights and admission as a pod of the hub', async () => {
    expect((await server.http1('GET', path('web.east', 'exec?command=forbidden'))).status).toBe(403);
    authorizer = { authorize: ({ subresource }) => ({ allowed: subresource === 'exec', reason: 'no rule' }) };
    const asRoot = new URLSearchParams(
      extendedCommand({ op: 'exec', user: '0' }).map((word): [string, string] => ['command', word]),
    );
    for (const subresource of ['log', `exec?${asRoot}`])
      expect((await server.http1('GET', path('web.east', subresource))).status).toBe(403);
    expect(asked).toEqual([]);
  });

  test('is visible to kubectl, but not to informers', async () => {
    const read = (url: string, agent = 'kubectl/v1.36.0') =>
      server.http1('GET', `/api/v1/namespaces/${url}`, { 'user-agent': agent });
    expect(json(await read('ns/pods/web.east'))).toMatchObject({ metadata: { name: 'web.east' } });
    expect((await read('ns/pods/web.east', 'operator')).status).toBe(404);
    const list = 'empty/pods?labelSelector=app';
    expect(json(await read(list))).toMatchObject({ items: [{ metadata: { name: 'web.east' } }] });
    for (const other of [read(list, 'operator'), read('empty/pods'), read(`${list}&resourceVersion=0`)])
      expect(json(await other)).toMatchObject({ items: [] });
  });
});

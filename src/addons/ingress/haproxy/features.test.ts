import { once } from 'node:events';
import { readFileSync, truncateSync } from 'node:fs';
import { Agent, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import * as tls from 'node:tls';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { answerAuth } from '../../../../test/support/auth-server.ts';
import { freePort } from '../../../../test/support/free-port.ts';
import {
  type EchoBackend,
  keyPairOf,
  send,
  startEchoBackend,
  startTestProxy,
  whyNoHaproxy,
} from '../../../../test/support/haproxy.ts';
import { unmet } from '../../../../test/support/hosts/requirements.ts';
import { testAuthority } from '../../../../test/support/x509-testing.ts';
import type { EndpointLookup } from '../model/endpoints.ts';
import type {
  ClientCertificate,
  Filter,
  ForwardAuth,
  HttpRule,
  Listener,
  Subrequest,
  VirtualHost,
} from '../model/model.ts';

import { filterProblem } from '../model/validate.ts';

const owner = { kind: 'IngressClass', namespace: '', name: 'skiff' };
const service = (name: string) => ({ namespace: 'default', name, port: 80 });
const toService = (name: string) => ({ type: 'Service', service: service(name) }) as const;
const rule = (value: string, filters: Filter[], backend = 'app'): HttpRule => ({
  source: { kind: 'Ingress', namespace: 'default', name: value.replace(/\W/g, '') || 'root' },
  match: { path: { type: 'Prefix', value } },
  filters,
  backends: [{ service: service(backend) }],
});

const proxy = startTestProxy();
const backends: Record<string, EchoBackend> = {};
const endpoints: EndpointLookup = ({ name }) => (backends[name] ? [backends[name].endpoint] : []);
const [ca, otherCa] = [testAuthority('ca'), testAuthority('other')];
const asked: IncomingMessage[] = [];
let port: number;

async function serve(virtualHosts: VirtualHost[], more: object = {}) {
  const listener: Listener = {
    owner,
    name: 'http',
    protocol: 'HTTP',
    address: '127.0.0.1',
    port,
    virtualHosts,
    ...more,
  };
  return (await proxy.apply([listener], endpoints)).problems.map(({ message }) => message);
}
const serveRules = async (...rules: HttpRule[]) => expect(await serve([{ rules }])).toEqual([]);
const statusOf = async (path: string, options = {}) => (await send(port, path, options)).status;
async function received(path: string, options = {}) {
  expect(await statusOf(path, options)).toBe(200);
  return backends.app?.requests.at(-1)?.headers;
}

beforeAll(async () => {
  port = await freePort();
  const auth = {
    handle: (...[request, response]: Parameters<typeof answerAuth>) => {
      asked.push(request);
      answerAuth(request, response);
      return true;
    },
  };
  backends.auth = await startEchoBackend('auth', auth);
  backends.secure = await startEchoBackend('secure', { ...auth, ...ca.issue({ commonName: 'auth' }) });
  backends.app = await startEchoBackend('app', {
    handle({ url = '' }, response) {
      const [, kind, size] = /\/(status|cookie|wait)\/(\d+)/.exec(url) ?? [];
      if (kind === 'status') response.writeHead(Number(size)).end('original');
      if (kind === 'cookie') response.writeHead(200, { 'set-cookie': `a=${'x'.repeat(Number(size))}` }).end();
      if (kind === 'wait') setTimeout(() => response.end(), Number(size));
      return kind !== undefined;
    },
  });
  backends.pages = await startEchoBackend('pages', {
    handle({ url, headers }, response) {
      response.write(`${url} ${headers['x-uri']} ${headers['if-none-match']}`);
      return Boolean(response.end('.'.repeat(50_000)));
    },
  });
});

afterAll(() => {
  proxy.stop();
  for (const backend of Object.values(backends)) backend.stop();
});

describe.skipIf(unmet(whyNoHaproxy()))('external authentication', () => {
  const auth = (more: Partial<ForwardAuth> = {}, request: Partial<Subrequest> = {}): Filter => ({
    type: 'ForwardAuth',
    request: { destination: toService('auth'), uri: ['/oauth2/auth'], ...request },
    ...more,
  });
  const as = (user: string, headers = {}) => ({ headers: { cookie: `session=${user}`, ...headers } });
  const odd = `a "b" 'c' #%[src] $HOME \\1 %1`;

  beforeAll(async () => {
    const headers = [
      { name: 'X-Original-URL', value: [{ variable: 'scheme' }, '://', { variable: 'host' }, { variable: 'uri' }] },
      { name: 'x-text', value: [odd] },
    ] as const;
    const upgrade = Object.entries({
      connection: 'upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': btoa('k'.repeat(16)),
    }).map(([name, value]) => ({ name, value: [value] }));
    await serveRules(
      rule('/app', [
        auth({ responseHeaders: ['X-Auth-Request-User', 'X-Groups', 'Authorization'], cookies: {} }, { headers }),
      ]),
      rule('/signin', [auth({ signIn: ['https://login.example/?rd=', { variable: 'escapedUri' }] })]),
      rule('/relay', [
        auth({ relayDenial: true }, { onlyHeaders: ['Cookie'], uri: ['/oauth2/auth?', { header: 'X-In' }] }),
      ]),
      rule('/down', [auth({ relayDenial: true }, { destination: toService('absent') })]),
      rule('/tls', [auth({}, { destination: toService('secure'), tls: {} })]),
      rule('/upgrade', [auth({}, { destination: toService('app'), headers: upgrade })]),
      rule('/self', [auth({}, { destination: { type: 'Self' } })]),
      rule('/loop', [auth({}, { destination: { type: 'Self' }, uri: ['/loop'] })]),
      rule('/oauth2', [], 'auth'),
    );
  });

  test('only a 2xx lets a request through', async () => {
    const before = backends.app?.requests.length;
    const denied = await send(port, '/app');
    expect(denied).toMatchObject({ status: 401, headers: { 'www-authenticate': 'Bearer' } });
    const others = await Promise.all([403, 302, 404, 500].map((status) => statusOf('/app', as(`status-${status}`))));
    expect(others).toEqual([403, 500, 500, 500]);
    expect(await Promise.all(['/down', '/upgrade', '/loop'].map((path) => statusOf(path, as('ann'))))).toEqual([
      500, 500, 500,
    ]);
    expect(backends.app?.requests.length).toBe(before);
    expect(await statusOf('/tls', as('ann'))).toBe(200);
  });

  test('a route cannot remove the header that stops a loop', () => {
    expect(filterProblem({ type: 'RequestHeaders', remove: ['X-Skiff-Subrequest'] })).toContain(
      'not a header that routes may change',
    );
  });

  test('clients cannot forge the response headers, or the headers that describe the request', async () => {
    const forged = { 'x-auth-request-user': 'root', x_auth_request_user: 'root', 'x-groups': 'admins' };
    const described = {
      'x-original-url': '/public',
      x_original_url: '/public',
      'x-forwarded-uri': '/public',
      'x-skiff-target': 'a',
    };
    const headers = await received('/app/a?b=1', as('ann', { ...forged, ...described, host: 'a.example' }));
    expect(headers?.['x-auth-request-user']).toBe('ann');
    expect(Object.values(headers ?? {}).join()).not.toMatch(/root|admins/);
    expect(asked.at(-1)?.headers).toMatchObject({ 'x-original-url': 'http://a.example/app/a?b=1', 'x-text': odd });
    expect(asked.at(-1)?.rawHeaders.join()).not.toMatch(/public|skiff-target/);
  });

  test('a large body reaches only the backend, together with a large token', async () => {
    const body = 'x'.repeat(300_000);
    expect((await received('/app', { ...as('ann'), method: 'POST', body }))?.authorization).toHaveLength(6007);
    expect(backends.app?.requests.at(-1)?.body).toBe(body);
    expect([asked.at(-1)?.method, asked.at(-1)?.headers['content-length']]).toEqual(['GET', undefined]);
  });

  test('a 401 redirects to the sign-in URL, and cookies reach the client', async () => {
    const location = 'https://login.example/?rd=%2Fsignin%3Fa%3D1%26b';
    expect(await send(port, '/signin?a=1&b')).toMatchObject({
      status: 302,
      headers: { location, 'set-cookie': ['csrf=1'] },
    });
    expect((await send(port, '/app', as('refresh'))).headers['set-cookie']).toEqual(['session=new', 'other=1']);
    expect((await send(port, '/app/status/404', as('refresh'))).headers['set-cookie']).toBeUndefined();
  });

  test('a relayed denial keeps its status, headers and body', async () => {
    const reply = await send(port, '/relay', as('status-307', { 'x-in': 'a b#' }));
    expect(reply).toMatchObject({
      status: 307,
      headers: { location: 'http://login.example/' },
      body: 'from the authentication server',
    });
    expect([asked.at(-1)?.url, asked.at(-1)?.headers['x-in']]).toEqual(['/oauth2/auth?a%20b%23', undefined]);
  });

  test("a subrequest to the proxy's own route has the client's address", async () => {
    expect(await statusOf('/self')).toBe(401);
    expect(await statusOf('/self', { ...as('ann'), localAddress: '127.0.0.9' })).toBe(200);
    expect(asked.at(-1)?.headers['x-real-ip']).toBe('127.0.0.9');
  });

  test('no request fails while the server changes, or authentication is removed', async () => {
    const variants = [[auth()], [auth({}, { destination: toService('secure'), tls: {} })], []];
    await serveRules(rule('/', variants[0] ?? []));
    const agent = new Agent({ keepAlive: true });
    const statuses = new Set<number | undefined>();
    let isRunning = true;
    const clients = Array.from({ length: 4 }, async () => {
      while (isRunning) statuses.add(await statusOf('/', { ...as('ann'), agent }));
    });
    for (const [index, filters] of [...variants, ...variants].entries())
      await serveRules({ ...rule('/', filters), timeouts: { connect: 3000 + index } });
    isRunning = false;
    await Promise.all(clients);
    agent.destroy();
    expect([...statuses]).toEqual([200]);
  });
});

describe.skipIf(unmet(whyNoHaproxy()))('client certificates', () => {
  const [ann, mallory] = [ca.issue({ commonName: 'ann' }), otherCa.issue({ commonName: 'mallory' })];
  const at = (host: string, pair = {}, servername = host) => ({
    servername,
    headers: { host, ssl_client_verify: 'SUCCESS' },
    ...pair,
  });
  const needs = (more: Partial<ClientCertificate> = {}): Filter[] => [
    { type: 'ClientCertificate', caPem: ca.cert, mode: 'required', ...more },
  ];

  beforeAll(async () => {
    const keyPair = keyPairOf('wildcard', ca.issue({ commonName: 'wildcard', names: { dns: ['*.example'] } }));
    const rules = [
      rule('/optional', needs({ mode: 'optional' })),
      rule('/unverified', needs({ mode: 'unverified' })),
      rule('/bob', needs({ subject: 'CN=bob' })),
      rule('/page', needs({ errorUrl: 'https://help.example/' })),
      rule('/conflict', needs({ caPem: otherCa.cert })),
      rule('/', needs({ forward: true })),
    ];
    const hosts = [
      { hostname: 'a.example', rules },
      { hostname: 'open.example', rules: [rule('/', [])] },
      { hostname: '?.example', rules: [rule('/', needs({ caPem: otherCa.cert }))] },
    ];
    expect(await serve(hosts, { tls: { certificates: [{ keyPair }] } })).toEqual([
      expect.stringContaining('the same valid CAs'),
    ]);
  });

  test('each mode accepts what it should', async () => {
    const statuses = (path: string) =>
      Promise.all([ann, mallory, {}].map((pair) => statusOf(path, at('a.example', pair))));
    expect(await statuses('/')).toEqual([200, 400, 400]);
    expect(await statuses('/optional')).toEqual([200, 400, 200]);
    expect(await statuses('/unverified')).toEqual([200, 200, 200]);
    expect(await statuses('/bob')).toEqual([403, 400, 400]);
    expect(await statuses('/page')).toEqual([200, 302, 302]);
    expect(await statuses('/conflict')).toEqual([503, 503, 503]);
    expect(await Promise.all([ann, mallory].map((pair) => statusOf('/', at('b.example', pair))))).toEqual([400, 200]);
    expect(await send(port, '/', at('open.example'))).toMatchObject({ status: 200, certificate: 'wildcard' });
  });

  test('the backend gets the verdict and the certificate, and none that the client sent', async () => {
    const headers = await received('/', at('a.example', ann));
    expect(headers).toMatchObject({
      'ssl-client-verify': 'SUCCESS',
      'ssl-client-subject-dn': 'CN=ann',
      'ssl-client-issuer-dn': 'CN=ca',
      'ssl-client-cert': encodeURIComponent(ann.cert),
    });
    expect(headers).not.toHaveProperty('ssl_client_verify');
    expect((await received('/unverified', at('a.example', mallory)))?.['ssl-client-verify']).toMatch(/^FAILED/);
  });

  test('a handshake for another server name does not count, and no session is resumed', async () => {
    for (const servername of ['b.example', 'open.example'])
      expect(await statusOf('/', at('a.example', mallory, servername))).toBe(421);
    // Without a server name, the handshake asks for no certificate.
    for (const client of [ann, mallory]) expect(await statusOf('/', at('a.example', client, ''))).toBe(400);
    expect((await received('/unverified', at('a.example', ann, '')))?.['ssl-client-verify']).toBe('NONE');
    const request = async (servername: string, session?: Buffer) => {
      const socket = tls.connect({
        host: '127.0.0.1',
        port,
        servername,
        session,
        rejectUnauthorized: false,
        ...mallory,
      });
      let ticket: Buffer | undefined;
      socket
        .on('session', (data) => (ticket = data))
        .write(`GET / HTTP/1.1\r\nhost: ${servername}\r\nconnection: close\r\n\r\n`);
      await once(socket, 'secureConnect');
      const isResumed = socket.isSessionReused();
      return { isResumed, status: (await text(socket)).slice(9, 12), ticket };
    };
    const first = await request('b.example');
    expect(await request('b.example', first.ticket)).toMatchObject({ status: '200', isResumed: false });
    expect(await request('a.example', first.ticket)).toMatchObject({ status: '400', isResumed: false });
  });
});

describe.skipIf(unmet(whyNoHaproxy()))('limits, error pages and buffers', () => {
  beforeAll(async () => {
    const rate = { type: 'RateLimit', requests: 1, periodMs: 60_000, burst: 3, status: 429 } as const;
    const request: Subrequest = {
      destination: toService('pages'),
      uri: ['/', { variable: 'status' }],
      headers: [{ name: 'x-uri', value: [{ variable: 'uri' }] }],
    };
    const pages = {
      type: 'ErrorPages',
      statuses: [
        [404, 404],
        [500, 599],
      ],
      request,
    } as const;
    await serveRules(
      rule('/rate', [{ ...rate, exempt: ['127.0.0.3'] }]),
      rule('/neighbour', [rate]),
      rule('/keyed', [{ ...rate, burst: 1, key: { header: 'x-key' } }]),
      rule('/refills', [{ ...rate, periodMs: 100, burst: 1 }]),
      rule('/busy', [{ type: 'ConcurrencyLimit', requests: 2, status: 503 }]),
      rule('/pages', [{ ...pages, keepStatus: true }]),
      rule('/empty', [pages], 'absent'),
      rule('/broken', [{ ...pages, request: { ...request, destination: toService('absent') } }]),
      { ...rule('/fallback', []), backends: [{ service: service('absent'), fallback: service('app') }] },
      rule('/', [{ type: 'HeaderBuffer', bytes: 128 << 10 }]),
    );
  });
  const repeat = async (count: number, path: string, options = {}) => {
    const statuses = [];
    while (statuses.length < count) statuses.push(await statusOf(path, options));
    return statuses;
  };

  test('a rate limit allows its burst for each client and route, and refills', async () => {
    for (const path of ['/rate', '/neighbour']) expect(await repeat(5, path)).toEqual([200, 200, 200, 429, 429]);
    expect(await repeat(4, '/rate', { localAddress: '127.0.0.2' })).toEqual([200, 200, 200, 429]);
    expect(await repeat(4, '/rate', { localAddress: '127.0.0.3' })).toEqual([200, 200, 200, 200]);
    for (const headers of [{ 'x-key': 'a' }, { 'x-key': 'b' }, {}])
      expect(await repeat(2, '/keyed', { headers })).toEqual([200, 429]);
    await expect.poll(() => repeat(2, '/refills')).toEqual([200, 429]);
    await expect.poll(() => statusOf('/refills')).toBe(200);
  });

  test('a concurrency limit counts the requests in progress', async () => {
    const statuses = await Promise.all([1, 2, 3].map(() => statusOf('/busy/wait/400')));
    expect(statuses.sort()).toEqual([200, 200, 503]);
    expect(await statusOf('/busy')).toBe(200);
  });

  test('an error page replaces the listed statuses, and the original stays if there is none', async () => {
    const page = await send(port, '/pages/status/502', { headers: { 'if-none-match': '*' } });
    expect([page.status, page.body]).toEqual([502, `/502 /pages/status/502 undefined${'.'.repeat(50_000)}`]);
    expect(await send(port, '/empty')).toMatchObject({ status: 200, body: expect.stringMatching(/^\/503 /) });
    expect(await send(port, '/pages/status/403')).toMatchObject({ status: 403, body: 'original' });
    expect(await send(port, '/broken/status/404')).toMatchObject({ status: 404, body: 'original' });
  });

  test('a client that poses as a subrequest does not get the original error body', async () => {
    const headers = { 'x-skiff-subrequest': 'true' };
    expect(await send(port, '/pages/status/502', { headers })).toMatchObject({ status: 502, body: '' });
  });

  test('a fallback serves a Service without endpoints', async () => expect(await statusOf('/fallback')).toBe(200));

  test('large response headers pass', async () => {
    expect(await statusOf('/cookie/120000', { maxHeaderSize: 1 << 20 })).toBe(200);
  });

  test('a stray percent sign in the query passes, and lookalikes of forwarded headers do not', async () => {
    const headers = await received('/a%20%62?x=100%&%61', {
      headers: { proxy: 'x', X_Forwarded_For: 'x', 'X-Real_IP': 'x', x_own: 'kept' },
    });
    expect(backends.app?.requests.at(-1)?.url).toBe('/a%20b?x=100%&%61');
    expect(Object.values(headers ?? {})).not.toContain('x');
    expect(headers?.x_own).toBe('kept');
  });
});

test.skipIf(unmet(whyNoHaproxy()))(
  'the access log keeps its lines across a reload, and starts anew after a rotation',
  async () => {
    const logged = (path: string) =>
      expect.poll(() => readFileSync(proxy.accessLogFile, 'utf8')).toContain(`${path}","status"`);
    await serveRules(rule('/', []));
    await statusOf('/before');
    await logged('before');
    const before = readFileSync(proxy.accessLogFile, 'utf8');
    await serveRules({ ...rule('/', []), timeouts: { connect: 1234 } });
    await statusOf('/after');
    await logged('after');
    expect(readFileSync(proxy.accessLogFile, 'utf8').startsWith(before)).toBe(true);
    truncateSync(proxy.accessLogFile);
    await statusOf('/rotated');
    await logged('rotated');
    expect(readFileSync(proxy.accessLogFile).includes(0)).toBe(false);
  },
);

describe.skipIf(unmet(whyNoHaproxy()))('trusted proxies', () => {
  beforeAll(async () => {
    const rules = [
      rule('/secure', [{ type: 'Redirect', status: 308, scheme: 'https', unlessSecure: true }]),
      rule('/', []),
    ];
    const trustedProxies = { proxyProtocol: ['127.0.0.4'], forwardedHeaders: ['127.0.0.5', '10.0.0.0/8'] };
    expect(await serve([{ rules }], { trustedProxies })).toEqual([]);
  });

  test('the PROXY protocol is accepted only from its ranges', async () => {
    const sendFrom = async (localAddress: string) => {
      const socket = connect({ host: '127.0.0.1', port, localAddress });
      await once(socket, 'connect');
      socket.write('PROXY TCP4 192.0.2.7 192.0.2.1 5000 80\r\nGET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n');
      return text(socket);
    };
    expect(await sendFrom('127.0.0.4')).toContain('"x-real-ip":"192.0.2.7"');
    expect(await sendFrom('127.0.0.1')).toMatch(/^HTTP\/1.1 400/);
  });

  test('the client is the last forwarded address that is not a trusted proxy', async () => {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const clientOf = async (localAddress: string, list: string) =>
      (await received('/', { agent, localAddress, headers: { 'x-forwarded-for': list } }))?.['x-real-ip'];
    expect(await clientOf('127.0.0.5', '192.0.2.1, 192.0.2.2, 10.1.1.1')).toBe('192.0.2.2');
    expect(await clientOf('127.0.0.5', '2001:db8::1')).toBe('2001:db8::1');
    expect(await clientOf('127.0.0.5', '192.0.2.1, 10.1.1.1, unknown')).toBe('127.0.0.5');
    expect(await clientOf('127.0.0.1', '192.0.2.1')).toBe('127.0.0.1');
    agent.destroy();
  });

  test('only a trusted proxy can say that a request was secure', async () => {
    const headers = { 'x-forwarded-proto': 'https', 'x-forwarded-port': '443' };
    expect(await received('/secure', { localAddress: '127.0.0.5', headers })).toMatchObject(headers);
    expect(await statusOf('/secure', { localAddress: '127.0.0.5' })).toBe(308);
    expect(await statusOf('/secure', { headers })).toBe(308);
  });
});

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent } from 'node:http';
import * as http2 from 'node:http2';
import { createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { eventually } from '../../../../test/support/eventually.ts';
import { freePort } from '../../../../test/support/free-port.ts';
import {
  type EchoBackend,
  keyPairOf,
  listen,
  type Reply,
  send,
  startEchoBackend,
  startTestProxy,
  whyNoHaproxy,
} from '../../../../test/support/haproxy.ts';
import { unmet } from '../../../../test/support/hosts/requirements.ts';
import { testAuthority } from '../../../../test/support/x509-testing.ts';
import { isOlderThan } from '../../../lib/process/program-versions.ts';
import { run } from '../../../lib/process/run.ts';
import type { EndpointLookup } from '../model/endpoints.ts';
import type { Certificate, Filter, HttpRule, Listener, VirtualHost } from '../model/model.ts';
import { proxyProcesses } from './processes.ts';

const authority = testAuthority('ca');
const issue = (name: string, dns = [name]) => authority.issue({ commonName: name, names: { dns } });
const owner = { kind: 'Gateway', namespace: 'default', name: 'gateway' };
const source = { kind: 'HTTPRoute', namespace: 'default', name: 'route' };
const to = (name: string, more = {}) => ({ service: { namespace: 'default', name, port: 80 }, ...more });
const rule = (value: string, backend: string, more = {}): HttpRule => ({
  source,
  match: { path: { type: 'Prefix', value } },
  backends: [to(backend)],
  ...more,
});

const proxy = startTestProxy();
const [a, b, c] = await Promise.all([startEchoBackend('a'), startEchoBackend('b'), startEchoBackend('c')]);
const backends: Record<string, EchoBackend> = { a, b, c };
const endpoints: EndpointLookup = ({ name }) => (backends[name] ? [backends[name].endpoint] : []);
let port: number;
let failures = 0;

const listener = (more: object): Listener => ({
  owner,
  name: 'http',
  protocol: 'HTTP',
  address: '127.0.0.1',
  port,
  virtualHosts: [],
  ...more,
});
async function apply(...listeners: Listener[]) {
  expect((await proxy.apply(listeners, endpoints)).problems).toEqual([]);
}
const serve = (...rules: HttpRule[]) => apply(listener({ virtualHosts: [{ rules }] }));
const outcome = ({ status, headers }: Reply) => headers['x-backend'] ?? status;
const reach = async (path: string, options = {}) => outcome(await send(port, path, options));
const seen = async (path: string, options = {}) => JSON.parse((await send(port, path, options)).body);

beforeAll(async () => {
  port = await freePort();
  backends.tls = await startEchoBackend('tls', issue('backend.example'));
  backends.mutual = await startEchoBackend('mutual', {
    ...issue('backend.example'),
    ca: authority.cert,
    requestCert: true,
  });
  backends.slow = await startEchoBackend('slow', { handle: () => true });
  backends.flaky = await startEchoBackend('flaky', {
    handle: (_, response) => failures-- > 0 && Boolean(response.writeHead(503).end()),
  });
});

afterAll(() => {
  proxy.stop();
  for (const backend of Object.values(backends)) backend.stop();
});

describe.skipIf(unmet(whyNoHaproxy()))('matching', () => {
  test('the most specific hostname wins', async () => {
    const hosts = { 'x.example': 'a', '?.example': 'b', '*.example': 'c', '*.deep.example': 'a' };
    const virtualHosts = Object.entries(hosts).map(([hostname, name]) => ({ hostname, rules: [rule('/', name)] }));
    await apply(listener({ virtualHosts }));
    const names = ['X.Example.:80', 'y.example', 'z.y.example', 'z.deep.example', 'example', 'xexample'];
    const results = await Promise.all(names.map((host) => reach('/', { headers: { host } })));
    expect(results).toEqual(['a', 'b', 'c', 'a', 404, 404]);
  });

  test('a listener with a more specific hostname hides the routes of less specific listeners', async () => {
    await apply(
      listener({ virtualHosts: [{ rules: [rule('/', 'a')] }, { hostname: 'x.example', rules: [rule('/', 'b')] }] }),
      listener({ name: 'wildcard', hostname: '*.example' }),
    );
    expect(await reach('/', { headers: { host: 'x.example' } })).toBe(404);
    expect(await reach('/', { headers: { host: 'other' } })).toBe('a');
  });

  test('percent-encoded and unnormalized paths match the same rule', async () => {
    await serve(rule('/admin', 'a', { filters: [{ type: 'AllowSources', cidrs: ['192.0.2.0/24'] }] }), rule('/', 'b'));
    for (const path of ['/admin', '//admin', '/%61dmin', '/x/../admin', '/./admin', '/x/%2e%2E/admin', '/admin%2fx']) {
      expect(await reach(path), path).toBe(403);
    }
    expect([await reach('/x%2F..%2Fadmin'), await reach('/%%361dmin')]).toEqual([400, 400]);
    expect((await seen('/administrator//a%2Fb?q=%2e')).url).toBe('/administrator//a%2Fb?q=%2e');
  });

  test('a request cannot evade a restricted rule', async () => {
    const filters = [{ type: 'AllowSources', cidrs: ['192.0.2.1'] }];
    const restricted = (value: string) => rule('/', 'b', { match: { path: { type: 'Regex', value } }, filters });
    await serve(restricted('(?i)(?:/(?:(a|aa)+x|a+/admin)).*'), rule('/', 'a'));
    const backtracking = `/${'a'.repeat(60)}/admin`;
    const targets = ['/A/admin', backtracking, '/a/admin#x', '*/admin', '/other', 'http://h/other'];
    expect(await Promise.all(targets.map((target) => reach(target, { headers: { host: 'h' } })))).toEqual([
      403,
      403,
      400,
      400,
      'a',
      'a',
    ]);
    // RE2 accepts this group name, and PCRE2 does not.
    const rules = [rule('/first', 'c'), restricted('/(?P<1>admin)'), rule('/', 'a')];
    const { problems } = await proxy.apply([listener({ virtualHosts: [{ rules }] })], endpoints);
    expect(problems).toMatchObject([{ message: 'HAProxy refuses a match' }]);
    expect([await reach('/first'), await reach('/admin')]).toEqual(['c', 500]);
  });

  test('weights divide requests; an invalid backend answers 500, and one without endpoints 503', async () => {
    const weighted = [to('a', { weight: 70 }), { weight: 30 }, to('b', { weight: 0 })];
    await serve(rule('/split', '', { backends: weighted }), rule('/empty', 'none'), rule('/', '', { backends: [] }));
    const results = await Promise.all(Array.from({ length: 300 }, () => reach('/split')));
    expect(new Set(results)).toEqual(new Set(['a', 500]));
    expect(Math.abs(results.filter((name) => name === 'a').length - 210)).toBeLessThan(48);
    expect([await reach('/empty'), await reach('/')]).toEqual([503, 500]);
  });
});

const lacksLuaFilters = !whyNoHaproxy() && isOlderThan(await run('haproxy', ['-v']), '2.6');

describe.skipIf(unmet(whyNoHaproxy()))('filters', () => {
  const filtered = (path: string, ...filters: Filter[]) => rule(path, 'a', { filters });

  test('modifies headers and passes on the client address', async () => {
    const changes = {
      set: [{ name: 'x-set', value: '100% "new"' }],
      add: [{ name: 'x-add', value: '2' }],
      remove: ['x-gone'],
    };
    await serve(filtered('/', { type: 'RequestHeaders', ...changes }, { type: 'ResponseHeaders', ...changes }));
    const headers = { host: 'web:81', 'x-set': 'old', 'x-add': '1', 'x-gone': '1', 'x-forwarded-for': '192.0.2.1' };
    const reply = await send(port, '/', { headers });
    expect(JSON.parse(reply.body).headers).toEqual({
      host: 'web:81',
      'x-set': '100% "new"',
      'x-add': '1, 2',
      'x-forwarded-for': '127.0.0.1',
      'x-real-ip': '127.0.0.1',
      'x-forwarded-host': 'web:81',
      'x-forwarded-port': String(port),
      'x-forwarded-proto': 'http',
    });
    expect(reply.headers).toMatchObject({ 'x-set': '100% "new"', 'x-add': '2' });
  });

  test('applies rewrite and redirect filters', async () => {
    await serve(
      filtered('/strip', { type: 'Rewrite', path: { type: 'Prefix', value: '/' } }),
      filtered('/old/', { type: 'Rewrite', hostname: 'inner', path: { type: 'Prefix', value: '/new' } }),
      filtered('/full', { type: 'Rewrite', path: { type: 'Full', value: '/a b' } }),
      filtered('/re', { type: 'Rewrite', path: { type: 'Regex', pattern: '/re/(.*)/(.*)', value: '/$2?id=$1' } }),
      filtered('/same', { type: 'Redirect', status: 302, hostname: 'example.org' }),
      filtered('/https', { type: 'Redirect', status: 308, scheme: 'https', path: { type: 'Prefix', value: '/s' } }),
      filtered('/port', { type: 'Redirect', status: 303, port: 80 }),
      filtered('/url', { type: 'RedirectToUrl', status: 301, url: 'https://example.org/%20?a#b' }),
    );
    const paths = ['/strip', '/strip/x?q', '/old', '//old/x', '/full/x?q', '/re/1/2?q'];
    const urls = await Promise.all(paths.map(async (path) => (await seen(path)).url));
    expect(urls).toEqual(['/', '/x?q', '/new', '/new/x', '/a%20b?q', '/2?id=1&q']);
    expect((await seen('/old')).headers.host).toBe('inner');
    const redirects = await Promise.all(['/same?q', '/https/x', '/port', '/url'].map((path) => send(port, path)));
    expect(redirects.map(({ status, headers }) => `${status} ${headers.location}`)).toEqual([
      `302 http://example.org:${port}/same?q`,
      '308 https://127.0.0.1/s/x',
      '303 http://127.0.0.1/port',
      '301 https://example.org/%20?a#b',
    ]);
  });

  test('a rewritten HTTP/2 request reaches an HTTP/1.1 backend in origin form', async () => {
    await serve(filtered('/old', { type: 'Rewrite', hostname: 'inner', path: { type: 'Prefix', value: '/new' } }));
    const session = http2.connect(`http://127.0.0.1:${port}`);
    const body = await text(session.request({ ':path': '/old/%61?q' }));
    session.close();
    expect(JSON.parse(body)).toMatchObject({ url: '/new/a?q', headers: { host: 'inner' } });
  });

  test('applies the CORS filter', async () => {
    const cors = {
      origins: ['https://*.example'],
      methods: ['GET', 'PUT'],
      headers: ['*'],
      credentials: true,
      maxAgeSeconds: 5,
    };
    await serve(filtered('/', { type: 'Cors', ...cors }));
    const asks = { 'access-control-request-method': 'PUT', 'access-control-request-headers': 'x-a, x-b' };
    const preflight = (origin: string) => send(port, '/', { method: 'OPTIONS', headers: { origin, ...asks } });
    expect(await preflight('https://a.b.example')).toMatchObject({
      status: 204,
      headers: {
        'access-control-allow-origin': 'https://a.b.example',
        'access-control-allow-methods': 'GET, PUT',
        'access-control-allow-headers': 'x-a, x-b',
        'access-control-allow-credentials': 'true',
        'access-control-max-age': '5',
      },
    });
    expect((await preflight('https://aexample')).headers).not.toHaveProperty('access-control-allow-origin');
    const simple = await send(port, '/', { headers: { origin: 'https://a.example' } });
    expect(simple.headers).toMatchObject({ 'x-backend': 'a', 'access-control-allow-origin': 'https://a.example' });
  });

  test("basic authentication accepts each of htpasswd's formats", async () => {
    const hashes = {
      apr1: '$apr1$mk9tMxNk$vpBiSnEd7i6VlVeQD9KxN0',
      sha: '{SHA}s//tzpIKbfFmkqwCGpDVJM1er6o=',
      crypt:
        '$6$4ROrmpw.1/X3vM0g$4wcR..kLi5YYzwEV9/0.C8V4bdRU8QioK7bRKyoVXTYcE6az84JoAddq8FLiehOhmLBmIsKxXTbVIqfdFt0Ns1',
    };
    const users = Object.entries(hashes).map(([name, hash]) => ({ name, hash }));
    await serve(filtered('/', { type: 'BasicAuth', realm: 'The "site"', users }));
    for (const name of Object.keys(hashes)) {
      expect(await reach('/', { auth: `${name}:a secret of more than 16 bytes` }), name).toBe('a');
      expect(await reach('/', { auth: `${name}:wrong` }), name).toBe(401);
    }
    expect((await send(port, '/')).headers['www-authenticate']).toBe('Basic realm="The \\"site\\""');
  });

  test('the body limit holds for declared and for chunked bodies', async () => {
    await serve(filtered('/', { type: 'BodyLimit', bytes: 100_000 }));
    const post = (size: number, headers = {}) =>
      reach('/', { method: 'POST', body: 'x'.repeat(size), headers }).catch(() => 'reset');
    const chunked = { 'transfer-encoding': 'chunked' };
    if (lacksLuaFilters) {
      const results = [await reach('/'), await post(100_000), await post(100_001), await post(1, chunked)];
      return expect(results).toEqual(['a', 'a', 413, 411]);
    }
    expect([await post(100_000), await post(100_000, chunked)]).toEqual(['a', 'a']);
    expect([await post(100_001), await post(100_001, chunked)]).toEqual([413, 413]);
    expect(a.requests.map(({ body }) => body.length)).not.toContain(100_001);
    const pids = proxyProcesses(proxy.dir);
    const many = await Promise.all(Array.from({ length: 50 }, (_, i) => post(i * 20_000, chunked)));
    expect(many.map((result) => result === 'a')).toEqual(many.map((_, i) => i <= 5));
    expect(pids).toEqual(expect.arrayContaining([proxyProcesses(proxy.dir).at(-1)]));
  });

  test('mirrors receive a copy', async () => {
    const mirror = (name: string, fraction: number): Filter => ({ type: 'Mirror', backend: to(name), fraction });
    await serve(filtered('/mirror', mirror('b', 1), mirror('c', 0), mirror('none', 1)));
    expect(await seen('/mirror?q', { method: 'POST', body: 'data' })).toMatchObject({ body: 'data' });
    await eventually(() => expect(b.requests.at(-1)).toMatchObject({ method: 'POST', url: '/mirror?q', body: 'data' }));
    expect(c.requests.map(({ url }) => url)).not.toContain('/mirror?q');
  });
});

describe.skipIf(unmet(whyNoHaproxy()))('backends', () => {
  test('applies timeouts and retries', async () => {
    await serve(
      rule('/slow', 'slow', { timeouts: { backend: 50 } }),
      rule('/', 'flaky', { retry: { attempts: 2, codes: [503] } }),
    );
    expect(await reach('/slow')).toBe(504);
    failures = 2;
    expect((await send(port, '/')).status).toBe(200);
    failures = 3;
    expect((await send(port, '/')).status).toBe(503);
  });

  test('a cookie keeps a client on an endpoint, also on one added at run time', async () => {
    const listeners = [
      listener({ virtualHosts: [{ rules: [rule('/', 'x', { affinity: { name: 'route', maxAgeSeconds: 60 } })] }] }),
    ];
    await proxy.apply(listeners, () => [a.endpoint]);
    await proxy.apply(listeners, () => [b.endpoint, c.endpoint]);
    const { headers } = await send(port, '/');
    expect(headers['set-cookie']).toEqual([expect.stringMatching(/^route=\w+; path=\/; HttpOnly; Max-Age=60$/)]);
    const cookie = headers['set-cookie']?.[0]?.split(';')[0];
    for (let i = 0; i < 4; i++) expect(await reach('/', { headers: { cookie } })).toBe(headers['x-backend']);
  });

  test('TLS to a backend verifies its CA and name, and presents a client certificate', async () => {
    const trust = { caPem: authority.cert };
    const secure = (path: string, name: string, tls: object) =>
      rule(path, '', { backends: [to(name, { tls })], retry: { attempts: 0 } });
    await serve(
      secure('/good', 'tls', { trust, serverName: 'backend.example' }),
      secure('/name', 'tls', { trust, serverName: 'other.example' }),
      secure('/san', 'tls', { trust, verifyName: 'other.example' }),
      secure('/ca', 'tls', { trust: { caPem: testAuthority('other').cert }, serverName: 'backend.example' }),
      secure('/mutual', 'mutual', { clientKeyPair: keyPairOf('client', issue('client')) }),
    );
    const results = await Promise.all(['/good', '/name', '/san', '/ca', '/mutual'].map((path) => reach(path)));
    expect(results).toEqual(['tls', 503, 503, 503, 'mutual']);
  });

  test('HTTP/2 streams in both directions and keeps trailers, as gRPC needs', async () => {
    const server = http2.createServer((request, response) => {
      response.addTrailers({ 'grpc-status': '0' });
      request.pipe(response);
    });
    backends.h2 = {
      endpoint: { address: '127.0.0.1', port: await listen(server) },
      requests: [],
      stop: () => server.close(),
    };
    await serve(rule('/', '', { backends: [to('h2', { protocol: 'h2' })] }));
    const session = http2.connect(`http://127.0.0.1:${port}`);
    const stream = session.request({ ':method': 'POST', ':path': '/Service/Method' }).setEncoding('utf8');
    stream.write('ping');
    expect(await once(stream, 'data')).toEqual(['ping']);
    expect((await once(stream.end(), 'trailers'))[0]['grpc-status']).toBe('0');
    session.close();
  });
});

describe.skipIf(unmet(whyNoHaproxy()))('TLS and TCP', () => {
  const certificate = (name: string, dns?: string[]) => ({ keyPair: keyPairOf(name, issue(name, dns)) });
  const https = (name: string, hostname: string | undefined, backend: string, tls = {}) =>
    listener({
      name,
      hostname,
      virtualHosts: [{ rules: [rule('/', backend)] }],
      tls: { certificates: [certificate(name, [hostname ?? name])], ...tls },
    });
  const visit = async (servername: string, host = servername, options = {}) => {
    const reply = await send(port, '/', { servername, headers: { host }, ...options });
    return `${reply.certificate} ${outcome(reply)}`;
  };

  test('the server name selects the certificate, and a misdirected request gets 421', async () => {
    await apply(https('exact', 'x.example', 'a'), https('wildcard', '*.example', 'b'), https('any', undefined, 'c'));
    expect(await visit('x.example')).toBe('exact a');
    expect(await visit('y.example', 'z.example')).toBe('wildcard b');
    expect(await visit('y.example', 'x.example')).toBe('wildcard 421');
    expect(await visit('', 'other')).toBe('any c');
  });

  test('client certificates are required or optional', async () => {
    const stranger = testAuthority('other').issue({ commonName: 'stranger' });
    await apply(https('any', undefined, 'a', { clientValidation: { caPem: authority.cert } }));
    expect(await visit('x', 'x', issue('client'))).toBe('any a');
    await expect(visit('x', 'x', stranger)).rejects.toThrow();
    await expect(visit('x')).rejects.toThrow();
    await apply(https('any', undefined, 'a', { clientValidation: { caPem: authority.cert, optional: true } }));
    expect([await visit('x'), await visit('x', 'x', stranger)]).toEqual(['any a', 'any a']);
  });

  test('passthrough, termination and HTTPS share a port', async () => {
    const stream = (name: string, backend: string, tls?: object) =>
      listener({ name, protocol: 'TLS', hostname: name, tls, routes: [{ source, backends: [to(backend)] }] });
    await apply(
      stream('pass', 'tls'),
      stream('end', 'b', { certificates: [certificate('end')] }),
      https('web', 'web', 'a'),
    );
    expect([await visit('pass'), await visit('end'), await visit('web')]).toEqual([
      'backend.example tls',
      'end b',
      'web a',
    ]);
    expect(a.requests.at(-1)?.headers).toMatchObject({
      'x-forwarded-for': '127.0.0.1',
      'x-forwarded-proto': 'https',
    });
    await expect(visit('unknown')).rejects.toThrow();
  });

  test('forwards TCP connections, and fails them without a valid backend', async () => {
    await apply(listener({ protocol: 'TCP', route: { source, backends: [to('c')] } }));
    expect(await reach('/')).toBe('c');
    await apply(listener({ protocol: 'TCP', route: { source, backends: [{}] } }));
    await expect(reach('/')).rejects.toThrow();
  });
});

describe.skipIf(unmet(whyNoHaproxy()))('operation', () => {
  test('routes, weights, endpoints and certificates change without a reload', async () => {
    const site = (certificates: Certificate[], virtualHosts: VirtualHost[]) =>
      listener({ tls: { certificates }, virtualHosts });
    const named = (name: string, commonName: string) => ({
      keyPair: keyPairOf(name, issue(commonName)),
      hostnames: [name],
    });
    const visit = (host: string, path = '/') =>
      send(port, path, { servername: host, headers: { host } }).then(
        (reply) => `${reply.certificate} ${outcome(reply)}`,
      );
    await apply(site([], []));
    const { starts } = proxy.haproxy;
    await apply(
      site(
        [named('x', 'first')],
        [
          { hostname: 'x', rules: [rule('/a;b', 'a')] },
          { hostname: '*.y', rules: [rule('/', 'b')] },
        ],
      ),
    );
    expect([await visit('x', '/a;b'), await visit('a.y')]).toEqual(['first a', 'Skiff ingress default certificate b']);
    await apply(
      site(
        [named('x', 'second')],
        [{ hostname: 'x', rules: [rule('/a;b', '', { backends: [to('a', { weight: 0 }), to('c')] })] }],
      ),
    );
    expect([await visit('x', '/a;b'), await visit('a.y')]).toEqual([
      'second c',
      'Skiff ingress default certificate 404',
    ]);
    await apply(site([certificate('default')], [{ hostname: 'x', rules: [] }]));
    expect(await visit('x', '/a;b')).toBe('default 404');
    expect(proxy.haproxy.starts).toBe(starts);
    function certificate(name: string) {
      return { keyPair: keyPairOf(name, issue(name)) };
    }
  });

  test('reloads and a restart of the agent fail no request and drop no WebSocket', async () => {
    const redirecting = (i: number) =>
      rule('/to', 'a', { filters: [{ type: 'RedirectToUrl', status: 302, url: `/${i}` }] });
    await serve(rule('/', 'a'));
    const socket = new WebSocket(`ws://127.0.0.1:${port}`);
    await once(socket, 'open');
    const results = new Set<unknown>();
    let running = true;
    const agent = new Agent({ keepAlive: true });
    const load = Array.from({ length: 8 }, async (_, i) => {
      while (running)
        results.add(await reach('/', { method: 'POST', body: 'x', agent: i % 2 ? agent : false }).catch(String));
    });
    for (let i = 0; i < 10; i++) {
      if (i === 5) proxy.restartAgent();
      await serve(redirecting(i), rule('/', 'a'));
      expect((await send(port, '/to')).headers.location).toBe(`/${i}`);
    }
    running = false;
    await Promise.all(load);
    agent.destroy();
    expect(results).toEqual(new Set(['a']));
    socket.send('ping');
    expect(String((await once(socket, 'message'))[0])).toBe('ping');
    socket.terminate();
  });

  test('reports a port in use by another program, and serves the other listeners', async () => {
    const other = createServer();
    const taken = listener({ name: 'taken', port: await listen(other) });
    const { problems } = await proxy.apply(
      [taken, listener({ virtualHosts: [{ rules: [rule('/', 'a')] }] })],
      endpoints,
    );
    other.close();
    const message = `port ${taken.port} is in use by another program or cluster`;
    expect(problems).toEqual([{ object: owner, listener: 'taken', reason: 'PortUnavailable', message }]);
    expect(await reach('/')).toBe('a');
  });

  test('reports rules and certificates that only HAProxy rejects, and serves the rest', async () => {
    const broken = { ...source, name: 'broken' };
    const keyPair = { source: { ...broken, kind: 'Secret' }, pem: 'not a certificate', dnsNames: ['x'] };
    const rules: HttpRule[] = [
      // RE2 takes this for a group name; PCRE2 does not.
      { ...rule('/', 'b'), source: broken, match: { path: { type: 'Regex', value: '/(?P<1st>x)' } } },
      rule('/ca', '', { source: broken, backends: [to('tls', { tls: { trust: { caPem: 'not a certificate' } } })] }),
      rule('/', 'a'),
    ];
    const { problems } = await proxy.apply(
      [listener({ tls: { certificates: [{ keyPair }] }, virtualHosts: [{ rules }] })],
      endpoints,
    );
    expect(problems.map(({ object, message }) => `${object.kind} ${object.name}: ${message}`)).toEqual([
      'HTTPRoute broken: HAProxy refuses a match',
      'HTTPRoute broken: HAProxy refuses the settings of a rule',
      'Secret broken: HAProxy refuses the certificate',
    ]);
    expect([await reach('/x', { servername: 'x' }), await reach('/ca', { servername: 'x' })]).toEqual(['a', 500]);
  });

  test('requests are logged without their query, and counted per route', async () => {
    await serve(rule('/', 'a', { source: { ...source, name: 'counted' } }));
    await reach('/"page"?token=secret', { headers: { host: 'web' } });
    await eventually(() => {
      const line = readFileSync(proxy.accessLogFile, 'utf8')
        .split('\n')
        .find((one) => one.includes('counted'));
      const endpoint = `127.0.0.1:${a.endpoint.port}`;
      const entry = { client: '127.0.0.1', method: 'GET', host: 'web', path: '/"page"', status: 200, endpoint };
      expect(JSON.parse(line ?? '')).toMatchObject({ ...entry, route: 'HTTPRoute/default/counted' });
    });
    const labels = 'kind="HTTPRoute",namespace="default",name="counted",service="default/a"';
    const metrics = await proxy.haproxy.metrics();
    expect(metrics).toContain(`skiff_ingress_responses_total{${labels},code="2xx"} 1\n`);
    expect(metrics).toContain(`skiff_ingress_endpoints{${labels}} 1\n`);
  });

  test('HAProxy runs unprivileged, and exits when no listeners remain', async () => {
    await serve(rule('/', 'a'));
    const status = readFileSync(`/proc/${proxyProcesses(proxy.dir).at(-1)}/status`, 'utf8');
    expect(status).toMatch(/^Uid:(\t[1-9]\d*){4}$/m);
    expect(status).toMatch(/^CapPrm:\t0+$/m);
    await apply();
    await eventually(() => expect(proxyProcesses(proxy.dir)).toEqual([]));
  });
});

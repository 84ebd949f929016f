import { hash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../../../test/support/free-port.ts';
import { send, startEchoBackend, startTestProxy, whyNoHaproxy } from '../../../../../test/support/haproxy.ts';
import { unmet } from '../../../../../test/support/hosts/requirements.ts';
import { type IngressOptions, ingressOf } from '../../../../../test/support/ingress-fixtures.ts';
import { translateManifests } from '../../../../../test/support/ingress-manifests.ts';
import { explainRoute } from '../../explain/explain-route.ts';
import type { EndpointLookup } from '../../model/endpoints.ts';

const nginx = (name: string, annotations: IngressOptions['annotations'], options: IngressOptions = {}) =>
  ingressOf(name, { ingressClassName: 'nginx', annotations, ...options });
const withCanary = (host: string, main: object, canary: object) => [
  nginx(host, { ...main }),
  nginx(`${host}-canary`, { canary: 'true', 'canary-by-header': 'x-new', ...canary }, { host, service: 'next' }),
];
const sticky = { affinity: 'cookie', 'session-cookie-name': 'id' };
const users = `ann:{SHA}${hash('sha1', 'secret', 'base64')}\nbob:$2a$14$${'a'.repeat(53)}\neve:\n`;
const OBJECTS = [
  nginx('cookie', { ...sticky, 'session-cookie-domain': '.Site.test', 'session-cookie-expires': '86400' }),
  ...withCanary('sticky', sticky, {}),
  ...withCanary('legacy', sticky, { 'affinity-canary-behavior': 'legacy' }),
  ...withCanary('pattern', {}, { 'canary-by-header-pattern': '[', 'canary-weight': '100' }),
  nginx('fallback', { 'default-backend': 'next' }, { service: 'flapping' }),
  nginx('pages', { 'default-backend': 'next', 'custom-http-errors': '404', 'disable-proxy-intercept-errors': 'true' }),
  nginx('cors', { 'enable-cors': 'true', 'cors-allow-origin': ' ', 'cors-allow-methods': '' }),
  nginx(
    'hashed',
    { 'upstream-hash-by': '$binary_remote_addr-$scheme$host$request_method$request_uri$uri$args$http_x_user' },
    { service: 'pods' },
  ),
  nginx('wildcard', { 'enable-cors': 'true', 'cors-allow-origin': 'https://*.site.test' }),
  nginx('absolute', { 'permanent-redirect': '/new', 'app-root': '/app' }),
  nginx('relative', { 'permanent-redirect': '/new', 'relative-redirects': 'true' }),
  nginx('forced', { 'force-ssl-redirect': 'true' }),
  nginx('plain', { 'proxy-ssl-secret': 'ca', 'proxy-ssl-verify': 'on' }),
  nginx('login', { 'auth-type': 'basic', 'auth-secret': 'users' }),
  { apiVersion: 'v1', kind: 'Secret', metadata: { namespace: 'default', name: 'users' }, data: { auth: btoa(users) } },
];

describe.skipIf(unmet(whyNoHaproxy()))('the class for ingress-nginx in HAProxy', async () => {
  const proxy = startTestProxy();
  const web = await startEchoBackend('web', {
    handle: ({ url }, response) => url === '/gone' && !!response.writeHead(404).end(),
  });
  const next = await startEchoBackend('next');
  const [http, https] = [await freePort(), await freePort()];
  const settings = { address: '127.0.0.1', 'http-port': `${http}`, 'https-port': `${https}` };
  const { listeners, warnings } = translateManifests(OBJECTS, settings);
  const ready: EndpointLookup = ({ name }) => [(name === 'next' ? next : web).endpoint];
  const unready: EndpointLookup = (service, transport) =>
    service.name === 'flapping' ? [] : ready(service, transport);
  const messages = warnings.map(({ message }) => message).join('\n');
  const get = (host: string, headers = {}, path = '/') => send(http, path, { headers: { host, ...headers } });
  const backendOf = async (host: string, headers = {}) => (await get(host, headers)).headers['x-backend'];
  const cookieOf = async (host: string, headers = {}) => (await get(host, headers)).headers['set-cookie']?.join();

  beforeAll(async () => expect((await proxy.apply(listeners, unready)).problems).toEqual([]));
  afterAll(() => {
    for (const one of [proxy, web, next]) one.stop();
  });

  test('the affinity cookie has Domain and Expires, and Secure only on HTTPS', async () => {
    const { headers } = await send(https, '/', { servername: 'cookie', headers: { host: 'cookie' } });
    const [cookie = ''] = headers['set-cookie'] ?? [];
    expect(cookie).toMatch(/; Domain=\.site\.test;.*; Secure; Expires=\w{3}, \d\d-\w{3}-\d\d [\d:]{8} GMT$/);
    expect((Date.parse(cookie.split('Expires=')[1] ?? '') - Date.now()) / 86_400_000).toBeCloseTo(1, 1);
    expect(await cookieOf('cookie')).toMatch(/^id=(?!.*Secure)/);
  });

  test.each([
    ['always', 'never', 'next'],
    ['never', 'always', 'web'],
  ])('the affinity cookie from a request with %s outranks a later %s', async (first, later, backend) => {
    const cookie = `a=b; ${(await cookieOf('sticky', { 'x-new': first }))?.split(';')[0]}; c=d`;
    const { headers } = await get('sticky', { cookie, 'x-new': later });
    // A new cookie would mean that HAProxy did not recognize the endpoint in this one.
    expect([headers['x-backend'], headers['set-cookie']]).toEqual([backend, undefined]);
  });

  test('a legacy canary sets no affinity cookie', async () => {
    expect([await cookieOf('legacy', { 'x-new': 'always' }), await cookieOf('legacy')]).toEqual([
      undefined,
      expect.stringMatching(/^id=/),
    ]);
  });

  test('a header whose canary pattern is invalid selects the main Ingress', async () => {
    expect([await backendOf('pattern', { 'x-new': 'a' }), await backendOf('pattern')]).toEqual(['web', 'next']);
    expect(messages).toContain('canary-by-header-pattern is invalid');
  });

  test('only requests that go to default-backend get X-Code and its companions', async () => {
    for (const endpoints of [unready, ready, unready]) {
      await proxy.apply(listeners, endpoints);
      const backend = await backendOf('fallback', { accept: 'text/html' });
      if (endpoints === ready) expect([backend, web.requests.at(-1)?.headers['x-code']]).toEqual(['web', undefined]);
      else
        expect([backend, next.requests.at(-1)?.headers]).toMatchObject([
          'next',
          { 'x-code': '503', 'x-format': 'text/html', 'x-ingress-name': 'fallback', 'x-service-name': 'flapping' },
        ]);
    }
    const request = { url: new URL(`http://fallback:${http}`), method: 'GET', headers: [] };
    expect(explainRoute({ listeners, endpoints: unready, problems: [] }, request)).toMatchObject([
      { reason: 'The request is forwarded.' },
    ]);
  });

  test('upstream-hash-by keeps a key on its endpoint while others come and go, and across a reload', async () => {
    const pods = await Promise.all(['a', 'b', 'c'].map((name) => startEchoBackend(name)));
    onTestFinished(() => {
      for (const pod of pods) pod.stop();
    });
    const spread = async (some: typeof pods) => {
      const endpoints = some.map(({ endpoint }) => endpoint);
      await proxy.apply(listeners, (service, transport) =>
        service.name === 'pods' ? endpoints : ready(service, transport),
      );
      return Promise.all(Array.from({ length: 60 }, (_, user) => backendOf('hashed', { 'x-user': `${user}` })));
    };
    const all = await spread(pods);
    expect(new Set(all)).toEqual(new Set(['a', 'b', 'c']));
    const withoutA = await spread(pods.slice(1));
    expect(withoutA.map((pod, user) => (all[user] === 'a' ? 'a' : pod))).toEqual(all);
    proxy.restartAgent();
    expect(await spread(pods.toReversed())).toEqual(all);
  });

  test('disable-proxy-intercept-errors turns error pages off', async () => {
    expect(await get('pages', {}, '/gone')).toMatchObject({ status: 404, headers: { 'x-backend': 'web' } });
  });

  test('blank CORS annotations mean their defaults', async () => {
    const headers = { host: 'cors', origin: 'http://site.test', 'access-control-request-method': 'PUT' };
    expect((await send(http, '/', { method: 'OPTIONS', headers })).headers).toMatchObject({
      'access-control-allow-origin': '*',
      'access-control-allow-methods': expect.stringContaining('PUT'),
    });
  });

  test.each([
    ['https://a-1.site.test', 'https://a-1.site.test'],
    ['https://a.b.site.test', undefined],
  ])('the wildcard of a CORS origin is one label: %s', async (origin, allowed) => {
    expect((await get('wildcard', { origin })).headers['access-control-allow-origin']).toBe(allowed);
  });

  test.each([
    ['absolute:81', '/', 'http://absolute:81/app'],
    ['absolute', '/old', 'http://absolute/new'],
    ['relative', '/old', '/new'],
    ['forced', '/', `https://forced:${https}`],
    ['forced', '/a?b', `https://forced:${https}/a?b`],
  ])('%s redirects %s', async (host, path, location) => {
    expect((await get(host, {}, path)).headers.location).toBe(location);
  });

  test('proxy-ssl annotations get an event, and do not close a route to an HTTP backend', async () => {
    expect(await backendOf('plain')).toBe('web');
    expect(messages).toContain('proxy-ssl-verify has no effect in ingress-nginx unless backend-protocol is HTTPS');
  });

  test('an invalid password hash locks out only its user', async () => {
    const statuses = ['ann:secret', 'ann:wrong', 'bob:secret', 'eve:'].map(
      async (login) => (await get('login', { authorization: `Basic ${btoa(login)}` })).status,
    );
    expect(await Promise.all(statuses)).toEqual([200, 401, 401, 401]);
    expect(messages).toContain('2 of 3 users cannot log in');
  });
});

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePort } from '../../../../../test/support/free-port.ts';
import { send, startEchoBackend, startTestProxy, whyNoHaproxy } from '../../../../../test/support/haproxy.ts';
import { unmet } from '../../../../../test/support/hosts/requirements.ts';
import { ingressOf } from '../../../../../test/support/ingress-fixtures.ts';
import { traefikObject, translateManifests } from '../../../../../test/support/ingress-manifests.ts';

const errors = (service: string) => ({
  errors: {
    status: ['401-403'],
    service: { name: service, port: 80 },
    query: '/sign_in/{status}/{originalStatus}?rd={url}',
    statusRewrites: { '401': 302 },
  },
});
const route = (name: string, ...middlewares: string[]) =>
  ingressOf(name, {
    ingressClassName: 'traefik',
    annotations: {
      'traefik.ingress.kubernetes.io/router.middlewares': middlewares
        .map((one) => `default-${one}@kubernetescrd`)
        .join(),
    },
  });

test.each([
  [['errors', 'strip'], "has the client's path"],
  [['errors', 'second', 'auth'], 'cover one status'],
  [['strip', 'auth', 'errors', 'second'], undefined],
])('the Middlewares %j differ from Traefik: %s', (names, text) => {
  const { warnings } = translateManifests([
    traefikObject('auth', { forwardAuth: { address: 'http://sso/auth' } }),
    traefikObject('errors', errors('sso')),
    traefikObject('second', errors('pages')),
    traefikObject('strip', { stripPrefix: { prefixes: ['/app'] } }),
    route('web', ...names),
  ]);
  expect(warnings.map(({ message }) => message)).toEqual(text ? [expect.stringContaining(text)] : []);
});

describe.skipIf(unmet(whyNoHaproxy()))('the Middleware errors with forwardAuth in HAProxy', async () => {
  const proxy = startTestProxy();
  const web = await startEchoBackend('web', {
    handle: ({ url }, response) => url === '/forbidden' && Boolean(response.writeHead(403).end()),
  });
  const sso = await startEchoBackend('sso', {
    handle({ url = '', headers }, response) {
      if (url === '/auth') response.writeHead(Number(headers['x-verdict'] ?? 401), { 'x-user': 'ann' }).end('verdict');
      else
        response
          .writeHead(200, { location: 'http://idp.test/', 'set-cookie': 'csrf=1' })
          .end(`${url} for ${headers['x-user']}`);
      return true;
    },
  });
  const [http, https] = [await freePort(), await freePort()];
  const { listeners, warnings } = translateManifests(
    [
      traefikObject('auth', { forwardAuth: { address: 'http://sso/auth', authResponseHeaders: ['X-User'] } }),
      traefikObject('errors', errors('sso')),
      traefikObject('broken', errors('down')),
      route('before', 'errors', 'auth'),
      route('after', 'auth', 'errors'),
      route('pageless', 'broken', 'auth'),
    ],
    { address: '127.0.0.1', 'http-port': `${http}`, 'https-port': `${https}` },
  );
  beforeAll(async () => {
    const endpoints = new Map([
      ['web', [web.endpoint]],
      ['sso', [sso.endpoint]],
    ]);
    const { problems } = await proxy.apply(listeners, ({ name }) => endpoints.get(name) ?? []);
    expect([warnings, problems]).toEqual([[], []]);
  });
  afterAll(() => {
    for (const one of [proxy, web, sso]) one.stop();
  });

  test.each(['before', 'after'])(
    "on the host %s, the page gets the login's identity and not the client's",
    async (host) => {
      const reply = await send(http, '/forbidden', { headers: { host, 'x-verdict': 202, 'x-user': 'root' } });
      expect([reply.status, reply.body]).toEqual([403, expect.stringMatching(/ for ann$/)]);
    },
  );

  test.each([
    ['before', 401, 302, '/sign_in/302/401?rd=http%3A%2F%2Fbefore%2Fa%2520b%3Fc%3Dd%26e'],
    ['before', 403, 403, '/sign_in/403/403?rd='],
    ['before', 429, 429, 'verdict'],
    ['before', 202, 200, '"url":"/a%20b?c=d&e"'],
    ['after', 401, 401, 'verdict'],
    ['pageless', 401, 500, 'Internal Server Error'],
  ])("on the host %s, the login's %i gives %i", async (host, verdict, status, text) => {
    const before = web.requests.length;
    const reply = await send(http, '/a%20b?c=d&e', { headers: { host, 'x-verdict': verdict } });
    expect([reply.status, reply.body, web.requests.length > before]).toEqual([
      status,
      expect.stringContaining(text),
      verdict === 202,
    ]);
    if (status === 302) expect(reply.headers).toMatchObject({ location: 'http://idp.test/', 'set-cookie': ['csrf=1'] });
  });
});

import { createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type EchoBackend,
  listen,
  send,
  startEchoBackend,
  startTestProxy,
  whyNoHaproxy,
} from '../../../../test/support/haproxy.ts';
import { unmet } from '../../../../test/support/hosts/requirements.ts';
import { ingressOf } from '../../../../test/support/ingress-fixtures.ts';
import { traefikObject, translateManifests } from '../../../../test/support/ingress-manifests.ts';

const MIDDLEWARES = {
  strip: { stripPrefix: { prefixes: ['/api'] } },
  add: { addPrefix: { prefix: '/v1' } },
  chain: { chain: { middlewares: [{ name: 'add' }, { name: 'strip' }] } },
  replace: { replacePathRegex: { regex: '^/api/(?P<id>[0-9]+)', replacement: `/item/\${id}0` } },
  scheme: { redirectScheme: { scheme: 'https', port: '443', permanent: true } },
  www: { redirectRegex: { regex: '^http://www/(.*)', replacement: 'http://new/\\x0d\\x0a%[src]/$1' } },
  move: { chain: { middlewares: [{ name: 'strip' }, { name: 'gzip' }, { name: 'add' }] } },
  hide: { redirectRegex: { regex: '^http://[^/]+/admin', replacement: '/' } },
  large: { buffering: { maxRequestBodyBytes: 10_000 } },
  limits: { chain: { middlewares: [{ name: 'limit' }, { name: 'large' }] } },
  gzip: { compress: {} },
  limit: { buffering: { maxRequestBodyBytes: 100 } },
  compress: { chain: { middlewares: [{ name: 'gzip' }, { name: 'limit' }] } },
};

describe.skipIf(unmet(whyNoHaproxy()))('the classes for ingress-nginx and Traefik in HAProxy', () => {
  let proxy: ReturnType<typeof startTestProxy>;
  let backend: EchoBackend;
  const ports = { http: 0, https: 0 };
  const get = (host: string, path: string, options: Parameters<typeof send>[2] = {}) =>
    send(options.servername ? ports.https : ports.http, path, { ...options, headers: { host, ...options.headers } });
  const forwarded = async (...args: Parameters<typeof get>) =>
    (await get(...args)).status === 200 ? backend.requests.at(-1) : undefined;

  beforeAll(async () => {
    proxy = startTestProxy();
    backend = await startEchoBackend('web', {
      handle: ({ url }, response) =>
        url === '/text' && !!response.setHeader('content-type', 'text/plain').end('x'.repeat(5000)),
    });
    const probes = [createServer(), createServer()] as const;
    [ports.http, ports.https] = [await listen(probes[0]), await listen(probes[1])];
    for (const probe of probes) probe.close();
    const objects = [
      ...Object.entries(MIDDLEWARES).flatMap(([name, spec]) => {
        const annotations = { 'traefik.ingress.kubernetes.io/router.middlewares': `default-${name}@kubernetescrd` };
        return [traefikObject(name, spec), ingressOf(name, { ingressClassName: 'traefik', annotations })];
      }),
      ingressOf('partial', { ingressClassName: 'traefik', paths: ['/app'] }),
      ingressOf('any', { ingressClassName: 'traefik', host: '*.any' }),
      ingressOf('nginx', { ingressClassName: 'nginx', tls: [{ secretName: 'tls' }] }),
    ];
    const settings = { address: '127.0.0.1', 'http-port': `${ports.http}`, 'https-port': `${ports.https}` };
    const { listeners, warnings } = translateManifests(objects, settings);
    const { problems } = await proxy.apply(listeners, () => [backend.endpoint]);
    expect([...warnings, ...problems]).toEqual([]);
  });
  afterAll(() => {
    proxy.stop();
    backend.stop();
  });

  test.each([
    ['strip', '/api/x?q=1', '/x?q=1'],
    ['strip', '/api', '/'],
    ['strip', '/apis', '/s'],
    ['strip', '/other', '/other'],
    ['strip', '/api../secret', undefined],
    ['chain', '/api/x', '/v1/api/x'],
    ['strip', '//api//x?q=//', '/x?q=//'],
    ['move', '/api?q', '/v1?q'],
    ['move', '/api/', '/v1/'],
    ['move', '/', '/v1/'],
    ['hide', '//admin', undefined],
    ['replace', '/api/7/x', '/item/70/x'],
    ['partial', '/apple', '/apple'],
    ['partial', '/ap', undefined],
  ])('%s forwards %s as %s', async (host, path, expected) => {
    expect((await forwarded(host, path))?.url).toBe(expected);
  });

  test('only the proxy sets X-Forwarded-Prefix', async () => {
    const headers = { 'x-forwarded-prefix': '/forged' };
    expect((await forwarded('strip', '/api/x', { headers }))?.headers['x-forwarded-prefix']).toBe('/api');
    expect((await forwarded('strip', '/x', { headers }))?.headers).not.toHaveProperty('x-forwarded-prefix');
  });

  test.each(['x-forwarded-tls-client-cert-info', 'x-forwarded-uri', 'x-forwarded-method'])(
    'a client cannot supply %s',
    async (name) => {
      expect((await forwarded('strip', '/', { headers: { [name]: 'forged' } }))?.headers).not.toHaveProperty(name);
    },
  );

  test.each(['a/public?.any', 'a#.any', 'user@a.any', 'a\\b.any'])(
    'the Host %s gets 400, because an authentication server would read another URL',
    async (host) => {
      expect([(await get('a.any', '/')).status, (await get(host, '/')).status]).toEqual([200, 400]);
    },
  );

  test('the smaller of two limits applies to a chunked body', async () => {
    const post = (size: number) =>
      get('limits', '/', { method: 'POST', headers: { 'transfer-encoding': 'chunked' }, body: 'x'.repeat(size) });
    expect([(await post(100)).status, (await post(101)).status]).toEqual([200, 413]);
  });

  test('redirects keep the method, and their text stays text', async () => {
    expect(await get('scheme', '/a?b')).toMatchObject({ status: 301, headers: { location: 'https://scheme/a?b' } });
    expect((await get('scheme', '/', { method: 'POST' })).status).toBe(308);
    expect((await forwarded('scheme', '/', { servername: 'scheme' }))?.headers).not.toHaveProperty('x-skiff-url');
    expect((await get('www', '/a')).headers.location).toBe('http://new/%5Cx0d%5Cx0a%[src]/a');
  });

  test('compresses text, also beside the filter for body limits', async () => {
    const { headers } = await get('compress', '/text', { headers: { 'accept-encoding': 'gzip' } });
    expect(headers['content-encoding']).toBe('gzip');
  });

  test("has ingress-nginx's redirect, HSTS, body limit and request headers", async () => {
    expect(await get('nginx', '/a/')).toMatchObject({
      status: 308,
      headers: { location: `https://nginx:${ports.https}/a` },
    });
    const secure = { servername: 'nginx' };
    expect((await get('nginx', '/', secure)).headers['strict-transport-security']).toBe(
      'max-age=31536000; includeSubDomains',
    );
    expect(backend.requests.at(-1)?.headers).toMatchObject({
      'x-scheme': 'https',
      'x-request-id': expect.stringMatching(/^[\da-f]{32}$/),
    });
    expect(
      (await get('nginx', '/', { ...secure, method: 'POST', headers: { 'content-length': 2 << 20 } })).status,
    ).toBe(413);
  });
});

import { describe, expect, test } from 'vitest';
import { type IngressOptions, ingressOf } from '../../../../test/support/ingress-fixtures.ts';
import { traefikObject, translateManifests } from '../../../../test/support/ingress-manifests.ts';
import { explainRoute } from '../explain/explain-route.ts';

type Options = IngressOptions & { readonly namespace?: string };

const ofClass =
  (ingressClassName: string) =>
  (name: string, { namespace = 'default', ...options }: Options = {}) => {
    const ingress = ingressOf(name, { host: 'a.test', ingressClassName, ...options });
    return { ...ingress, metadata: { ...ingress.metadata, namespace } };
  };
const [own, nginx, traefik] = [ofClass('skiff'), ofClass('nginx'), ofClass('traefik')];
const router = (annotations: Record<string, string>) =>
  Object.fromEntries(
    Object.entries(annotations).map(([key, value]) => [`traefik.ingress.kubernetes.io/router.${key}`, value]),
  );
const tls = [{ hosts: ['a.test'], secretName: 'tls' }];
const password = { 'auth-type': 'basic', 'auth-secret': 'users' };
const defaultBackend = { service: { name: 'web', port: { number: 80 } } };
const TOKEN = '/.well-known/acme-challenge/token';

function explain(objects: readonly object[], url: string, settings?: Record<string, string>) {
  const { listeners } = translateManifests(objects, settings);
  const state = { listeners, endpoints: () => [{ address: '10.0.0.1', port: 80 }], problems: [] };
  return explainRoute(state, { url: new URL(url, 'http://a.test'), method: 'GET', headers: [] })[0];
}

/** The proxy's own status, or else the Ingress that forwards the request. */
function answers(objects: readonly object[], ...urls: string[]) {
  return urls.map((url) => explain(objects, url)).map((found) => found?.status ?? found?.rule?.source.name);
}

describe("Skiff's own class", () => {
  test('serves plain HTTP without HSTS although the host has TLS', () => {
    expect(answers([own('web', { tls })], '/')).toEqual(['web']);
    expect(explain([own('web', { tls })], 'https://a.test/')?.rule?.filters).toEqual([]);
  });

  test('never asks for a password over HTTP if the host has TLS', () => {
    const admin = own('admin', { paths: ['/admin'], annotations: password });
    expect(answers([own('web', { tls }), admin], '/admin', '/')).toEqual([308, 'web']);
    expect(answers([own('web', { tls, annotations: { ...password, 'ssl-redirect': 'false' } })], '/')).toEqual([308]);
    expect(answers([admin], '/admin')).toEqual(['admin']);
  });

  test('does not rewrite a path to itself', () => {
    expect(explain([own('web', { annotations: { 'rewrite-target': '/' } })], '/app.js')?.rule?.filters).toEqual([]);
  });
});

test.each([own, nginx])('an ACME token needs neither a password nor HTTPS, and opens nothing else (%#)', (make) => {
  const annotations = { ...password, 'rewrite-target': '/', 'allowlist-source-range': '10.0.0.0/8' };
  const all = [make('web', { tls, paths: ['/', TOKEN], annotations })];
  expect(answers(all, TOKEN)).toEqual(['web']);
  const filters = explain(all, TOKEN)?.rule?.filters ?? [];
  expect(filters.filter((type) => /Auth|Rewrite|Sources/.test(type))).toEqual(['AllowSources']);
  expect(explain(all, `https://a.test${TOKEN}/..;/admin`)?.rule?.filters).toContain('BasicAuth');
});

test.each([own, nginx])("an ACME token's path is not rewritten, also without a password (%#)", (make) => {
  const all = [make('web', { paths: ['/', TOKEN], annotations: { 'rewrite-target': '/app' } })];
  const isRewritten = (url: string) => explain(all, url)?.rule?.filters?.some((type) => /Rewrite/.test(type)) ?? false;
  expect([TOKEN, '/'].map(isRewritten)).toEqual([false, true]);
});

describe('the class for ingress-nginx', () => {
  test('redirects every Ingress of a host with TLS, unless it opts out', () => {
    const all = [
      nginx('web', { tls }),
      nginx('api', { paths: ['/api'] }),
      nginx('plain', { paths: ['/plain'], annotations: { 'ssl-redirect': 'false' } }),
      nginx('solver', { paths: [TOKEN] }),
    ];
    expect(answers(all, '/', '/api', '/plain', TOKEN, 'https://a.test/api')).toEqual([
      308,
      308,
      'plain',
      'solver',
      'api',
    ]);
  });

  test('one use-regex makes every path of the host an expression, longest first', () => {
    const plain = [nginx('root'), nginx('app', { paths: ['=/app'] })];
    const regex = nginx('regex', { paths: ['/app/[0-9]+'], annotations: { 'use-regex': 'true' } });
    expect(answers(plain, '/app', '/APPLE')).toEqual(['app', 'root']);
    expect(answers([...plain, regex], '/APPLE', '/app/1', '/x')).toEqual(['app', 'regex', 'root']);
  });

  test("another namespace turns on the redirect, but does not change the owner's matching", () => {
    const other = nginx('other', { namespace: 'other', tls, paths: ['/x'], annotations: { 'use-regex': 'true' } });
    const all = [nginx('app', { paths: ['=/app'] }), other];
    expect(answers(all, '/app', '/x', 'https://a.test/app', 'https://a.test/apple')).toEqual([308, 308, 'app', 404]);
  });

  test('redirects /app to a path /app/', () => {
    expect(answers([nginx('app', { paths: ['/app/'] })], '/app', '/app/', '/apple')).toEqual([301, 'app', 404]);
  });

  test('a default backend serves only its own hosts, or without rules only unknown ones', () => {
    const all = [nginx('app', { paths: ['/app'] }), nginx('b', { host: 'b.test', paths: ['/b'], defaultBackend })];
    expect(answers(all, '/x', 'http://b.test/x', 'http://c.test/')).toEqual([404, 'b', 404]);
    expect(answers([...all, nginx('any', { paths: [], defaultBackend })], '/x', 'http://c.test/')).toEqual([
      404,
      'any',
    ]);
  });

  test('server-alias and from-to-www-redirect add hosts, with the restrictions of the first', () => {
    const all = [
      nginx('web', { annotations: { ...password, 'server-alias': 'b.test', 'from-to-www-redirect': 'true' } }),
    ];
    expect(answers(all, 'http://b.test/', 'http://www.a.test/', 'http://www.b.test/')).toEqual(['web', 308, 404]);
    expect(explain(all, 'http://b.test/')?.rule?.filters).toContain('BasicAuth');
    expect(translateManifests([nginx('web', { annotations: { 'server-alias': '~^a' } })]).warnings).toHaveLength(1);
  });

  describe('server-alias with several Ingresses', () => {
    const alias = { 'server-alias': 'b.test' };
    const web = nginx('web', { annotations: alias });
    const admin = (namespace: string) => nginx('admin', { namespace, paths: ['/admin'], annotations: password });

    test("has the paths, logins, client certificates and canaries of the host's other Ingresses", () => {
      expect(explain([web, admin('default')], 'http://b.test/admin')?.rule?.filters).toContain('BasicAuth');
      const mutual = nginx('mutual', { tls, paths: ['/m'], annotations: { 'auth-tls-secret': 'ca' } });
      expect(explain([web, mutual], 'https://b.test/')?.rule?.filters).toContain('ClientCertificate');
      const canary = nginx('next', { service: 'next', annotations: { canary: 'true', 'canary-weight': '100' } });
      expect(explain([web, canary], 'http://b.test/')?.backends).toMatchObject([{ service: { name: 'next' } }]);
      expect(translateManifests([web, admin('default'), canary]).warnings).toMatchObject([
        { reason: 'HostDiffers', message: expect.stringContaining('every path to Service default/web:80') },
      ]);
    });

    test("has another namespace's paths only if the host's owner shares it", () => {
      const sharing = nginx('web', { annotations: { ...alias, 'skiff.dev/share-hosts-with': '*' } });
      expect(answers([sharing, admin('other')], 'http://b.test/admin')).toEqual(['admin']);
      expect(answers([admin('a-owner'), sharing], 'http://b.test/admin')).toEqual(['web']);
    });

    test('is not served beyond the limit on copied rules', () => {
      const names = Array.from({ length: 50 }, (_, index) => `n${index}.test`);
      const paths = Array.from({ length: 250 }, (_, index) => `/p${index}`);
      const all = [nginx('web', { annotations: { 'server-alias': names.join() } }), nginx('many', { paths })];
      const { listeners, warnings } = translateManifests(all);
      const served = listeners[0]?.virtualHosts.map(({ hostname }) => hostname);
      expect([served?.includes('n0.test'), served?.includes('n49.test')]).toEqual([true, false]);
      expect(warnings.at(-1)?.message).toContain('may copy only 20000 rules');
    });
  });

  test('a rewrite to a URL redirects', () => {
    expect(
      answers([nginx('web', { paths: ['/(.*)'], annotations: { 'rewrite-target': 'https://b.test/$1' } })], '/x'),
    ).toEqual([302]);
  });

  test('the affinity cookie has the path of its rule', () => {
    const [listener] = translateManifests([
      nginx('web', { paths: ['/app'], annotations: { affinity: 'cookie' } }),
    ]).listeners;
    expect(listener?.virtualHosts[0]?.rules[0]?.affinity?.path).toBe('/app');
  });

  test('a rule without paths can redirect', () => {
    const annotations = { 'permanent-redirect': 'https://b.test' };
    expect(answers([nginx('old', { rules: [{ host: 'a.test' }], annotations })], '/x')).toEqual([301]);
  });

  test("the IngressClass's annotations are defaults", () => {
    const annotations = { 'nginx.ingress.kubernetes.io/ssl-redirect': 'false', 'skiff.dev/hsts': 'off' };
    const ingressClass = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'IngressClass',
      metadata: { name: 'nginx', annotations },
    };
    const all = [
      ingressClass,
      nginx('web', { tls }),
      nginx('api', { paths: ['/api'], annotations: { 'ssl-redirect': 'true' } }),
    ];
    expect(answers(all, '/', '/api')).toEqual(['web', 308]);
    expect(explain(all, 'https://a.test/')?.rule?.filters).not.toContain('ResponseHeaders');
  });

  test("ignores Traefik's entry points, but not its Middlewares", () => {
    expect(answers([nginx('web', { annotations: router({ entrypoints: 'websecure' }) })], '/')).toEqual(['web']);
    expect(answers([nginx('web', { annotations: router({ middlewares: 'auth' }) })], '/')).toEqual([503]);
  });
});

describe('the class for Traefik', () => {
  test.each([
    ['0.0.0.0/0,::/0', []],
    ['0.0.0.0/0', ['ForeignRestriction']],
  ])("warns of ingress-nginx's address list %s only if it refuses someone", (list, reasons) => {
    const solver = traefik('solver', { paths: [TOKEN], annotations: { 'whitelist-source-range': list } });
    expect(translateManifests([solver]).warnings.map(({ reason }) => reason)).toEqual(reasons);
  });

  test('a prefix may end within a segment, and the longer rule or higher priority wins', () => {
    const all = [traefik('root'), traefik('api', { paths: ['/api', '/dir/', '=/a', '=/longer/exact'] })];
    expect(answers(all, '/apis', '/dir', '/dir/', '/a', '/longer/exact')).toEqual([
      'api',
      'root',
      'api',
      'root',
      'api',
    ]);
    expect(answers([...all, traefik('first', { annotations: router({ priority: '999' }) })], '/api')).toEqual([
      'first',
    ]);
  });

  test('a restricted exact path does not lose to an open prefix', () => {
    const list = traefikObject('list', { ipAllowList: { sourceRange: ['10.0.0.0/8'] } });
    const admin = traefik('admin', {
      paths: ['=/a'],
      annotations: router({ middlewares: 'default-list@kubernetescrd' }),
    });
    expect(answers([list, traefik('root'), admin], '/a')).toEqual(['admin']);
  });

  test('entry points select the port, so two Ingresses can have one path', () => {
    const all = ['web', 'websecure'].map((name) => traefik(name, { annotations: router({ entrypoints: name }) }));
    expect(answers(all, '/', 'https://a.test/')).toEqual(['web', 'websecure']);
    expect(translateManifests(all).warnings).toEqual([]);
    const tlsOnly = [traefik('web', { annotations: router({ tls: 'true' }) })];
    expect(answers(tlsOnly, '/', 'https://a.test/')).toEqual([404, 'web']);
    expect(explain(tlsOnly, '/', { 'ssl-redirect': 'true' })?.status).toBe(308);
    expect(answers([traefik('web', { annotations: router({ entrypoints: 'intranet' }) })], '/')).toEqual([503]);
  });

  test("unmatched requests go on to rules without a host, but not to another namespace's", () => {
    const app = traefik('app', { paths: ['/app'] });
    expect(answers([app, traefik('any', { host: '' })], '/x')).toEqual(['any']);
    const foreign = [app, traefik('any', { host: '', namespace: 'other' })];
    expect(answers(foreign, '/x')).toEqual([404]);
    expect(translateManifests(foreign).warnings).toMatchObject([{ reason: 'PathOverlap' }]);
  });

  test.each<[unknown, string]>([
    [undefined, 'no Middleware of traefik.io/v1alpha1 matches'],
    [{ plugin: { waf: {} } }, 'spec.plugin is not supported'],
    [{ digestAuth: { secret: 'users' } }, 'spec.digestAuth is not supported'],
    [{ ipAllowList: { sourceRange: ['10.0.0.0/8'], ipStrategy: { depth: 1 } } }, 'ipStrategy is not supported'],
    [{ ipAllowList: { sourceRange: '10.0.0.0/8' } }, 'sourceRange must be a list'],
    [{ ipAllowList: { sourceRange: ['office'] } }, 'is not an IP address'],
    [{ chain: { middlewares: [{ name: 'm' }] } }, 'a chain contains itself'],
    [{ headers: { allowedHosts: ['a.test'] } }, 'allowedHosts is not supported'],
    [{ headers: { customRequestHeaders: { authorization: 'token' } } }, 'may hold credentials'],
    [{ headers: { customResponseHeaders: { a: 'b\r\nc: d' } } }, 'without control characters'],
    [{ redirectRegex: { regex: '(?!a)', replacement: '/' } }, 'is not an RE2'],
    [{ rateLimit: { average: 1, period: 'soon' } }, 'period must be a duration'],
    [{ forwardAuth: { address: 'http://127.0.0.1:10250' } }, 'is a loopback'],
    [{ forwardAuth: { address: 'http://auth', authResponseHeadersRegex: '^X-' } }, 'authResponseHeadersRegex is not'],
    [{ compress: {}, addPrefix: { prefix: '/a' } }, 'exactly one field'],
    ['text', 'spec must be a mapping'],
  ])('the Middleware %j of another namespace fails closed', (spec, message) => {
    const web = traefik('web', { annotations: router({ middlewares: 'other-m@kubernetescrd' }) });
    const all = spec === undefined ? [web] : [web, traefikObject('m', spec, 'other')];
    expect(answers(all, '/')).toEqual([503]);
    expect(translateManifests(all).warnings[0]?.message).toContain(message);
  });

  test.each([
    [{ retry: { attempts: 4 } }, 'spec.retry.attempts is not supported'],
    [{ compress: { minResponseBodyBytes: 2048 } }, 'minResponseBodyBytes is not supported'],
    [{ compress: { encodings: ['br'] } }, 'only the encoding gzip'],
    [{ headers: { sslProxyHeaders: { 'X-Forwarded-Proto': 'https' } } }, 'sslProxyHeaders is not supported'],
    [{ forwardAuth: { address: 'https://login.test', headerField: 'X-User' } }, 'headerField is not supported'],
  ])('the Middleware %j is served, with a warning about the ignored field', (spec, message) => {
    const all = [
      traefik('web', { annotations: router({ middlewares: 'default-m@kubernetescrd' }) }),
      traefikObject('m', spec),
    ];
    expect(answers(all, '/')).toEqual(['web']);
    expect(translateManifests(all).warnings.map((one) => one.message)).toEqual([expect.stringContaining(message)]);
  });

  test('a TLSOption asks for client certificates on the whole host, or closes it', () => {
    const option = (name: string, namespace?: string) =>
      traefikObject(name, { clientAuth: { secretNames: ['ca'] } }, namespace, 'TLSOption');
    const admin = traefik('admin', {
      paths: ['/admin'],
      annotations: router({ 'tls.options': 'default-staff@kubernetescrd' }),
    });
    const filters = (...objects: object[]) => explain([traefik('web'), ...objects], 'https://a.test/')?.rule?.filters;
    expect(filters(admin, option('staff'))).toContain('ClientCertificate');
    expect(answers([traefik('web'), admin], 'https://a.test/')).toEqual([503]);
    expect(filters(option('default', 'kube-system'))).toContain('ClientCertificate');
    expect(filters(option('default', 'tenant'))).not.toContain('ClientCertificate');
  });

  test("a namespace cannot replace another's Middleware by having the same joined name", () => {
    const list = { ipAllowList: { sourceRange: ['10.0.0.0/8'] } };
    const objects = [traefikObject('b-c', { compress: {} }, 'a'), traefikObject('c', list, 'a-b')];
    const web = (namespace: string) =>
      traefik('web', { namespace, annotations: router({ middlewares: 'a-b-c@kubernetescrd' }) });
    expect(explain([...objects, web('a-b')], '/')?.rule?.filters).toContain('AllowSources');
    expect(answers([...objects, web('third')], '/')).toEqual([503]);
  });
});

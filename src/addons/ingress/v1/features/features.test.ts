import { afterAll, describe, expect, test } from 'vitest';
import { freePort } from '../../../../../test/support/free-port.ts';
import {
  send,
  startEchoBackend,
  startTestProxy,
  tlsSecret,
  whyNoHaproxy,
} from '../../../../../test/support/haproxy.ts';
import { unmet } from '../../../../../test/support/hosts/requirements.ts';
import { type IngressOptions, ingressOf, serviceOf } from '../../../../../test/support/ingress-fixtures.ts';
import { testAuthority } from '../../../../../test/support/x509-testing.ts';
import type { ConfigMap, Secret } from '../../../../kube/api/core/v1.gen.ts';
import type { Ingress } from '../../../../kube/api/networking/v1.gen.ts';
import { atOnce } from '../../../../lib/async/steps.ts';
import { routeRequest } from '../../model/route-request.ts';
import { readSettings } from '../../model/settings.ts';
import { groupListeners } from '../../model/sockets.ts';
import type { References } from '../../model/source.ts';
import { mergeIngresses } from '../merge.ts';
import { translateIngress } from '../translate-ingress.ts';
import { readAuthUrl } from './auth-url.ts';

const [ca, otherCa] = [testAuthority('ca'), testAuthority('other')];
const withCa = (name: string, pem: string): Secret => {
  const secret = tlsSecret(name, ca.issue({ commonName: 'proxy' }));
  return { ...secret, data: { ...secret.data, 'ca.crt': btoa(pem) } };
};
const secrets = [withCa('ca', ca.cert), withCa('other-ca', otherCa.cert)];
const configMap = (data: Record<string, string>): ConfigMap => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: serviceOf('map').metadata,
  data,
});
const aliases: Record<string, string> = { outside: 'sso.example.', inside: 'localhost' };
const references: References = {
  service(namespace, name) {
    if (name === 'absent' || namespace === 'example') return undefined;
    return serviceOf(name, aliases[name] ? { type: 'ExternalName', externalName: aliases[name] } : {});
  },
  secret: (_, name) => secrets.find(({ metadata }) => metadata.name === name),
  configMap: (_, name) => (name === 'headers' ? configMap({ 'X-Own': '$host', 'X-Backend': '' }) : undefined),
};

/** For the host a.test. `name` may begin with a namespace. */
function ingress(name: string, annotations: IngressOptions['annotations'] = {}, options: IngressOptions = {}): Ingress {
  const [own = '', namespace = 'default'] = name.split('/').reverse();
  const made = ingressOf(own, { host: 'a.test', service: own, annotations, ...options });
  return { ...made, metadata: { ...made.metadata, namespace } };
}

function serve(ingresses: Ingress[], data: Record<string, string> = {}) {
  const settings = readSettings({ configMap: () => configMap(data) });
  const translated = ingresses.map((one) => atOnce(translateIngress(one, references, settings)));
  const { listeners, conflicts } = mergeIngresses(translated, references, settings);
  const { sockets } = groupListeners(listeners);
  const route = (target: string, headers: Record<string, string> = {}) => {
    const url = new URL(target, 'https://a.test');
    const socket = sockets[url.protocol === 'https:' ? 1 : 0];
    return socket ? routeRequest(socket, { url, method: 'GET', headers: Object.entries(headers) }) : {};
  };
  /** The filters, with the status of those that answer, then the Services. */
  const outcome = (target: string, headers?: Record<string, string>) => {
    const { host, rule } = route(target, headers);
    if (host?.route) return `passthrough ${host.route.backends[0]?.service?.name}`;
    const filters = rule?.filters?.map((one) => (one.type === 'Respond' ? one.status : one.type)) ?? [];
    const services = rule?.backends.map(({ service, weight }) =>
      weight === undefined ? service?.name : `${service?.name}=${weight}`,
    );
    return [...filters, ...(services ?? [])].join(' ');
  };
  const warnings = [...translated.flatMap((one) => one.warnings), ...[...conflicts.values()].flat()];
  return { listeners, route, outcome, messages: warnings.map(({ message }) => message).join('\n') };
}

const filtersOf = (annotations: Record<string, string>) =>
  serve([ingress('web', annotations)]).route('/').rule?.filters;

describe('an authentication URL', () => {
  const service = (namespace: string) => ({ type: 'Service', service: { namespace, name: 'sso', port: 80 } });
  const remote = (hostname: string, port: number) => ({ type: 'Remote', hostname, port });

  test.each([
    ['http://sso.auth.svc.cluster.local/check', service('auth')],
    ['http://SSO.auth.svc.:80', service('auth')],
    ['http://sso', service('default')],
    ['https://$host/oauth2/auth', { type: 'Self' }],
    ['https://sso.example/a?b', remote('sso.example', 443)],
    ['http://outside.default.svc:81/', remote('sso.example', 81)],
    ['http://[2001:db8::1]:81/', remote('2001:db8::1', 81)],
  ])('%s is understood', (url, destination) => {
    expect(readAuthUrl(url, 'default', references).value?.destination).toEqual(destination);
  });

  test.each([
    ...'127.0.0.1:10254 localhost LOCALHOST. 2130706433 0x7f.1 0 [::1] [::ffff:7f00:1] 169.254.169.254 inside.default.svc'
      .split(' ')
      .map((host) => [host, 'loopback, link-local or reserved']),
    ['a@127.0.0.1', 'user name'],
    ['$http_x_server', 'fixed name or $host'],
    ['$host.example', 'fixed name or $host'],
    ['absent.auth.svc', 'has no Service absent'],
    ['sso.auth.svc:81', 'has no TCP port 81'],
  ])('with the host %s is refused', (host, cause) => {
    expect(readAuthUrl(`http://${host}/`, 'default', references).error).toContain(cause);
  });
});

test('auth-signin gets the parameter that leads back, unless it has one', () => {
  const signIn = (url: string, more = {}) => filtersOf({ 'auth-url': 'http://sso', 'auth-signin': url, ...more });
  const back = [{ variable: 'scheme' }, '://', { variable: 'authority' }, { variable: 'escapedUri' }];
  expect(signIn('https://login/')).toMatchObject([{ signIn: ['https://login/?rd=', ...back] }]);
  expect(signIn('/in?rd=x', { 'auth-signin-redirect-param': 'to' })).toMatchObject([
    { signIn: ['/in?rd=x&to=', ...back] },
  ]);
  expect(signIn('/in?rd=$request_uri')).toMatchObject([{ signIn: ['/in?rd=', { variable: 'uri' }] }]);
});

test("limits have nginx's order and burst, and come before a login", () => {
  const limits = { 'limit-rps': '2', 'limit-rpm': '10', 'limit-connections': '3', 'limit-whitelist': '10.0.0.0/8' };
  expect(filtersOf({ ...limits, 'auth-url': 'http://sso' })).toMatchObject([
    { type: 'ConcurrencyLimit', requests: 3, status: 503, exempt: ['10.0.0.0/8'] },
    { requests: 10, periodMs: 60_000, burst: 51 },
    { requests: 2, periodMs: 1000, burst: 11 },
    { type: 'ForwardAuth' },
  ]);
});

test('one invalid CORS origin leaves the others', () => {
  expect(filtersOf({ 'enable-cors': 'true', 'cors-allow-origin': 'a b, https://a.test' })).toMatchObject([
    { origins: ['https://a.test'] },
  ]);
});

const https = { 'backend-protocol': 'HTTPS', 'proxy-ssl-verify': 'on', 'proxy-ssl-name': 'backend.test' };

test.each<[Record<string, string>, string]>([
  [{ 'auth-url': 'http://sso/$geoip' }, '$geoip is not supported'],
  [{ 'auth-url': 'http://sso', 'auth-snippet': 'return 200;' }, 'auth-snippet is not supported'],
  [{ 'auth-url': 'http://sso', 'auth-response-headers': 'Content-Length' }, 'a header that routes may change'],
  [{ 'auth-url': 'http://sso', 'auth-proxy-set-headers': 'other/headers' }, "a ConfigMap in the Ingress's namespace"],
  [{ 'auth-tls-secret': 'other/ca' }, "a Secret in the Ingress's namespace"],
  [{ 'auth-tls-secret': 'ca', 'auth-tls-verify-client': 'yes' }, 'one of on, off'],
  [{ ...https, 'proxy-ssl-secret': 'other/ca' }, "a Secret in the Ingress's namespace"],
  [{ ...https, 'proxy-ssl-secret': 'ca', 'proxy-ssl-name': '$host' }, 'it needs proxy-ssl-name'],
  [https, 'proxy-ssl-verify is not supported'],
  [{ 'custom-headers': 'absent' }, 'has no ConfigMap "absent"'],
  [{ 'limit-rps': 'ten' }, 'a whole number'],
  [{ 'proxy-body-size': 'big' }, 'a size such as 8m'],
  [{ 'permanent-redirect': 'https://a', 'permanent-redirect-code': '200' }, '200 is not one of'],
])('%j closes the route', (annotations, cause) => {
  const { outcome, messages } = serve([ingress('web', annotations)]);
  expect([outcome('/'), messages]).toEqual(['503', expect.stringContaining(cause)]);
});

describe('client certificates', () => {
  const mutual = { 'auth-tls-secret': 'default/ca' };
  const api = { paths: ['/api'] };

  test('apply to every Ingress of the host, but not to an ACME challenge', () => {
    const challenge = '/.well-known/acme-challenge/token';
    const { outcome } = serve([
      ingress('web'),
      ingress('api', mutual, api),
      ingress('solver', {}, { paths: [challenge] }),
    ]);
    expect(['/', '/api', 'http://a.test/', `http://a.test${challenge}`].map((url) => outcome(url))).toEqual([
      'ClientCertificate web',
      'ClientCertificate api',
      'Redirect',
      'solver',
    ]);
  });

  test('of another namespace, or with other CAs, close only their own paths', () => {
    const foreign = serve([ingress('web', {}, api), ingress('other/late', { 'auth-tls-secret': 'ca' })]);
    expect([foreign.outcome('/api'), foreign.outcome('/')]).toEqual(['web', '503']);
    const second = serve([ingress('web', mutual), ingress('api', { 'auth-tls-secret': 'other-ca' }, api)]);
    expect([second.outcome('/'), second.outcome('/api')]).toEqual(['ClientCertificate web', 'ClientCertificate 503']);
  });
});

describe('TLS passthrough', () => {
  const passthrough = { 'ssl-passthrough': 'true' };

  test('takes the HTTPS port of its host only', () => {
    const { outcome } = serve([ingress('web', passthrough), ingress('b', {}, { host: 'b.test' })]);
    expect(['/', 'http://a.test/', 'https://b.test/'].map((url) => outcome(url))).toEqual([
      'passthrough web',
      'web',
      'b',
    ]);
  });

  test("cannot take another namespace's host", () => {
    const { outcome } = serve([ingress('web', {}, { paths: ['/api'] }), ingress('other/late', passthrough)]);
    expect([outcome('/api'), outcome('/')]).toEqual(['web', '503']);
  });

  test('closes the host if it would bypass a restriction, or is turned off', () => {
    const admin = ingress('admin', { 'allowlist-source-range': '10.0.0.0/8' }, { paths: ['/admin'] });
    expect(serve([ingress('web', passthrough), admin]).outcome('/')).toBe('503');
    expect(serve([ingress('web', { ...passthrough, 'limit-rps': '1' })]).outcome('/')).toBe('503');
    expect(serve([ingress('web', passthrough)], { 'ssl-passthrough': 'false' }).outcome('/')).toBe('503');
  });
});

test('default-backend stands in for a Service that does not exist', () => {
  const { route, messages } = serve([ingress('absent', { 'default-backend': 'pages' })]);
  expect(route('/').rule?.backends).toMatchObject([{ service: { name: 'absent' }, fallback: { name: 'pages' } }]);
  expect(messages).toBe('Service absent does not exist in namespace default. Service pages gets its requests.');
});

describe('a canary', () => {
  const canary = { canary: 'true', 'canary-weight': '30', 'canary-by-header': 'x-new', 'canary-by-cookie': 'new' };

  test.each<[Record<string, string>, string]>([
    [{}, 'web=70 next=30'],
    [{ 'x-new': 'always', cookie: 'new=never' }, 'next'],
    [{ 'x-new': 'never', cookie: 'new=always' }, 'web'],
    [{ 'x-new': 'other', cookie: 'a=b; new=always' }, 'next'],
    [{ cookie: 'renew=always' }, 'web=70 next=30'],
  ])("with %j goes to %s, behind the main Ingress's login", (headers, services) => {
    const { outcome, messages } = serve([ingress('next', canary), ingress('web', { 'auth-url': 'http://sso' })]);
    expect([outcome('/', headers), messages]).toEqual([`ForwardAuth ${services}`, '']);
  });

  test.each([
    [ingress('other/next', canary), 'in its namespace with the same host and path'],
    [ingress('next', canary, { paths: ['/next'] }), 'in its namespace with the same host and path'],
    [ingress('next', { ...canary, 'auth-url': 'http://sso' }), 'may restrict access'],
    [ingress('absent', canary), 'must be a Service'],
  ])('that does not fit gets no requests (%#)', (unfit, cause) => {
    const { outcome, messages } = serve([ingress('web'), unfit]);
    expect([outcome('/next', { 'x-new': 'always' }), messages]).toEqual(['web', expect.stringContaining(cause)]);
  });
});

describe.skipIf(unmet(whyNoHaproxy()))('in HAProxy', async () => {
  const proxy = startTestProxy();
  const secure = {
    ...ca.issue({ commonName: 'backend', names: { dns: ['backend.test'] } }),
    ca: ca.cert,
    requestCert: true,
  };
  const backends = new Map([
    ['web', await startEchoBackend('web')],
    ['next', await startEchoBackend('next')],
    ['secure', await startEchoBackend('secure', secure)],
  ]);
  afterAll(() => {
    proxy.stop();
    for (const backend of backends.values()) backend.stop();
  });

  test('canary, backend TLS, passthrough, headers and error pages work together', async () => {
    const [http, tls] = [await freePort(), await freePort()];
    const on = (host: string, service: string, annotations = {}) => ingress(service, annotations, { host });
    const verified = { ...https, 'proxy-ssl-secret': 'ca', 'proxy-connect-timeout': '1' };
    const { listeners, messages } = serve(
      [
        on('split', 'web', { affinity: 'cookie' }),
        on('split', 'next', {
          canary: 'true',
          'canary-weight': '50',
          'canary-by-header': 'x-v',
          'canary-by-header-pattern': '^2\\.',
        }),
        on('unready', 'web'),
        on('unready', 'empty', { canary: 'true', 'canary-weight': '100' }),
        on('verified', 'secure', verified),
        on('through', 'secure', { 'ssl-passthrough': 'true' }),
        on('headers', 'web', { 'custom-headers': 'headers', 'force-ssl-redirect': 'true' }),
        on('errors', 'web', { 'auth-url': 'http://next', 'default-backend': 'next', 'custom-http-errors': '404' }),
      ],
      { address: '127.0.0.1', 'http-port': `${http}`, 'https-port': `${tls}`, 'forwarded-headers-from': '127.0.0.2' },
    );
    const { problems } = await proxy.apply(listeners, ({ name }) => [backends.get(name)?.endpoint ?? []].flat());
    expect([messages, problems]).toEqual(['', []]);
    const get = (host: string, headers = {}, options = {}) =>
      send(http, '/', { headers: { host, ...headers }, ...options });
    const backendOf = async (host: string, headers = {}) => (await get(host, headers)).headers['x-backend'];
    const sample = async (headers = {}) =>
      new Set(await Promise.all(Array.from({ length: 30 }, () => backendOf('split', headers))));

    expect(await sample()).toEqual(new Set(['web', 'next']));
    expect(await sample({ 'x-v': '2.1' })).toEqual(new Set(['next']));
    const { headers: first } = await get('split');
    const cookie = first['set-cookie']?.map((text) => text.split(';')[0]).join('; ');
    expect(await sample({ cookie })).toEqual(new Set([first['x-backend']]));
    expect([await backendOf('unready'), await backendOf('verified'), await backendOf('errors')]).toEqual([
      'web',
      'secure',
      'web',
    ]);

    const through = await send(tls, '/', { servername: 'through', ...ca.issue({ commonName: 'client' }) });
    expect([through.certificate, through.status]).toEqual(['backend', 200]);
    expect((await send(tls, '/', { servername: 'split', headers: { host: 'through' } })).status).toBe(404);

    const forwarded = { 'x-forwarded-proto': 'https' };
    expect((await get('headers', forwarded)).status).toBe(308);
    const { status, headers } = await get('headers', forwarded, { localAddress: '127.0.0.2' });
    expect([status, headers['x-own'], headers['x-backend']]).toEqual([200, '$host', undefined]);
  });
});

test('a path that differs from an earlier one only by its last slash gets an event', () => {
  const [first, second] = [ingress('web', {}, { paths: ['/a/b/'] }), ingress('next', {}, { paths: ['/a/b'] })];
  const both = { ...first, spec: { rules: [first, second].flatMap(({ spec }) => spec.rules ?? []) } };
  expect(serve([both]).messages).toContain('Path /a/b of a.test matches the same requests as the earlier path /a/b/');
});

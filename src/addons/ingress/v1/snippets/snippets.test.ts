import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePort } from '../../../../../test/support/free-port.ts';
import { send, startEchoBackend, startTestProxy, whyNoHaproxy } from '../../../../../test/support/haproxy.ts';
import { unmet } from '../../../../../test/support/hosts/requirements.ts';
import { type IngressOptions, ingressOf } from '../../../../../test/support/ingress-fixtures.ts';
import { inventoryFrom, translateManifests } from '../../../../../test/support/ingress-manifests.ts';
import { judge } from '../../commands/judge.ts';
import { parseDirectives } from './directives.ts';

const nginx = (name: string, annotations: IngressOptions['annotations'], options: IngressOptions = {}) =>
  ingressOf(name, { ingressClassName: 'nginx', annotations, ...options });
const inOther = (ingress: ReturnType<typeof nginx>) => ({
  ...ingress,
  metadata: { ...ingress.metadata, namespace: 'other' },
});
const LOGIN = { 'auth-url': 'http://sso', 'auth-response-headers': 'X-User' };
const SYNTAX = String.raw`%[src] }{ \ "; # if TRUE`;

test('words, quotes and comments are split as in nginx', () => {
  expect(parseDirectives(`a b#c"d 'e;#' "\\"\\\\\\x" \${v}w; # f;\ng;`)).toEqual([
    { name: 'a', args: ['b#c"d', 'e;#', '"\\\\x', `\${v}w`] },
    { name: 'g', args: [] },
  ]);
});

test.each([
  ['configuration', 'add_header A b; deny all;', 'the directive deny'],
  ['configuration', 'if ($host) { add_header A b; }', 'has a block'],
  ['configuration', 'add_header A b; } location / {', 'has a block'],
  ['configuration', 'add_header A b', 'does not end with a semicolon'],
  ['configuration', 'add_header A "b"c;', 'misplaced quote'],
  ['configuration', 'add_header A b\nreturn 403;', 'wrong number of arguments'],
  ['configuration', 'add_header A b;'.repeat(51), 'more than 50 directives'],
  ['configuration', 'add_header A "b\\r\\nC: d";', 'line break'],
  ['configuration', 'add_header $host b;', 'a header name'],
  ['configuration', 'add_header A $ssl_client_s_dn;', 'variable $ssl_client_s_dn'],
  ['configuration', 'proxy_set_header A $http_x_forwarded_for;', 'variable $http_x_forwarded_for'],
  ['configuration', 'more_set_headers -t text/html "A: b";', 'options'],
  ['configuration', 'more_clear_headers "Content-*";', 'headers that routes may remove'],
  ['configuration', 'more_clear_headers "*";', 'a header name'],
  ['configuration', 'proxy_set_header Transfer-Encoding chunked;', 'only the proxy'],
  ['configuration', 'proxy_set_header X-Skiff-Target t;', 'only the proxy'],
  ['configuration', 'proxy_set_header ssl_client_verify SUCCESS;', 'only the proxy'],
  ['configuration', 'proxy_set_header Host other;', 'upstream-vhost'],
  ['configuration', 'proxy_set_header x_user $http_x_name;', 'who has logged in'],
  ['configuration', 'more_set_input_headers "Cookie: id=1";', 'who has logged in'],
  ['configuration', 'more_set_input_headers "X-Real-IP: 10.0.0.1";', 'the proxy sets'],
  ['configuration', 'more_set_input_headers "X-Forwarded-Uri: /open";', 'the proxy sets'],
  ['server', 'more_set_input_headers "X-User: root";', "other Ingresses' logins"],
  ['auth', 'proxy_set_header X-Original-URL https://open.test/;', 'already has the header'],
  ['auth', 'proxy_set_header X-Forwarded-For 10.0.0.1;', 'already has the header'],
  ['auth', 'proxy_set_header X-Forwarded-Host $http_x_host;', 'may only be $host'],
  ['auth', 'add_header A b;', 'only proxy_set_header'],
])('the %s-snippet %j closes its Ingress', (kind, text, cause) => {
  const { listeners, warnings } = translateManifests([nginx('web', { ...LOGIN, [`${kind}-snippet`]: text })]);
  expect(warnings[0]?.message).toContain(cause);
  const rules = listeners.flatMap(({ virtualHosts }) => virtualHosts.flatMap((host) => host.rules));
  expect(new Set(rules.map(({ filters }) => filters?.at(-1)?.type))).toEqual(new Set(['Respond']));
});

test('the check reports a server-snippet that does not reach another namespace', () => {
  const objects = [
    nginx('web', { 'server-snippet': 'add_header A b;' }, { paths: ['/a'] }),
    inOther(nginx('api', {}, { host: 'web', paths: ['/b'] })),
  ];
  expect(judge(inventoryFrom(objects)).ingresses.map(({ verdict }) => verdict)).toEqual(['works', 'differs']);
});

test.each([
  ['add_header A b;', { ...LOGIN }, 'works'],
  ['add_header A b;', { ...LOGIN, 'auth-signin': 'https://sso.test/' }, 'differs'],
  ['proxy_set_header A b;', { ...LOGIN, 'auth-signin': 'https://sso.test/' }, 'works'],
  ['proxy_set_header A $request_uri;', {}, 'differs'],
  ['proxy_set_header A $http_x_b;', {}, 'differs'],
  ['add_header A $http_origin;', {}, 'works'],
])('the check says of %j with %j: %s', (snippet, others, verdict) => {
  const ingress = nginx('web', { 'configuration-snippet': snippet, ...others });
  expect(judge(inventoryFrom([ingress])).ingresses[0]?.verdict).toBe(verdict);
});

test('the check reports $service_name only beside a canary', () => {
  const web = nginx('web', { 'configuration-snippet': 'proxy_set_header To $service_name;' });
  const canary = nginx('z', { canary: 'true', 'canary-weight': '5' }, { host: 'web', service: 'beta' });
  const verdict = (...objects: (typeof web)[]) => judge(inventoryFrom(objects)).ingresses[0]?.verdict;
  expect([verdict(web), verdict(web, canary)]).toEqual(['works', 'differs']);
});

test('the refusal of a long value does not quote it', () => {
  const snippet = `proxy_set_header Authorization "${'secret'.repeat(700)}";`;
  const [warning] = translateManifests([nginx('web', { 'configuration-snippet': snippet })]).warnings;
  expect(warning?.message).toContain('up to 4096 characters');
  expect(warning?.message).not.toContain('secret');
});

test.each([
  ['more_clear_input_headers X-Beta;', { 'canary-by-header': 'X-Beta' }, false],
  ['more_clear_input_headers Cookie;', { 'canary-by-cookie': 'beta' }, false],
  ['more_clear_input_headers X-Other;', { 'canary-by-header': 'X-Beta' }, true],
  ['proxy_set_header X-Beta "";', { 'canary-by-header': 'X-Beta' }, true],
])('with %j, a client can choose the canary %j: %s', (snippet, choice, isServed) => {
  const { listeners, warnings } = translateManifests([
    nginx('web', { 'configuration-snippet': snippet }),
    nginx('next', { canary: 'true', ...choice }, { host: 'web', service: 'beta-backend' }),
  ]);
  expect([JSON.stringify(listeners).includes('beta-backend'), warnings.length === 0]).toEqual([isServed, isServed]);
});

// The expected values are those of nginx 1.22 with headers-more 0.34.
describe.skipIf(unmet(whyNoHaproxy()))('snippets in HAProxy', async () => {
  const proxy = startTestProxy();
  const web = await startEchoBackend('web', {
    handle({ url }, response) {
      response.statusCode = url?.endsWith('/gone') ? 404 : 200;
      response.setHeader('x-frame-options', 'SAMEORIGIN').setHeader('x-secret-a', '1').setHeader('x-powered-by', 'php');
      return false;
    },
  });
  const sso = await startEchoBackend('sso', { handle: (_, response) => !response.setHeader('x-user', 'ann') });
  const [http, https] = [await freePort(), await freePort()];
  const get = (host: string, path = '/', headers = {}) => send(http, path, { headers: { host, ...headers } });
  const { listeners, warnings } = translateManifests(
    [
      nginx('response', {
        'configuration-snippet': `add_header X-Frame-Options DENY; add_header X-Origin $http_origin always;
          more_set_headers -s 404 "X-Missing: $host$request_uri"; more_clear_headers "X-Secret-*"; proxy_hide_header X-Powered-By;
          add_header X-Text '${SYNTAX}';`,
      }),
      nginx('request', {
        'rewrite-target': '/new',
        'configuration-snippet': `proxy_set_header Origin ""; proxy_set_header X-A $http_x_b; proxy_set_header X-B $http_x_a;
          proxy_set_header X-Forwarded-Proto https; proxy_set_header X-Uri $request_uri; grpc_set_header X-Grpc 1;
          proxy_set_header X-To $service_name.$namespace:$service_port; proxy_set_header Upgrade $http_upgrade;`,
      }),
      nginx('login', {
        ...LOGIN,
        'auth-snippet': 'proxy_set_header X-Forwarded-Host $http_host; proxy_set_header Groups "Dev Ops";',
      }),
      ingressOf('own', { annotations: { 'configuration-snippet': 'more_set_headers "X-Frame-Options: DENY";' } }),
      nginx(
        'site',
        {
          'server-snippet':
            'more_set_headers "X-Server: 1" "Strict-Transport-Security: max-age=1"; add_header X-Added 1;',
        },
        { paths: ['/a'] },
      ),
      nginx('sibling', { 'configuration-snippet': 'add_header X-Own 1;' }, { host: 'site', paths: ['/b'] }),
      inOther(
        nginx('tenant', { 'server-snippet': 'more_set_headers "X-Tenant: 1";' }, { host: 'site', paths: ['/c'] }),
      ),
    ],
    { address: '127.0.0.1', 'http-port': `${http}`, 'https-port': `${https}` },
  );

  beforeAll(async () => {
    expect(new Set(warnings.map(({ reason }) => reason))).toEqual(new Set(['AnnotationDiffers', 'HostDiffers']));
    expect((await proxy.apply(listeners, ({ name }) => [(name === 'sso' ? sso : web).endpoint])).problems).toEqual([]);
  });
  afterAll(() => {
    for (const one of [proxy, web, sso]) one.stop();
  });

  const customHeaders = async (...args: Parameters<typeof get>) =>
    Object.fromEntries(Object.entries((await get(...args)).headers).filter(([name]) => /^x-(?!backend)/.test(name)));

  test('response headers are added for successes, set by status, and hidden', async () => {
    expect(await customHeaders('response')).toEqual({ 'x-frame-options': 'SAMEORIGIN, DENY', 'x-text': SYNTAX });
    expect(await customHeaders('response', '/gone', { origin: 'http://a' })).toEqual({
      'x-frame-options': 'SAMEORIGIN',
      'x-origin': 'http://a',
      'x-missing': 'response/gone',
    });
    expect((await get('own')).headers['x-frame-options']).toBe('DENY');
  });

  test("request headers replace the client's, join the proxy's, and read the request as it came", async () => {
    await get('request', '/old?a', { origin: 'http://a', 'x-a': 'a', 'x-b': 'b', x_to: 'forged' });
    const { url, headers } = web.requests.at(-1) ?? {};
    expect([url, headers?.origin, headers?.['x-grpc'], headers?.x_to]).toEqual([
      '/new?a',
      undefined,
      undefined,
      undefined,
    ]);
    expect(headers).toMatchObject({
      'x-a': 'b',
      'x-b': 'a',
      'x-forwarded-proto': 'http, https',
      'x-uri': '/old?a',
      'x-to': 'web.default:80',
    });
  });

  test("an auth-snippet's headers reach only the login server", async () => {
    await get('login', '/', { groups: 'Admins', 'x-user': 'root' });
    expect(sso.requests.at(-1)?.headers).toMatchObject({ 'x-forwarded-host': 'login', groups: 'Dev Ops' });
    expect(web.requests.at(-1)?.headers).toMatchObject({ 'x-user': 'ann', groups: 'Admins' });
  });

  test("a server-snippet is inherited by its namespace's paths only", async () => {
    const added = async (path: string) => Object.keys(await customHeaders('site', path)).slice(3);
    expect([await added('/a'), await added('/b'), await added('/c')]).toEqual([
      ['x-server', 'x-added'],
      ['x-server', 'x-own'],
      ['x-tenant'],
    ]);
    const { headers } = await send(https, '/b', { servername: 'site', headers: { host: 'site' } });
    expect(headers['strict-transport-security']).toBe('max-age=1');
  });
});

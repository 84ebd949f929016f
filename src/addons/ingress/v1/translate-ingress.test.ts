import { describe, expect, test } from 'vitest';
import { tlsSecret } from '../../../../test/support/haproxy.ts';
import { type IngressOptions, ingressOf, serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { testAuthority } from '../../../../test/support/x509-testing.ts';
import type { Secret, Service } from '../../../kube/api/core/v1.gen.ts';
import type { Ingress } from '../../../kube/api/networking/v1.gen.ts';
import { atOnce } from '../../../lib/async/steps.ts';
import { explainRoute } from '../explain/explain-route.ts';
import { formatExplanation } from '../explain/format.ts';
import { readSettings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { mergeIngresses } from './merge.ts';
import { translateIngress } from './translate-ingress.ts';

const authority = testAuthority('ca');
const pair = authority.issue({ commonName: 'web' });
const HASH = `$apr1$salt$${'x'.repeat(22)}`;
const opaque = (key: string, text: string): Secret => ({
  ...tlsSecret('users', pair),
  data: { [key]: Buffer.from(text).toString('base64') },
});
const secrets: Record<string, Secret> = {
  tls: tlsSecret('tls', pair),
  mismatched: tlsSecret('mismatched', { cert: pair.cert, key: authority.key }),
  users: opaque('auth', `\uFEFF# staff\r\nada:${HASH}\r\n\r\nbob:${HASH}:comment`),
  map: opaque('ada', `${HASH}\n`),
  plain: opaque('auth', 'ada:password'),
  costly: opaque('auth', `ada:$2y$31$${'x'.repeat(53)}`),
};
const services: Record<string, Service> = {
  web: serviceOf('web'),
  idle: serviceOf('idle'),
  guarded: {
    ...serviceOf('guarded'),
    metadata: { ...serviceOf('guarded').metadata, annotations: { 'konghq.com/plugins': 'key-auth' } },
  },
  grpc: serviceOf('grpc', { ports: [{ protocol: 'TCP', port: 80, targetPort: 80, appProtocol: 'kubernetes.io/h2c' }] }),
  external: serviceOf('external', { type: 'ExternalName' }),
  other: serviceOf('other', { ports: [{ protocol: 'UDP', port: 80, targetPort: 80 }] }),
};
const references: References = {
  service: (_, name) => services[name],
  secret: (_, name) => secrets[name],
  configMap: () => undefined,
};
const settings = readSettings(references);
const translate = (options: IngressOptions) =>
  atOnce(translateIngress(ingressOf('web', options), references, settings));
const ruleWith = (annotations: Record<string, string>, more: IngressOptions = {}) => {
  const { entries, warnings } = translate({ annotations, ...more });
  expect(warnings).toEqual([]);
  return entries[0]?.http;
};

function explain(ingresses: Ingress[], url: string) {
  const { listeners } = mergeIngresses(
    ingresses.map((one) => atOnce(translateIngress(one, references, settings))),
    references,
    settings,
  );
  const endpoints = ({ name }: { name: string }) =>
    name === 'idle' ? [] : [{ address: '10.0.0.1', port: 8080, pod: 'web-1' }];
  return explainRoute({ listeners, endpoints, problems: [] }, { url: new URL(url), method: 'GET', headers: [] });
}

describe('routing', () => {
  const backend = { service: { name: 'web', port: { name: 'http' } } };
  const ingresses = [
    ingressOf('short', { host: 'a.example', paths: ['/app'] }),
    ingressOf('long', { host: 'a.example', paths: ['/app/v2/'] }),
    ingressOf('exact', { host: 'a.example', paths: ['=/app'] }),
    ingressOf('late', { host: 'a.example', paths: ['/app/'] }),
    ingressOf('regex', { host: 'a.example', paths: ['/img/[0-9]+'], annotations: { 'use-regex': 'true' } }),
    ingressOf('wildcard', { host: '*.example' }),
    ingressOf('any-host', { host: '', paths: ['/any'] }),
    ingressOf('default', { paths: [], defaultBackend: backend }),
  ];

  test.each([
    ['http://a.example/app', 'exact'],
    ['http://a.example/app/', 'short'],
    ['https://a.example/app/v2', 'long'],
    ['http://a.example/app/v22', 'short'],
    ['http://a.example/IMG/12.png', 'regex'],
    ['http://a.example/application', 'default'],
    ['http://b.example/app', 'wildcard'],
    ['http://b.b.example/any', 'any-host'],
    ['http://example/', 'default'],
  ])('%s is served by the Ingress "%s"', (url, name) => {
    expect(explain(ingresses, url)[0]?.rule?.source.name).toBe(name);
  });

  test('the newer of two Ingresses with one path gets a warning', () => {
    const translated = ingresses.map((one) => atOnce(translateIngress(one, references, settings)));
    const { conflicts } = mergeIngresses(translated, references, settings);
    expect([...conflicts].map(([{ name }, [warning]]) => `${name}: ${warning?.message}`)).toEqual([
      'late: Path /app/ of a.example is served by the older Ingress default/short.',
    ]);
  });

  test('explain route shows the rule and endpoints, or the cause of a 404 or 503', () => {
    const all = [
      ingressOf('web', { paths: ['/app'] }),
      ingressOf('idle', { service: 'idle' }),
      ingressOf('lost', { service: 'lost' }),
    ];
    const text = (url: string) => explain(all, url).map(formatExplanation).join();
    expect(text('http://web/app/x').split('\n')).toEqual([
      'Listener: http of IngressClass skiff',
      'Host:     web',
      'Rule:     Prefix /app of Ingress default/web',
      'Backend:  Service default/web, port 80',
      '          10.0.0.1 port 8080 (pod web-1)',
      'Result:   The request is forwarded.',
    ]);
    const annotations = { 'nginx.ingress.kubernetes.io/whitelist-source-range': '10.9.0.0/16' };
    const inner = ingressOf('inner');
    all.push({ ...inner, metadata: { ...inner.metadata, annotations } });
    expect(text('http://inner/')).toContain('The request is forwarded. Clients outside 10.9.0.0/16 get 403.');
    expect(text('http://web/')).toContain('404. No rule matches the request. The host has rules for: /app');
    expect(text('http://nobody/')).toContain('404. No route has the host nobody.');
    expect(text('http://idle/')).toContain('503. No endpoint is ready.');
    expect(text('http://lost/')).toContain('503. Service lost does not exist in namespace default.');
    expect(text('http://web:81/')).toBe('');
  });
});

describe('annotations', () => {
  test.each<[Record<string, string>, object]>([
    [{ 'proxy-body-size': '8M' }, { filters: [{ type: 'BodyLimit', bytes: 8 << 20 }] }],
    [{ 'proxy-body-size': '0' }, { filters: undefined }],
    [
      { 'proxy-connect-timeout': '3', 'proxy-read-timeout': '600', 'proxy-send-timeout': '30s' },
      { timeouts: { connect: 3000, backend: 600_000 } },
    ],
    [{ 'backend-protocol': 'grpcs' }, { backends: [{ protocol: 'h2', tls: {} }] }],
    [
      { 'whitelist-source-range': '10.0.0.0/8, ::1' },
      { filters: [{ type: 'AllowSources', cidrs: ['10.0.0.0/8', '::1'] }] },
    ],
    [{ 'enable-cors': 'true' }, { filters: [{ type: 'Cors', origins: ['*'], credentials: false }] }],
    [
      { 'enable-cors': 'true', 'cors-allow-origin': 'https://*.a, http://b:81' },
      { filters: [{ origins: ['https://*.a', 'http://b:81'], credentials: true }] },
    ],
    [
      { affinity: 'cookie', 'session-cookie-expires': '60' },
      { affinity: { name: 'INGRESSCOOKIE', maxAgeSeconds: 60 } },
    ],
    [
      { 'permanent-redirect': 'https://a/$request_uri' },
      { filters: [{ status: 301, url: 'https://a', appendRequest: true }] },
    ],
    [{ 'force-ssl-redirect': 'true' }, { filters: [{ type: 'Redirect', status: 308, scheme: 'https', port: 443 }] }],
    [{ 'ssl-redirect': 'true' }, { filters: undefined }],
    [
      { 'auth-type': 'basic', 'auth-secret': 'default/users' },
      {
        filters: [
          {
            users: [
              { name: 'ada', hash: HASH },
              { name: 'bob', hash: HASH },
            ],
          },
        ],
      },
    ],
    [
      { 'auth-type': 'basic', 'auth-secret': 'map', 'auth-secret-type': 'auth-map' },
      { filters: [{ users: [{ name: 'ada', hash: HASH }] }] },
    ],
    [{ 'ssl-passthrough': 'false', 'cert-manager.io/issuer': 'ca' }, { filters: undefined }],
  ])('translates the annotations %j', (annotations, rule) => {
    expect(ruleWith(annotations)).toMatchObject(rule);
  });

  test('ssl-redirect applies to hosts with TLS', () => {
    const tls = [{ hosts: ['web'], secretName: 'tls' }];
    expect(ruleWith({ 'ssl-redirect': 'true' }, { tls })?.filters).toMatchObject([{ type: 'Redirect' }]);
    expect(ruleWith({}, { tls })?.filters).toBeUndefined();
  });

  test('rewrite-target makes paths regular expressions', () => {
    const pattern = '(?i)(?:/api(/|$)(.*)).*';
    expect(ruleWith({ 'rewrite-target': '/$2' }, { paths: ['/api(/|$)(.*)'] })).toMatchObject({
      match: { path: { type: 'Regex', value: pattern } },
      filters: [{ type: 'Rewrite', path: { pattern, value: '/$2' } }],
    });
  });

  test("a Service's appProtocol selects HTTP/2", () => {
    expect(ruleWith({}, { service: 'grpc' })?.backends).toMatchObject([{ protocol: 'h2' }]);
  });

  test.each<Record<string, string>>([
    { 'auth-url': 'http://localhost' },
    { 'auth-tls-secret': 'ca' },
    { 'auth-tls-match-cn': 'CN=a' },
    { 'auth-method': 'GET' },
    { 'auth-proxy-set-headers': 'headers' },
    { 'auth-type': 'basic', 'auth-secret': '../users' },
    { 'configuration-snippet': 'deny all;' },
    { 'auth-type': 'digest' },
    { 'auth-secret': 'users' },
    { 'auth-type': 'basic' },
    { 'auth-type': 'basic', 'auth-secret': 'other/users' },
    { 'auth-type': 'basic', 'auth-secret': 'tls' },
    { 'auth-type': 'basic', 'auth-secret': 'plain' },
    { 'auth-type': 'basic', 'auth-secret': 'costly' },
    { 'allowlist-source-range': '10.0.0.0/33' },
    { 'traefik.ingress.kubernetes.io/router.middlewares': 'auth' },
  ])('%j fails closed', (annotations) => {
    const { entries, warnings } = translate({ annotations });
    expect(entries[0]?.http).toMatchObject({ filters: [{ type: 'Respond', status: 503 }], backends: [] });
    expect(warnings[0]?.message).toContain('answers 503');
    expect(JSON.stringify(warnings)).not.toMatch(/ada|xxx/);
  });

  test.each<[Record<string, string>, string]>([
    [{ 'proxy-buffering': 'on' }, 'UnsupportedAnnotation'],
    [{ 'mirror-target': 'http://mirror' }, 'UnsupportedAnnotation'],
    [{ 'rewrite-target': '/$host' }, 'InvalidAnnotation'],
    [{ 'custom-http-errors': '404' }, 'InvalidAnnotation'],
  ])('%j is reported and ignored', (annotations, reason) => {
    const { entries, warnings } = translate({ annotations });
    expect(entries[0]?.http).toMatchObject({ filters: undefined, backends: [{ service: { name: 'web' } }] });
    expect(warnings).toMatchObject([{ reason }]);
  });
});

test.each<[IngressOptions, string]>([
  [{ service: 'external' }, 'Service external is of type ExternalName'],
  [{ service: 'guarded' }, 'konghq.com/plugins of Service guarded is not supported'],
  [{ service: 'other' }, 'Service other has no TCP port 80'],
  [{ paths: ['/a)|(b'], annotations: { 'use-regex': 'true' } }, 'is not an RE2 regular expression'],
  [{ tls: [{ secretName: 'absent' }] }, 'Secret default/absent does not exist'],
  [{ tls: [{ secretName: 'mismatched' }] }, 'tls.key of Secret default/mismatched is invalid: it does not belong'],
  [{ annotations: { 'proxy-buffer-size': '256k' } }, 'response headers may have at most 128k'],
])('%j gets a warning', (options, message) => {
  expect(translate(options).warnings).toMatchObject([{ message: expect.stringContaining(message) }]);
});

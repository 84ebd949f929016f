import { describe, expect, test } from 'vitest';
import { tlsSecret } from '../../../../test/support/haproxy.ts';
import { type IngressOptions, ingressOf, serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { testAuthority } from '../../../../test/support/x509-testing.ts';
import type { Ingress } from '../../../api/networking/v1.gen.ts';
import type { Listener } from '../model/model.ts';
import { routeRequest } from '../model/route-request.ts';
import { readSettings } from '../model/settings.ts';
import { groupListeners } from '../model/sockets.ts';
import type { References } from '../model/source.ts';
import { SHARE_ANNOTATION } from './host-owners.ts';
import { mergeIngresses } from './merge.ts';
import { translateIngress } from './translate-ingress.ts';

const pair = testAuthority('ca').issue({ commonName: 'web' });
const secret = tlsSecret('tls', pair);
const references: References = {
  service: (_, name) => serviceOf(name),
  secret: () => ({ ...secret, data: { ...secret.data, auth: btoa(`ada:$apr1$salt$${'x'.repeat(22)}`) } }),
  configMap: () => undefined,
};

/** For the host a.test. `name` may begin with a namespace. */
function ingress(name: string, options: IngressOptions = {}, pathType?: 'ImplementationSpecific'): Ingress {
  const [own = '', namespace = 'default'] = name.split('/').reverse();
  const { metadata, spec, ...rest } = ingressOf(own, { host: 'a.test', ...options });
  const rules = spec.rules?.map(({ host, http }) => ({
    host,
    http: { paths: http?.paths.map((path) => ({ ...path, pathType: pathType ?? path.pathType })) ?? [] },
  }));
  return { ...rest, metadata: { ...metadata, namespace }, spec: { ...spec, rules } };
}

function serve(
  ingresses: Ingress[],
  { shareHosts = false, owners = new Map<string, string>(), more = [] as Listener[] } = {},
) {
  const settings = { ...readSettings(references), shareHosts };
  const translated = ingresses.map((one) => translateIngress(one, references, settings));
  const { listeners, conflicts } = mergeIngresses(translated, references, settings, owners);
  const { sockets } = groupListeners([...listeners, ...more]);
  /** The Ingress that gets the request, or the status with which the proxy answers. */
  const outcome = (target: string) => {
    const url = new URL(target, 'http://a.test');
    const socket = sockets[url.protocol === 'https:' ? 1 : 0];
    const rule = socket && routeRequest(socket, { url, method: 'GET', headers: [] }).rule;
    return rule?.filters?.find((filter) => 'status' in filter)?.status ?? rule?.source.name ?? 404;
  };
  const warnings = [...translated.flatMap((one) => one.warnings), ...[...conflicts.values()].flat()];
  return {
    outcomes: (...targets: string[]) => targets.map(outcome),
    messages: warnings.map((one) => one.message),
    listeners,
  };
}

const open = ingress('open');
const staff = { 'whitelist-source-range': '10.9.9.9/32' };
const regex = { 'use-regex': 'true' };

describe('a restricted path does not fall through to an open rule', () => {
  test.each([
    ['/admin(?!/health)', ['/admin/users', '/ADMIN'], 'open'],
    ['/admins?(?=/)', ['/admin/users'], 'open'],
    ['/admin(?!/a|/b)', ['/admin/users'], 'open'],
    ['/admin(?!/a)|/secret', ['/secret'], 503],
    ['/(?!public)', ['/secret'], 503],
  ])('if RE2 refuses %s', (path, targets, elsewhere) => {
    const { outcomes } = serve([open, ingress('admin', { paths: [path], annotations: { ...staff, ...regex } })]);
    expect(outcomes(...targets, '/other')).toEqual([...targets.map(() => 503), elsewhere]);
  });

  test('if any Ingress of the host uses regular expressions', () => {
    const admin = (more = {}) => ingress('admin', { paths: ['/admin', '=/key'], annotations: { ...staff, ...more } });
    const targets = ['/admin.php', '/ADMIN', '/keys', '/other'];
    const restricted = ['admin', 'admin', 'admin', 'open'];
    expect(serve([open, admin({ 'use-regex': '1' })]).outcomes(...targets)).toEqual(restricted);
    const rewriting = ingress('api', { paths: ['/api'], annotations: { 'rewrite-target': '/' } });
    expect(serve([open, admin(), rewriting]).outcomes(...targets)).toEqual(restricted);
    expect(serve([open, admin()]).outcomes(...targets)).toEqual(['open', 'open', 'open', 'open']);
  });

  test('in another spelling', () => {
    const loose = ingress('loose', { paths: ['/admin'], annotations: staff }, 'ImplementationSpecific');
    const encoded = ingress('encoded', { paths: ['/@me', '=/a+b'], annotations: staff });
    const pattern = ingress('pattern', { paths: ['/u/[^/]+:drop'], annotations: { ...staff, ...regex } });
    const slashes = ingress('slashes', { paths: ['/////////'] });
    expect(serve([open, slashes, loose, encoded]).outcomes('/admin.php', '/%40me/x', '/a%2bb', '/%40mei')).toEqual([
      'loose',
      'encoded',
      'encoded',
      'open',
    ]);
    expect(serve([open, pattern]).outcomes('/u/1%3Adrop')).toEqual(['pattern']);
  });

  test.each(['/admin/*', '/~/admin/\\d+', '/admin/{id:[0-9]+}'])("if it is another controller's pattern %s", (path) => {
    const admin = ingress('admin', { paths: [path], annotations: { 'konghq.com/plugins': 'login' } });
    expect(serve([open, admin]).outcomes('/admin/1', '/other')).toEqual([503, 'open']);
  });

  test('if a client certificate is required for the host', () => {
    const mutual = ingress('mutual', { paths: ['/api'], annotations: { 'auth-tls-secret': 'ca' } });
    const { outcomes, messages } = serve([open, ingress('other', { host: 'b.test' }), mutual]);
    expect(outcomes('/', 'https://a.test/', 'http://b.test/')).toEqual([503, 503, 'other']);
    expect(messages).toContain('Path / of a.test answers 503 because of the Ingress default/mutual; see its events.');
  });

  test('if its allow-list is empty', () => {
    expect(serve([ingress('web', { annotations: { 'whitelist-source-range': ' , ' } })]).outcomes('/')).toEqual([503]);
  });

  test.each<IngressOptions>([
    { annotations: { 'traefik.ingress.kubernetes.io/router.entrypoints': 'websecure' } },
    { annotations: { 'auth-type': 'basic', 'auth-secret': 'users' }, tls: [{ hosts: ['*.test'] }] },
  ])('over plain HTTP: %j', (options) => {
    expect(serve([ingress('web', options)]).outcomes('/', 'https://a.test/')).toEqual([308, 'web']);
  });
});

describe('another namespace', () => {
  const shop = ingress('shop/shop', { paths: ['/app'] });
  const paths = ['/app/login', '=/app', '/ap+/cart.*', '/free'];
  const late = ingress('other/late', { paths, annotations: regex });
  const targets = ['/app/login', '/app', '/app/cart', '/free'];
  const protectedHost = ['shop', 'shop', 'shop', 'late'];
  const sharedHost = ['late', 'late', 'late', 'late'];

  test("gets only the paths that a host's owner does not serve, and is told", () => {
    const { outcomes, messages } = serve([shop, late]);
    expect(outcomes(...targets)).toEqual(protectedHost);
    expect(messages).toContainEqual(expect.stringMatching(/^Path \/app\/login .*shop\/shop.*share-hosts-with: other/));
  });

  test('cannot take a recorded host by editing an older Ingress', () => {
    expect(serve([late, shop], { owners: new Map([['a.test', 'shop']]) }).outcomes(...targets)).toEqual(protectedHost);
  });

  test('may override paths if the owner or the administrator allows it', () => {
    const sharing = (name: string, list: string) =>
      ingress(name, { paths: ['/app'], annotations: { [SHARE_ANNOTATION]: list } });
    expect(serve([sharing('shop/shop', 'x, other'), late]).outcomes(...targets)).toEqual(sharedHost);
    expect(serve([shop, late], { shareHosts: true }).outcomes(...targets)).toEqual(sharedHost);
    expect(serve([shop, sharing('other/self', '*'), late]).outcomes(...targets)).toEqual(protectedHost);
  });

  test('can neither close the host, nor catch its 404s, nor replace its certificate', () => {
    const defaultBackend = { service: { name: 'web', port: { number: 80 } } };
    const tls = (host: string) => [{ hosts: [host], secretName: 'tls' }];
    const owner = ingress('shop/shop', { paths: ['/app'], tls: tls('*.test') });
    expect(
      serve([owner, ingress('other/late', { annotations: { 'auth-tls-secret': 'ca' } })]).outcomes('/app'),
    ).toEqual(['shop']);
    const { outcomes, listeners } = serve([
      ingress('other/all', { paths: [], defaultBackend, tls: tls('a.test') }),
      owner,
    ]);
    expect(outcomes('/missing', 'http://b.test/')).toEqual([404, 'all']);
    expect(listeners[1]?.tls?.certificates.map(({ hostnames }) => hostnames)).toEqual([[], ['*.test']]);
  });

  test("cannot take an older Gateway route's host", () => {
    const source = { kind: 'HTTPRoute', namespace: 'shop', name: 'route' };
    const rules = [{ source, match: { path: { type: 'Prefix', value: '/' } }, backends: [] }] as const;
    const gateway = (since: string): Listener[] => [
      { owner: source, name: 'http', protocol: 'HTTP', port: 80, virtualHosts: [{ hostname: 'a.test', since, rules }] },
    ];
    expect(serve([open], { more: gateway('2025-01-01T00:00:00Z') }).outcomes('/')).toEqual(['route']);
    expect(serve([open], { more: gateway('2027-01-01T00:00:00Z') }).outcomes('/')).toEqual(['open']);
  });
});

describe('limits', () => {
  const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));

  test.each<[string, IngressOptions]>([
    ['2000 paths', { paths: many(2001, (i) => `/${i}`) }],
    ['100000 characters', { paths: many(100, (i) => `/${i}${'x'.repeat(1000)}`) }],
    ['200 tls entries', { tls: many(201, (i) => ({ secretName: `s${i}` })) }],
    ['5000 TLS hosts', { tls: [{ hosts: many(5001, (i) => `h${i}`) }] }],
    [
      '100000 addresses',
      { paths: many(101, (i) => `/${i}`), annotations: { 'denylist-source-range': '::1,'.repeat(1000) } },
    ],
    ['1000 annotations', { annotations: Object.fromEntries(many(1001, (i) => [`a/${i}`, ''])) }],
  ])('a restricted Ingress with more than %s closes its host', (limit, options) => {
    const large = ingress('large', { ...options, annotations: { ...staff, ...options.annotations } });
    const { outcomes, messages } = serve([open, large]);
    expect(outcomes('/1')).toEqual([503]);
    expect(messages[0]).toContain(limit);
  });

  test('regular expressions beyond the budget are not compiled, and warnings are capped', () => {
    const paths = many(300, (i) => `/p${i}/(.*)`);
    const { outcomes, messages } = serve([ingress('web', { paths, annotations: regex })]);
    expect(outcomes('/p199/x', '/p200/x')).toEqual(['web', 404]);
    expect(messages).toEqual([expect.stringContaining('exceed 8000 elements')]);
    expect(serve([ingress('web', { paths: ['/(a{1000})'.repeat(9)], annotations: regex })]).messages).toEqual(messages);
    expect(serve([ingress('web', { paths: many(99, (i) => `/${i}(`), annotations: regex })]).messages).toHaveLength(40);
  });
});

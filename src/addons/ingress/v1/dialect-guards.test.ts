import { describe, expect, test } from 'vitest';
import { type IngressOptions, ingressOf, serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { traefikObject, translateManifests } from '../../../../test/support/ingress-manifests.ts';
import { explainRoute } from '../explain/explain-route.ts';

const NGINX = 'nginx.ingress.kubernetes.io/';
const ROUTER = 'traefik.ingress.kubernetes.io/router.';
const LIST = traefikObject('list', { ipAllowList: { sourceRange: ['10.0.0.0/8'] } });
const HASH = `{SHA}${'A'.repeat(27)}=`;

const ingress = (ingressClassName: string, name: string, options: IngressOptions = {}, namespace = 'default') => {
  const object = ingressOf(name, { host: 'a.test', ingressClassName, ...options });
  return { ...object, metadata: { ...object.metadata, namespace } };
};
const classOf = (name: string, annotations: Record<string, string>) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'IngressClass',
  metadata: { name, annotations },
});
const using = (...names: string[]) => ({
  [`${ROUTER}middlewares`]: names.map((name) => `default-${name}@kubernetescrd`).join(),
});
const messages = (objects: readonly object[]) => translateManifests(objects).warnings.map(({ message }) => message);
const filtersOf = (objects: readonly object[]) =>
  translateManifests(objects).listeners[0]?.virtualHosts[0]?.rules[0]?.filters ?? [];
const allowLists = (objects: readonly object[]) =>
  filtersOf(objects).flatMap((filter) => (filter.type === 'AllowSources' ? filter.cidrs : []));

/** The proxy's own status, or else the Ingress that forwards the request. */
function answers(objects: readonly object[], ...urls: string[]) {
  const { listeners } = translateManifests(objects);
  const state = { listeners, endpoints: () => [{ address: '10.0.0.1', port: 80 }], problems: [] };
  return urls.map((url) => {
    const [found] = explainRoute(state, { url: new URL(url, 'http://a.test'), method: 'GET', headers: [] });
    return found?.status ?? found?.rule?.source.name;
  });
}

describe("an IngressClass's restrictions", () => {
  const office = classOf('nginx', { [`${NGINX}whitelist-source-range`]: '10.0.0.0/8' });
  const login = classOf('nginx', {
    [`${NGINX}auth-url`]: 'http://global/',
    [`${NGINX}auth-signin`]: 'https://login.test/',
  });
  const web = (annotations: Record<string, string>) => ingress('nginx', 'web', { annotations });
  const auth = (...objects: object[]) => filtersOf(objects).find((filter) => filter.type === 'ForwardAuth');

  test('an empty annotation does not remove them', () => {
    expect(allowLists([office, web({ 'whitelist-source-range': '' })])).toEqual(['10.0.0.0/8']);
    expect(auth(login, web({ 'auth-url': ' ' }))).toBeDefined();
  });

  test("an Ingress's allow-list replaces the default under either name", () => {
    expect(allowLists([office, web({ 'allowlist-source-range': '192.0.2.0/24' })])).toEqual(['192.0.2.0/24']);
  });

  test("an Ingress's auth-url replaces all of the default login, and enable-global-auth turns it off", () => {
    expect(auth(login, web({ 'auth-url': 'http://own/' }))).toMatchObject({ signIn: undefined });
    const open = [login, web({ 'enable-global-auth': 'false' })];
    expect([answers(open, '/'), auth(...open), messages(open)]).toEqual([['web'], undefined, []]);
    const closed = [login, web({ 'enable-global-auth': 'true' })];
    expect([auth(...closed)?.type, messages(closed)]).toEqual(['ForwardAuth', []]);
  });

  test("Traefik's entry point Middlewares come before an Ingress's own", () => {
    const all = [classOf('traefik', using('list')), LIST, traefikObject('gzip', { compress: {} })];
    const types = filtersOf([...all, ingress('traefik', 'web', { annotations: using('gzip') })]).map(
      ({ type }) => type,
    );
    expect(types.slice(-2)).toEqual(['AllowSources', 'Compress']);
  });

  test('only the class can make an entry point public', () => {
    const mapping = { 'skiff.dev/entrypoints': 'public=websecure, plain = web' };
    const on = (name: string, more = {}) =>
      ingress('traefik', 'web', { annotations: { [`${ROUTER}entrypoints`]: name, ...more } });
    const urls = ['/', 'https://a.test/'];
    expect(answers([classOf('traefik', mapping), on('public')], ...urls)).toEqual([404, 'web']);
    expect(answers([classOf('traefik', mapping), on('plain,public')], ...urls)).toEqual(['web', 'web']);
    expect(answers([classOf('traefik', mapping), on('intranet')], ...urls)).toEqual([503, 503]);
    expect(answers([on('public', mapping)], ...urls)).toEqual([503, 503]);
    const invalid = classOf('traefik', { 'skiff.dev/entrypoints': 'public=443' });
    expect(messages([invalid, on('public')])).toEqual([expect.stringContaining('must be a list of NAME=web')]);
  });

  test("one with another controller's prefix is not dropped", () => {
    const list = classOf('traefik', { [`${NGINX}allowlist-source-range`]: '10.0.0.0/8' });
    expect(allowLists([list, ingress('traefik', 'web')])).toEqual(['10.0.0.0/8']);
    expect(answers([classOf('nginx', using('list')), web({})], '/')).toEqual([503]);
  });

  test.each(['nginx', 'traefik', 'skiff'])(
    'skiff.dev/allowlist-source-range always applies in the class %s',
    (name) => {
      const all = (cidrs: string) => [
        classOf(name, { 'skiff.dev/allowlist-source-range': cidrs }),
        ingress(name, 'web', { annotations: { 'allowlist-source-range': '0.0.0.0/0' } }),
      ];
      expect(allowLists(all('10.0.0.0/8, 192.0.2.1'))).toEqual(['10.0.0.0/8', '192.0.2.1', '0.0.0.0/0']);
      for (const invalid of ['office', '']) expect(answers(all(invalid), '/')).toEqual([503]);
    },
  );
});

describe('a restricted Ingress that nothing serves', () => {
  const annotations = { 'auth-type': 'basic', 'auth-secret': 'users' };
  const admin = (options: IngressOptions = {}, namespace?: string) =>
    ingress('unserved', 'admin', { paths: ['/admin'], annotations, ...options }, namespace);

  test.each(['nginx', 'traefik'])('closes its paths in an Ingress of the class %s for the same Service', (name) => {
    const all = [ingress(name, 'web'), admin()];
    expect(answers(all, '/admin/x', 'https://a.test/admin', '/')).toEqual([503, 503, 'web']);
    expect(messages(all)).toEqual([expect.stringContaining('default/admin')]);
  });

  test("is only reported in Skiff's own class", () => {
    const all = [ingress('skiff', 'web'), admin()];
    expect([answers(all, '/admin'), messages(all)]).toEqual([['web'], [expect.stringContaining('default/admin')]]);
  });

  test.each([
    admin({}, 'other'),
    admin({ service: 'other' }),
    admin({ host: 'b.test' }),
    admin({ paths: ['/'] }),
    admin({ annotations: {} }),
  ])('changes nothing with another namespace, Service or host, a served path or no restriction (%#)', (other) => {
    const all = [ingress('nginx', 'web'), other];
    expect([answers(all, '/admin'), messages(all)]).toEqual([['web'], []]);
  });
});

test.each([
  ['unserved', 503],
  ['skiff', 'admin'],
])('a server-alias does not get past a restricted Ingress of the class %s', (name, expected) => {
  const all = [
    ingress('nginx', 'web', { annotations: { 'server-alias': 'b.test' } }),
    ingress(name, 'admin', { paths: ['/admin'], annotations: { 'allowlist-source-range': '10.0.0.0/8' } }),
  ];
  expect(answers(all, 'http://b.test/admin', 'http://b.test/')).toEqual([expected, 'web']);
});

describe('the class for Traefik', () => {
  const block = (options: IngressOptions, namespace?: string) =>
    ingress('traefik', 'block', { host: '', paths: ['/metrics'], ...options }, namespace);
  const first = { annotations: { ...using('list'), [`${ROUTER}priority`]: '1000' } };
  const web = ingress('traefik', 'web');

  test("a wildcard or a rule without a host comes before the host's rules if its priority is higher", () => {
    expect(answers([LIST, web, block(first)], '/metrics', '/')).toEqual(['block', 'web']);
    expect(answers([LIST, web, block(first, 'kube-system')], '/metrics')).toEqual(['block']);
    expect(answers([web, block({ host: '*.test' })], '/metrics', '/')).toEqual(['block', 'web']);
    expect(answers([web, block({})], '/metrics')).toEqual(['web']);
  });

  test("another namespace's does not, and is reported", () => {
    const all = [LIST, web, block(first, 'other')];
    expect([answers(all, '/metrics'), messages(all)]).toEqual([['web'], [expect.stringContaining('other/block')]]);
  });

  test('ignores ssl-passthrough, as Traefik does', () => {
    const { listeners } = translateManifests([
      ingress('traefik', 'web', { annotations: { 'ssl-passthrough': 'true' } }),
    ]);
    expect(listeners[1]?.passthrough).toEqual([]);
  });

  test.each([{ middleware: [{ name: 'list' }] }, { middlewares: [{ name: 'list', namesapce: 'other' }] }])(
    'the misspelled chain %j fails closed',
    (chain) => {
      const all = [LIST, traefikObject('m', { chain }), ingress('traefik', 'web', { annotations: using('m') })];
      expect(answers(all, '/')).toEqual([503]);
    },
  );

  test('reports an expression that may get an empty path in Traefik', () => {
    const all = (regex: string) => [
      traefikObject('strip', { stripPrefix: { prefixes: ['/a'] } }),
      traefikObject('m', { replacePathRegex: { regex, replacement: '/v1$1' } }),
      ingress('traefik', 'web', { annotations: using('strip', 'm') }),
    ];
    expect([messages(all('^(.*)')), messages(all('^/old(.*)'))]).toEqual([[expect.stringContaining('empty')], []]);
  });
});

test.each([
  ['Ingress', 'auth', undefined, 503],
  ['Ingress', 'auth', 'other', 503],
  ['Ingress', 'auth', 'other, default', 'web'],
  ['Ingress', 'auth', '*', 'web'],
  ['Ingress', 'default', undefined, 'web'],
  ['Egress', 'auth', undefined, 'web'],
])('a login server behind a policy for %s in %s, shared with %s, gives %s', (type, namespace, shared, expected) => {
  const metadata = { namespace, name: 'login', annotations: shared && { 'skiff.dev/share-auth-with': shared } };
  const address = `http://login.${namespace}.svc/`;
  const objects = [
    { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec: { policyTypes: [type] } },
    { ...serviceOf('login'), metadata },
    traefikObject('m', { forwardAuth: { address } }),
  ];
  const users = [
    ingress('nginx', 'web', { annotations: { 'auth-url': address } }),
    ingress('traefik', 'web', { annotations: using('m') }),
  ];
  expect(users.flatMap((web) => answers([...objects, web], '/'))).toEqual([expected, expected]);
});

describe('bounded work', () => {
  test("Middlewares' text counts for each path", () => {
    const headers = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`x-${index}`, 'x'.repeat(4000)]));
    const paths = Array.from({ length: 100 }, (_, index) => `/${index}`);
    const all = [
      traefikObject('m', { headers: { customRequestHeaders: headers } }),
      ingress('traefik', 'web', { paths, annotations: using('m') }),
    ];
    expect(messages(all)).toEqual([expect.stringContaining('so it is not served')]);
  });

  test('a request has only a few password hashes to compute', () => {
    const chain = [
      traefikObject('m', { basicAuth: { secret: 'users' } }),
      ingress('traefik', 'web', { annotations: using('m', 'm', 'm') }),
    ];
    expect(answers(chain, '/')).toEqual([503]);
    const secret = (count: number) => [
      {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name: 'users' },
        stringData: { auth: `ann:${HASH}\n`.repeat(count) },
      },
      ingress('nginx', 'web', { annotations: { 'auth-type': 'basic', 'auth-secret': 'users' } }),
    ];
    expect([answers(secret(2), '/'), answers(secret(11), '/')]).toEqual([['web'], [503]]);
  });
});

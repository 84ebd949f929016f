import { describe, expect, test } from 'vitest';
import { type IngressOptions, ingressOf, serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { inventoryFrom, traefikObject, translateManifests } from '../../../../test/support/ingress-manifests.ts';
import { judge } from '../commands/judge.ts';
import { TraefikObjects } from './classes/traefik-resources.ts';
import { readAuthUrl } from './features/auth-url.ts';
import { OWNERS } from './host-owners.ts';

const ingress = (namespace: string, options: IngressOptions = {}) => {
  const object = ingressOf('web', { host: 'a.test', ...options });
  return { ...object, metadata: { ...object.metadata, namespace } };
};
const guarded = (url: string, options: IngressOptions = {}) =>
  ingress('shop', { paths: ['/app'], ...options, annotations: { 'auth-url': url, ...options.annotations } });
const record = (data: Record<string, string>) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: OWNERS, data });

describe('the host of an authentication URL', () => {
  const destination = (host: string, exists: boolean) =>
    readAuthUrl(`http://${host}/`, 'shop', {
      service: (_, name) => (exists ? serviceOf(name) : undefined),
      clusterDomain: () => 'k8s.example',
    }).value?.destination.type;

  test.each(['acme.dev', 'acme.dev.', 'sso.shop.', 'a.dev.svc.example', 'a.dev.svc.cluster.local.example'])(
    '%s is outside the cluster, whatever Services exist',
    (host) => expect([destination(host, true), destination(host, false)]).toEqual(['Remote', 'Remote']),
  );

  test.each(['sso', 'sso.shop', 'a.dev.svc', 'a.dev.svc.cluster.local', 'a.dev.svc.k8s.example.'])(
    '%s is a Service, and never leaves the cluster',
    (host) => expect([destination(host, true), destination(host, false)]).toEqual(['Service', undefined]),
  );

  test.each([
    [{ owners: 'a.test shop\n' }, 'refused'],
    [{ bindings: 'upgraded-at 2026-02-02T00:00:00Z\n' }, 'refused'],
    [{ bindings: 'upgraded-at 2026-01-01T00:00:00Z\n' }, 'differs'],
    [{ bindings: 'upgraded-at never\n', owners: 'a.test shop\n' }, 'differs'],
  ])('NAME.NAMESPACE of a Service, with the record %j, is reported as %s', (data, verdict) => {
    const inventory = inventoryFrom([guarded('http://sso.auth/'), record(data)]);
    const sso = serviceOf('sso');
    const created = { ...sso, metadata: { ...sso.metadata, creationTimestamp: '2026-02-01T00:00:00Z' } };
    const service = (namespace: string) => (namespace === 'auth' ? created : 'unknown');
    expect(judge({ ...inventory, lookups: { ...inventory.lookups, service } }).ingresses[0]?.findings).toMatchObject([
      { verdict, message: expect.stringContaining('"sso.auth.svc"') },
    ]);
  });
});

describe("a login on the proxy's own routes", () => {
  /** What becomes of the rules of the namespace "shop". */
  function outcome(...objects: object[]) {
    const { listeners, warnings } = translateManifests(objects);
    const states = listeners
      .flatMap(({ virtualHosts }) => virtualHosts.flatMap(({ rules, lastRules = [] }) => [...rules, ...lastRules]))
      .filter(({ source }) => source.namespace === 'shop')
      .flatMap(({ filters = [] }) => filters)
      .flatMap((filter) => {
        if (filter.type === 'Respond') return String(filter.status);
        if (filter.type !== 'ForwardAuth') return [];
        return 'ownRoutesRefusal' in filter.request.destination ? 'outside only' : 'asked';
      });
    // Only the node knows whether a named host is an error.
    const expected = states.includes('503') ? 'InvalidRule' : 'ForeignLogin';
    return [...new Set(states), ...warnings.flatMap(({ reason }) => (reason === expected ? 'reported' : []))];
  }
  const self = 'http://$host/oauth2/auth';
  const named = guarded('https://login.b.test/oauth2/auth');
  const login = (namespace: string, host = 'login.b.test', path = '/oauth2') =>
    ingress(namespace, { host, paths: [path] });
  const traefik = { ingressClassName: 'traefik' };
  const sharing = guarded(self);
  const annotations = { ...sharing.metadata.annotations, 'skiff.dev/share-hosts-with': 'auth' };

  test.each([
    ['a path that a stranger adds', [guarded(self), login('dev', 'a.test')], ['503', 'reported']],
    [
      'a variable path',
      [guarded('http://$host/check$request_uri'), login('dev', 'a.test', '/check/app')],
      ['503', 'reported'],
    ],
    [
      'a shared host',
      [{ ...sharing, metadata: { ...sharing.metadata, annotations } }, login('auth', 'a.test')],
      ['asked'],
    ],
    ["the host's owner", [login('auth', 'a.test'), guarded(self), login('dev', 'a.test', '/oauth2/auth')], ['asked']],
    [
      'an owner that hides the own login',
      [login('dev', 'a.test'), guarded(self), login('shop', 'a.test')],
      ['503', 'reported'],
    ],
    [
      "the host's owner, and an open path of the own namespace",
      [login('auth', 'a.test'), guarded(self), login('shop', 'a.test', '/')],
      ['asked'],
    ],
    [
      'a later owner of the host',
      [login('dev', 'a.test'), guarded(self), record({ bindings: 'host:a.test auth\n' })],
      ['503', 'reported'],
    ],
    [
      'a shared host that only inherits the rule',
      [
        guarded(self, { ...traefik, host: '' }),
        ingress('shop', { ...traefik, paths: ['/x'], annotations: { 'skiff.dev/share-hosts-with': 'auth' } }),
        ingress('auth', { ...traefik, paths: ['/oauth2'] }),
      ],
      expect.arrayContaining(['503', 'reported']),
    ],
    ["another host's owner", [named, login('auth'), login('dev')], ['asked']],
    [
      'a stranger on that host',
      [named, login('auth', 'login.b.test', '/ui'), login('dev')],
      ['outside only', 'reported'],
    ],
    ['a rule without a host', [named, login('dev', '')], ['outside only']],
    [
      "a name under the login's wildcard",
      [named, login('auth', '*.b.test'), login('dev'), record({ bindings: 'host:login.b.test auth\n' })],
      ['outside only', 'reported'],
    ],
  ])('with %s', (_, objects, expected) => {
    expect(outcome(...objects)).toEqual(expected);
  });
});

describe('a Middleware whose joined name another namespace can make', () => {
  const list = (namespace: string, name: string, range: string) =>
    traefikObject(name, { ipAllowList: { sourceRange: [range] } }, namespace);
  const [real, fake] = [list('auth-system', 'login', '10.0.0.0/8'), list('auth', 'system-login', '0.0.0.0/0')];
  const using = (reference: string) => ({
    'traefik.ingress.kubernetes.io/router.middlewares': `${reference}@kubernetescrd`,
  });
  const guard = (namespace: string, annotations: Record<string, string>, ...objects: object[]) =>
    translateManifests([
      ingress(namespace, { ingressClassName: 'traefik', annotations }),
      ...objects,
    ]).listeners[0]?.virtualHosts[0]?.rules[0]?.filters?.flatMap((filter) =>
      filter.type === 'AllowSources' ? filter.cidrs : filter.type === 'Respond' ? String(filter.status) : [],
    );

  test('does not replace a missing one', () => {
    const objects = new TraefikObjects(inventoryFrom([fake]).traefik);
    expect(
      objects.find('Middleware', 'auth-system-login@kubernetescrd', 'shop', { boundNamespace: () => 'auth-system' }),
    ).toContain('was in the namespace auth-system');
  });

  test('is not found by a chain, or by NAMESPACE/NAME', () => {
    const chain = traefikObject(
      'all',
      { chain: { middlewares: [{ namespace: 'auth-system', name: 'login' }] } },
      'shop',
    );
    for (const reference of ['shop-all', 'auth-system/login']) {
      expect(guard('shop', using(reference), chain, fake)).toEqual(['503']);
      expect(guard('shop', using(reference), chain, fake, real)).toEqual(['10.0.0.0/8']);
    }
  });

  test("does not replace the class's for its own namespace", () => {
    const metadata = { name: 'traefik', annotations: using('auth-system-login') };
    const ingressClass = { apiVersion: 'networking.k8s.io/v1', kind: 'IngressClass', metadata };
    expect(guard('auth', {}, ingressClass, fake, real)).toEqual(['503']);
  });
});

import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { gateway, gatewayObject, httpListener, route, toService } from '../../../../../test/support/gateway-api.ts';
import { run, service } from '../../../../../test/support/gateway-translation.ts';
import { tlsSecret } from '../../../../../test/support/haproxy.ts';
import { testAuthority } from '../../../../../test/support/x509-testing.ts';
import { explainRoute } from '../../explain/explain-route.ts';
import { socketKey } from '../../model/sockets.ts';
import { actionProblem, matchProblem } from '../../model/validate.ts';
import { GROUP } from '../api/resources.ts';
import { desiredService } from '../status/services.ts';
import { RouteCache } from './route-cache.ts';

const authority = testAuthority('ca');
const certificate = tlsSecret('cert', authority.issue({ commonName: 'a.test', names: { dns: ['a.test'] } }));
const caMap = { kind: 'ConfigMap', metadata: { namespace: 'default', name: 'ca' }, data: { 'ca.crt': authority.cert } };
const prefix = (value: string, more = {}) => ({ matches: [{ path: { type: 'PathPrefix', value }, ...more }] });
const https = (name: string, ref = {}, more = {}) => ({
  name,
  protocol: 'HTTPS',
  port: 443,
  tls: { certificateRefs: [{ name: 'cert', ...ref }] },
  ...more,
});
const grant = (namespace: string, fromKind: string, to: object) =>
  gatewayObject('ReferenceGrant', `${namespace}/grant`, {
    from: [{ group: GROUP, kind: fromKind, namespace: 'default' }],
    to: [{ group: '', ...to }],
  });

describe('HTTP routing', () => {
  test('rejects the parents with which matches times hostnames and listeners exceed the limit', () => {
    const times = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));
    const listeners = times(8, (i) => ({ ...httpListener, name: `l${i}`, port: 8000 + i }));
    const rules = times(128, (i) => ({ ...prefix(`/${i}`), ...toService('a') }));
    const spec = { parentRefs: [{ name: 'main' }, { name: 'second' }], hostnames: times(16, (i) => `h${i}.test`) };
    const { status, attachments } = run([
      gateway('main', listeners),
      gateway('second', listeners),
      route('HTTPRoute', 'web', rules, spec),
    ]);
    expect(status('web').parents?.map(({ conditions }) => conditions?.[0])).toMatchObject([
      { type: 'Accepted', status: 'True' },
      { type: 'Accepted', status: 'False', message: expect.stringContaining('exceed 20000') },
    ]);
    expect(attachments.byListener.size).toBe(8);
  });

  test('orders rules by path type, length, method, headers and age', () => {
    const { backendFor } = run([
      gateway('main'),
      route('HTTPRoute', 'z-older', [{ ...prefix('/app'), ...toService('a') }]),
      route('HTTPRoute', 'newer', [
        { ...prefix('/app/'), ...toService('b') },
        {
          ...prefix('/app', {
            headers: [
              { name: 'X', value: '1' },
              { name: 'x', value: 'ignored' },
            ],
          }),
          ...toService('b'),
        },
        { ...prefix('/app', { method: 'POST' }), ...toService('c') },
        { ...prefix('/app/long'), ...toService('b') },
        { matches: [{ path: { type: 'Exact', value: '/app/long' } }], ...toService('c') },
      ]),
    ]);
    const paths = ['/app', '/app/long/x', '/app/long', '/application'];
    expect(paths.map((path) => backendFor(`http://h${path}`))).toEqual(['a', 'b', 'c', undefined]);
    expect(['GET', 'POST'].map((method) => backendFor('http://h/app', method, [['x', '1']]))).toEqual(['b', 'c']);
  });

  test.each([
    [{ ...prefix('/admin'), filters: [{ type: 'ExternalAuth' }] }, {}],
    [{ ...prefix('/admin'), backendRefs: [{ name: 'b', port: 80, filters: [{ type: 'ExternalAuth' }] }] }, {}],
    [{ ...prefix('/admin'), filters: [{ type: 'ExtensionRef' }] }, { useDefaultGateways: 'All' }],
    [
      {
        matches: [{ path: { type: 'RegularExpression', value: '/admin(?!/x).*' } }],
        filters: [{ type: 'ExtensionRef' }],
      },
      {},
    ],
    [
      { ...prefix('/admin', { headers: [{ type: 'RegularExpression', name: 'a', value: '(?!x)' }] }), backendRefs: [] },
      {},
    ],
  ])('a rejected route that may restrict access fails closed with 500: %j %j', (rule, spec) => {
    const { backendFor, ruleFor } = run([
      gateway('main'),
      route('HTTPRoute', 'open', [toService('a')]),
      route('HTTPRoute', 'admin', [{ ...toService('b'), ...rule }], spec),
    ]);
    expect(ruleFor('http://h/admin/users')?.filters).toMatchObject([{ type: 'Respond', status: 500 }]);
    expect(backendFor('http://h/other')).toBe('a');
  });

  test('tries the rules of a host before those of wildcards', () => {
    const { backendFor } = run([
      gateway('main'),
      route('HTTPRoute', 'any', [toService('a')]),
      route(
        'HTTPRoute',
        'wild',
        [
          { ...prefix('/x/y'), ...toService('b') },
          { ...prefix('/w'), ...toService('b') },
        ],
        { hostnames: ['*.test'] },
      ),
      route('HTTPRoute', 'exact', [{ ...prefix('/x'), ...toService('c') }], { hostnames: ['a.b.test'] }),
    ]);
    const urls = ['a.b.test/x/y', 'a.b.test/w', 'a.b.test/', 'b.test/x/y', 'test/x/y'];
    expect(urls.map((url) => backendFor(`http://${url}`))).toEqual(['c', 'b', 'a', 'b', 'a']);
  });

  test('matches gRPC services before methods, and speaks HTTP/2 to their backends', () => {
    const rule = (method: object, name: string) => ({ matches: [{ method }], ...toService(name) });
    const { backendFor, ruleFor } = run([
      gateway('main'),
      route('GRPCRoute', 'grpc', [
        rule({ method: 'Get' }, 'a'),
        rule({ service: 'p.S' }, 'b'),
        rule({ type: 'RegularExpression', service: '^q\\..*$', method: 'L.*' }, 'c'),
        rule({ service: 'gone' }, 'missing'),
      ]),
    ]);
    expect(['o.S/Get', 'p.S/Get', 'q.S/List', 'o.S/Put'].map((path) => backendFor(`http://h/${path}`))).toEqual([
      'a',
      'b',
      'c',
      undefined,
    ]);
    expect(ruleFor('http://h/p.S/Get')?.backends[0]?.protocol).toBe('h2');
    expect(ruleFor('http://h/gone/Get')?.backends[0]?.filters).toMatchObject([{ type: 'Respond', status: 503 }]);
  });

  test('translates timeouts, retries, redirects and mirrors', () => {
    const filters = [
      {
        type: 'RequestMirror',
        requestMirror: { backendRef: { name: 'b', port: 80 }, fraction: { numerator: 1, denominator: 4 } },
      },
      { type: 'RequestMirror', requestMirror: { backendRef: { name: 'missing', port: 80 } } },
      { type: 'RequestRedirect', requestRedirect: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/n' } } },
    ];
    const { ruleFor, conditions } = run([
      gateway('main'),
      route('HTTPRoute', 'r', [{ filters, timeouts: { request: '1m30s5ms' }, retry: { codes: [500], attempts: 2 } }]),
    ]);
    expect(ruleFor('http://h/')).toMatchObject({
      timeouts: { request: 90_005, backend: 90_005 },
      retry: { codes: [500], attempts: 2 },
      filters: [
        { type: 'Mirror', fraction: 0.25 },
        { type: 'Redirect', status: 302, path: { type: 'Prefix', value: '/n' } },
      ],
    });
    expect(conditions('r')).toEqual({ Accepted: 'True Accepted', ResolvedRefs: 'False BackendNotFound' });
  });

  test('returns the same rule objects for an unchanged route', () => {
    const cache = new RouteCache();
    const objects = [gateway('main'), route('HTTPRoute', 'r', [toService('a')])];
    expect(run(objects, { cache }).ruleFor('http://h/')).toBe(
      run([...objects, service('new')], { cache }).ruleFor('http://h/'),
    );
  });
});

describe('invalid routes', () => {
  test.each([
    ['an unknown filter', { filters: [{ type: 'ExternalAuth' }] }, 'filter type ExternalAuth is not supported'],
    ['an experimental field', { sessionPersistence: {} }, 'spec.rules[0].sessionPersistence is not supported'],
    [
      'a bad header',
      { filters: [{ type: 'RequestHeaderModifier', requestHeaderModifier: { set: [{ name: 'a', value: '\n' }] } }] },
      'control characters',
    ],
    ['a backoff', { retry: { backoff: '100ms' } }, 'retry.backoff is not supported'],
    ['a status that cannot be retried', { retry: { codes: [429] } }, '429 is not one of'],
    ['a bad duration', { timeouts: { request: '1d' } }, '"1d" is not a duration'],
  ])('reports a rule with %s, and does not let its requests fall through', (_, fields, message) => {
    const bad = { ...prefix('/admin'), ...toService('a'), ...fields };
    const result = run([
      gateway('main'),
      route('HTTPRoute', 'partly', [bad, toService('b')]),
      route('HTTPRoute', 'wholly', [bad]),
    ]);
    expect(result.conditions('partly')).toMatchObject({
      Accepted: 'True Accepted',
      PartiallyInvalid: 'True UnsupportedValue',
    });
    expect(result.conditions('wholly').Accepted).toBe('False UnsupportedValue');
    expect(result.status('wholly').parents?.[0]?.conditions?.[0]?.message).toContain(message);
    expect(result.ruleFor('http://h/admin')).toMatchObject({
      filters: [{ type: 'Respond', status: 500 }],
      backends: [],
    });
    expect(result.backendFor('http://h/')).toBe('b');
    expect(result.status('main').listeners?.[0]?.attachedRoutes).toBe(1);
  });

  test('never skips an extension filter', () => {
    const filters = [{ type: 'ExtensionRef', extensionRef: { group: 'x', kind: 'Auth', name: 'a' } }];
    const { ruleFor, conditions } = run([gateway('main'), route('HTTPRoute', 'r', [{ filters, ...toService('a') }])]);
    expect(ruleFor('http://h/')?.filters).toMatchObject([{ type: 'Respond', status: 500 }]);
    expect(conditions('r').ResolvedRefs).toBe('False InvalidKind');
  });

  test.each([
    ['NoMatchingParent', 'r', { parentRefs: [{ name: 'main', sectionName: 'other' }] }],
    ['NoMatchingParent', 'r', { parentRefs: [{ name: 'main', port: 81 }] }],
    ['NotAllowedByListeners', 'other/r', { parentRefs: [{ name: 'main', namespace: 'default' }] }],
    ['NoMatchingListenerHostname', 'r', { hostnames: ['test'] }],
    ['UnsupportedValue', 'r', { useDefaultGateways: 'All' }],
  ])('refuses a route with %s', (reason, id, spec) => {
    const result = run([
      gateway('main', [{ ...httpListener, hostname: '*.test' }]),
      route('HTTPRoute', id, [toService('a')], spec),
    ]);
    expect(result.conditions('r').Accepted).toBe(`False ${reason}`);
    expect(result.listeners).toMatchObject([{ virtualHosts: [] }]);
  });

  test('arbitrary text in one route reaches the proxy only if valid, and leaves other routes alone', () => {
    const text = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.string().map((one) => `/${one}`),
      fc.constantFrom('a', '/a', '(', '\n'),
    );
    const type = fc.constantFrom('Exact', 'RegularExpression');
    const named = fc.array(fc.record({ type, name: text, value: text }), { maxLength: 1 });
    const filter = fc.record({
      type: fc.constantFrom('RequestHeaderModifier', 'URLRewrite', 'CORS', 'RequestMirror', 'toString'),
      requestHeaderModifier: fc.record({ set: named }),
      urlRewrite: fc.record({ hostname: text }),
      cors: fc.record({ allowOrigins: fc.array(text, { maxLength: 1 }) }),
    });
    const match = fc.record({ path: fc.record({ type, value: text }), headers: named, queryParams: named });
    const rule = fc.record({ matches: fc.array(match, { maxLength: 2 }), filters: fc.array(filter, { maxLength: 1 }) });
    const property = fc.property(fc.array(rule, { maxLength: 3 }), (rules) => {
      const bad = route('HTTPRoute', 'bad', rules, { hostnames: ['bad.test'] });
      const result = run([
        gateway('main'),
        bad,
        route('HTTPRoute', 'good', [toService('a')], { hostnames: ['good.test'] }),
      ]);
      expect(result.backendFor('http://good.test/')).toBe('a');
      const served = result.listeners
        .flatMap((one) => (one.protocol === 'HTTP' ? one.virtualHosts : []))
        .flatMap((host) => host.rules);
      expect(served.flatMap((one) => matchProblem(one.match) ?? actionProblem(one) ?? [])).toEqual([]);
      expect(run(result.next()).updates.filter(({ kind }) => kind !== 'GatewayClass')).toEqual([]);
    });
    fc.assert(property, { numRuns: 200 });
  });
});

describe('references across namespaces', () => {
  test.each([
    ['no grant', [], undefined],
    ['a grant for another kind of route', [grant('other', 'GRPCRoute', { kind: 'Service' })], undefined],
    ['a grant for another Service', [grant('other', 'HTTPRoute', { kind: 'Service', name: 'x' })], undefined],
    ['a grant in the wrong namespace', [grant('default', 'HTTPRoute', { kind: 'Service' })], undefined],
    ['a matching grant', [grant('other', 'HTTPRoute', { kind: 'Service', name: 'far' })], 'far'],
  ])('resolves a cross-namespace backend only if a grant matches: %s', (_, grants, backend) => {
    const result = run([
      gateway('main'),
      route('HTTPRoute', 'r', [toService('far', { namespace: 'other' })]),
      service('far', 'other'),
      ...grants,
    ]);
    expect(result.backendFor('http://h/')).toBe(backend);
    expect(result.conditions('r').ResolvedRefs).toBe(backend ? 'True ResolvedRefs' : 'False RefNotPermitted');
  });

  test('a Secret is not looked up without a grant', () => {
    const secret = { ...certificate, metadata: { namespace: 'other', name: 'cert' } };
    const objects = [gateway('main', [https('https', { namespace: 'other' })]), secret];
    const refused = run(objects);
    expect(refused.lookups).not.toContain('Secret other/cert');
    expect(refused.listener('main')).toMatchObject({
      ResolvedRefs: 'False RefNotPermitted',
      Programmed: 'False Invalid',
    });
    expect(run([...objects, grant('other', 'Gateway', { kind: 'Secret' })]).listener('main').Programmed).toBe(
      'True Programmed',
    );
  });
});

describe('listeners', () => {
  test('an invalid listener does not affect the other listeners', () => {
    const listeners = [
      httpListener,
      { name: 'sctp', protocol: 'constructor', port: 80 },
      https('options', {}, { port: 444, tls: { certificateRefs: [{ name: 'cert' }], options: { 'x/y': 'z' } } }),
      { name: 'tcp', protocol: 'TCP', port: 81 },
      { name: 'clash', protocol: 'HTTP', port: 81 },
    ];
    const result = run([gateway('main', listeners), certificate]);
    expect(listeners.map((_, index) => result.listener('main', index).Accepted)).toEqual([
      'True Accepted',
      'False UnsupportedProtocol',
      'False UnsupportedValue',
      'False ProtocolConflict',
      'False ProtocolConflict',
    ]);
    expect(result.conditions('main')).toMatchObject({
      Accepted: 'True ListenersNotValid',
      Programmed: 'True Programmed',
    });
    expect(result.listeners.map(({ name }) => name)).toEqual(['http']);
  });

  test('a listener is not served while its client CA is missing', () => {
    const tls = {
      frontend: { default: { validation: { caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }] } } },
    };
    const objects = [gateway('main', [https('https')], { tls }), certificate];
    expect(run(objects).listeners).toEqual([]);
    expect(run(objects).listener('main').Accepted).toBe('False NoValidCACertificate');
    expect(run([...objects, caMap]).listeners).toMatchObject([{ tls: { clientValidation: { optional: false } } }]);
  });

  test('reports a port that the node cannot open', () => {
    const object = { kind: 'Gateway', namespace: 'default', name: 'main' };
    const result = run([gateway('main')], {
      problems: [{ object, listener: 'http', reason: 'PortUnavailable', message: 'taken' }],
    });
    expect(result.listener('main')).toMatchObject({ Accepted: 'False PortUnavailable', Programmed: 'False Invalid' });
    expect(result.conditions('main').Programmed).toBe('False Invalid');
  });

  test('a ListenerSet needs permission, and cannot take a hostname from its Gateway', () => {
    const set = (id: string, listeners: object[]) =>
      gatewayObject('ListenerSet', id, { parentRef: { name: 'main', namespace: 'default' }, listeners });
    const allowedListeners = { namespaces: { from: 'Selector', selector: { matchLabels: { name: 'team' } } } };
    const result = run([
      gateway('main', [https('broken', { name: 'missing' }), httpListener], { allowedListeners }),
      set('team/allowed', [
        { ...httpListener, hostname: 'team.test' },
        https('thief'),
        { name: 'tcp', protocol: 'TCP', port: 80 },
      ]),
      set('other/foreign', [{ ...httpListener, hostname: 'other.test' }]),
    ]);
    expect(result.listeners.map(({ name }) => name)).toEqual(['http', 'team/allowed/http']);
    expect(result.listener('allowed', 1).Conflicted).toBe('True HostnameConflict');
    expect(result.listener('allowed', 2).Conflicted).toBe('True ProtocolConflict');
    expect(result.conditions('foreign')).toEqual({ Accepted: 'False NotAllowed', Programmed: 'False NotAllowed' });
    expect(result.status('main').attachedListenerSets).toBe(1);
  });

  test('the oldest TCPRoute serves a listener', () => {
    const routes = [route('TCPRoute', 'z-older', [toService('a')]), route('TCPRoute', 'newer', [toService('b')])];
    const { listeners } = run([gateway('main', [{ name: 'tcp', protocol: 'TCP', port: 5432 }]), ...routes]);
    expect(listeners).toMatchObject([{ route: { source: { name: 'z-older' } } }]);
  });
});

describe('BackendTLSPolicy', () => {
  const policy = (name: string, validation = {}, target = {}) =>
    gatewayObject('BackendTLSPolicy', name, {
      targetRefs: [{ group: '', kind: 'Service', name: 'a', ...target }],
      validation: {
        hostname: `${name}.test`,
        caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }],
        ...validation,
      },
    });
  const base = [gateway('main'), route('HTTPRoute', 'r', [toService('a')]), caMap];

  test('the oldest policy for the port wins', () => {
    const port = { sectionName: 'web' };
    const result = run([
      ...base,
      policy('whole'),
      policy('older', {}, port),
      policy('newer', {}, port),
      policy('typo', {}, { sectionName: 'x' }),
    ]);
    expect(result.ruleFor('http://h/')?.backends[0]?.tls?.serverName).toBe('older.test');
    const reasons = ['whole', 'older', 'newer', 'typo'].map((name) => result.conditions(name).Accepted);
    expect(reasons).toEqual(['True Accepted', 'True Accepted', 'False Conflicted', 'False TargetNotFound']);
  });

  test('subjectAltNames are checked unless the hostname is one of them', () => {
    const uri = { type: 'URI', uri: 'spiffe://a' };
    const namesFor = (hostname: string) =>
      run([...base, policy('p', { subjectAltNames: [uri, { type: 'Hostname', hostname }] })]).ruleFor('http://h/')
        ?.backends[0]?.tls;
    const altNames = [
      { type: 'URI', value: 'spiffe://a' },
      { type: 'DNS', value: 'b.test' },
    ];
    expect(namesFor('b.test')).toMatchObject({ serverName: 'p.test', altNames });
    expect(namesFor('p.test')).toMatchObject({ serverName: 'p.test', altNames: undefined });
  });

  test.each([
    ['NoValidCACertificate', { caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'missing' }] }],
    ['Invalid', { subjectAltNames: [{ type: 'URI', hostname: 'a' }] }],
  ])('a policy rejected with %s never falls back to plain text', (reason, validation) => {
    const result = run([...base, policy('p', validation)]);
    expect(result.conditions('p').Accepted).toBe(`False ${reason}`);
    expect(result.backendFor('http://h/')).toBeUndefined();
  });
});

describe('addresses', () => {
  const on = (hostname?: string) => [{ ...httpListener, hostname }];
  const modes = ({ placements }: ReturnType<typeof run>) => placements.map(({ mode }) => mode);

  test('Gateways share the nodes unless their hostnames overlap', () => {
    const result = run([
      gateway('one', on('*.a.test')),
      gateway('two', on('b.test')),
      gateway('three', on('x.a.test')),
    ]);
    expect(modes(result)).toEqual(['nodes', 'nodes', 'service']);
    expect(result.status('two').addresses).toEqual([{ type: 'IPAddress', value: '10.0.0.1' }]);
    const port = result.listeners[2]?.port;
    expect(result.listeners[2]).toMatchObject({ externalPort: 80 });
    expect(String(port)).toMatch(/^2\d{4}$/);
    expect(result.placements.map(desiredService)[2]?.spec.ports).toMatchObject([{ port: 80, targetPort: port }]);
  });

  test('skiff explain route picks the Gateway by address', () => {
    const own = service('two-skiff');
    const ownerReferences = [{ uid: 'Gateway/two', controller: true }];
    const { listeners } = run([
      gateway('one'),
      gateway('two'),
      { ...own, metadata: { ...own.metadata, ownerReferences }, spec: { clusterIPs: ['10.96.0.7'] } },
      ...['one', 'two'].map((name) => route('HTTPRoute', name, [toService('a')], { parentRefs: [{ name }] })),
    ]);
    const routesAt = (host: string) =>
      explainRoute(
        { listeners, endpoints: () => [], problems: [] },
        { url: new URL(`http://${host}/`), method: 'GET', headers: [] },
      ).map(({ rule }) => rule?.source.name);
    expect(['10.96.0.7', '10.0.0.1', 'a.test'].map(routesAt)).toEqual([['two'], ['one'], ['one', 'two']]);
  });

  test('editing an older Gateway does not move a newer one', () => {
    const [older, newer] = run([gateway('older', on('a.test')), gateway('newer', on('b.test'))]).next();
    const edited = {
      ...older,
      metadata: { ...older.metadata, generation: 2 },
      spec: { ...older.spec, listeners: on(undefined) },
    };
    expect(modes(run([edited, newer]))).toEqual(['service', 'nodes']);
  });

  test("a Service's targetPort cannot select another Gateway's socket", () => {
    const ownerReferences = [{ uid: 'Gateway/two', controller: true }];
    const edited = (targetPort: number) => ({
      ...service('two-skiff', 'default', { targetPort }),
      metadata: { namespace: 'default', name: 'two-skiff', ownerReferences },
    });
    const portWith = (targetPort: number) =>
      run([
        gateway('one', [httpListener, { ...httpListener, name: 'high', port: 25_000 }]),
        gateway('two'),
        edited(targetPort),
      ]).listeners[2]?.port;
    expect(portWith(24_000)).toBe(24_000);
    expect([80, 25_000]).not.toContain(portWith(80));
    expect(portWith(25_000)).not.toBe(25_000);
  });

  test('a static address is used only once it is found on a node', () => {
    const addresses = [{ value: '10.0.0.1' }, { value: '192.0.2.53' }];
    const first = run([gateway('main', [{ name: 'dns', protocol: 'UDP', port: 53 }], { addresses })]);
    expect(first.listeners).toEqual([]);
    expect(first.conditions('main').Programmed).toBe('False AddressNotUsable');
    expect(run(first.next()).listeners.map(socketKey)).toEqual(['udp/10.0.0.1:53']);
  });
});

describe('status', () => {
  test("leaves other controllers' objects and entries alone", () => {
    const foreign = { parentRef: { name: 'theirs' }, controllerName: 'example.com/other', conditions: [] };
    const result = run([
      gatewayObject('GatewayClass', 'other', { controllerName: 'example.com/other' }),
      gateway('theirs', [https('https')], { gatewayClassName: 'other' }),
      gateway('main'),
      {
        ...route('HTTPRoute', 'both', [toService('a')], { parentRefs: [{ name: 'theirs' }, { name: 'main' }] }),
        status: { parents: [foreign] },
      },
      route('HTTPRoute', 'not-ours', [toService('a')], { parentRefs: [{ name: 'theirs' }] }),
    ]);
    expect(result.updates.map(({ metadata }) => metadata.name)).toEqual(['skiff', 'main', 'both']);
    expect(result.status('both').parents).toMatchObject([foreign, { parentRef: { name: 'main' } }]);
    expect(result.lookups).not.toContain('Secret default/cert');

    const afterDeletion = run(result.next().filter(({ metadata }) => metadata.name !== 'main'));
    expect(afterDeletion.status('both').parents).toEqual([foreign]);
  });

  test("keeps lastTransitionTime while a condition's status is unchanged", () => {
    const [main] = run([gateway('main')]).next();
    const { status } = run([{ ...main, metadata: { ...main.metadata, generation: 2 } }], {
      now: '2026-02-02T00:00:00Z',
    });
    expect(status('main').conditions?.[0]).toMatchObject({
      observedGeneration: 2,
      lastTransitionTime: '2026-01-01T00:00:00Z',
    });
  });

  test('lists the supported features in order', () => {
    const names = run([])
      .status('skiff')
      .supportedFeatures?.map(({ name }) => name);
    expect(names).toContain('HTTPRoute');
    expect(names).toEqual(names?.toSorted());
  });
});

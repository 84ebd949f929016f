import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { freePort } from '../../../../test/support/free-port.ts';
import { send, startEchoBackend, startTestProxy, whyNoHaproxy } from '../../../../test/support/haproxy.ts';
import { unmet } from '../../../../test/support/hosts/requirements.ts';
import { ingressOf, serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { testSeed } from '../../../../test/support/seed.ts';
import { atOnce } from '../../../lib/async/steps.ts';
import type { Filter, HttpRule, VirtualHost } from '../model/model.ts';
import { normalizePath } from '../model/paths.ts';
import { quoteRegex } from '../model/regex.ts';
import { routeRequest } from '../model/route-request.ts';
import { readSettings } from '../model/settings.ts';
import { groupListeners } from '../model/sockets.ts';
import { actionProblem, matchProblem } from '../model/validate.ts';
import { translateIngress } from '../v1/translate-ingress.ts';

const withProxy = test.skipIf(unmet(whyNoHaproxy()));
const SEED = testSeed(19);
const names = ['a', 'b', 'c'];
const backends = await Promise.all(names.map((name) => startEchoBackend(name)));
const port = await freePort();
const proxy = startTestProxy();
afterAll(() => {
  proxy.stop();
  for (const backend of backends) backend.stop();
});

const owner = { kind: 'Gateway', namespace: 'default', name: 'gateway' };
const listenersOf = (virtualHosts: VirtualHost[]) =>
  [{ owner, name: 'http', protocol: 'HTTP', address: '127.0.0.1', port, virtualHosts }] as const;
const serve = (virtualHosts: VirtualHost[]) =>
  proxy.apply(listenersOf(virtualHosts), ({ name }) =>
    backends.filter((_, i) => names[i] === name).map((one) => one.endpoint),
  );
const ruleOf = (name: string, more: Partial<HttpRule> = {}): HttpRule => ({
  source: { kind: 'HTTPRoute', namespace: 'default', name: 'route' },
  match: { path: { type: 'Prefix', value: '/' } },
  backends: [{ service: { namespace: 'default', name, port: 80 } }],
  ...more,
});
const bystander = { hostname: 'bystander', rules: [ruleOf('b')] };

/** Syntax of HAProxy's configuration, log formats, maps and runtime API. Status 418 marks a directive that took effect. */
const SYNTAX = [
  ...'"\'\\#%$;,(){}[]<>|@?*^&=!`~ \tx1/é',
  ...[
    '%[src]',
    '%[env(PATH)]',
    '%ci',
    '$' + '{PATH}',
    '"$PATH"',
    '\\x0a',
    '\\1',
    ' if TRUE',
    ' unless ',
    ' }',
    '-m',
    '--',
    '-f',
    '<<',
  ],
  ...['; disable frontend tcp_127.0.0.1_0', '(*ACCEPT)', '\\Q', '.endif'],
];
const LINE_BREAKS = [
  '\n',
  '\r',
  '\0',
  '\n  http-request return status 418\n',
  '\r\nx-injected: 1',
  '\n\nshutdown frontend #2\n',
];
const textOf = (parts: string[]) =>
  fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength: 5 }).map((list) => list.join(''));
const text = fc.oneof({ weight: 5, arbitrary: textOf(SYNTAX) }, textOf([...SYNTAX, ...LINE_BREAKS]));
const token = textOf([..."!#$%&'*+-.^_`|~x", 'if', '-m']);
const latin1 = (value: string) => Buffer.from(value).toString('latin1');

async function expectIntact(problems: readonly { message: string }[]) {
  expect(problems.filter(({ message }) => message.startsWith('HAProxy refuses'))).toEqual([]);
  const { status, headers } = await send(port, '/', { headers: { host: 'bystander' } });
  expect([status, headers['x-backend'], headers['x-injected']]).toEqual([200, 'b', undefined]);
  expect(readFileSync(join(proxy.dir, 'config/haproxy.cfg'), 'utf8')).not.toMatch(
    /^\s*http-request return status 418/m,
  );
}

withProxy('text in a match is compared literally', async () => {
  const cases = fc
    .sample(fc.record({ name: token, value: text }), { seed: SEED, numRuns: 150 })
    .map(({ name, value }, i) => {
      const exact = { type: 'Exact', name, value: `<${value}>` } as const;
      const path = { type: 'Prefix', value: `/p${value}z` } as const;
      const rules = [
        ruleOf('a', { match: { path, headers: [exact, { ...exact, type: 'Regex', value: quoteRegex(exact.value) }] } }),
        ruleOf('b', {
          match: { path: { type: 'Prefix', value: '/q' }, query: [{ ...exact, name: name.replace(/[&#%]/g, 'x') }] },
        }),
        ruleOf('c', { match: { path } }),
      ];
      return { hostname: `h${i}`, rules, exact, path: normalizePath(path.value) };
    });
  const plain = cases.map(({ hostname, rules }) => ({ hostname, rules: rules.slice(2) }));
  const isSendable = ({ rules, path }: (typeof cases)[number]) =>
    rules.every(({ match }) => !matchProblem(match)) && !/%(?![\dA-F]{2})|\/\.\.?\//.test(path);
  const sendable = cases.filter(isSendable);
  expect(sendable.length).toBeGreaterThan(75);
  const reach = async (host: string, path: string, headers = {}) => {
    const reply = await send(port, path, { headers: { host, ...headers } });
    return reply.headers['x-backend'] ?? reply.status;
  };

  // Plain paths are added and removed through the runtime API, without a reload.
  await serve([bystander]);
  const { starts } = proxy.haproxy;
  await expectIntact((await serve([bystander, ...plain])).problems);
  for (const { hostname, path } of sendable) expect(await reach(hostname, path), path).toBe('c');
  await expectIntact((await serve([bystander])).problems);
  expect(proxy.haproxy.starts).toBe(starts);

  await expectIntact((await serve([bystander, ...cases])).problems);
  for (const { hostname, path, exact } of sendable) {
    const { name, value } = exact;
    const results = await Promise.all([
      reach(hostname, path, { [name]: latin1(value) }),
      reach(hostname, path, { [name]: 'other' }),
      reach(hostname, `/q?${name.replace(/[&#%]/g, 'x')}=${encodeURIComponent(value)}`),
      reach(hostname, '/q'),
    ]);
    expect(results, JSON.stringify(exact)).toEqual(['a', 'c', 'b', 404]);
  }
});

withProxy('text in a filter arrives unchanged, or the rule answers 500', async () => {
  const cases = fc
    .sample(fc.record({ name: token, value: text }), { seed: SEED, numRuns: 150 })
    .map(({ name, value }, i) => {
      const set = [{ name, value: `<${value}>` }];
      const filters: Filter[] = [
        { type: 'RequestHeaders', set, remove: [`x${name}`] },
        { type: 'ResponseHeaders', add: set },
        { type: 'Rewrite', path: { type: i % 2 ? 'Full' : 'Prefix', value: `/${value.replaceAll('%', '')}z` } },
        { type: 'Cors', origins: ['*'], exposeHeaders: [name] },
      ];
      return { hostname: `h${i}`, name, value, rules: [ruleOf('a', { filters, affinity: { name } })] };
    });
  await expectIntact((await serve([bystander, ...cases])).problems);
  for (const { hostname, name, value, rules } of cases) {
    const reply = await send(port, '/', { headers: { host: hostname } });
    const about = JSON.stringify({ name, value });
    expect(reply.status, about).toBe(rules.some(actionProblem) ? 500 : 200);
    if (reply.status === 500) continue;
    const { url, headers } = JSON.parse(reply.body);
    expect([headers[name], reply.headers[name]], about).toEqual([latin1(`<${value}>`), latin1(`<${value}>`)]);
    expect(decodeURIComponent(url).replace(/z\/$/, 'z'), about).toBe(`/${value.replaceAll('%', '')}z`);
    expect(reply.headers['set-cookie']?.[0]?.split('=')[0], about).toBe(name);
  }
});

withProxy('no host, path, annotation or htpasswd file of an Ingress affects another', async () => {
  const annotationNames =
    `rewrite-target app-root permanent-redirect temporal-redirect upstream-vhost x-forwarded-prefix
    auth-realm whitelist-source-range cors-allow-origin cors-allow-headers cors-allow-methods session-cookie-name
    session-cookie-path proxy-body-size proxy-read-timeout backend-protocol auth-signin auth-request-redirect
    auth-response-headers limit-whitelist`.split(/\s+/);
  const arbitrary = fc.record({
    key: fc.constantFrom(...annotationNames),
    lead: fc.constantFrom('', '/', 'http://x/'),
    value: text,
    path: text,
    odd: fc.nat(9),
  });
  const settings = readSettings({ configMap: () => undefined });
  const hosts = fc.sample(arbitrary, { seed: SEED, numRuns: 300 }).flatMap(({ key, lead, value, path, odd }, i) => {
    const auth = key === 'auth-realm' ? { 'auth-type': 'basic', 'auth-secret': 'users' } : undefined;
    const annotations = {
      [key]: lead + value,
      'enable-cors': 'true',
      affinity: 'cookie',
      'use-regex': String(odd > 6),
      ...auth,
      ...(/^auth-(signin|request|response)/.test(key) && { 'auth-url': 'http://a/' }),
    };
    const ingress = ingressOf(`i${i}`, {
      host: odd === 0 ? `h${i}${path}` : `h${i}`,
      paths: ['/', `/${path}`],
      service: 'a',
      annotations,
    });
    const users = `${path}:$1$salt$${'x'.repeat(22)}\n${value}:$apr1$salt$${'x'.repeat(22)}`;
    const secret = {
      ...serviceOf('users'),
      kind: 'Secret',
      type: 'Opaque',
      data: { auth: Buffer.from(users).toString('base64') },
    } as const;
    const references = { service: () => serviceOf('a'), secret: () => secret, configMap: () => undefined };
    const { entries } = atOnce(translateIngress(ingress, references, settings));
    return entries[0] ? { hostname: entries[0].hostname, rules: entries.map(({ http }) => http) } : [];
  });
  const { problems } = await serve([bystander, ...hosts]);
  // RE2 and PCRE2 differ in a few patterns; those are isolated.
  await expectIntact(problems.filter(({ message }) => message !== 'HAProxy refuses a match'));
  for (const { hostname = '' } of hosts.filter((host) => /^h\d+$/.test(host.hostname ?? ''))) {
    const reply = await send(port, '/', { headers: { host: hostname, origin: 'http://x' } });
    expect([200, 301, 302, 401, 503], hostname).toContain(reply.status);
    expect(JSON.stringify(reply), hostname).not.toMatch(/"x-injected"|\/usr\/bin/);
  }
});

withProxy('the proxy selects the rule that "skiff explain route" names', async () => {
  const path = fc
    .array(fc.constantFrom('a', 'b', 'ab', ''), { maxLength: 3 })
    .map((segments) => `/${segments.join('/')}`);
  const pair = fc.tuple(fc.constantFrom('x', 'y'), fc.constantFrom('1', '2'));
  const values = fc.array(
    pair.map(([name, value]) => ({ type: 'Exact', name, value }) as const),
    { maxLength: 1, size: 'xsmall' },
  );
  const plain = fc.record({
    path: fc.record({ type: fc.constantFrom('Exact', 'Prefix', 'Prefix', 'Regex'), value: path }),
  });
  const conditions = fc.record({ method: fc.constantFrom(undefined, 'PUT'), headers: values, query: values });
  const match = fc.oneof(
    plain,
    fc.tuple(plain, conditions).map(([one, more]) => ({ ...one, ...more })),
  );
  const hostnames = [undefined, '*.x', '?.x', 'a.x', '*.a.x', ...Array.from({ length: 15 }, (_, i) => `h${i}`)];
  const lists = fc.sample(fc.array(match, { maxLength: 8 }), { seed: SEED, numRuns: hostnames.length });
  const hosts = hostnames.map((hostname, h) => ({
    hostname,
    rules: (lists[h] ?? []).map((match, r) =>
      ruleOf('', { match, backends: [], filters: [{ type: 'Respond', status: 430 + h * 8 + r, reason: '' }] }),
    ),
  }));
  expect((await serve(hosts)).problems).toEqual([]);
  const [socket] = groupListeners(listenersOf(hosts)).sockets;
  const host = fc.constantFrom('x', 'b.x', 'b.b.x', 'a.x', 'b.a.x', ...hostnames.slice(5));
  const requests = fc.record({ host, path, method: fc.constantFrom('GET', 'PUT'), header: pair, query: pair });
  for (const { host, path, method, header, query } of fc.sample(requests, { seed: SEED, numRuns: 500 })) {
    const target = `${path}?${query.join('=')}`;
    const filter =
      socket &&
      routeRequest(socket, { url: new URL(`http://${host}${target}`), method, headers: [header] }).rule?.filters?.[0];
    const { status } = await send(port, target, { method, headers: { host, [header[0]]: header[1] } });
    expect(status, `${method} ${host}${target} ${header}`).toBe(filter?.type === 'Respond' ? filter.status : 404);
  }
});

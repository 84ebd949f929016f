import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { cluster, configuredDns } from '../../../test/support/configured-dns.ts';
import { parseCustom } from './corefile/custom.ts';
import { emptyConfig } from './rules/config.ts';

const [WEB, DEFAULT] = ['10.96.0.50', '192.0.2.9'];
const SERVICE = 'web.default.svc.cluster.local';

describe('skiff-dns', () => {
  test('a wildcard covers the names below its domain, after exact names and longer wildcards', async () => {
    const hosts = '10.0.0.1 *.home.test *.local\n10.0.0.2 *.lab.home.test\n10.0.0.3 nas.home.test';
    const { ask, askAll } = await configuredDns({ hosts });
    const expected = {
      'A.Home.test': '10.0.0.1',
      'a.b.home.test': '10.0.0.1',
      'lab.home.test': '10.0.0.1',
      'a.lab.home.test': '10.0.0.2',
      'nas.home.test': '10.0.0.3',
      'home.test': DEFAULT,
      [SERVICE]: WEB,
    };
    expect(await askAll(Object.keys(expected))).toEqual(expected);
    expect(await ask('a.home.test', 'AAAA')).toBe('NOERROR');
    expect(await ask('1.0.0.10.in-addr.arpa', 'PTR')).not.toContain('*');
  });

  test('the first matching rewrite applies, and answers carry the name that was asked for', async () => {
    const rewrites = String.raw`
      - {name: Git.test, to: ${SERVICE}.}
      - {name: '*.apps.test', to: ${SERVICE}}
      - {suffix: old.test, to: default.svc.cluster.local}
      - {regex: '(\w+)-(\w+)\.re\.test', to: '{2}.{1}.corp'}
      - {suffix: corp, to: never.test}`;
    const { ask, askAll, problems } = await configuredDns({ rewrites, stubDomains: 'corp: [192.0.2.1]' });
    expect(problems).toEqual([]);
    const expected = {
      'gIT.test': WEB,
      'a.b.apps.test': WEB,
      'apps.test': DEFAULT,
      'web.old.test': WEB,
      'none.old.test': 'NXDOMAIN',
      'web.bold.test': DEFAULT,
      'a-b.re.test': '192.0.2.1',
      'a-nx.re.test': 'NXDOMAIN',
      'a-b.re.test.default.svc.cluster.local': 'NXDOMAIN',
      [`${`${'x'.repeat(60)}.`.repeat(4)}old.test`]: 'SERVFAIL',
    };
    expect(await askAll(Object.keys(expected))).toEqual(expected);
    expect(await ask('a-b.re.test', 'TXT')).toBe('b.a.corp');
  });

  test('a loop through an ExternalName ends', async () => {
    const { server, ask } = await configuredDns({ rewrites: '[{name: db.corp, to: ext.default.svc.cluster.local}]' });
    expect((await ask('db.corp')).split(' ')).toHaveLength(5);
    server.configure(emptyConfig);
    expect(await ask('ext.default.svc.cluster.local')).toBe(`db.corp ${DEFAULT}`);
  });

  test('a pattern that would backtrack is matched in linear time', async () => {
    const { ask } = await configuredDns({ rewrites: "[{regex: '([a.]+)+b', to: x.test}]" });
    expect(await ask(`${`${'a'.repeat(60)}.`.repeat(3)}c`)).toBe(DEFAULT);
  });
});

describe('coredns-custom', () => {
  test.each<[string, Record<string, string>, Record<string, string>]>([
    [
      'forwards by the longest zone',
      {
        'a.server': 'corp:53,\n two {\n errors\n cache 30\n forward . 192.0.2.1 {\n except skip.corp\n }\n}',
        'b.server': '\uFEFF# lab\r\ndns://Lab.Corp.:53\r\n{\r\n\tforward . 192.0.2.2:53 # comment\r\n}\r\n',
        'c.override': 'log\nforward three 192.0.2.3',
      },
      {
        'a.corp': '192.0.2.1',
        'a.two': '192.0.2.1',
        'a.lab.corp': '192.0.2.2',
        'a.skip.corp': 'SERVFAIL',
        'a.three': '192.0.2.3',
        xcorp: DEFAULT,
        'ext.default.svc.cluster.local': 'db.corp 192.0.2.1',
      },
    ],
    ['replaces the upstream', { 'a.override': 'forward . 192.0.2.1' }, { 'a.test': '192.0.2.1', [SERVICE]: WEB }],
    [
      'keeps Services from a parent zone',
      { 'a.server': 'local {\nforward . 192.0.2.1\n}' },
      { 'a.local': '192.0.2.1', [SERVICE]: WEB },
    ],
    [
      'answers from hosts',
      {
        'a.override': 'hosts /etc/coredns/custom/more {\n10.0.0.1 a.test\nfallthrough\n}',
        'a.server': 'lan {\nforward . 192.0.2.1\nhosts {\n10.0.0.3 a.lan\nfallthrough x.lan\n}\n}',
        more: '10.0.0.2 b.test',
      },
      {
        'a.test': '10.0.0.1',
        'b.test': '10.0.0.2',
        'c.test': DEFAULT,
        'a.lan': '10.0.0.3',
        'b.lan': 'SERVFAIL',
        'a.x.lan': '192.0.2.1',
      },
    ],
    [
      'rewrites',
      {
        'a.override': `rewrite name a.test ${SERVICE}\nrewrite continue name suffix .one .two answer auto`,
        'b.override': 'rewrite stop {\nname regex (.*)\\.two {1}.default.svc.cluster.local\nanswer name (.*) {1}\n}',
        'a.server': `self {\nrewrite name regex .* ${SERVICE}\nforward . 127.0.0.1\n}\nloop {\nforward . 10.96.0.10\n}`,
        'b.server':
          'k8s {\nrewrite name substring k8s default.svc.cluster.local\nkubernetes cluster.local in-addr.arpa\n}',
      },
      { 'a.test': WEB, 'web.one': WEB, 'a.self': WEB, 'a.loop': 'SERVFAIL', 'web.k8s': WEB, 'x.k8s': 'NXDOMAIN' },
    ],
    [
      'answers from templates',
      {
        'a.server': 'home {\ntemplate IN A {\nanswer "{{ .Name }} 60 IN A 10.0.0.1"\n}\n}',
        'a.override': `template IN A ip {
            match ^a-(?P<n>\\d+)-(\\d+)\\.ip\\.$
            answer "{{.Name}} IN A 10.0.{{ .Group.n }}.{{ index .Match 2 }}"
            fallthrough
          }
          template ANY ANY apps {\nanswer "{{ .Name }} 60 IN CNAME ${SERVICE}."\n}
          template ANY ANY ads {\nrcode NXDOMAIN\n}`,
      },
      {
        'a.b.home': '10.0.0.1',
        'a-1-2.ip': '10.0.1.2',
        'a-1-300.ip': 'SERVFAIL',
        'b.ip': DEFAULT,
        'a.apps': `${SERVICE} ${WEB}`,
        'a.ads': 'NXDOMAIN',
      },
    ],
  ])('%s', async (_, files, expected) => {
    const { askAll, problems } = await configuredDns({}, files);
    expect(problems).toEqual([]);
    expect(await askAll(Object.keys(expected))).toEqual(expected);
  });

  test('blocks that rewrite to one name do not share its cached answer', async () => {
    const block = (zone: string, n: number) =>
      `${zone} {\ncache\nrewrite name ${zone} same\nforward . 192.0.2.${n}\n}\n`;
    const { ask } = await configuredDns({}, { 'a.server': block('a', 1) + block('b', 2) });
    expect([await ask('a'), await ask('b'), await ask('same')]).toEqual(['192.0.2.1', '192.0.2.2', DEFAULT]);
  });

  test('skiff-dns wins for the same domain, and loses against a longer one', async () => {
    const { askAll } = await configuredDns(
      { stubDomains: 'corp: [192.0.2.1]', upstreamNameservers: '[192.0.2.2]' },
      { 'a.server': 'corp lab.corp {\nforward . 192.0.2.3\n}', 'a.override': 'forward . 192.0.2.4' },
    );
    const expected = { 'a.corp': '192.0.2.1', 'a.lab.corp': '192.0.2.3', 'a.test': '192.0.2.2' };
    expect(await askAll(Object.keys(expected))).toEqual(expected);
  });

  const inCorp = (lines: string) => `corp {\n${lines}\n}`;
  test.each([
    [
      'a.server',
      inCorp('forward . tls://192.0.2.1'),
      'line 2 (forward . tls://192.0.2.1): Skiff forwards only',
      'SERVFAIL',
    ],
    ['a.server', inCorp('acl {\nblock\n}\nforward . 192.0.2.1'), 'line 2 (acl): Skiff has only', 'SERVFAIL'],
    ['a.server', inCorp('forward . 192.0.2.1 {\nnext NXDOMAIN\n}'), 'line 3 (next NXDOMAIN)', 'SERVFAIL'],
    ['a.server', inCorp('forward . 127.0.0.1:5353'), 'mean cluster DNS itself', 'SERVFAIL'],
    ['a.server', inCorp('rewrite type A AAAA\nforward . 192.0.2.1'), 'rewrites only names', 'SERVFAIL'],
    ['a.server', inCorp('rewrite name regex (a b'), 'missing closing )', 'SERVFAIL'],
    ['a.server', inCorp('rewrite name regex (a{99}){99} b'), 'too large', 'SERVFAIL'],
    ['a.server', inCorp('template IN A {\nanswer "{{ .Remote }} A 10.0.0.1"\n}'), 'not {{ .Remote }}', 'SERVFAIL'],
    ['a.server', 'corp {\nforward . 192.0.2.1', 'line 1: its "{" is not closed', 'SERVFAIL'],
    ['a.server', 'corp:53{\nforward . 192.0.2.1\n}', 'needs a space', 'SERVFAIL'],
    ['a.server', inCorp('prometheus :9153\nforward . 192.0.2.1'), 'no prometheus plugin', '192.0.2.1'],
    ['a.server', inCorp('forward . 192.0.2.1 {\npolicy random\n}'), 'line 3 (policy random)', '192.0.2.1'],
    ['a.server', '.:53 {\nforward . 192.0.2.1\n}', 'ends in .override', DEFAULT],
    ['a.server', 'corp:8053 {\nforward . 192.0.2.1\n}', 'port 53', DEFAULT],
    ['a.server', 'cluster.local {\nforward . 192.0.2.1\n}', 'in the cluster domain', DEFAULT],
    ['a.server', 'forward . 192.0.2.1', 'expected a server block', DEFAULT],
    ['a.override', 'forward corp tls://192.0.2.1', 'names in corp fail', 'SERVFAIL'],
    ['a.override', 'rewrite name a.corp b.test\nforward . tls://192.0.2.1', 'The key is not applied', DEFAULT],
    ['a.override', 'corp:53 {\nforward . 192.0.2.1\n}', 'ends in .server', 'SERVFAIL'],
    ['a.override', 'hosts {\n10.0.0.1 a.corp\n}', 'add the line "fallthrough"', DEFAULT],
    ['a.override', 'template IN A {\nmatch corp\nrcode REFUSED\n}', 'would also take over kubernetes', DEFAULT],
    ['a.override', 'rewrite name suffix local test', 'would also rewrite kubernetes', DEFAULT],
    ['a.override', 'rewrite name a b\n'.repeat(1001), 'at most 1000 rules', DEFAULT],
    ['Corefile', inCorp('forward . 192.0.2.1'), 'only keys that end in', DEFAULT],
  ])('reports a line of %s, and still serves other names (%#)', async (key, text, problem, answer) => {
    const { askAll, problems } = await configuredDns({}, { [key]: text });
    expect(problems).toEqual([expect.stringContaining(problem)]);
    const expected = { 'a.corp': answer, 'other.test': DEFAULT, [SERVICE]: WEB };
    expect(await askAll(Object.keys(expected))).toEqual(expected);
  });

  test.each([
    ['words', inCorp(`hosts {\n${'10.0.0.1 a.corp\n'.repeat(30_000)}}`)],
    ['rules', Array.from({ length: 1001 }, (_, i) => `z${i}.corp {\nforward . 192.0.2.1\n}\n`).join('')],
  ])('zones beyond the limit of %s fail, and do not go to the default servers', async (limit, large) => {
    const { askAll, problems } = await configuredDns(
      {},
      { 'a.server': large, 'b.server': 'lab {\nforward . 192.0.2.1\n}', 'c.override': 'forward home 192.0.2.1' },
    );
    expect(problems.join()).toContain(`0 ${limit}`);
    const failing = Object.fromEntries(['a.z1000.corp', 'a.lab', 'a.home'].map((name) => [name, 'SERVFAIL']));
    const expected = { ...failing, 'other.test': DEFAULT, [SERVICE]: WEB };
    expect(await askAll(Object.keys(expected))).toEqual(expected);
  });

  test('a faulty edit keeps the last valid version of its key, until the key is removed', async () => {
    const { server, ask } = await configuredDns({});
    let parsed = parseCustom({}, cluster);
    const edit = (files: Record<string, string>) => {
      parsed = parseCustom(files, cluster, parsed);
      server.configure(emptyConfig, parsed.config);
      return ask('a.corp');
    };
    const faulty = { 'a.server': inCorp('froward . 192.0.2.2') };
    const edits = [{ 'a.server': inCorp('forward . 192.0.2.1') }, faulty, faulty, {}, faulty];
    const answers = [];
    for (const files of edits) answers.push(await edit(files));
    expect(answers).toEqual(['192.0.2.1', '192.0.2.1', '192.0.2.1', DEFAULT, 'SERVFAIL']);
  });

  test('no text makes the parser throw', () => {
    const words = `{ } \n \n " # . , corp 10.0.0.0/7 10.0.0.1 forward hosts rewrite template name regex IN A match answer {1} ( fallthrough cache kubernetes`;
    const text = fc
      .array(fc.constantFrom(...words.split(' ')), { maxLength: 30, size: 'max' })
      .map((all) => all.join(' '));
    const property = fc.property(text, (one) => {
      const files = { 'a.server': one, 'b.server': inCorp(one), 'a.override': one };
      expect(parseCustom(files, cluster).config.defaultBlock.servesCluster).toBe(true);
    });
    fc.assert(property, { numRuns: 500 });
  });
});

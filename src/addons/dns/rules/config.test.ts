import { expect, test } from 'vitest';
import { parseDnsConfig } from './config.ts';

const valid = {
  stubDomains: '{"Corp.Example.": ["192.0.2.1", "[2001:db8::1]:5353"]}',
  upstreamNameservers: '- 192.0.2.2:54\n- 2001:db8::2\n',
  hosts: '\uFEFF# NAS\r\n192.0.2.7\tnas.lan NAS # comment\r\n\r\n2001:DB8::7 nas.lan\r\n',
};

test('reads JSON, YAML and hosts files', () => {
  expect(parseDnsConfig(valid, 'cluster.local')).toEqual({
    problems: [],
    config: {
      stubDomains: new Map([
        [
          'corp.example',
          [
            { address: '192.0.2.1', port: 53 },
            { address: '2001:db8::1', port: 5353 },
          ],
        ],
      ]),
      upstreamNameservers: [
        { address: '192.0.2.2', port: 54 },
        { address: '2001:db8::2', port: 53 },
      ],
      hosts: new Map([
        ['nas.lan', ['192.0.2.7', '2001:db8::7']],
        ['nas', ['192.0.2.7']],
      ]),
      rewrites: [],
    },
  });
});

test.each([
  ['stubdomains', '{}', 'unknown key; use stubDomains, upstreamNameservers, hosts'],
  ['stubDomains', '[a]', 'must map domains to lists'],
  ['stubDomains', '{a: 192.0.2.1}', 'name servers must be a list'],
  ['stubDomains', '{a: []}', '"a" has no name server'],
  ['stubDomains', 'a: [192.0.2.1]\na: [192.0.2.2]', 'already set'],
  ['stubDomains', '{svc.cluster.local: [192.0.2.1]}', 'is in the cluster domain'],
  ['upstreamNameservers', '[dns.example]', '"dns.example" is not an IP address'],
  ['upstreamNameservers', '["192.0.2.1:0"]', 'is not an IP address with an optional port'],
  ['upstreamNameservers', '[', 'invalid YAML'],
  ['hosts', '\nnas 192.0.2.1', 'line 2: expected an IP address followed by names'],
  ['hosts', '192.0.2.1 a..b', 'line 1: "a..b" is not a DNS name'],
  ['hosts', '192.0.2.1 a.*.lan', 'is not a DNS name'],
  ['hosts', '192.0.2.1 *.cluster.local', 'is in the cluster domain'],
  ['rewrites', '{name: a, to: b}', 'must be a list'],
  ['rewrites', '[{name: a, suffix: a, to: b}]', 'rule 1: expected the text "to", and one of'],
  ['rewrites', '[{name: a, to: "*.b"}]', '"*.b" is not a DNS name'],
  ['rewrites', '[{regex: "a", to: "{1}.b"}]', 'no group for {1}'],
  ['rewrites', '[{regex: "(?=a)", to: b}]', 'error parsing regexp'],
  ['rewrites', '[{regex: "a)|(b", to: b}]', 'error parsing regexp'],
  ['rewrites', '[{suffix: local, to: lan}]', 'would also rewrite kubernetes.default.svc.cluster.local'],
])('reports an invalid %s (%j) and keeps the previous value', (key, text, problem) => {
  const previous = parseDnsConfig(valid, 'cluster.local').config;
  const { config, problems } = parseDnsConfig({ ...valid, [key]: text }, 'cluster.local', previous);
  expect(problems).toEqual([expect.stringContaining(problem)]);
  expect(config).toEqual(previous);
});

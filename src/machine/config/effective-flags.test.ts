import { expect, test } from 'vitest';
import { effectiveFlags } from './effective-flags.ts';
import { parseFlags } from './flags.ts';
import { serverSettings } from './server.ts';

test('has the given values and the defaults, and no option that is not a setting', () => {
  const given = parseFlags(['request-timeout=90s', 'disable=dns,proxy', 'profiling=false', 'token=abcdef.secret']);
  const flags = effectiveFlags(serverSettings, given.options());
  expect(flags).toMatchObject({
    'request-timeout': '1m30s',
    disable: '[dns,proxy]',
    profiling: 'false',
    'cluster-domain': 'cluster.local',
    'disable-scheduler': 'false',
    'tls-cert-file': '',
    'etcd-servers': '[]',
    'oidc-signing-algs': '[RS256]',
  });
  expect(JSON.stringify(flags)).not.toContain('abcdef');
});

import { expect, it } from 'vitest';
import { pod } from '../container/fixtures.testing.ts';
import { sandboxConfig } from './sandbox-config.ts';

it('says that an FQDN is too long for a hostname, which the runtime does not', async () => {
  const settings = { clusterDns: [], clusterDomain: 'cluster.local', resolvConf: '/dev/null', logDir: '/logs' };
  const long = pod({ hostname: 'h'.repeat(63), subdomain: 'web', setHostnameAsFQDN: true });
  await expect(sandboxConfig(long, 0, '/pods', settings, { idMapping: undefined })).rejects.toThrow(
    'is too long (64 characters is the max',
  );
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FakeHost } from '../../../../test/support/fake-host.ts';
import { inDialect, readDialect } from './old-versions.ts';

const config = `global
  httpclient.ssl.verify none
frontend web from frontends
  option idle-close-on-response
  error-log-format x
  http-request set-var(txn.host) req.fhdr(host),host_only,rtrim(.)
defaults p1
  mode http
  acl f0 src 10.0.0.0/8
  http-request deny unless f0
backend b1 from p1
  server s 10.0.0.1:443 ssl verify required ca-file @system-ca
backend b2 from p1
`;
const rewrite = (version: string, hasIdleClose = true) => inDialect(config, { version, hasIdleClose, caBundle: '/ca' });

test.each(['2.6.12', '2.8.5', '3.0.11'])('leaves the configuration unchanged for HAProxy %s', (version) => {
  expect(rewrite(version)).toBe(config);
});

test('for HAProxy 2.4, moves default rules into each backend and omits newer keywords', () => {
  expect(rewrite('2.4.0', false)).toBe(String.raw`global
frontend web from frontends
  http-request set-var(txn.host) req.fhdr(host),lower,regsub(:\\d*$,),rtrim(.)
defaults p1
  mode http
backend b1 from p1
  server s 10.0.0.1:443 ssl verify required ca-file /ca
  acl f0 src 10.0.0.0/8
  http-request deny unless f0
backend b2 from p1
  acl f0 src 10.0.0.0/8
  http-request deny unless f0
`);
  expect(rewrite('2.4.24')).toContain('idle-close-on-response');
});

test("detects HAProxy's version and features, and rejects 2.2", async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-haproxy-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const read = (version: string, checkStatus: number) => {
    const script = `#!/bin/sh\n[ "$1" = -v ] || exit ${checkStatus}\necho HAProxy version ${version}-1`;
    writeFileSync(join(dir, version), script, { mode: 0o755 });
    return readDialect(join(dir, version), dir);
  };
  expect(await read('2.4.0', 1)).toMatchObject({ version: '2.4.0', hasIdleClose: false });
  expect(await read('2.4.24', 0)).toMatchObject({ version: '2.4.24', hasIdleClose: true });
  await expect(read('2.2.9', 0)).rejects.toThrow('HAProxy 2.2.9 on the node is too old; install 2.4 or later');
});

test("takes the distribution's CA bundle", async () => {
  const host = new FakeHost();
  const program = host.install('haproxy', () => 'HAProxy version 2.4.24');
  host.hide('/etc/pki');
  expect((await readDialect(program, host.dir)).caBundle).toBe('/etc/ssl/certs/ca-certificates.crt');
  host.write('/etc/pki/tls/certs/ca-bundle.crt');
  expect((await readDialect(program, host.dir)).caBundle).toBe('/etc/pki/tls/certs/ca-bundle.crt');
});

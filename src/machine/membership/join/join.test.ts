import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import { tmpdir } from 'node:os';
import { join as joinPath } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { testServerCertificate } from '../../../../test/support/x509-testing.ts';
import { realClock as clock } from '../../../lib/async/clock.ts';
import { silent as log } from '../../../lib/log.ts';
import { skiffVersion } from '../../../lib/version.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { join } from './join.ts';

/** Joins a server of `version` that answers everything else with 401. */
async function joinServerOf(version: string) {
  const dir = mkdtempSync(joinPath(tmpdir(), 'skiff-join-'));
  const { ca, cert, key } = testServerCertificate({ dns: ['kubernetes'], ips: ['127.0.0.1'] });
  const server = createSecureServer({ cert, key, allowHTTP1: true }, ({ url }, response) => {
    const isVersion = url === '/version';
    response.writeHead(isVersion ? 200 : 401, { 'content-type': 'application/json' });
    const unauthorized = { kind: 'Status', code: 401, reason: 'Unauthorized' };
    response.end(JSON.stringify(isVersion ? { compiler: `node 24 (skiff ${version})` } : unauthorized));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.close();
    rmSync(dir, { recursive: true });
  });
  await once(server, 'listening');
  const address = server.address();
  const url = `https://127.0.0.1:${typeof address === 'object' && address?.port}`;
  const node = { paths: clusterPaths(dir), nodeName: 'node', nodeIPs: [], clock, log };
  return join({ ...node, server: url, certificateAuthority: ca, token: 'abcdef.0123456789abcdef' });
}

test('refuses an older server before it requests a certificate, and goes on with one of the same version', async () => {
  await expect(joinServerOf('0.1.0')).rejects.toThrow('Upgrade every server first');
  await expect(joinServerOf(skiffVersion)).rejects.toThrow('the token is invalid or expired');
});

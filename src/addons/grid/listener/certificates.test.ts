import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { loadKeys } from '../storage/keys.ts';
import { issueServing, issueSystemTrust } from './certificates.ts';

const dir = mkdtempSync(join(tmpdir(), 'skiff-grid-'));
afterAll(() => rmSync(dir, { recursive: true }));
const keys = await loadKeys(dir, Date.now());

test.each([
  ['grid.example.org', 'grid.example.org', true],
  ['grid.example.org', 'bank.example.org', false],
  ['example.org', 'mail.example.org', false],
  ['grid.example.org', '192.0.2.1', false],
  ['192.0.2.1', '192.0.2.1', true],
  ['192.0.2.1', '192.0.2.2', false],
  ['192.0.2.1', 'bank.example.org', false],
])('the system certificate for %s, with its CRL, accepts a server named %s: %s', async (host, served, accepted) => {
  const server = createServer(issueServing(keys, [served], Date.now()), (socket) => socket.on('error', () => {}).end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = server.address();
  const port = typeof address === 'object' ? address?.port : 0;
  const { certificate: ca, revocationList: crl } = issueSystemTrust(keys, [host], Date.now());
  const options = { ca, crl, rejectUnauthorized: false, checkServerIdentity: () => undefined };
  const socket = connect({ host: '127.0.0.1', port, ...options });
  await once(socket, 'secureConnect');
  socket.destroy();
  expect(socket.authorized).toBe(accepted);
});

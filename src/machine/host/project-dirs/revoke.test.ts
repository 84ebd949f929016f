import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { grantPath, readGrants, storeFileCopy } from './grants.ts';
import { GrantHolder } from './revoke.ts';

function granted(...paths: string[]) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skiff-grants-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  for (const namespace of ['app', 'other']) for (const path of paths) grantPath(dataDir, namespace, path, path);
  const left = (namespace = 'app') =>
    readGrants(dataDir, namespace)
      .map(({ path }) => path)
      .sort();
  return { dataDir, left };
}

it('keeps only the innermost grant of each path in use, and leaves other namespaces alone', async () => {
  const { dataDir, left } = granted('/home/dev', '/home/dev/app', '/home/dev/old');
  const copy = (path: string) => storeFileCopy(dataDir, 'app', path, Buffer.from('x'), 0o644);
  const [used, unused] = [copy('/etc/timezone'), copy('/etc/passwd')];
  await new GrantHolder(dataDir).release('app', async () => ['/home/dev/app/src', used]);
  expect(left()).toEqual(['/home/dev/app']);
  expect([used, unused].map(existsSync)).toEqual([true, false]);
  expect(left('other')).toHaveLength(3);
});

it('revokes nothing until the last command that starts workloads is done', async () => {
  const { dataDir, left } = granted('/home/dev/app');
  const [building, other] = [new GrantHolder(dataDir), new GrantHolder(dataDir)];
  await building.hold('app');
  await other.hold('app');
  await other.release('app', async () => []);
  expect(left()).toEqual(['/home/dev/app']);
  await building.release('app', async () => []);
  expect(left()).toEqual([]);
});

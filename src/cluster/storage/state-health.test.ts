import { execSync } from 'node:child_process';
import { copyFileSync, renameSync, rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { TestDataDir } from '../../../test/support/backup-fixture.ts';
import { checkState } from './state-health.ts';

describe.runIf(process.platform === 'linux')('under a running server', () => {
  test.each<[string, (file: string, dir: TestDataDir) => void]>([
    ['deleted', (file) => rmSync(file)],
    ['deleted with its directory', (_, dir) => rmSync(dir.path('db'), { recursive: true })],
    ['moved', (file) => renameSync(file, `${file}.old`)],
    [
      'replaced by a copy',
      (file) => {
        copyFileSync(file, `${file}.copy`);
        renameSync(`${file}.copy`, file);
      },
    ],
  ])('a store file that was %s is reported, and the remedy keeps every acknowledged write', async (_, damage) => {
    const dir = await TestDataDir.create({ '/registry/early': '1' });
    const file = dir.path('db/data.mdb');
    const acknowledged = await dir.run(async (store) => {
      expect(checkState(dir.paths, process.pid).healthy).toBe(true);
      damage(file, dir);
      const [write] = await Promise.allSettled([
        store.txn([{ type: 'put', key: '/registry/late', value: Buffer.from('1') }]),
      ]);
      const result = checkState(dir.paths, process.pid);
      expect(result).toMatchObject({ healthy: false, message: expect.stringContaining(file) });
      // Only the copy: the signals would hit this process.
      execSync(result.healthy ? 'false' : (result.remedy.split(' && ')[1] ?? 'false'));
      return write.status === 'fulfilled';
    });
    expect(await dir.values()).toMatchObject({
      '/registry/early': '1',
      ...(acknowledged && { '/registry/late': '1' }),
    });
  });

  test('a lost CA key is reported', async () => {
    const dir = await TestDataDir.create();
    rmSync(dir.path('pki/ca.key'));
    expect(checkState(dir.paths, process.pid)).toMatchObject({
      healthy: false,
      message: expect.stringContaining(`${dir.path('pki/ca.key')} is missing`),
    });
  });
});

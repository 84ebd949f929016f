import fs, { globSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { FakeHost, replace } from '../../../../test/support/fake-host.ts';
import { listTree, writeFiles } from '../../data-dir/files.testing.ts';
import { fillReserve, withReserve } from './reserve.ts';

test.each([
  [1024, 64],
  [1023, 0],
])('with %i free blocks, a deletion runs beside %i pieces of the reserve', async (bavail, pieces) => {
  const { dir } = new FakeHost();
  replace(fs.promises, 'statfs', async () => ({ bavail, bsize: 4096 }));
  syncBuiltinESMExports();
  const work = vi.fn(async () => expect(listTree(join(dir, '.skiff-reserve'))).toHaveLength(pieces));
  await fillReserve(dir);
  writeFiles(dir, ['.skiff-reserve/0']);
  await withReserve(dir, work);
  expect(work).toHaveBeenCalledOnce();
  expect(globSync(`${dir}/.skiff-reserve/*`).reduce((sum, file) => sum + statSync(file).size, 0)).toBe(4 << 20);
});

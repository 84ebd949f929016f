import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { installBackup, keptBackupOf } from './partial.ts';
import { withPartialFile } from './partial-file.ts';

test.each([
  // The earlier backup, whether one is kept, the new one, and then the content of the file and of the kept one.
  ['volumes', false, 'partial', ['new', 'old']],
  ['objects', false, 'partial', ['new']],
  ['volumes', true, 'partial', ['new', 'kept']],
  ['volumes', false, 'complete', ['new']],
  ['volumes', true, 'complete', ['new']],
  ['objects', true, 'objects', ['new', 'kept']],
])('over a backup of %s (one kept: %s), a backup that is %s leaves %j', async (earlier, isKept, next, expected) => {
  const dir = scratchDirectory();
  const [file, temporary] = [join(dir, 'file'), join(dir, 'temporary')];
  writeFileSync(file, 'old');
  writeFileSync(temporary, 'new');
  if (isKept) writeFileSync(keptBackupOf(file), 'kept');
  await installBackup(temporary, file, {
    hadVolumes: earlier === 'volumes',
    withVolumes: next !== 'objects',
    isPartial: next === 'partial',
  });
  expect(readdirSync(dir).map((name) => readFileSync(join(dir, name), 'utf8'))).toEqual(expected);
});

test('only the unfinished files of ended processes of this host are removed', async () => {
  const dir = scratchDirectory();
  const name = (host: string, pid: number) => `.skiff-backup-${host}-${pid}.partial`;
  const kept = [name(hostname(), process.ppid), name('other-host', 2 ** 23), 'notes'];
  for (const one of [...kept, name(hostname(), 2 ** 23), name(hostname(), process.pid)])
    writeFileSync(join(dir, one), '');
  expect(await withPartialFile(join(dir, 'file'), async (file) => (await file.stat()).mode & 0o777)).toBe(0o600);
  expect(readdirSync(dir).sort()).toEqual(kept.sort());
});

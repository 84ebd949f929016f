import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { BOLT_PAGE, boltDatabase } from '../../../../test/support/bolt-file.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { runtimeDamage, setRuntimeDataAside } from './damage.ts';

const [META, SNAPSHOTTER] = ['io.containerd.metadata.v1.bolt/meta.db', 'io.containerd.snapshotter.v1.overlayfs'];

test.for([
  ['intact', boltDatabase(), undefined],
  ['torn in one header', boltDatabase().fill(1, BOLT_PAGE + 32, BOLT_PAGE + 40), undefined],
  ['empty', Buffer.alloc(0), ' is missing or empty'],
  ['something else', Buffer.from('text'), ': it has no valid header'],
  ['truncated', boltDatabase().subarray(0, 3 * BOLT_PAGE), ': it is cut short'],
  ['zeroed in a nested bucket', boltDatabase().fill(0, 5 * BOLT_PAGE), ': page 5 is overwritten'],
] as const)('a database that is %s', ([, bytes, cause]) => {
  const databases = [META, `${SNAPSHOTTER}/metadata.db`];
  for (const name of databases) {
    const dir = scratchDirectory();
    replaceFile(join(dir, 'root', SNAPSHOTTER, 'snapshots/1/file'), '');
    for (const one of databases) replaceFile(join(dir, 'root', one), one === name ? bytes : boltDatabase());
    expect(runtimeDamage(dir, true)).toBe(cause && name + cause);
    expect(readFileSync(join(setRuntimeDataAside(dir, 'now'), name)).equals(bytes)).toBe(true);
    expect(runtimeDamage(dir, false)).toBeUndefined();
  }
});

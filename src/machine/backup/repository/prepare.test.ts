import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { requireOutside } from './prepare.ts';

test('refuses a repository in the data directory, also through links', () => {
  const dir = scratchDirectory();
  const paths = clusterPaths(join(dir, 'data'));
  for (const one of [paths.dataDir, join(dir, 'disk')]) mkdirSync(one);
  symlinkSync(join(dir, 'disk'), paths.localVolumes);
  for (const inside of ['data/backups', 'disk/backups'])
    expect(() => requireOutside(paths, join(dir, inside))).toThrow("in the cluster's own directory");
  expect(() => requireOutside(paths, join(dir, 'data-backups'))).not.toThrow();
});

import { expect, test } from 'vitest';
import { commandFor } from '../../data-dir/invocation.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { commandLine } from './report.ts';

test('the command that continues a retirement repeats its flags', () => {
  const paths = clusterPaths();
  const flags = {
    dataDir: '',
    timeout: 0,
    drain: false,
    moveVolumesTo: 'c',
    abandonVolumes: true,
    deleteEmptydirData: true,
    force: true,
    yes: true,
    keepPreviousKeys: true,
    lockOutStaleNodes: true,
  };
  expect(commandLine(paths, 'b', flags)).toBe(
    commandFor(
      paths,
      'node retire b --no-drain --move-volumes-to c --abandon-volumes --delete-emptydir-data --force --yes --keep-previous-keys --lock-out-stale-nodes',
    ),
  );
});

import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { scratchDirectory, TestDataDir } from '../../../../test/support/backup-fixture.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { defaultSettings, storeSettings } from '../../data-dir/settings.ts';
import { inheritedFlagsFile, writeFlagsFile } from '../../membership/join/shared-flags.ts';
import { writeLaunch } from '../../supervisor/launch-record.ts';
import { explainFailure, openStoreSnapshot } from './backup.ts';
import { SAVED_ENTRY } from './format.ts';
import { readClusterFiles, writeBackup } from './writer.ts';

test.each([
  ['ENOSPC', 'no space left for FILE'],
  ['EDQUOT', 'no space left for FILE'],
  ['EPIPE', 'its copy is incomplete'],
  ['EACCES', /^as it was$/],
])('explains %s', (code, message) =>
  expect(() =>
    explainFailure(Object.assign(new Error('as it was'), { code }), 'FILE', clusterPaths('/nonexistent')),
  ).toThrow(message),
);

test('refuses a file in a volume, a directory, a saved cluster and an empty store', async () => {
  const dir = await TestDataDir.create();
  await expect(dir.backup({ file: dir.path('volumes/a/file') })).rejects.toThrow('is inside a volume');
  await expect(dir.backup({ file: scratchDirectory() })).rejects.toThrow('is not a regular file');
  const file = dir.path('saved');
  await writeBackup(file, {
    now: 0,
    files: new Map([[SAVED_ENTRY, '{}']]),
    snapshot: () => openStoreSnapshot(dir.paths, realClock),
  });
  await expect(dir.backup({ file })).rejects.toThrow('is a saved cluster, not a backup');
  await expect(dir.restore(file)).rejects.toThrow('is a saved cluster, which has no keys');
  await expect(
    dir.backup({ snapshot: async () => ({ revision: 1, records: () => Readable.from([]), async close() {} }) }),
  ).rejects.toThrow('the store is empty');
});

test('a joined server saves the flags that it inherited, below its own', async () => {
  const { paths } = await TestDataDir.create();
  const flags = [
    { name: 'request-timeout', value: '1h' },
    { name: 'event-ttl', value: '1h' },
  ];
  writeFlagsFile(inheritedFlagsFile(paths), { server: 'https://192.0.2.1:6443', flags });
  writeLaunch(paths.dataDir, 'server', { args: ['--event-ttl=2h'], cwd: '/' });
  const saved = (name: string) =>
    readClusterFiles(paths)
      .get(name)
      ?.match(/[\w-]+=\dh/g);
  expect(saved('skiff-server.json')).toEqual(['--request-timeout=1h', '--event-ttl=2h']);
  storeSettings(paths.dataDir, { ...defaultSettings, nodeName: 'a', serverFlags: ['event-ttl=3h'] });
  expect([saved('cluster.json'), saved('skiff-server.json')]).toEqual([
    ['request-timeout=1h', 'event-ttl=3h'],
    ['--event-ttl=2h'],
  ]);
});

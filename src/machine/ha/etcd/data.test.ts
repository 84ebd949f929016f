import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { fakeEtcd } from '../../../../test/support/fake-etcd.ts';
import { replace } from '../../../../test/support/fake-host.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { silent } from '../../../lib/log.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { defaultSettings } from '../../data-dir/settings.ts';
import { readDataVersions, recordVersion } from './data.ts';
import { EtcdKeeper } from './keeper.ts';
import { memberFiles } from './record.ts';

const PAGE = 512;
const uint32s = (...numbers: number[]) => Buffer.from(new Uint32Array(numbers).buffer);
const leaf = (key: string, value: Buffer) =>
  Buffer.concat([uint32s(0, 0, 0x1_0002, 0, 0, 16, key.length, value.length), Buffer.from(key), value]);
const meta = (root: number, transaction: number) =>
  uint32s(0, 0, 0, 0, 0xed0cdaed, 2, PAGE, 0, root, ...Array(7).fill(0), transaction);

/** A bbolt file whose newer root is a branch, with the bucket "cluster" inline and "members" on a page of its own. */
const database = (version: string) =>
  Buffer.concat(
    [
      meta(0, 1),
      meta(2, 2),
      uint32s(0, 0, 0x2_0001, 0, 0, 0, 3, 0, 0, 0, 4, 0),
      leaf('cluster', Buffer.concat([uint32s(0, 0, 0, 0), leaf('clusterVersion', Buffer.from(version))])),
      leaf('members', uint32s(5, 0, 0, 0)),
      leaf('2', Buffer.from('{"isLearner":true}')),
    ].map((page) => Buffer.concat([page], PAGE)),
  );

test.each([
  ['the recorded version', database('3.5.0'), { written: '3.5.26', cluster: '3.5', learners: 1 }],
  ['a later one', database('3.6.0'), { written: '3.6', cluster: '3.6', learners: 1 }],
  ['a new cluster', database('3.0.0'), { written: '3.5.26', learners: 1 }],
  ['a truncated file', database('3.6.0').subarray(0, 4 * PAGE), { written: '3.5.26', learners: 0 }],
  ['another format', database('3.6.0').fill(0, 16, 20), { written: '3.5.26', learners: 0 }],
])('reads the versions in a database of %s', (_, bytes, versions) => {
  const paths = clusterPaths(scratchDirectory());
  recordVersion(paths, '3.5.26');
  replaceFile(join(memberFiles(paths).data, 'member/snap/db'), bytes);
  expect(readDataVersions(paths)).toEqual(versions);
});

test.each([
  ['a b c', '> a: move b to https://127.0.0.2:2480'],
  ['a b? c', ''],
])('a server rewrites a voter of %s that the database has as a learner, once', async (spec, done) => {
  const { paths, told } = await fakeEtcd(spec);
  replaceFile(join(memberFiles(paths).data, 'member/snap/db'), database('3.5.0'));
  const keeper = await EtcdKeeper.start(paths, { ...defaultSettings, advertiseAddress: '127.0.0.1' }, silent);
  let rounds = 0;
  replace(realClock, 'sleep', async () => ++rounds === 2 && keeper.stop());
  expect(await told(keeper.run())).toBe(done);
});

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fakeEtcd } from '../../../../test/support/fake-etcd.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { logFile } from '../../data-dir/log-files.ts';
import { hasMemberData, memberFiles, readMember } from '../../ha/etcd/record.ts';
import { checkDamage } from '../checks/damage-check.ts';
import { repairThen } from './repair.ts';

test.for([
  ['a- b* c', true],
  ['a b* c-', false],
  ['a b*', false],
  ['a', false],
] as const)("whether a repair sets aside the first member's data of %s: %s", async ([spec, isRepaired]) => {
  const { host, paths, told } = await fakeEtcd(spec);
  const installation = host.setUp();
  const repair = () => told(repairThen(installation, host.progress, async () => {}));
  expect(await repair()).toContain('Nothing to repair');
  replaceFile(join(memberFiles(paths).data, 'member/snap/db'), 'text');
  expect(await checkDamage(installation)).toMatchObject([
    { name: 'files', healthy: false, remedy: expect.stringContaining(spec === 'a' ? 'restore' : 'up --repair') },
  ]);
  expect(await repair()).toContain(isRepaired ? 'The damaged data is kept' : 'Nothing was changed');
  expect([hasMemberData(paths), readMember(paths)?.state]).toEqual(isRepaired ? [false, 'joining'] : [true, 'member']);
});

const fatal = (error: string) => `{"level":"fatal","msg":"failed to open WAL","error":"${error}"}\n`;

test.for([
  [fatal('walpb: crc mismatch'), 1],
  [`${fatal('walpb: crc mismatch')}{"level":"info","msg":"published local member"}\n`, 0],
  [fatal('no space left on device'), 0],
] as const)("etcd's log %j shows %i kinds of damage", async ([log, count]) => {
  const { host, paths } = await fakeEtcd('a- b* c');
  replaceFile(logFile(paths, 'etcd'), log);
  expect(await checkDamage(host.setUp())).toHaveLength(count);
});

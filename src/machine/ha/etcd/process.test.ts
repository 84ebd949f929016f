import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fakeEtcd } from '../../../../test/support/fake-etcd.ts';
import { startSupervised } from '../../supervisor/process.ts';
import { checkEtcd } from './check.ts';
import { recordedVersion } from './data.ts';
import { errorIn, etcdState, startEtcd } from './process.ts';

test.each([
  [
    '{"level":"fatal","msg":"cannot open","error":"no space"}\n{"level":"info","msg":"closed"}',
    'cannot open: no space',
  ],
  ['panic: first\npanic: last\ngoroutine 1', 'panic: last'],
  ['{"level":"warn","msg":"slow"}', 'it logged no error'],
])('finds the cause in %j', (log, cause) => expect(errorIn(log)).toBe(cause));

test.each([
  ['the installed', ''],
  ['a replaced', '> stop etcd\n> start etcd'],
])('a restart loop of 0.2.0 that runs %s program', async (which, done) => {
  const { host, paths, session, told } = await fakeEtcd('a-');
  const { member } = session;
  await startSupervised({
    command: ['etcd'],
    cwd: '/',
    logFile: join(host.dir, 'log'),
    pidFile: join(paths.runDir, 'etcd.pid'),
  });
  const replaced = host.install('exe', () => 'etcd Version: 3.5.26', '3.5.26');
  symlinkSync(which === 'a replaced' ? replaced : member.program, `/proc/${etcdState(paths).pid}/exe`);
  await told();
  expect([await told(startEtcd(paths, member, { kind: 'restart' })), recordedVersion(paths)]).toEqual([done, '3.5.26']);
});

test.each([
  ['removed', 'is no longer a member'],
  ['joining', 'has not finished joining'],
] as const)('the status of a %s member fails', async (state, message) => {
  expect(await checkEtcd((await fakeEtcd('a', { state })).paths)).toMatchObject([
    { healthy: false, message: `this server ${message}` },
  ]);
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { type Ancestor, childOfTest, endWithTest } from './parent.ts';

/** The programs from the server upward. Process N is the child of N + 1. */
async function watchedIn(programs: readonly string[], sessionLeader?: number) {
  const table = programs.map((program, pid): Ancestor => {
    return { pid, parent: pid + 1, program, leadsSession: pid === sessionLeader };
  });
  return (await childOfTest(0, async (pid) => table[pid]))?.pid;
}

test('follows a test, also through a wrapper script, but not a shell or the parent of a daemon', async () => {
  expect(await watchedIn(['node', '/tmp/pkg.test', 'go'])).toBe(0);
  expect(await watchedIn(['node', '/bin/sh', 'java'])).toBe(1);
  expect(await watchedIn(['node', 'sh', '-bash', 'sshd'])).toBeUndefined();
  expect(await watchedIn(['node', '-bash', 'sshd'], 1)).toBeUndefined();
  expect(await watchedIn(['node', 'python3'], 0)).toBeUndefined();
  expect(await watchedIn(['node'])).toBeUndefined();
});

test('refuses an unclear setting', async () => {
  await expect(endWithTest({ SKIFF_ENVTEST_STOP_WITH_PARENT: 'yes' })).rejects.toThrow('must be 1 or 0');
});

// It stalls after it has reported, as on a busy machine, so the test dies before it does anything more.
const SERVER = `import { endWithTest } from ${JSON.stringify(import.meta.resolve('./parent.ts'))};
  await endWithTest({ SKIFF_ENVTEST_STOP_WITH_PARENT: '1' }); setInterval(() => {}, 1000); console.log(process.pid);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);`;

test.runIf(process.platform === 'linux').each([
  ['directly', 'exec "$0" --input-type=module -e "$1"'],
  ['through a script', '"$0" --input-type=module -e "$1"; exit'],
])('a program that was started %s ends when its test is killed', async (_, script) => {
  const start = `require('child_process').spawn('sh', ['-c', ...process.argv.slice(1)], { stdio: 'inherit' })`;
  const suite = spawn(process.execPath, ['-e', start, script, process.execPath, SERVER]);
  const pid = Number(await once(suite.stdout, 'data'));
  let said = '';
  suite.stderr.on('data', (chunk) => (said += chunk));
  onTestFinished(() => void (said || process.kill(pid)));
  suite.kill('SIGKILL');
  // The streams close when every process that has them is gone.
  await once(suite, 'close');
  expect(said).toContain('the process that started it is gone');
});

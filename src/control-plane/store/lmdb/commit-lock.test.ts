import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  lchownSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { unmet, whyNoRoot } from '../../../../test/support/hosts/requirements.ts';
import { createFile } from './build.ts';
import { CommitLock } from './commit-lock.ts';
import { lockFile, openEnvironment } from './environment.ts';
import { acquire } from './ownership.ts';

let dir: string;
beforeEach(async () => {
  dir = realpathSync(mkdtempSync(join(tmpdir(), 'skiff-lmdb-')));
  await createFile(dir);
  return () => rmSync(dir, { recursive: true });
});

/** Resolves when `script` calls `pause`, which returns at `resume`. */
async function startUntilPause(script: string) {
  const prelude = `
    const { acquire } = await import('./ownership.ts');
    const { CommitLock } = await import('./commit-lock.ts');
    const { execFileSync } = await import('node:child_process');
    const dir = process.argv[1];
    const pause = () => void execFileSync('sh', ['-c', 'echo; read line; true'], { stdio: 'inherit' });`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', prelude + script, dir], {
    cwd: import.meta.dirname,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const kill = async () => void (child.kill('SIGKILL') && (await exited));
  onTestFinished(kill);
  await once(child.stdout, 'data');
  return { pid: child.pid, kill, resume: () => child.stdin.write('\n') };
}

const startCommit = () =>
  startUntilPause(`
    const { env, read } = await acquire(dir, 'write');
    env.root.transactionSync(() => { env.meta.put('probe', Buffer.from('committed')); pause(); });
    pause();
    read.transaction.done();`);

async function readProbe(mode: 'read' | 'write') {
  const { env, read, close } = await acquire(dir, mode);
  const value = env.meta.get('probe', read)?.toString() ?? 'missing';
  read.transaction.done();
  await close();
  return value;
}

const expectWaiting = async (work: Promise<unknown>) =>
  expect(await Promise.race([work, sleep(100, 'waiting')])).toBe('waiting');

describe.skipIf(process.platform !== 'linux')('opening a store that another process uses', { timeout: 60_000 }, () => {
  test('a backup waits for the commit in progress', async () => {
    const writer = await startCommit();
    const probe = readProbe('read');
    await expectWaiting(probe);
    writer.resume();
    expect(await probe).toBe('committed');
  });

  test('a second server waits for the commit, and is then refused', async () => {
    const writer = await startCommit();
    const probe = readProbe('write');
    await expectWaiting(probe);
    writer.resume();
    await expect(probe).rejects.toThrow(`is in use by process ${writer.pid}`);
  });

  test('a backup continues if the server is killed in its commit', async () => {
    const writer = await startCommit();
    const probe = readProbe('read');
    await expectWaiting(probe);
    await writer.kill();
    expect(await probe).toBe('missing');
  });

  test('a server that was killed in its commit starts again beside a backup', async () => {
    await startUntilPause("const file = await acquire(dir, 'read'); pause(); file.read.transaction.done();");
    await (await startCommit()).kill();
    expect(await readProbe('write')).toBe('missing');
  });

  test('a commit that never ends is reported, and nothing is opened', async () => {
    await startCommit();
    await expect(CommitLock.of(dir, 50)?.betweenCommits(expect.unreachable)).rejects.toThrow('has held it for 0.05 s');
  });

  test('the server commits again after a backup is killed while it holds the lock', async () => {
    const env = openEnvironment(dir, 'write');
    const backup = await startUntilPause('await CommitLock.of(dir).betweenCommits(pause);');
    const committed = env.root.batch(() => env.meta.put('probe', Buffer.from('committed')));
    await expectWaiting(committed);
    await backup.kill();
    await committed;
    await env.root.close();
    expect(await readProbe('write')).toBe('committed');
  });

  test('a lock that was held at a power failure is ignored', async () => {
    const writer = await startCommit();
    const held = readFileSync(lockFile(dir));
    await writer.kill();
    writeFileSync(lockFile(dir), held);
    expect(await readProbe('write')).toBe('missing');
  });

  test.for(['read', 'write'] as const)("a process with the server's ID is refused (%s)", async (mode) => {
    const writer = await startCommit();
    using _ = vi.spyOn(process, 'pid', 'get').mockReturnValue(Number(writer.pid));
    await expect(readProbe(mode)).rejects.toThrow(`has the same ID ${writer.pid}`);
    expect(readdirSync(dir).sort()).toEqual(['data.mdb', 'lock.mdb']);
  });

  test('a descriptor holds the lock that keeps LMDB from resetting the mutex, as overlayfs needs', async () => {
    await startUntilPause("const file = await acquire(dir, 'read'); pause(); file.read.transaction.done();");
    const lock = CommitLock.of(dir);
    const descriptors = () =>
      readdirSync('/proc/self/fd')
        .filter((fd) => existsSync(`/proc/self/fd/${fd}`) && readlinkSync(`/proc/self/fd/${fd}`) === lockFile(dir))
        .map((fd) => readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8').includes('OFDLCK'));
    expect([await lock?.betweenCommits(descriptors), descriptors()]).toEqual([[true], [false]]);
    lock?.close();
    expect(descriptors()).toEqual([]);
  });

  test('Ctrl-Z is caught only while the lock is held', async () => {
    await startUntilPause("const file = await acquire(dir, 'read'); pause(); file.read.transaction.done();");
    const listeners = () => process.listenerCount('SIGTSTP');
    expect([await CommitLock.of(dir)?.betweenCommits(listeners), listeners()]).toEqual([1, 0]);
  });

  test.skipIf(unmet(whyNoRoot()))("root does not write through another user's links", async () => {
    const target = join(dir, 'target');
    writeFileSync(target, 'kept');
    symlinkSync(target, join(dir, `reader-${process.pid}`));
    await readProbe('read');
    rmSync(lockFile(dir));
    symlinkSync(target, lockFile(dir));
    lchownSync(lockFile(dir), 1000, 1000);
    await expect(readProbe('read')).rejects.toThrow('is a link of user 1000');
    expect(readFileSync(target, 'utf8')).toBe('kept');
  });

  test('processes open one at a time', async () => {
    const other = await startUntilPause('await CommitLock.of(dir).excludeOpeners(); pause();');
    const probe = readProbe('write');
    await expectWaiting(probe);
    await other.kill();
    expect(await probe).toBe('missing');
  });
});

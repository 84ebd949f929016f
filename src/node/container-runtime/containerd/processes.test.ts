import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startInContainer } from '../../../../test/support/hosts/container-process.ts';
import { unmet, whyNoNamespaces } from '../../../../test/support/hosts/requirements.ts';
import { commandLineOf } from '../../../lib/process/process-view.ts';
import { leakedShims, recordedContainerd, runtimeProcesses } from './processes.ts';

test.skipIf(process.platform !== 'linux')('a shim is leaked once its bundle was removed', async () => {
  const root = mkdtempSync(join(tmpdir(), 'skiff-shims-'));
  const id = 'a'.repeat(64);
  const [socket, bundle, removed] = [join(root, 'socket'), join(root, id), join(root, `.${id}`)];
  mkdirSync(bundle);
  const shim = spawn('cat', ['-', socket], { argv0: 'containerd-shim', cwd: bundle });
  onTestFinished(() => {
    shim.kill();
    rmSync(root, { recursive: true });
  });
  await expect.poll(() => runtimeProcesses(socket)).toEqual([shim.pid]);
  expect(leakedShims(socket)).toEqual([]);
  renameSync(bundle, removed);
  rmSync(removed, { recursive: true });
  expect(leakedShims(socket)).toEqual([shim.pid]);
  expect(leakedShims(join(root, 'another'))).toEqual([]);
});

test.skipIf(unmet(whyNoNamespaces())).each([true, false])(
  "a container's runtime with the same paths is foreign, even if the pid file names it (own PID namespace: %s)",
  async (ownPids) => {
    const root = mkdtempSync(join(tmpdir(), 'skiff-shims-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const [socket, config, pidFile] = [join(root, 'socket'), join(root, 'config.toml'), join(root, 'pid')];
    const command = '-a containerd-shim sh -c "read _" -address "$0/socket" --config "$0/config.toml" --log-level warn';
    const pid = await startInContainer(root, 'touch config.toml', command, { ownPids });
    await expect.poll(() => commandLineOf(pid)).toContain(socket);
    writeFileSync(config, '');
    writeFileSync(pidFile, String(pid));
    expect(runtimeProcesses(socket)).toEqual([]);
    expect(recordedContainerd(pidFile, config)).toBeUndefined();
  },
);

test.runIf(process.platform === 'linux').for([undefined, '', 'garbage', String(process.pid)])(
  'finds containerd, and not its other commands, with the pid file %j',
  async (content) => {
    const root = mkdtempSync(join(tmpdir(), 'skiff-shims-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const [config, pidFile] = [join(root, 'config.toml'), join(root, 'pid')];
    if (content !== undefined) writeFileSync(pidFile, content);
    const start = async (...args: string[]) => {
      const { pid = 0, stdin } = spawn('sh', ['-c', 'read _', '--config', config, ...args], { argv0: 'containerd' });
      onTestFinished(() => void stdin.end());
      await expect.poll(() => commandLineOf(pid)).toContain(config);
      return pid;
    };
    await start('config', 'dump');
    expect(recordedContainerd(pidFile, config)).toBeUndefined();
    const pid = await start('--log-level', 'warn');
    expect(recordedContainerd(pidFile, config)).toBe(pid);
  },
);

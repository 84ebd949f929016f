import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { writeFiles } from '../../../../test/support/grid-fixture.ts';
import { stateOf } from '../../../../test/support/grid-pod.ts';
import { findProgram } from '../../../lib/process/find-program.ts';
import { waitFor } from '../../../testing/cluster/wait-for.ts';
import { wrapperScript } from './wrapper.ts';

function start(
  shell: readonly string[],
  program: string,
  args: readonly string[],
  cleanUp: (action: () => Promise<void>) => void,
  { inPod = false, afterFork = '' } = {},
) {
  const script = wrapperScript(args, inPod ? { limit: { bytes: 10, message: 'too large' }, diskBytes: 100_000 } : {});
  const slot = writeFiles(mkdtempSync(join(tmpdir(), 'skiff-slot-')), {
    wrapper: script.replace('task=$!', (line) => `${afterFork}\n${line}`),
    program: `#!/bin/sh\n${program}\n`,
    'work/input': 'in\n',
    ...(!inPod && { boinc_mmap_file: Buffer.alloc(8192) }),
  });
  const [command = '', ...rest] = shell;
  const child = spawn(command, [...rest, 'wrapper'], {
    cwd: slot,
    detached: true,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let stderr = '';
  child.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  const ended = once(child, 'close').then(([code]) => ({ code, stderr }));
  cleanUp(async () => {
    // The whole group, because the monitor still writes in the folder.
    if (child.exitCode === null && child.signalCode === null) process.kill(-Number(child.pid));
    await ended;
    rmSync(slot, { recursive: true, maxRetries: 5 });
  });
  const read = (name: string) => (existsSync(join(slot, name)) ? readFileSync(join(slot, name), 'utf8') : undefined);
  const request = (text: string) => writeFileSync(join(slot, 'boinc_mmap_file'), `\x01${text}\0`, { flag: 'r+' });
  return { slot, child, read, request, ended };
}

const shells = [['sh'], ['bash'], ['busybox', 'sh']].filter(([name = '']) => findProgram(name));

describe.concurrent.for(shells)('under %s', (shell) => {
  test('passes input and arguments unchanged, and writes boinc_finish_called', async ({ onTestFinished }) => {
    const args = ["it's", '$(touch x) `y`', 'a\nb', ''];
    const { read, ended } = start(shell, 'cat; printf "[%s]" "$@"', args, onTestFinished);
    expect(await ended).toEqual({ code: 0, stderr: '' });
    expect(read('output')).toBe(`in\n${args.map((arg) => `[${arg}]`).join('')}`);
    expect(read('boinc_finish_called')).toBe('0\n');
  });

  test('reports a failure with its exit code and stderr, but exits with 0', async ({ onTestFinished }) => {
    const { read, ended } = start(shell, 'echo "no ]]>" >&2; exit 3', [], onTestFinished);
    expect(await ended).toEqual({ code: 0, stderr: 'no ]] >\n<message>process exited with code 3</message>\n' });
    expect([read('boinc_finish_called'), read('output')]).toEqual(['0\n', undefined]);
  });

  test('passes progress and checkpoints on to the client', async ({ onTestFinished }) => {
    const program = 'printf "0.1\\r\\n0,25\\r\\n" >"$SKIFF_PROGRESS_FILE"; : >"$SKIFF_CHECKPOINT_FILE"; sleep 30';
    const { read, request, ended } = start(shell, program, [], onTestFinished);
    const status = () => read('boinc_mmap_file')?.slice(5 * 1024, 6 * 1024) ?? '';
    await waitFor(() => status().startsWith('\x01'));
    expect(status()).toContain('<fraction_done>0.25<');
    request('<quit/>');
    await ended;
    expect([read('checkpoint'), read('boinc_finish_called')]).toEqual(['', undefined]);
  });

  test.for([
    ['0.000000e+00', '0.000000'],
    ['1E0', '1'],
    ['2.5e-01', '2.5e-01'],
    ['1.5e+00', 'invalid'],
    ['1e+10', 'invalid'],
  ])('reads the progress %s as %s', async ([text, expected], { onTestFinished }) => {
    const { read } = start(shell, `echo ${text} >"$SKIFF_PROGRESS_FILE"; sleep 30`, [], onTestFinished);
    await waitFor(() => read('fraction')?.endsWith('\n'));
    expect(read('fraction')).toBe(`${expected}\n`);
  });

  test('does not change a progress file that a worker pod has opened', async ({ onTestFinished }) => {
    const { slot, read } = start(shell, 'echo 0.25 >"$SKIFF_PROGRESS_FILE"; sleep 30', [], onTestFinished);
    await waitFor(() => read('fraction') === '0.25\n');
    await using opened = await open(join(slot, 'fraction'));
    writeFiles(slot, { progress: '0.5\n' });
    await waitFor(() => read('fraction') === '0.5\n');
    expect(await opened.readFile('utf8')).toBe('0.25\n');
  });

  test('in a worker pod, ends a program whose output is too large', async ({ onTestFinished }) => {
    const { ended } = start(shell, 'seq 100; sleep 30', [], onTestFinished, { inPod: true });
    expect(await ended).toEqual({ code: 137, stderr: expect.stringMatching(/too large\n$/) });
  });

  test('in a worker pod, fails a program that ends with too much on the disk', async ({ onTestFinished }) => {
    const { ended } = start(shell, 'head -c 200000 /dev/urandom >scratch', [], onTestFinished, { inPod: true });
    expect((await ended).code).not.toBe(0);
    expect((await ended).stderr).toMatch(/raise --disk\n$/);
  });

  test.skipIf(process.platform !== 'linux')(
    "suspends, resumes and ends the program's children",
    async ({ onTestFinished }) => {
      const { read, request, ended } = start(shell, 'sleep 30 & echo $!; wait', [], onTestFinished);
      await waitFor(() => read('output')?.endsWith('\n'));
      const state = () => stateOf(read('output')?.trim() ?? '');
      for (const [message, expected] of [
        ['<suspend/>', 'T'],
        ['<resume/>', 'S'],
        ['<quit/>', 'Z'],
      ] as const) {
        request(message);
        await waitFor(() => state() === expected);
        expect(read('boinc_mmap_file')?.[0]).toBe('\0');
      }
      expect((await ended).code).toBe(137);
    },
  );

  // As GNU timeout does at a worker pod's deadline, and a terminal when it closes.
  test.skipIf(process.platform !== 'linux').for(['SIGTERM', 'SIGHUP', 'SIGINT'] as const)(
    'ends the program when its process group gets %s',
    async (signal, { onTestFinished }) => {
      const { child, read, ended } = start(shell, 'sleep 300 & echo $!; wait', [], onTestFinished);
      await waitFor(() => read('output')?.endsWith('\n'));
      const pid = read('output')?.trim() ?? '';
      onTestFinished(() => void (stateOf(pid) !== 'Z' && process.kill(Number(pid))));
      process.kill(-Number(child.pid), signal);
      await ended;
      await waitFor(() => stateOf(pid) === 'Z');
      // The client restarts a task that died of such a signal.
      expect([child.signalCode, read('boinc_finish_called')]).toEqual([signal, undefined]);
    },
  );

  test.skipIf(process.platform !== 'linux').for(['TERM', 'HUP', 'INT'])(
    'ends a program that it has only just forked on SIG%s',
    async (signal, { onTestFinished }) => {
      const afterFork = `echo $! >pid; kill -s ${signal} $$`;
      const { child, read, ended } = start(shell, 'exec sleep 30', [], onTestFinished, { afterFork });
      await ended;
      const pid = read('pid')?.trim() ?? expect.unreachable();
      await waitFor(() => stateOf(pid) === 'Z');
      expect(child.signalCode).toBe(`SIG${signal}`);
    },
  );
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { unmet, whyNoProgram } from '../../../test/support/hosts/requirements.ts';
import { FakeClock } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { startMonitor } from './monitor.ts';

const patiently = { timeout: 20_000 };

describe.skipIf(unmet(whyNoProgram('setpriv')))('startMonitor', () => {
  test('truncates long lines and restarts a program that exits', async () => {
    const clock = new FakeClock();
    const seen: (number | string)[] = [];
    const monitor = startMonitor({
      command: ['printf', '%0100000d\\n', '0'],
      onLine: (line) => seen.push(line.length),
      onRestart: () => seen.push('restart'),
      clock,
      log: silent,
    });
    await expect.poll(() => clock.pending, patiently).toBe(1);
    await clock.advance(3000);
    await expect.poll(() => seen, patiently).toEqual([256, 'restart', 256]);
    await monitor.stop();
    expect(clock.pending).toBe(0);
  });

  test('resumes a program that a signal has stopped', async () => {
    const line = Promise.withResolvers();
    const monitor = startMonitor({
      command: ['sh', '-c', 'kill -STOP $$; kill -STOP $$; echo resumed'],
      onLine: line.resolve,
      onRestart: () => {},
      clock: new FakeClock(),
      log: silent,
    });
    expect(await line.promise).toBe('resumed');
    await monitor.stop();
  });

  test('the program does not outlive a parent killed with SIGKILL', async () => {
    const program = `import(process.argv[1]).then(({ startMonitor }) =>
      startMonitor({ command: ['sh', '-c', 'echo $$; exec sleep 60'], onLine: console.log }))`;
    const parent = spawn(process.execPath, ['-e', program, new URL('./monitor.ts', import.meta.url).href]);
    const pid = Number(String(await once(parent.stdout, 'data')));
    const commandLine = () => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    await expect.poll(commandLine, patiently).toContain('sleep');
    parent.kill('SIGKILL');
    await expect.poll(commandLine, patiently).toBe('');
  });
});

import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { collectOutput } from './collect-output.ts';
import { spawnPiped } from './spawn-piped.ts';

const env = { PATH: process.env.PATH };
const limits = { timeoutMs: 60_000, maxOutputBytes: 8 << 20 };

describe.each(['stdin', 'all'] as const)('with pipes for %s', (streams) => {
  const start = (script: string, ...args: string[]) =>
    spawnPiped('sh', ['-c', script, 'sh', ...args], { streams, env });

  it('passes input through a pipe that opens as /dev/stdin', async () => {
    const input = 'add rule\n'.repeat(200_000);
    const { stdout, code } = await collectOutput(start('test -p /dev/stdin && cat /dev/stdin'), input, limits);
    expect([code, stdout === input]).toEqual([0, true]);
  });

  it('passes arguments as they are, and reports the exit code of a program that reads nothing', async () => {
    const outcome = await collectOutput(start('echo "$1" >&2; exit 3', '$(id); *'), 'x'.repeat(1 << 20), limits);
    expect(outcome).toMatchObject({ code: 3, stderr: '$(id); *', stdout: '' });
  });

  it('reports a killed program without an exit code', async () => {
    expect(await collectOutput(start('kill -KILL $$'), '', limits)).toMatchObject({
      code: undefined,
      signal: 'SIGKILL',
    });
  });

  it('kills the program, not only the shell around it', async () => {
    const { child, kill } = start('echo started; exec sleep 9999');
    await once(child.stdout, 'data');
    kill();
    // Waits for every holder of the output.
    expect(await once(child, 'close')).toEqual([null, 'SIGKILL']);
  });

  it('stops a program at the output limit', async () => {
    const outcome = await collectOutput(start('yes'), '', { ...limits, maxOutputBytes: 100 });
    expect(outcome).toMatchObject({ code: undefined, stopped: 'output limit' });
  });

  it('reports a missing program', async () => {
    const missing = spawnPiped('skiff-no-such-program', [], { streams, env });
    await expect(collectOutput(missing, '', limits)).rejects.toMatchObject({ code: 'ENOENT' });
  });
});

it('lets a script open /dev/stdout and /dev/stderr', async () => {
  const started = spawnPiped('/bin/sh', ['-ec', 'echo a >/dev/stdout; echo b >/dev/stderr'], { streams: 'all', env });
  expect(await collectOutput(started, '', limits)).toMatchObject({ code: 0, stdout: 'a\n', stderr: 'b' });
});

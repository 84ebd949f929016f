import { expect, it } from 'vitest';
import { run } from './run.ts';

it('gives input as a pipe, since nft 0.9.8 and 1.0.9 refuse a socket', async () => {
  expect(await run('sh', ['-c', 'test -p /dev/stdin && cat /dev/stdin'], 'flush table\n')).toBe('flush table\n');
});

it.each([undefined, 'input'])('tells a failure from a missing program, with input %s', async (input) => {
  const failure = { message: 'sh: refused', code: 4, missing: false };
  await expect(run('sh', ['-c', 'echo refused >&2; exit 4'], input)).rejects.toMatchObject(failure);
  const missing = { message: 'skiff-absent is not installed', code: undefined, missing: true };
  await expect(run('skiff-absent', [], input)).rejects.toMatchObject(missing);
});

import { expect, test } from 'vitest';
import { compareBuilds } from './build-check.ts';
import { formatStatus } from './checks.ts';

const own = '0.2.0+aaaaaaaa';

test('shows the build when all processes run it', () => {
  expect(compareBuilds(own, [{ process: 'server', commit: 'aaaaaaaa' }], 'restart')).toEqual({
    name: 'version',
    healthy: true,
    message: own,
  });
});

test('warns of each process that runs another build, without failing', () => {
  const check = compareBuilds(
    own,
    [
      { process: 'server', commit: 'aaaaaaaa-dirty.123456' },
      { process: 'node a', commit: 'aaaaaaaa' },
      { process: 'node b', commit: undefined },
      { process: 'node c', commit: undefined },
    ],
    'skiff down && skiff up',
  );
  expect(check.healthy).toBe(true);
  expect(formatStatus({ checks: [check] }).split('\n')).toEqual([
    '! version        this command is 0.2.0+aaaaaaaa, but another build is running: commit aaaaaaaa-dirty.123456 (server), 0.1.0 (node b, node c)',
    '                 To run this build, restart Skiff: skiff down && skiff up',
  ]);
});

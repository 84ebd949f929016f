import { expect, test } from 'vitest';
import { checkPath } from './check-path.ts';

// Each pattern repeats. "x" is an answer.
test.each([
  ['a filter', 'direct', '-', 'x', false, 'vxlan'],
  ['a closed VXLAN port', 'direct', 'x', '-', true, 'direct'],
  ['a silent agent', 'direct', '-', '-', true, 'direct'],
  ['a silent agent', 'vxlan', '-', '-', true, 'vxlan'],
  ['a lossy link', 'direct', '----x', 'x', true, 'direct'],
  ['a lossy link', 'vxlan', 'xxxxxxxxx-', '--x', false, 'vxlan'],
  ['no filter', 'vxlan', 'x', 'x', true, 'direct'],
  ['a dead tunnel', 'vxlan', '-', '-', false, 'direct'],
] as const)('%s, starting with the path %s', async (_, current, direct, vxlan, isReachable, expected) => {
  const answers = { direct: [...direct.repeat(30)], vxlan: [...vxlan.repeat(30)] };
  const path = await checkPath(current, {
    ping: async (through) => answers[through].shift() === 'x',
    isReachable: async () => isReachable,
  });
  expect(path).toBe(expected);
});

import { expect, it } from 'vitest';
import { pod, START } from './fixtures.testing.ts';
import { untilDeadline } from './termination.ts';

it.each([
  ['Running', 4, 6000],
  ['Pending', 60, 0],
  ['Succeeded', 60, undefined],
  ['Failed', 60, undefined],
] as const)('a deadline of 10 s leaves a %s pod after %i s: %s ms', (phase, seconds, left) => {
  const limited = pod({ activeDeadlineSeconds: 10 }, {}, { phase, startTime: '2026-01-01T00:00:00Z' });
  expect(untilDeadline(limited, START + seconds * 1000)).toBe(left);
});

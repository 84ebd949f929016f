import { expect, test } from 'vitest';
import { FakeClock } from './clock.ts';
import { patiently, slowdownOf } from './patience.ts';

test.each([
  ['0.10 9.00 9.00 1/300 42', 1],
  ['8.00 0.00 0.00 1/300 42', 4],
  ['0.50 0.00 0.00 40/300 42', 20],
  ['900.00 0.00 0.00 1/300 42', 30],
  ['', 1],
])('two CPUs with the load "%s" are %d times slower', (loadavg, times) => expect(slowdownOf(loadavg, 2)).toBe(times));

test.each([1, 20])('a limit of 5 s grows with a slowdown of %d', async (times) => {
  const clock = new FakeClock();
  let outcome = '';
  patiently(new Promise(() => {}), 5000, { clock, slowdown: () => times }).catch((error) => {
    outcome = error.message;
  });
  await clock.advance(5000 * times - 1);
  expect(outcome).toBe('');
  await clock.advance(1);
  expect(outcome).toBe(`timed out after ${5 * times} s`);
});

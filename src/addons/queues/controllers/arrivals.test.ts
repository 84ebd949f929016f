import { expect, test } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { Arrivals } from './arrivals.ts';

function expecting(...keys: string[]) {
  const clock = new FakeClock();
  const arrivals = new Arrivals(clock);
  const turns: string[] = [];
  arrivals.onTurn = (key) => turns.push(key);
  for (const key of keys) arrivals.expect(key);
  return { clock, arrivals, turns };
}

test('a Workload that appears early waits for those created before it, and not for later ones', () => {
  const { arrivals, turns } = expecting('a', 'b', 'c');
  arrivals.arrive('b');
  expect(arrivals.isEarly('b')).toBe(true);
  arrivals.arrive('a');
  expect(turns).toEqual(['a', 'b']);
  expect(arrivals.isEarly('b')).toBe(false);
});

test('a create that hangs delays the others by five seconds', async () => {
  const { clock, arrivals, turns } = expecting('a', 'b');
  arrivals.arrive('b');
  await clock.advance(4999);
  expect(turns).toEqual([]);
  await clock.advance(1);
  expect(turns).toEqual(['a', 'b']);
});

import { expect, test } from 'vitest';
import { FakeClock } from '../../utils/async/clock.ts';
import { RecentCount } from './recent-count.ts';

test('occurrences lose half their weight every two seconds', async () => {
  const clock = new FakeClock();
  const count = new RecentCount(clock);
  for (let i = 0; i < 8; i++) count.add();
  expect(count.value).toBe(8);
  await clock.advance(4000);
  count.add();
  expect(count.value).toBe(3);
});

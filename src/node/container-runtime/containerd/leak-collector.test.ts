import { expect, it } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { LeakCollector } from './leak-collector.ts';

it('removes only what two searches in a row have found, even if another kind of search fails', async () => {
  const clock = new FakeClock();
  const searches = [['leak', 'busy'], ['leak'], ['busy'], []];
  const removed: string[] = [];
  const find = async () =>
    (searches.shift() ?? []).map((name) => ({ name, remove: async () => void removed.push(name) }));
  new LeakCollector([() => Promise.reject(new Error('unavailable')), find], { clock, log: silent }).start();
  for (const ms of [10_000, 10_000, 60_000, 10_000]) await clock.advance(ms);
  expect({ searches, removed }).toEqual({ searches: [], removed: ['leak'] });
});

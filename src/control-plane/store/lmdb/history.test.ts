import { expect, test, vi } from 'vitest';
import { compact, expectValues, keys, openStore, putAll } from '../../../../test/support/compressed-store.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';

test('compaction ends even if each change takes a whole time slice to read', async () => {
  const { store } = await openStore();
  const pods = keys('pods', 3);
  await putAll(store, pods);
  await putAll(store, pods, 'new');
  const slice = timeSlices.compaction.begin();
  using begin = vi.spyOn(timeSlices.compaction, 'begin');
  begin.mockImplementation(() => {
    // Lets a compaction that makes no progress end, and fail below.
    const over = begin.mock.calls.length < 100;
    return Object.create(slice, { over: { value: over } });
  });
  await compact(store);
  expect(begin).toHaveBeenCalledTimes(6);
  await expectValues(store, pods, 'new');
});

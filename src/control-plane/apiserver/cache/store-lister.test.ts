import { expect, test, vi } from 'vitest';
import { type CoreFixture, coreFixture } from '../../../../test/support/core-fixture.ts';
import { configmaps } from '../../../kube/api/core/v1.gen.ts';
import { settle } from '../../../lib/async/clock.ts';
import { MemoryBudget } from '../../../lib/memory/memory-budget.ts';

const MIB = 2 ** 20;

/** Lists of one ConfigMap at a revision that only the store has. Its reads wait for `resume`, and return copies as a disk does. */
async function setUp(f: CoreFixture) {
  const api = f.client.resource(configmaps);
  const { metadata } = await api.create('one', { metadata: { name: 'a' }, data: { a: 'x'.repeat(MIB) } });
  for (let i = 0; i < 20; i++)
    await api.patch('one', 'a', { type: 'merge', body: { metadata: { labels: { i: `${i}` } } } });
  const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
  const range = f.store.range.bind(f.store);
  const reads = vi.spyOn(f.store, 'range').mockImplementation(async (...args) => {
    await resumed;
    const result = await range(...args);
    return { ...result, items: result.items.map((kv) => ({ ...kv, value: kv.value, decoded: undefined })) };
  });
  const budget = new MemoryBudget({ bufferBytes: 16 * MIB, workBytes: 0 }, f.clock);
  function list(name: string, labelSelector = '') {
    const claim = budget.open({ name, isPrivileged: false });
    const parameters = { resourceVersion: metadata.resourceVersion, resourceVersionMatch: 'Exact', labelSelector };
    const result = f.core.list({ ...f.context, claim }, f.target('configmaps', 'one'), parameters);
    return { claim, count: result.then(({ items }) => items.length) };
  }
  return { budget, reads, resume, list };
}

test('lists at an old revision read the store one at a time for each tenant, and two at a time in all', async () => {
  await using f = coreFixture();
  const { budget, reads, resume, list } = await setUp(f);
  const lists = Array.from({ length: 50 }, () => list('greedy'));
  await settle();
  expect(reads).toHaveBeenCalledTimes(1);
  lists.push(list('second'), list('third'));
  await settle();
  expect(reads).toHaveBeenCalledTimes(2);
  resume();
  expect(await Promise.all(lists.map(({ count }) => count))).toEqual(Array(52).fill(1));
  expect(budget.bufferedBytes).toBe(0);
});

test('a list that fails or is evicted passes its turn on, and the evicted one reads nothing', async () => {
  await using f = coreFixture();
  const { reads, resume, list } = await setUp(f);
  reads.mockRejectedValueOnce(new Error('no leader'));
  await expect(list('a').count).rejects.toThrow('no leader');
  const [first, evicted, last] = [list('a'), list('a'), list('a')];
  await settle();
  evicted.claim.evict();
  resume();
  await expect(evicted.count).rejects.toMatchObject({ code: 429 });
  expect([await first.count, await last.count, reads.mock.calls.length]).toEqual([1, 1, 3]);
});

test('values that a selector drops are reported for garbage collection', async () => {
  await using f = coreFixture();
  const { budget, resume, list } = await setUp(f);
  const reported: number[] = [];
  budget.onLargeGrowth = (bytes) => reported.push(Math.floor(bytes / MIB));
  resume();
  expect(await list('a', 'absent').count).toBe(0);
  expect(reported).toEqual([1]);
});

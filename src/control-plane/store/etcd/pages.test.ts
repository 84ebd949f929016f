import { expect, test } from 'vitest';
import { readPages } from './pages.ts';

const MIB = 2 ** 20;

/** How many values of these sizes a read of 4 MiB asks etcd for, and how many it returns. */
async function read(sizes: readonly number[]) {
  const large = Buffer.alloc(MIB);
  const stored = sizes.map((size, i) => ({
    key: Buffer.from([i]),
    value: large.subarray(0, size),
    createRevision: '1',
    modRevision: '1',
    version: '1',
    lease: '0',
  }));
  let fetched = 0;
  const range: Parameters<typeof readPages>[0]['range'] = async ({ key, limit = 0 }) => {
    const rest = stored.filter((kv) => kv.key.compare(key) >= 0);
    const kvs = rest.slice(0, limit);
    fetched += kvs.length;
    return {
      header: { clusterId: '1', memberId: '1', revision: '1', raftTerm: '1' },
      kvs,
      more: rest.length > limit,
      count: `${rest.length}`,
    };
  };
  let returned = 0;
  for await (const { kvs } of readPages({ range }, { key: Buffer.from([0]) }, 4 * MIB)) returned += kvs.length;
  return { fetched, returned };
}

test('a read with a byte limit fetches no more values of one size than it needs', async () => {
  expect(await read(Array(100).fill(MIB))).toEqual({ fetched: 4, returned: 4 });
  expect(await read(Array(100).fill(MIB / 4))).toEqual({ fetched: 16, returned: 16 });
  expect(await read(Array(100).fill(10))).toEqual({ fetched: 100, returned: 100 });
});

test('large values that follow small ones are cut off at the limit', async () => {
  expect((await read([...Array(4).fill(10), ...Array(100).fill(MIB)])).returned).toBe(8);
});

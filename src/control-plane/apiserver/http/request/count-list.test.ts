import { expect, test } from 'vitest';
import { coreFixture } from '../../../../../test/support/core-fixture.ts';
import { configmaps } from '../../../../kube/api/core/v1.gen.ts';
import { loopbackUser } from '../../../../kube/component-base/authentication/user.ts';
import { FakeClock } from '../../../../lib/async/clock.ts';
import { MemoryBudget } from '../../../../lib/memory/memory-budget.ts';
import type { ListParameters } from '../../interfaces/core.ts';
import { countList } from './count-list.ts';

const MIB = 2 ** 20;

/** 20 MiB of ConfigMaps, and a tenant that may hold 6 MiB. */
async function setUp(f: ReturnType<typeof coreFixture>) {
  const api = f.client.resource(configmaps);
  const names = Array.from({ length: 20 }, (_, i) => `n${i}`);
  for (const name of names) await api.create('one', { metadata: { name }, data: { a: 'x'.repeat(MIB - 1000) } });
  const clock = new FakeClock();
  const claim = new MemoryBudget({ bufferBytes: 8 * MIB, workBytes: 0 }, clock).open({
    name: 'a',
    isPrivileged: false,
  });
  const resource = f.core.resources.find('', 'v1', 'configmaps');
  if (!resource) throw new Error('ConfigMaps are not served');
  const context = { user: loopbackUser, userAgent: 'test', warn() {}, claim };
  const list = (options: ListParameters = {}) =>
    f.core.list(context, { resource, namespace: 'one', name: '', subresource: '' }, options);
  const rewrite = async (from: number, to: number) => {
    for (const name of names.slice(from, to))
      await api.patch('one', name, { type: 'merge', body: { metadata: { labels: { a: 'b' } } } });
  };
  return { clock, claim, list, rewrite };
}

test('a list of any size fits, until too many of its objects have been replaced', async () => {
  await using f = coreFixture();
  const { clock, claim, list, rewrite } = await setUp(f);
  countList({ claim, onClose() {} }, (await list()).items, { isRendered: false, isDeletion: false }, clock);
  await rewrite(0, 3);
  await clock.advance(1000);
  expect(Math.floor(claim.bytes / MIB)).toBe(4);
  expect(claim.isClosed).toBe(false);
  await rewrite(3, 6);
  await clock.advance(1000);
  expect(claim.isClosed).toBe(true);
});

test('a list at an old revision is refused if its copies do not fit, and can be read in pages', async () => {
  await using f = coreFixture();
  const { list, rewrite } = await setUp(f);
  const old = { resourceVersion: (await list()).resourceVersion, resourceVersionMatch: 'Exact' };
  await rewrite(0, 20);
  const page = await list({ ...old, limit: 5 });
  expect([page.items.map(({ object }) => object.metadata.labels), page.remainingItemCount]).toEqual([
    Array(5).fill(undefined),
    15,
  ]);
  await expect(list(old)).rejects.toMatchObject({ code: 429 });
});

import { expect, test } from 'vitest';
import { runDurability } from './durability.ts';
import { Model, transactionAt } from './workload.ts';

test('no acknowledged write is lost in 10 kills and a backup under writes', { timeout: 180_000 }, async () => {
  const counts = await runDurability(10, 1);
  expect(counts).toMatchObject({ kills: 10, backups: 1 });
  expect(counts.acknowledged).toBeGreaterThan(100);
});

test('the model notices a lost transaction and a wrong value', () => {
  const items = transactionAt(1, 2).filter((operation) => operation.type === 'put');
  new Model(1).check(2, items);
  expect(() => new Model(1).check(3, items)).toThrow('missing');
  expect(() =>
    new Model(1).check(
      2,
      items.map(({ key }) => ({ key, value: Buffer.from('x') })),
    ),
  ).toThrow('is wrong');
});

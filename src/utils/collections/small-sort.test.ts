import fc from 'fast-check';
import { expect, test } from 'vitest';
import { sortBy, sortStrings } from './small-sort.ts';

const texts = fc.array(fc.string({ maxLength: 2, unit: fc.constantFrom('a', 'B', 'é', '😀', '\uffff') }), {
  maxLength: 40,
  size: 'max',
});

test('sorts strings as Array.prototype.sort does', () => {
  const property = fc.property(texts, (given) => void expect(sortStrings([...given])).toEqual(given.toSorted()));
  fc.assert(property, { seed: 1 });
});

test('keeps the order of items with equal keys', () => {
  const property = fc.property(texts, (given) => {
    const items = given.map((key, position) => ({ key, position }));
    const expected = [...new Set(given)].sort().flatMap((key) => items.filter((item) => item.key === key));
    expect(sortBy(items, ({ key }) => key)).toEqual(expected);
  });
  fc.assert(property, { seed: 1 });
});

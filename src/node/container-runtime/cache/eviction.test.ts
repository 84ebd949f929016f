import { expect, test } from 'vitest';
import { budgetOf, entriesWithin, sizeOf } from './eviction.ts';

const entry = (image: string, usedAt: number, sizes: Record<string, number>) => ({
  image,
  usedAt,
  vault: 'public',
  blobs: Object.entries(sizes).map(([file, size]) => ({ file, size, digest: file })),
});
const entries = [
  entry('old', 1, { base: 50, a: 10 }),
  entry('large', 2, { b: 90 }),
  entry('new', 3, { base: 50, c: 10 }),
];

test('a blob of several images counts once', () => expect(sizeOf(entries)).toBe(160));

test.each([
  [160, ['new', 'large', 'old']],
  [159, ['new', 'large']],
  [70, ['new', 'old']],
  [0, []],
])('the most recently used images stay within %i bytes', (budget, kept) =>
  expect(entriesWithin(entries, budget).map(({ image }) => image)).toEqual(kept),
);

test.each([
  [900, 100],
  [160, 50],
  [120, 10],
  [0, 0],
])('with %i of 1000 bytes free, a cache of 40 bytes may have %i', (freeBytes, budget) =>
  expect(budgetOf(100, 40, { totalBytes: 1000, freeBytes })).toBe(budget),
);

import { expect, test } from 'vitest';
import { parseLimit } from './image-cache.ts';

test('--limit takes a size with a unit, or 0', () => {
  expect(['0', '500M', '1.5Gi'].map(parseLimit)).toEqual([0, 5e8, 1.5 * 2 ** 30]);
  for (const text of ['', '20', '10m', '-1Gi', '20GB', '0.001Mi', 'off'])
    expect(() => parseLimit(text)).toThrow('such as 500Mi');
});

import { expect, test } from 'vitest';
import { ownBytes } from './own-bytes.ts';

test('joins bytes in memory of their exact size', () => {
  const bytes = ownBytes(Buffer.from('abc').subarray(1), Buffer.from(''), Buffer.from('d'));
  expect([bytes.toString(), bytes.buffer.byteLength]).toEqual(['bcd', 3]);
});

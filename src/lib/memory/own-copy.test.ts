import { expect, test } from 'vitest';
import { ownBytes, ownText } from './own-copy.ts';

test('joins bytes in memory of their exact size', () => {
  const bytes = ownBytes(Buffer.from('abc').subarray(1), Buffer.from(''), Buffer.from('d'));
  expect([bytes.toString(), bytes.buffer.byteLength]).toEqual(['bcd', 3]);
});

test('a copy of a text has every character', () => {
  const text = 'a "quote", \\, \0, é and half of a pair: \ud83d';
  expect(ownText(text)).toBe(text);
});

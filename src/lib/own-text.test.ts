import { expect, test } from 'vitest';
import { ownText } from './own-text.ts';

test('a copy of a text has every character', () => {
  const text = 'a "quote", \\, \0, é and half of a pair: \ud83d';
  expect(ownText(text)).toBe(text);
});

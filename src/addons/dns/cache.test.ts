import { expect, test } from 'vitest';
import { SuspendableClock } from '../../../test/support/suspendable-clock.ts';
import { AnswerCache } from './cache.ts';

const shape = { rcode: 0, truncated: false, questionEnd: 12, ttlOffsets: [], ttl: 30, lastIsOpt: false };
const answer = { message: Buffer.from('answer'), shape };

function setUp() {
  const clock = new SuspendableClock();
  const cache = new AnswerCache(clock);
  cache.set('first', answer);
  return { clock, cache };
}

test('an answer keeps only its own bytes alive', () => {
  const message = setUp().cache.get('first')?.message;
  expect([message?.toString(), message?.buffer.byteLength]).toEqual(['answer', 6]);
});

test('keys and overhead count against the limit', () => {
  const { cache } = setUp();
  const keys = Array.from({ length: 4000 }, (_, i) => String(i).padEnd(250));
  for (const key of keys) cache.set(key, answer);
  expect(cache.get('first')).toBeUndefined();
  expect(keys.slice(-3000).every((key) => cache.get(key))).toBe(true);
});

test('expired answers are dropped without a query, and an empty cache has no timer', async () => {
  const { clock, cache } = setUp();
  await clock.advance(20_000);
  cache.set('second', answer);
  await clock.advance(20_000);
  expect(cache.get('second')?.ageSeconds).toBe(20);
  await clock.advance(20_000);
  expect(clock.pending).toBe(0);
  // Both would be fresh at this date.
  clock.jump(-35_000);
  expect([cache.get('first'), cache.get('second')]).toEqual([undefined, undefined]);
});

test('a step back of the clock does not prolong an answer', () => {
  const { clock, cache } = setUp();
  clock.jump(-3_600_000);
  expect(cache.get('first')).toBeUndefined();
});

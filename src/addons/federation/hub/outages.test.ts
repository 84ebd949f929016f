import { expect, test } from 'vitest';
import { UNREACHABLE } from '../scheduling/eligibility.ts';
import { Outages } from './outages.ts';

function healthy(): Outages {
  const outages = new Outages();
  for (const name of ['a', 'b']) outages.observe(name, undefined, 0, 0);
  return outages;
}

test('an outage counts once another member has answered a later probe', () => {
  const outages = healthy();
  outages.observe('a', UNREACHABLE, 1000, 4000);
  outages.observe('b', undefined, 3999, 4001);
  expect(outages.get('a')?.since).toBe(Number.POSITIVE_INFINITY);
  expect(outages.observe('b', undefined, 6000, 6001)).toBe(true);
  expect(outages.get('a')?.since).toBe(4000);
});

test('tolerations restart after the hub was partitioned', () => {
  const outages = healthy();
  for (const name of ['a', 'b']) outages.observe(name, UNREACHABLE, 1000, 4000);
  outages.observe('b', undefined, 900_000, 900_000);
  expect(outages.get('a')?.since).toBe(915_000);
});

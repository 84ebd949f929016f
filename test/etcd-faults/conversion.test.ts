import { expect, test } from 'vitest';
import { check, type History, type Write } from './checker.ts';
import { withEmbeddedPast } from './conversion.ts';

const a = { key: 'k', value: 'a', revision: 1 };
const b = { key: 'k', value: 'b', revision: 2 };
const c = { key: 'k', value: 'c', revision: 101 };
const writeA: Write = { ...a, start: 0, end: 10, outcome: 1 };
const writeB: Write = { ...b, start: 20, end: 30, outcome: 2 };
const writeC: Write = { ...c, start: 60, end: 70, outcome: 101 };
const copyOf = (value: string) => ({ key: 'k', value, revision: 100 });

test.each<[string, Partial<History>, string?]>([
  ['a copy of the last version', { reads: [{ ...copyOf('b'), start: 50, end: 51 }] }],
  ['a copy of an unanswered write', { writes: [writeA, { ...writeB, outcome: 'unknown' }, writeC] }],
  ['a watcher that relists', { watches: [[a, c]], gaps: [{ watcher: 0, after: 1, through: 100 }] }],
  ['a copy of an older version', { log: [copyOf('a'), c] }, 'lost update'],
  ['a copy of a value that nobody wrote', { log: [copyOf('x'), c] }, 'unexplained write'],
  ['a later write that etcd lacks', { log: [copyOf('b')] }, 'lost write'],
  ['a watcher that goes on without a relist', { watches: [[a, b, c]] }, 'broken watch'],
])('judges %s', (_, history, violation = undefined) => {
  const base = { reads: [], writes: [writeA, writeB, writeC], watches: [], log: [copyOf('b'), c] };
  const found = check(withEmbeddedPast({ ...base, ...history }));
  expect(found.map((line) => line.split(':')[0])).toEqual(violation ? [violation] : []);
});

import { expect, test } from 'vitest';
import { check, type History, type Version, type Write } from './checker.ts';

const a = { key: 'k', value: 'a', revision: 1 };
const b = { key: 'k', value: 'b', revision: 2 };
const writeA: Write = { ...a, start: 0, end: 10, outcome: 1 };
const writeB: Write = { ...b, start: 20, end: 30, expect: 1, outcome: 2 };
const unknownB: Write = { ...writeB, outcome: 'unknown' };
const read = (version: Version, start: number) => ({ ...version, start, end: start + 1 });
const conflict = (revision: number, start: number): Write => ({
  key: 'k',
  value: 'c',
  start,
  end: start + 1,
  expect: revision,
  outcome: 'conflict',
});

test.each<[string, Partial<History>, string?]>([
  ['reads during a write', { reads: [read(a, 22), read(b, 25)], watches: [[a, b]] }],
  ['an unanswered write that lands late', { writes: [writeA, unknownB], reads: [read(a, 50), read(b, 60)] }],
  ['an unanswered write that never lands', { writes: [writeA, unknownB], log: [a] }],
  ['a conflict with a concurrent write', { writes: [writeA, writeB, conflict(1, 21)] }],
  ['an old value after the acknowledgement', { reads: [read(a, 31)] }, 'stale read'],
  ['an old value after another read saw the new one', { reads: [read(b, 22), read(a, 25)] }, 'stale read'],
  ['a value that etcd never had', { reads: [read({ ...b, value: 'x' }, 40)] }, 'phantom read'],
  ['an acknowledged write that is missing', { log: [a] }, 'lost write'],
  ['a swap that ignores its condition', { writes: [writeA, { ...writeB, expect: 0 }] }, 'lost update'],
  ['a write applied twice', { log: [a, b, { ...a, revision: 3 }] }, 'unexplained write'],
  ['a refused write that was applied', { writes: [writeA, { ...writeB, outcome: 'conflict' }] }, 'unexplained write'],
  ['a conflict before any change', { writes: [writeA, writeB, conflict(1, 12)] }, 'false conflict'],
  ['a conflict with the last version', { writes: [writeA, writeB, conflict(2, 40)] }, 'false conflict'],
  ['a watch with a gap', { watches: [[b]] }, 'broken watch'],
  ['a watch with a repeat', { watches: [[a, b, b]] }, 'broken watch'],
  ['a watch out of order', { watches: [[b, a]] }, 'broken watch'],
  ['a watch that stalls', { watches: [[a]] }, 'broken watch'],
])('judges %s', (_, history, violation = undefined) => {
  const found = check({ reads: [], writes: [writeA, writeB], watches: [], log: [a, b], ...history });
  expect(found.map((line) => line.split(':')[0])).toEqual(violation ? [violation] : []);
});

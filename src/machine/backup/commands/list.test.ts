import { expect, test } from 'vitest';
import { backupAt, entryOf } from '../repository/catalog.testing.ts';
import { stateOf, volumesOf } from './list.ts';

test('the state of a backup counts each kind of flaw', () => {
  const volumes = [
    entryOf('a', { isConsistent: false }),
    entryOf('b', { isConsistent: false }),
    { ...entryOf('c'), isDamaged: true as const },
  ];
  expect([
    stateOf(backupAt('', { volumes: [entryOf('a')] })),
    stateOf({ ...backupAt(''), gaps: 3, volumes, isDamaged: true }),
  ]).toEqual(['complete', '3 not read, 2 inconsistent, 1 possibly damaged, objects possibly damaged']);
});

test("a backup's volumes are listed with their age, their damage and those that opted out", () => {
  const takenAt = '1970-01-01T00:00:00Z';
  const backup = {
    volumes: [
      entryOf('a', { takenAt, claim: 'n/a', bytes: 2 ** 20 }),
      entryOf('b', { takenAt, node: '', isConsistent: false }),
    ],
    leftOut: [entryOf('c', { claim: 'n/c' }), entryOf('d')],
  };
  const notes = ['own', 'Warning: damage was found in the saved data of b'];
  expect(volumesOf(backup, ['own'], ['b'], 5000)).toEqual({
    json: { ...backup, notes },
    notes,
    rows: [
      ['CLAIM', 'VOLUME', 'NODE', 'SIZE', 'AGE', 'CONSISTENT'],
      ['n/a', 'a', 'n', '1Mi', '5s', 'yes'],
      ['-', 'b', '-', '1Ki', '5s', 'no'],
      ['n/c', 'c', 'n', 'opted out', '-', '-'],
      ['-', 'd', 'n', 'opted out', '-', '-'],
    ],
  });
});

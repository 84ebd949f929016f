import { expect, test } from 'vitest';
import { bestFirst } from './choose-backup.ts';

const backup = (day: number, restore?: string, gaps = 0) => ({
  ...{ cluster: 'c', archive: '', objects: '', volumes: [], leftOut: [] },
  ...{ startedAt: `2026-01-0${day}T00:00:00Z`, restore, gaps },
});

test.each([
  ['a good backup to a newer one with gaps', [backup(9, undefined, 1), backup(8), backup(7)], 1],
  ['one with gaps to a much older good one', [backup(9, undefined, 1), backup(1)], 0],
  ["the original's to a drill's", [backup(9, 'drill'), backup(8, undefined, 1)], 1],
  ["a successor's to its drill's and the lost original's", [backup(9, 'drill'), backup(8, 'next'), backup(1)], 1],
  ["this data directory's to the original's", [backup(9), backup(8, 'own')], 1],
])('prefers %s', (_, backups, best) => {
  expect(bestFirst(backups, 'own')[0]).toBe(backups[best]);
});

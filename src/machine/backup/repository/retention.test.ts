import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseKeep } from '../../settings/server/backup-values.ts';
import { backupAt, entryOf } from './catalog.testing.ts';
import type { Catalog } from './catalog.ts';
import { unwantedBackups } from './retention.ts';

function kept(keep: string, backups: Catalog[], restore?: string) {
  const unwanted = unwantedBackups(backups, { cluster: 'own', restore }, parseKeep(keep));
  return backups.filter((one) => !unwanted.includes(one));
}

const TIMES = [
  '2027-01-04T03:30',
  '2027-01-04T03:00',
  '2027-01-04T02:00',
  '2027-01-03T23:00',
  '2026-12-28T00:00',
  '2026-12-27T12:00',
  '2026-11-01T00:00',
  '2025-11-01T00:00',
];

test.for([
  ['last=2', [0, 1]],
  ['hourly=2', [0, 2]],
  ['daily=3', [0, 3, 4]],
  ['weekly=3', [0, 3, 5]],
  ['monthly=4', [0, 4, 6, 7]],
  ['last=2,yearly=3', [0, 1, 4, 7]],
] as const)('%s keeps the newest backup of each period', ([keep, indexes]) => {
  expect(
    kept(
      keep,
      TIMES.map((time) => backupAt(time)),
    ).map(({ id }) => TIMES.indexOf(id)),
  ).toEqual(indexes);
});

test('no failed, inconsistent or manual backup displaces a good scheduled one', () => {
  const good = {};
  const kinds = fc.constantFrom<Partial<Catalog>>(
    good,
    { gaps: 1 },
    { isManual: true },
    { volumes: [entryOf('a', { isConsistent: false })] },
  );
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.integer({ min: 1, max: 30 }), kinds), { maxLength: 25, size: 'max' }), (runs) => {
      let [hours, all, alone]: [number, Catalog[], Catalog[]] = [0, [], []];
      for (const [wait, kind] of runs) {
        hours += wait;
        const backup = backupAt(new Date(hours * 3_600_000).toISOString(), kind);
        all = kept('last=1,daily=2', [backup, ...all]);
        if (kind === good) alone = kept('last=1,daily=2', [backup, ...alone]);
        expect([backup, ...alone].filter((one) => !all.includes(one))).toEqual([]);
        expect(all.length).toBeLessThanOrEqual(8);
      }
    }),
  );
});

test('a volume keeps its last consistent copy, although another volume always fails', () => {
  const backups = TIMES.map((time, i) => backupAt(time, { gaps: 1, volumes: [entryOf('a', { isConsistent: i > 2 })] }));
  expect(kept('last=1', backups)).toEqual([backups[0], backups[3]]);
});

test("a restored copy deletes none of its original's backups, nor the reverse", () => {
  const backups = TIMES.slice(0, 4).map((time, i) => backupAt(time, i < 2 ? { restore: 'drill' } : {}));
  expect(kept('last=1', backups, 'drill')).toEqual(backups.toSpliced(1, 1));
  expect(kept('last=1', backups)).toEqual(backups.toSpliced(3, 1));
});

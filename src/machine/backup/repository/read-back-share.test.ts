import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verification } from '../../../kube/api/contracts/backup-status.ts';
import { entryOf } from './catalog.testing.ts';
import { nextShare } from './read-back-share.ts';

const DAY_MS = 86_400_000;

test('a daily schedule reads each volume once a week, and only then calls the backup readable', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(), { maxLength: 40, size: 'max' }), (sizes) => {
      const volumes = sizes.map((bytes, i) => entryOf(`pvc-${i}`, { bytes }));
      const read: string[] = [];
      let status: Verification = {};
      for (let day = 0; day < 7; day++) {
        const share = nextShare(volumes, status, day * DAY_MS);
        read.push(...(share?.volumes ?? []).map(({ directory }) => directory));
        status = { ...status, ...share?.progress };
        expect(status.lastVerified).toBe(read.length === volumes.length ? '1970-01-01T00:00:00Z' : undefined);
      }
      expect(read).toEqual(volumes.map(({ directory }) => directory).sort());
      expect(nextShare(volumes, status, 7 * DAY_MS)).toBeDefined();
    }),
  );
});

import { expect, test } from 'vitest';
import { entryOf } from '../repository/catalog.testing.ts';
import { whyNotVerified } from './verify.ts';

const torn = [entryOf('a', { isConsistent: false }), entryOf('b'), entryOf('c', { isConsistent: false, claim: 'n/c' })];

test.each([
  [0, [entryOf('a')], [], false, undefined],
  [0, torn, [], false, 'the backup B can be restored, but these volumes are not crash consistent: a, n/c'],
  [0, torn.slice(0, 1), [], false, 'the backup B can be restored, but these volumes are not crash consistent: a'],
  [1, torn, [], false, 'what the backup B has can be restored, but it is incomplete'],
  [1, torn, ['x'], false, 'these parts of the backup B were not restored:\n  x'],
  [0, [], ['x', 'y'], true, 'these parts of the backup B were not restored, and it is damaged:\n  x\n  y'],
])('verdict %# on a backup with %i gaps', (gaps, volumes, failures, isDamaged, verdict) => {
  expect(whyNotVerified({ name: 'B', gaps, volumes }, failures, isDamaged)).toBe(verdict);
});

import { expect, test } from 'vitest';
import { backupAt, entryOf } from '../repository/catalog.testing.ts';
import { resultOf } from './rebuild.ts';

test.each([
  [0, [], undefined, { unprotected: undefined }],
  [1, [], 'the restored backup B is incomplete or inconsistent', { damaged: [] }],
  [0, [entryOf('b', { claim: 'n/b' })], 'the restored backup B has a damaged copy of n/b', { damaged: ['b.2'] }],
])(
  'a cluster that was restored from a backup with %i gaps and the damage %j records that',
  (gaps, damaged, failure, verification) => {
    const catalog = backupAt('B', { gaps, isManual: true, volumes: [entryOf('a'), entryOf('b', { generation: 2 })] });
    expect(resultOf(catalog, damaged)).toEqual({ isManual: true, failure, verification });
  },
);

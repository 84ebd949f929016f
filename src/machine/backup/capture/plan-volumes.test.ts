import { expect, test } from 'vitest';
import { groupByPods } from './plan-volumes.ts';

test('groups the volumes that pods connect', () => {
  const users = { data: ['db'], idle: [], archive: ['shipper'], other: ['web'], wal: ['db', 'shipper'], unused: [] };
  expect(groupByPods(new Map(Object.entries(users)))).toEqual([
    ['idle'],
    ['other'],
    ['data', 'archive', 'wal'],
    ['unused'],
  ]);
});

import { expect, test } from 'vitest';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { groupByPods, lateClaim } from './plan-volumes.ts';

test('groups the volumes that pods connect', () => {
  const users = { data: ['db'], idle: [], archive: ['shipper'], other: ['web'], wal: ['db', 'shipper'], unused: [] };
  expect(groupByPods(new Map(Object.entries(users)))).toEqual([
    ['idle'],
    ['other'],
    ['data', 'archive', 'wal'],
    ['unused'],
  ]);
});

test('notices a started pod with a claim outside its group', () => {
  const volumes = ['data', 'wal'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const pod = (phase: string) =>
    ({ metadata: { namespace: 'shop', name: 'db' }, spec: { volumes }, status: { phase } }) as unknown as Pod;
  expect(lateClaim([pod('Running')], new Set(['shop/data']))).toBe('shop/wal');
  expect(lateClaim([pod('Running')], new Set(['shop/data', 'shop/wal']))).toBeUndefined();
  expect(lateClaim([pod('Pending')], new Set(['shop/data']))).toBeUndefined();
});

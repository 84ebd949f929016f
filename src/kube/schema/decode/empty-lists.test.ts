import { expect, it } from 'vitest';
import { model } from '../../api/model.ts';
import { keepNullLists } from './empty-lists.ts';

function updated<T>(group: string, kind: string, update: T, stored: unknown): T {
  const schema = model.kind(group, 'v1', kind);
  if (!schema) throw new Error(`no ${kind}`);
  keepNullLists(schema, update, stored);
  return update;
}

it('finds an item that has moved by its key', () => {
  const driver = (name: string, topologyKeys: readonly string[] | null) => ({ name, nodeID: 'n', topologyKeys });
  const update = { spec: { drivers: [driver('a', []), driver('b', []), driver('c', [])] } };
  const stored = { spec: { drivers: [driver('b', null), driver('c', ['zone'])] } };
  expect(updated('storage.k8s.io', 'CSINode', update, stored).spec.drivers).toEqual([
    driver('a', []),
    driver('b', null),
    driver('c', []),
  ]);
});

it('compares all keys of an item', () => {
  const device = (pool: string, conditions: readonly [] | null) => ({ driver: 'd', pool, device: 'gpu', conditions });
  const update = { status: { devices: [device('new', []), device('old', [])] } };
  const stored = { status: { devices: [device('old', null)] } };
  expect(updated('resource.k8s.io', 'ResourceClaim', update, stored).status.devices).toEqual([
    device('new', []),
    device('old', null),
  ]);
});

it('pairs the items of an atomic list by position', () => {
  const update = { endpoints: [{ addresses: [] }, { addresses: [] }] };
  const stored = { endpoints: [{ addresses: ['10.0.0.1'] }, { addresses: null }] };
  expect(updated('discovery.k8s.io', 'EndpointSlice', update, stored).endpoints).toEqual([
    { addresses: [] },
    { addresses: null },
  ]);
});

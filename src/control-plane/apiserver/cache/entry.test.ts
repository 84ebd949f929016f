import { describe, expect, test } from 'vitest';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import { untypedForm } from '../../../kube/schema/decode/stored-form.ts';
import { MemoryStore } from '../../store/memory.ts';
import { Entry, EntryPut } from './entry.ts';

const metadata = {
  name: 'a',
  uid: 'u',
  resourceVersion: '',
  creationTimestamp: '2026-01-01T00:00:00Z',
  labels: { uid: 'l' },
  ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid: 'o' }],
};
const object = (): Mutable<KubeObject> => ({ kind: 'A', apiVersion: 'a.io/v1', metadata: { ...metadata } });

test.each<[string, Mutable<KubeObject>, string]>([
  ['after the uid', object(), '"uid":"u","resourceVersion":"7","creationTimestamp":'],
  ['before the uid that ends sorted metadata', untypedForm(object()), '"uid":"o"}],"resourceVersion":"7","uid":"u"}}'],
  [
    'before the uid of sorted metadata without other objects',
    untypedForm({ ...object(), metadata: { ...metadata, labels: undefined, ownerReferences: undefined } }),
    '"creationTimestamp":"2026-01-01T00:00:00Z","name":"a","resourceVersion":"7","uid":"u"}}',
  ],
])('the resourceVersion is inserted %s', (_, given, expected) => {
  const late = Entry.forWrite('/a', structuredClone(given));
  late.commit(7);
  const entry = Entry.forWrite('/a', given);
  const { value } = entry;
  entry.commit(7);
  expect(late.at(12).json).toEqual(entry.at(12).json);
  expect(late.json).toEqual(entry.json);
  expect(entry.json.toString()).toContain(expected);
  expect(entry.value).toEqual(value);
  expect(entry.at(12).object.metadata.resourceVersion).toBe('12');
  expect(JSON.parse(entry.at(12).json.toString())).toEqual(entry.at(12).object);
  expect(JSON.parse(entry.json.toString())).toEqual(entry.object);
});

test('a memory store serializes an entry only when it is read', async () => {
  const store = new MemoryStore();
  const entry = Entry.forWrite('/a', object());
  const { revision } = await store.txn([new EntryPut(entry, 0)]);
  const { items } = await store.range('/', '0');
  expect(items.map(Entry.fromStore)[0]).toBe(entry);
  expect(entry.at(9).object.metadata).toEqual({ ...metadata, resourceVersion: '9' });
  expect(entry.size).toBe(0);
  expect(JSON.parse(String(items[0]?.value)).metadata).toEqual({ ...metadata, resourceVersion: undefined });
  expect(JSON.parse(String(entry.json)).metadata).toEqual({ ...metadata, resourceVersion: String(revision) });
});

describe('reusing the text of the previous version gives the same bytes', () => {
  const owned = { ...metadata, managedFields: [{ fieldsV1: { 'f:spec': {} }, operation: 'Update' }] };
  const [spec, status] = [{ text: 'ä"€' }, { phase: 'Running' }];
  const first = { kind: 'A', apiVersion: 'v1', metadata: owned, spec, status };
  test.each<[string, object]>([
    ['with other metadata', { ...first, metadata: { ...owned, labels: { a: 'b' } } }],
    ['with other managedFields', { ...first, metadata: { ...owned, managedFields: [{ operation: 'Apply' }] } }],
    ['with another status', { ...first, status: { phase: 'Failed' } }],
    ['with another spec', { ...first, spec: { text: 'b' } }],
    ['with a removed field', { kind: 'A', apiVersion: 'v1', metadata: owned, spec }],
    ['with an added field', { ...first, more: 1 }],
    ['with only metadata', { kind: 'A', apiVersion: 'v1', metadata }],
  ])('%s', (_, given) => {
    // In sorted metadata, resourceVersion follows managedFields.
    for (const form of [(same: Mutable<KubeObject>) => same, untypedForm<Mutable<KubeObject>>]) {
      const copy = (of: object) => form({ ...of } as Mutable<KubeObject>);
      const before = Entry.forWrite('/a', copy({ ...first, metadata: { ...owned } }));
      before.commit(7);
      expect(before.json.length).toBe(before.size);
      const alone = Entry.forWrite('/a', copy(given));
      const after = Entry.forWrite('/a', copy(given), before);
      expect(after.value.toString()).toBe(alone.value.toString());
    }
  });
});

test('int64 values stay exact when an object is read from the store', async () => {
  const value = Buffer.from('{"kind":"A","metadata":{"name":"a","uid":"u"},"size":9007199254740993}');
  const store = new MemoryStore();
  await store.txn([
    new EntryPut(
      Entry.ofSections('/a', object(), () => [value]),
      0,
    ),
  ]);
  const { items } = await store.range('/', '0');
  const objects = items.map((item) => Entry.fromStore({ ...item, value, decoded: undefined }).object);
  expect(JSON.stringify(objects)).toContain('"size":9007199254740993');
});

test("a ControllerRevision's data is escaped as Go escapes it", () => {
  const revision = { ...object(), kind: 'ControllerRevision', data: { command: 'a && b' } };
  expect(Entry.forWrite('/a', revision).value.toString()).toContain('"a \\u0026\\u0026 b"');
});

test('cached JSON keeps only its own bytes alive', () => {
  const entry = Entry.forWrite('/a', object());
  entry.commit(7);
  for (const { json } of [entry, entry.at(8), Entry.unstored('/a', 7, object())])
    expect(json.buffer.byteLength).toBe(json.length);
});

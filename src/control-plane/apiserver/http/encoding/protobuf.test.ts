import { expect, test } from 'vitest';
import { model } from '../../../../kube/api/model.ts';
import { encodeProtoEnvelope, encodeProtoMessage } from '../../../../kube/schema/protobuf/protobuf.ts';
import { settle } from '../../../../lib/async/clock.ts';
import { collectGarbage } from '../../../../lib/memory/process-memory.ts';
import { diff } from '../../cache/delta/delta.ts';
import { Entry } from '../../cache/entry.ts';
import { Template } from '../../cache/template.ts';
import { table } from '../../strategies/strategies.testing.ts';
import { plainJson } from './negotiate.ts';
import { encodeObject, protobufFrame, protobufListParts } from './protobuf.ts';

const resource = table.find('', 'v1', 'configmaps');
if (!resource) throw new Error('configmaps are not served');
const protobuf = { ...plainJson, mediaType: 'application/vnd.kubernetes.protobuf' } as const;

function configMap(name: string, text = name.repeat(200)): Entry {
  const metadata = { name, uid: 'u', resourceVersion: '', creationTimestamp: '2026-01-01T00:00:00Z' };
  const object = { kind: 'ConfigMap', apiVersion: 'v1', metadata, data: { ä: text } };
  const entry = Entry.forWrite(`/registry/configmaps/ns/${name}`, object);
  entry.commit(7);
  return entry;
}

function packed(entry: Entry): Entry {
  const template = Template.of(entry.json);
  const found = template && diff(template, entry.json, entry.size);
  if (!template || !found) throw new Error('the entry cannot be packed');
  entry.pack({ template, delta: found.delta });
  return entry;
}

async function collect(): Promise<void> {
  await settle();
  collectGarbage();
}

test('a watch event and later responses share one encoding, until the entry is packed', async () => {
  const entry = configMap('a');
  const frame = protobufFrame(resource, protobuf, 'ADDED', entry, false);
  const kept = entry.protobuf;
  await collect();
  expect(encodeObject(resource, entry, protobuf)).toBe(kept);
  expect(kept).toEqual(encodeProtoEnvelope(entry.object, encodeProtoMessage(resource.schema, entry.object)));
  expect(frame.readUInt32BE()).toBe(frame.length - 4);
  expect(frame.subarray(-Number(kept?.length))).toEqual(kept);
  expect(encodeObject(resource, packed(entry), protobuf)).toEqual(kept);
  expect(entry.protobuf).toBeUndefined();
});

test('a list is whole although a garbage collection frees the encodings of its packed entries', async () => {
  const [plain, small] = [configMap('a'), packed(configMap('b'))];
  const items = [plain, small, Entry.unstored('c', 7, configMap('c').object)];
  const parts = await protobufListParts({ resource, items, resourceVersion: '7' }, protobuf);
  expect(small.protobuf).toBeDefined();
  await collect();
  expect([plain.protobuf !== undefined, small.protobuf !== undefined]).toEqual([true, false]);
  const list = { metadata: { resourceVersion: '7' }, items: items.map(({ object }) => object) };
  const message = encodeProtoMessage(model.type('core/v1.ConfigMapList'), list);
  expect(Buffer.concat([...parts])).toEqual(encodeProtoEnvelope({ apiVersion: 'v1', kind: 'ConfigMapList' }, message));
});

test.each([2 ** 7, 2 ** 14, 2 ** 21])('a list is exact for items of about %i bytes', async (bytes) => {
  const overhead = encodeProtoMessage(resource.schema, configMap('a', 'x'.repeat(bytes)).object).length - bytes;
  const items = Array.from({ length: 8 }, (_, i) => configMap('a', 'x'.repeat(bytes - overhead - 2 + i)));
  const sizes = items.map(({ object }) => encodeProtoMessage(resource.schema, object).length);
  expect(sizes).toEqual(expect.arrayContaining([bytes - 1, bytes]));
  const list = { metadata: { resourceVersion: '7' }, items: items.map(({ object }) => object) };
  const message = encodeProtoMessage(model.type('core/v1.ConfigMapList'), list);
  const expected = encodeProtoEnvelope({ apiVersion: 'v1', kind: 'ConfigMapList' }, message);
  // The second list finds the encodings of the first.
  for (const _ of [1, 2]) {
    const parts = await protobufListParts({ resource, items, resourceVersion: '7' }, protobuf);
    expect(Buffer.concat([...parts]).equals(expected)).toBe(true);
  }
});

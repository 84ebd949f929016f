import { constants, inflateRawSync } from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Entry } from '../../cache/entry.ts';
import type { StoredList } from '../../interfaces/core.ts';
import { table } from '../../strategies/testing.ts';
import { jsonListSegments, protobufListSegments } from './compressed-list.ts';
import { listBody } from './encode.ts';
import type { Segment, Segments } from './gzip.ts';
import { plainJson } from './negotiate.ts';
import { protobufListParts } from './protobuf.ts';

const resource = table.find('', 'v1', 'configmaps');
let revision = 0;

function configMap(name: string): Entry {
  const metadata = { name, uid: 'u', resourceVersion: '', creationTimestamp: '2026-01-01T00:00:00Z' };
  const object = { kind: 'ConfigMap', apiVersion: 'v1', metadata, data: { ä: `${++revision}` } };
  const entry = Entry.forWrite(`/registry/configmaps/ns/${name}`, object);
  entry.commit(revision);
  return entry;
}

function listOf(items: readonly Entry[]): StoredList {
  if (!resource) throw new Error('configmaps are not served');
  return { resource, items, resourceVersion: String(revision) };
}

async function inflated(segments: Segments): Promise<string> {
  const all: Segment[] = [];
  for await (const segment of segments) all.push(segment);
  const bytes = Buffer.concat(all.map(({ deflated }) => deflated));
  return inflateRawSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }).toString('latin1');
}

test('a compressed list equals the plain one after any changes', async () => {
  let items = Array.from({ length: 500 }, (_, i) => configMap(`c-${i}`));
  const changes = fc.sample(fc.tuple(fc.nat(480), fc.nat(2), fc.nat(2)), { seed: 22, numRuns: 12 });
  for (const [at, removed, added] of [...changes, [1, 1000, 0], [0, 1, 0]] as const) {
    items = items.toSpliced(at, removed, ...Array.from({ length: added }, (_, i) => configMap(`c-${at + i}`)));
    const list = listOf(items);
    expect(await inflated(jsonListSegments(list))).toBe(Buffer.concat(listBody(list)).toString('latin1'));
    const protobuf = await inflated(await protobufListSegments(list));
    expect(protobuf).toBe(Buffer.concat([...(await protobufListParts(list, plainJson))]).toString('latin1'));
  }
});

test('deleting the first object leaves the later runs cached', async () => {
  const items = Array.from({ length: 1000 }, (_, i) => configMap(`c-${i}`));
  const before = await protobufListSegments(listOf(items));
  const after = await protobufListSegments(listOf(items.slice(1)));
  expect(after.length).toBeGreaterThan(5);
  // The list's head and tail, and the first run.
  expect(after.filter((segment) => !before.includes(segment))).toHaveLength(3);
});

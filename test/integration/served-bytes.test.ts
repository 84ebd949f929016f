/** Responses are spliced from stored bytes. Whatever an object contains, they must parse to exactly that object. */

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeProtobuf } from '../../src/control-plane/apiserver/http/encoding/protobuf.ts';
import { json, TestServer } from '../../src/control-plane/apiserver/http/server.testing.ts';
import { MemoryStore } from '../../src/control-plane/store/memory.ts';
import type { Operation, Store } from '../../src/control-plane/store/store.ts';
import { StoreView } from '../../src/control-plane/store/store-view.ts';
import type { KubeObject, ResourceType } from '../../src/kube/api/machinery/resource.ts';
import { roles } from '../../src/kube/api/rbac/v1.gen.ts';
import { ProtoReader } from '../../src/kube/schema/protobuf/protobuf-wire.ts';
import { testControlPlane } from '../support/memory-control-plane.ts';
import { caseCount, testSeed } from '../support/seed.ts';

const PROTOBUF = 'application/vnd.kubernetes.protobuf';
const JSON_TYPE = 'application/json';

const fieldName = fc.constantFrom('uid', 'metadata', 'resourceVersion', 'managedFields', 'fieldsV1', 'kind', '0', 'a');
const syntax = fc.constantFrom(
  ...'{}[]",:\\\n\0€😀',
  '$&',
  '"uid":"',
  '"metadata":{',
  '"managedFields":0',
  '"fieldsV1":0',
);
const text = fc
  .array(fc.oneof(syntax, syntax, fieldName), { minLength: 1, maxLength: 4 })
  .map((parts) => parts.join(''));
const owner = fc.record({ apiVersion: fc.constant('v1'), kind: text, name: text, uid: text });
const metadata = fc.record(
  {
    labels: fc.dictionary(fieldName, fieldName, { minKeys: 1 }),
    annotations: fc.dictionary(fieldName, text, { minKeys: 1 }),
    ownerReferences: fc.uniqueArray(owner, { minLength: 1, maxLength: 2, selector: ({ uid }) => uid }),
  },
  { requiredKeys: [] },
);
const nested = fc.object({ key: fc.oneof(fieldName, text), values: [text, fc.nat(1)], maxDepth: 1, maxKeys: 3 });
const rules = text.map((name) => [{ verbs: ['get'], apiGroups: [''], resources: [name] }]);

const widgets: ResourceType<KubeObject> = { ...roles, group: 'example.com', kind: 'Widget', resource: 'widgets' };
const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
const definition = {
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'widgets', kind: 'Widget' },
    versions: [{ name: 'v1', served: true, storage: true, schema }],
  },
};

/** Keeps only the bytes of a write, so that readers see what they would after a restart. */
class BytesOnly extends StoreView {
  override txn(operations: readonly Operation[]) {
    return this.store.txn(
      operations.map((op) => (op.type === 'put' ? { ...op, value: op.value, decoded: undefined } : op)),
    );
  }
}

/** Serializes before the commit, as the drivers on disk do. */
class Eager extends StoreView {
  override txn(operations: readonly Operation[]) {
    return this.store.txn(operations.map((op) => (op.type === 'put' ? { ...op, value: op.value } : op)));
  }
}

async function start(store: Store) {
  const plane = await testControlPlane({ store });
  const server = await TestServer.start({ core: plane.core });
  const send = (method: string, path: string, body: unknown) =>
    server.http1(method, path, { 'content-type': JSON_TYPE }, JSON.stringify(body));
  await send('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
  await expect.poll(() => plane.core.resources.find('example.com', 'v1', 'widgets')).toBeDefined();
  return { server, send, client: plane.client('test'), [Symbol.asyncDispose]: () => server.stop().then(plane.close) };
}

/** The bytes of a protobuf message's field. */
function fieldOf(message: Buffer, tag: number): Buffer {
  const reader = new ProtoReader(message);
  while (reader.next() && reader.tag !== tag) reader.skip();
  return reader.bytes();
}

/** The objects of the complete events in a watch response. */
function watchedObjects(bytes: Buffer, accept: string): unknown[] {
  if (accept === JSON_TYPE)
    return String(bytes)
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line).object);
  const end = bytes.length < 4 ? Number.POSITIVE_INFINITY : 4 + bytes.readUInt32BE();
  if (end > bytes.length) return [];
  return [
    decodeProtobuf(fieldOf(fieldOf(bytes.subarray(4, end), 2), 1)),
    ...watchedObjects(bytes.subarray(end), accept),
  ];
}

const kinds: {
  type: ResourceType<KubeObject>;
  name: fc.Arbitrary<string>;
  content: fc.Arbitrary<object>;
  accepts: string[];
}[] = [
  { type: roles, name: text, content: fc.record({ rules }), accepts: [JSON_TYPE, PROTOBUF] },
  {
    type: widgets,
    name: fc.constantFrom('uid', 'metadata'),
    content: fc.dictionary(fc.constantFrom('0', 'data', 'spec', 'status', 'uid', 'a"metadata'), nested, { maxKeys: 3 }),
    accepts: [JSON_TYPE],
  },
];

test.each<[string, Store]>([
  ['serialized lazily', new MemoryStore()],
  ['serialized on write', new Eager(new MemoryStore())],
  ['reloaded from bytes', new BytesOnly(new MemoryStore())],
])('get, list and watch serve exactly what was written: %s', { timeout: 120_000 }, async (_, store) => {
  await using api = await start(store);
  const session = api.server.session();
  for (const { type, name: names, content, accepts } of kinds) {
    const resource = api.client.resource(type);
    const collection = `/apis/${type.group}/v1/namespaces/default/${type.resource}`;
    const read = async (path: string, accept: string) => {
      const answer = await api.server.http1('GET', path, { accept });
      return accept === PROTOBUF ? decodeProtobuf(answer.body) : json(answer);
    };
    const step = fc.record({
      verb: fc.constantFrom('update', 'patch', 'patch metadata'),
      metadata,
      content,
      readNow: fc.boolean(),
    });

    const property = fc.asyncProperty(names, fc.array(step, { minLength: 2, maxLength: 5 }), async (name, steps) => {
      const path = `${collection}/${encodeURIComponent(name)}`;
      const from = await store.revision();
      const versions: KubeObject[] = [];
      for (const [i, step] of steps.entries()) {
        const last = versions.at(-1);
        const metadata = { ...step.metadata, name, labels: { ...step.metadata.labels, step: `${i}` } };
        const body = { apiVersion: `${type.group}/v1`, kind: type.kind, ...step.content, metadata };
        let object: KubeObject;
        if (!last) object = await resource.create('default', body);
        else if (step.verb === 'update')
          object = await resource.update({ ...body, metadata: { ...last.metadata, ...metadata } });
        else
          object = await resource.patch('default', name, {
            type: 'merge',
            body: step.verb === 'patch' ? body : { metadata },
          });
        expect(object.metadata).toMatchObject(metadata);
        versions.push(object);
        if (!step.readNow) continue;
        const item = type === widgets ? object : { ...object, apiVersion: undefined, kind: undefined };
        for (const accept of accepts) {
          expect(await read(path, accept)).toEqual(object);
          expect(await read(collection, accept)).toHaveProperty('items', [item]);
        }
        expect(await read(path, `${JSON_TYPE};as=PartialObjectMetadata;g=meta.k8s.io;v=v1`)).toHaveProperty(
          'metadata',
          object.metadata,
        );
      }

      const stale = await read(path, JSON_TYPE);
      const last = await resource.patch('default', name, {
        type: 'merge',
        body: { metadata: { labels: { step: 'last' } } },
      });
      expect((await api.send('PUT', path, stale)).status).toBe(409);
      await resource.delete('default', name);
      versions.push(last, { ...last, metadata: { ...last.metadata, resourceVersion: String(await store.revision()) } });

      for (const accept of accepts) {
        let bytes = Buffer.alloc(0);
        for await (const chunk of session.request({
          ':path': `${collection}?watch=1&resourceVersion=${from}`,
          accept,
        })) {
          bytes = Buffer.concat([bytes, chunk]);
          if (watchedObjects(bytes, accept).length >= versions.length) break;
        }
        expect(watchedObjects(bytes, accept)).toEqual(versions);
      }
    });
    await fc.assert(
      property.afterEach(() => resource.deleteCollection('default')),
      { seed: testSeed(20260101), numRuns: caseCount(8, 25) },
    );
  }
});

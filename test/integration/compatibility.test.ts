// Digests of output that the reference tests have compared with Kubernetes', so that a clone without the reference data
// notices a change. After an intended change, run the reference tests, and then this file with --update.

import { createHash } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { bootstrapObjects } from '../../src/control-plane/apiserver/bootstrap/objects.ts';
import { yamlText } from '../../src/control-plane/apiserver/http/encoding/yaml-text.ts';
import { builtInResources } from '../../src/control-plane/apiserver/http/fake-core.testing.ts';
import { json, TestServer } from '../../src/control-plane/apiserver/http/server.testing.ts';
import { OpenApiDocuments } from '../../src/control-plane/apiserver/openapi/documents.ts';
import { buildResourceTable } from '../../src/control-plane/apiserver/resources/resource-table.ts';
import { createAsync, table } from '../../src/control-plane/apiserver/strategies/strategies.testing.ts';
import { apiVersionOf } from '../../src/kube/api/machinery/resource.ts';
import { model, modelOf } from '../../src/kube/api/model.ts';
import { featuresOf } from '../../src/kube/component-base/features.ts';
import { decodeKind } from '../../src/kube/schema/decode/decode.ts';
import { generateObject } from '../../src/kube/schema/fixtures/generate.testing.ts';
import { encodeProto } from '../../src/kube/schema/fixtures/protobuf.testing.ts';
import { seededRandom } from '../../src/lib/seeded-random.ts';

const withoutDescriptions = (key: string, value: unknown) =>
  key === 'description' && typeof value === 'string' ? undefined : value;
const digest = (value: unknown) =>
  createHash('sha256').update(JSON.stringify(value, withoutDescriptions)).digest('hex').slice(0, 12);

function expectDigests(name: string, entries: (readonly [string, unknown])[]) {
  const lines = entries.map(([key, value]) => `${key} ${digest(value)}\n`).sort();
  return expect(lines.join('')).toMatchFileSnapshot(`compatibility/${name}.txt`);
}

/** For each kind: an object with every field, one with only the required ones, and seeded ones in between. */
const samples = [...table.all()].flatMap((resource) => {
  const { kind } = resource.data;
  const schema = model.kind(resource.group, resource.version, kind);
  if (!schema) return [];
  const gvk = { apiVersion: apiVersionOf(resource), kind };
  // JSON schemas contain themselves.
  const depth = kind === 'CustomResourceDefinition' ? 5 : 12;
  const random = seededRandom(1);
  const objects = [
    generateObject(schema, { below: (bound) => Number(bound === 3) }, { percent: 100, depth }),
    generateObject(schema, { below: () => 0 }, { percent: 0 }),
    ...[30, 50, 70].map((percent) =>
      generateObject(schema, { below: (bound) => Math.floor(random() * bound) }, { percent }),
    ),
  ].map((object) => ({ ...object, ...gvk, metadata: { name: 'a' } }));
  return [{ name: `${gvk.apiVersion}/${kind}`, resource, schema, gvk, objects }];
});

test('OpenAPI definitions and paths', async () => {
  const { definitions, paths } = JSON.parse((await new OpenApiDocuments(builtInResources()).v2()).bytes.toString());
  const byGroup = Map.groupBy(Object.entries(paths), ([path]) => path.split('/').slice(0, 3).join('/'));
  await expectDigests('openapi', [...Object.entries(definitions), ...byGroup]);
});

test('discovery', async () => {
  const server = await TestServer.start();
  onTestFinished(() => server.stop());
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  const answers = await Promise.all(['/api', '/apis'].map((path) => server.http2('GET', path, { accept })));
  const groups = answers.flatMap((answer) => [json(answer).items].flat());
  await expectDigests(
    'discovery',
    groups.map((group) => [JSON.stringify(Object(group).metadata.name ?? ''), group]),
  );
});

test('default roles and other bootstrap objects', async () => {
  const entries = Object.values(bootstrapObjects()).flatMap(({ type, objects }) =>
    objects.map(
      (object) => [`${type.resource}/${object.metadata?.namespace ?? ''}/${object.metadata?.name}`, object] as const,
    ),
  );
  await expectDigests('bootstrap', entries);
});

test('JSON, YAML and protobuf of every kind', async () => {
  const entries = samples.map(({ name, schema, gvk, objects }) => {
    const decoded = objects.map((object) => decodeKind(schema, gvk, object, { defaults: false }).object);
    return [
      name,
      decoded.map((object) => [object, yamlText(object), encodeProto(schema, gvk, object).toString('hex')]),
    ] as const;
  });
  await expectDigests('encodings', entries);
});

test('every list has its metadata and items under the protobuf tags 1 and 2', () => {
  const tags = samples.flatMap(({ name, resource: { group, version }, gvk }) => {
    const fields = model.kind(group, version, `${gvk.kind}List`)?.proto;
    return fields ? `${name} ${fields.map(({ field, tag }) => `${field.name}=${tag}`)}` : [];
  });
  expect(tags).toContain('v1/Pod metadata=1,items=2');
  expect(tags.filter((line) => !line.endsWith(' metadata=1,items=2'))).toEqual([]);
});

test('defaults and validation errors of every kind', async () => {
  const entries: [string, unknown][] = [];
  for (const { name, resource, objects } of samples) {
    const results = await Promise.all(objects.map((object) => createAsync(resource, object)));
    entries.push([`${name} defaults`, results.map(({ object }) => object)]);
    entries.push([`${name} errors`, results.map(({ found }) => found.map(({ field, body }) => `${field}: ${body}`))]);
  }
  await expectDigests('validation', entries);
});

// Compared with kube-apiserver 1.34.3 by `npm run differential -- --surface`.
test('OpenAPI and default roles of 1.34', async () => {
  const features = featuresOf(new Set(), 34);
  const resources = buildResourceTable(modelOf(34), {}, features);
  const { definitions, paths } = JSON.parse((await new OpenApiDocuments(resources).v2()).bytes.toString());
  const byGroup = Map.groupBy(Object.entries(definitions), ([name]) => name.replace(/\.\w+$/, ''));
  const objects = Object.values(bootstrapObjects(features)).map(
    ({ type, objects }) => [type.resource, objects] as const,
  );
  await expectDigests('1.34', [...byGroup, ['paths', paths], ...objects]);
});

import { expect, test } from 'vitest';
import { openApiDifferences } from './openapi-differences.ts';

const text = { type: 'string' };

test('lists fields, attributes, operations and parameters, but not descriptions or the parts of a missing type', () => {
  const own = {
    definitions: { A: { description: 'x', properties: { kept: text, old: text } } },
    paths: { '/a': { get: { parameters: [{ name: 'limit' }] } } },
  };
  const upstream = {
    definitions: { A: { required: ['kept'], properties: { kept: text, new: text } }, B: { properties: { b: text } } },
    parameters: { shard: { name: 'shard' } },
    paths: { '/a': { get: { parameters: [{ name: 'limit' }, { $ref: '#/parameters/shard' }] }, put: {} } },
  };
  expect(openApiDifferences(own, upstream)).toEqual([
    'A kept: required is false in Skiff, true in Kubernetes',
    'A new: only in Kubernetes',
    'A old: only in Skiff',
    'B: only in Kubernetes',
    'GET:/a shard: only in Kubernetes',
    'PUT:/a: only in Kubernetes',
  ]);
});

test('enums count only if the upstream document has any', () => {
  const withMode = (mode: typeof text) => ({ definitions: { A: { properties: { mode } } } });
  const [a, b] = [
    { ...text, enum: ['a'] },
    { ...text, enum: ['b'] },
  ];
  expect(openApiDifferences(withMode(a), withMode(text))).toEqual([]);
  expect(openApiDifferences(withMode(a), withMode(b))).toEqual(['A mode: enum is ["a"] in Skiff, ["b"] in Kubernetes']);
});

test('media types count, except those of CBOR', () => {
  const producing = (...produces: string[]) => ({ definitions: {}, paths: { '/a': { get: { produces } } } });
  expect(openApiDifferences(producing(), producing('application/cbor', 'application/cbor-seq'))).toEqual([]);
  expect(openApiDifferences(producing(), producing('application/yaml'))).toHaveLength(1);
});

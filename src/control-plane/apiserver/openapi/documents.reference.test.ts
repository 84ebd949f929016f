import { expect, test } from 'vitest';
import { valueAt, withValue } from '../../../../test/differential/json-paths.ts';
import { readReference } from '../../../../test/support/reference-data.ts';
import { builtInResources } from '../http/fake-core.testing.ts';
import { OpenApiDocuments } from './documents.ts';

type Json = { [key: string]: unknown };
interface OpenApi {
  readonly paths: Record<string, Json>;
  readonly definitions: Record<string, Json>;
}

/** A schema without descriptions and group-version-kind lists, which include versions that Skiff lacks. */
function meaning(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(meaning);
  if (typeof value !== 'object' || value === null) return value;
  const kept = Object.entries(value).filter(
    ([key, v]) => !(key === 'description' && typeof v === 'string') && key !== 'x-kubernetes-group-version-kind',
  );
  return Object.fromEntries(kept.map(([key, v]) => [key, meaning(v)]));
}

const API_SERVICE_SPEC = 'io.k8s.kube-aggregator.pkg.apis.apiregistration.v1.APIServiceSpec';

test('definitions and paths match v1.36', async () => {
  const expected: OpenApi = readReference('facts/openapi-v2.json');
  const made: OpenApi = JSON.parse((await new OpenApiDocuments(builtInResources()).v2()).bytes.toString());
  // Kubernetes marks this byte string as an atomic list.
  const mark = [API_SERVICE_SPEC, 'properties', 'caBundle', 'x-kubernetes-list-type'];
  const definitions = withValue(expected.definitions, mark, undefined);
  for (const name of Object.keys(expected.definitions)) {
    expect(meaning(made.definitions[name]), name).toEqual(meaning(valueAt(definitions, [name])));
  }
  for (const [path, item] of Object.entries(expected.paths)) {
    for (const method of ['get', 'post', 'put', 'patch', 'delete', 'options', 'head']) {
      const want = item[method] as Json | undefined;
      const got = made.paths[path]?.[method] as Json | undefined;
      expect(got !== undefined, `${method} ${path}`).toBe(want !== undefined);
      for (const key of ['operationId', 'x-kubernetes-action', 'x-kubernetes-group-version-kind', 'responses']) {
        expect(meaning(got?.[key]), `${method} ${path} ${key}`).toEqual(meaning(want?.[key]));
      }
    }
  }
});

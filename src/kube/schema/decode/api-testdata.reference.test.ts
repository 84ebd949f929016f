import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { referencePath } from '../../../../test/support/reference-data.ts';
import { parseApiVersion } from '../../api/machinery/resource.ts';
import { model } from '../../api/model.ts';
import { decodeProto, encodeProto } from '../fixtures/protobuf.testing.ts';
import { isJsonObject, type JsonObject } from '../json/json.ts';
import { openProto } from '../protobuf/protobuf.ts';
import { decodeKind } from './decode.ts';

const directory = referencePath('api-testdata');
const names = readdirSync(directory)
  .filter((f) => f.endsWith('.json'))
  .map((f) => f.slice(0, -'.json'.length));

const read = (name: string) => readFileSync(`${directory}/${name}`);

/** A WatchEvent has no apiVersion or kind in JSON. */
function schemaOf(value: JsonObject, name: string) {
  if (name.endsWith('.WatchEvent')) return { schema: model.type('meta/v1.WatchEvent'), gvk: undefined };
  const gvk = { apiVersion: String(value.apiVersion), kind: String(value.kind) };
  const gv = parseApiVersion(gvk.apiVersion);
  const schema = gv && model.kind(gv.group, gv.version, gvk.kind);
  if (!schema) throw new Error(`no schema for ${name}`);
  return { schema, gvk };
}

describe('objects of every kind, from Kubernetes', () => {
  it('are found in the test data', () => expect(names.length).toBeGreaterThan(85));

  it.each(names)('%s', (name) => {
    const json: unknown = JSON.parse(read(`${name}.json`).toString());
    if (!isJsonObject(json)) throw new Error('not an object');
    const { schema, gvk } = schemaOf(json, name);
    if (!gvk) return;

    const fromJson = decodeKind(schema, gvk, json, { defaults: false });
    // This one went through a later version, which gave it a status.
    const later = name === 'storage.k8s.io.v1.CSINode.after_roundtrip';
    expect(fromJson.unknown).toEqual(later ? ['status'] : []);
    expect(JSON.stringify(fromJson.object)).toBe(JSON.stringify(later ? { ...json, status: undefined } : json));

    const yaml: unknown = parse(read(`${name}.yaml`).toString());
    expect(decodeKind(schema, gvk, yaml, { defaults: false }).object).toEqual(fromJson.object);

    const bytes = read(`${name}.pb`);
    expect(openProto(bytes)).toMatchObject(gvk);
    const fromProto = decodeProto(schema, bytes);
    expect(decodeKind(schema, gvk, fromProto.object, { defaults: false }).object).toEqual(fromJson.object);
    if (!later) expect(encodeProto(schema, gvk, fromJson.object).equals(bytes)).toBe(true);
  });
});

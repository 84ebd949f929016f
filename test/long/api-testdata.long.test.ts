import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseApiVersion } from '../../src/kube/api/machinery/resource.ts';
import { modelOf } from '../../src/kube/api/model.ts';
import { decodeKind } from '../../src/kube/schema/decode/decode.ts';
import { decodeProto, encodeProto } from '../../src/kube/schema/fixtures/protobuf.testing.ts';
import { toolPath } from '../support/hosts/requirements.ts';

const root = toolPath('api-testdata');
const isInstalled = existsSync(root);

describe.skipIf(!isInstalled).each([37, 38] as const)('the filled objects of k8s.io/api 0.%i', (minor) => {
  const directory = `${root}/1.${minor}`;
  const names = (isInstalled ? readdirSync(directory) : []).flatMap(
    (file) => /^(.*\.v\d\.(?!WatchEvent)\w+)\.json$/.exec(file)?.[1] ?? [],
  );

  it('are found', () => expect(names.length).toBeGreaterThan(85));

  it.each(names)('%s has the same bytes in JSON and protobuf', (name) => {
    const json = JSON.parse(readFileSync(`${directory}/${name}.json`, 'utf8'));
    const bytes = readFileSync(`${directory}/${name}.pb`);
    const gvk = { apiVersion: String(json.apiVersion), kind: String(json.kind) };
    const { group = '', version = '' } = parseApiVersion(gvk.apiVersion) ?? {};
    const schema = modelOf(minor).kind(group, version, gvk.kind);
    if (!schema) throw new Error(`no schema for ${name}`);
    const { object, unknown } = decodeKind(schema, gvk, json, { defaults: false });
    expect(unknown).toEqual([]);
    expect(JSON.stringify(object, null, 1)).toBe(JSON.stringify(json, null, 1));
    expect(decodeKind(schema, gvk, decodeProto(schema, bytes).object, { defaults: false }).object).toEqual(object);
    expect(encodeProto(schema, gvk, object).equals(bytes)).toBe(true);
  });
});

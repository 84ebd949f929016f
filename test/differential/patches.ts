/** Patches of each format that turn one object into another. */

import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import { isJsonObject, type JsonObject } from '../../src/kube/schema/json/json.ts';
import type { Field, Schema } from '../../src/kube/schema/model.ts';
import type { Chance } from '../fuzz/chance.ts';
import { childKeys, valueAt } from './json-paths.ts';

const changedKeys = (before: unknown, after: unknown) =>
  [...new Set([...childKeys(before), ...childKeys(after)])].filter(
    (key) => !deepEqual(valueAt(before, [key]), valueAt(after, [key])),
  );

export function mergePatch(before: unknown, after: unknown): unknown {
  if (!isJsonObject(before) || !isJsonObject(after)) return after ?? null;
  return Object.fromEntries(changedKeys(before, after).map((key) => [key, mergePatch(before[key], after[key])]));
}

export function jsonPatch(chance: Chance, before: unknown, after: unknown, path = ''): JsonObject[] {
  const sameLength = Array.isArray(before) && Array.isArray(after) && before.length === after.length;
  if (sameLength || (isJsonObject(before) && isJsonObject(after))) {
    const operations = changedKeys(before, after).flatMap((key) => {
      const token = String(key).replaceAll('~', '~0').replaceAll('/', '~1');
      return jsonPatch(chance, valueAt(before, [key]), valueAt(after, [key]), `${path}/${token}`);
    });
    // kube-apiserver 1.34 panics on a test without a value, so it would not show what the other operations do.
    const bareTest = operations.find(({ op, value }) => op === 'test' && value === undefined);
    return bareTest ? [bareTest] : operations;
  }
  if (chance.oneIn(15)) {
    const op = chance.pick(['add', 'remove', 'replace', 'test', 'copy', 'move']);
    const from = chance.pick(['/metadata/name', '/metadata/labels', '/missing', path]);
    return [{ op, from, path: path + chance.pick(['', '', '/-', '/0', '/-1', '/a/b']), value: after }];
  }
  if (after === undefined) return [{ op: 'remove', path }];
  if (before === undefined) return [{ op: 'add', path, value: after }];
  return [...(chance.oneIn(4) ? [{ op: 'test', path, value: before }] : []), { op: 'replace', path, value: after }];
}

/** Without `chance`, the patch has no directives or nulls, so it is also a partial configuration for apply. */
export function strategicPatch(schema: Schema | undefined, before: unknown, after: unknown, chance?: Chance): unknown {
  if (!isJsonObject(before) || !isJsonObject(after)) return after ?? (chance && null);
  if (chance?.oneIn(40)) return { ...after, $patch: chance.pick(['replace', 'replace', 'delete', 'merge']) };
  const patch: JsonObject = chance?.oneIn(20) ? { $retainKeys: Object.keys(after) } : {};
  for (const key of changedKeys(before, after)) {
    const field = schema?.node === 'object' ? schema.fields.get(String(key)) : undefined;
    const [old, current] = [before[key], after[key]];
    if (field?.patch?.startsWith('merge') && Array.isArray(old) && Array.isArray(current)) {
      Object.assign(patch, listPatch(field, old, current, chance));
    } else patch[key] = strategicPatch(field?.schema, old, current, chance);
  }
  return patch;
}

function listPatch(
  { name, mergeKey, schema }: Field,
  before: unknown[],
  after: unknown[],
  chance?: Chance,
): JsonObject {
  const identity = (item: unknown) => (mergeKey ? { [mergeKey]: valueAt(item, [mergeKey]) } : item);
  const find = (list: unknown[], item: unknown) => list.find((other) => deepEqual(identity(other), identity(item)));
  const items = after.flatMap((item) => {
    const old = find(before, item);
    if (deepEqual(old, item)) return [];
    const patch = strategicPatch(schema.node === 'list' ? schema.items : undefined, old, item, chance);
    return [mergeKey && isJsonObject(patch) ? { [mergeKey]: valueAt(item, [mergeKey]), ...patch } : patch];
  });
  if (!chance) return { [name]: items };
  if (mergeKey && chance.oneIn(15)) return { [name]: [...after, { $patch: 'replace' }] };
  const removed = before.filter((item) => find(after, item) === undefined);
  const deletions = mergeKey
    ? removed.map((item) => ({ [mergeKey]: valueAt(item, [mergeKey]), $patch: 'delete' }))
    : [];
  return {
    [name]: [...items, ...deletions],
    ...(!mergeKey && removed.length > 0 && { [`$deleteFromPrimitiveList/${name}`]: removed }),
    ...(chance.oneIn(2) && { [`$setElementOrder/${name}`]: after.map(identity) }),
  };
}

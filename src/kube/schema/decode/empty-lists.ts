import { isJsonObject } from '../json/json.ts';
import type { Schema } from '../model.ts';

/**
 * A list without omitempty is stored as null when it is empty. Where an update repeats it as [], this sets it to null
 * in place, so that it counts as unchanged for immutable fields and the generation.
 */
export function keepNullLists(schema: Schema, value: unknown, stored: unknown, keys?: readonly string[]): void {
  if (value === stored) return;
  if (schema.node === 'list' && Array.isArray(value) && Array.isArray(stored)) {
    const storedItem = itemFinder(stored, keys);
    for (let i = 0; i < value.length; i++) keepNullLists(schema.items, value[i], storedItem(value[i], i));
  }
  if (schema.node !== 'object' || !isJsonObject(value) || !isJsonObject(stored)) return;
  for (const name in value) {
    const given = value[name];
    const field = typeof given === 'object' && name !== 'metadata' ? schema.fields.get(name) : undefined;
    if (!field) continue;
    const isRepeated = stored[name] === null && Array.isArray(given) && given.length === 0;
    if (isRepeated && field.schema.node === 'list') value[name] = null;
    else keepNullLists(field.schema, given, stored[name], field.keys);
  }
}

/** An item of a list with keys is the same item at any position. Most updates move none, so the index is lazy. */
function itemFinder(stored: readonly unknown[], keys: readonly string[] = []) {
  const part = (item: unknown, key: string) => (isJsonObject(item) ? item[key] : undefined);
  const identity = (item: unknown) => JSON.stringify(keys.map((key) => part(item, key)));
  let index: ReadonlyMap<string, unknown> | undefined;
  return (item: unknown, position: number): unknown => {
    if (keys.every((key) => part(item, key) === part(stored[position], key))) return stored[position];
    index ??= new Map(stored.map((one) => [identity(one), one]));
    return index.get(identity(item));
  };
}

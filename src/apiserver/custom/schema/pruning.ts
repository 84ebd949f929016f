/**
 * Drops what a schema does not name. Values are not changed: what is returned shares all that could stay.
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#field-pruning
 */

import { memberOf, type Structural } from '../../../api/crd/structural.ts';
import { isJsonObject, type JsonObject, setOwn } from '../../../schema/json.ts';
import { MAX_REPORTED } from '../../../schema/message-limits.ts';

const metaFields: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'metadata']);

/**
 * Prunes an object of the kind: its apiVersion, kind and metadata stay whatever the schema says. Paths of the fields that
 * go ("spec.rules[0].x") are added to `unknown`, in no particular order.
 */
export function pruneObject(object: JsonObject, root: Structural | undefined, unknown?: string[]): JsonObject {
  return pruneFields(object, root, { path: '', isResource: true, preserve: root?.preserveUnknown === true }, unknown);
}

/** Prunes a part of an object. */
export const pruneValue = (value: unknown, node: Structural): unknown => prune(value, node, '', false, undefined);

/** x-kubernetes-preserve-unknown-fields passes from a list to its items, but not from an object to its fields. */
function prune(
  value: unknown,
  node: Structural | undefined,
  path: string,
  inherited: boolean,
  unknown: string[] | undefined,
): unknown {
  const preserve = inherited || node?.preserveUnknown === true;
  if (Array.isArray(value))
    return mapList(value, (item, i) => prune(item, node?.items, `${path}[${i}]`, preserve, unknown));
  if (!isJsonObject(value)) return value;
  return pruneFields(value, node, { path, isResource: node?.embedded === true, preserve }, unknown);
}

interface Position {
  readonly path: string;
  /** The object has apiVersion, kind and metadata of its own. */
  readonly isResource: boolean;
  /** Fields without a schema stay. */
  readonly preserve: boolean;
}

function pruneFields(
  object: JsonObject,
  node: Structural | undefined,
  { path, isResource, preserve }: Position,
  unknown: string[] | undefined,
): JsonObject {
  return mapMembers(object, (value, name) => {
    if (isResource && metaFields.has(name)) return value;
    const schema = node && memberOf(node, name);
    if (schema || node?.allowsAdditional) {
      return typeof value === 'object' ? prune(value, schema, join(path, name), false, unknown) : value;
    }
    if (preserve) return value;
    if (unknown && unknown.length < MAX_REPORTED) unknown.push(join(path, name));
    return undefined;
  });
}

const join = (path: string, name: string): string => (path === '' ? name : `${path}.${name}`);

/** The list with each item replaced; the same list where all stay as they are. */
export function mapList(list: readonly unknown[], each: (item: unknown, index: number) => unknown): unknown[] {
  let out: unknown[] | undefined;
  for (let i = 0; i < list.length; i++) {
    const item = each(list[i], i);
    if (item !== list[i]) {
      out ??= [...list];
      out[i] = item;
    }
  }
  return out ?? (list as unknown[]); // Nobody who gets it may change it.
}

/** The object with each member replaced, or dropped where it becomes undefined; the same where all stay as they are. */
export function mapMembers(object: JsonObject, each: (value: unknown, name: string) => unknown): JsonObject {
  const names = Object.keys(object);
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    const after = each(object[name], name);
    if (after !== object[name]) return changedMembers(object, names, i, after, each);
  }
  return object;
}

/** The same from a member on that is the first to change: what is left has no holes. */
function changedMembers(
  object: JsonObject,
  names: readonly string[],
  from: number,
  first: unknown,
  each: (value: unknown, name: string) => unknown,
): JsonObject {
  const out: JsonObject = {};
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    const value = i < from ? object[name] : i === from ? first : each(object[name], name);
    if (value !== undefined) setOwn(out, name, value);
  }
  return out;
}

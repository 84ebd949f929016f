// The field types of Traefik's objects, whose CRDs have no schema.
import * as v from 'valibot';
import { isJsonObject } from '../../../../kube/schema/json/json.ts';
import { anyMapping, converted, InvalidField, mapOf, type Schema, validate } from '../../../../lib/validate.ts';

const MAX_ITEMS = 1000;

/** Skiff cannot do what the object asks for, so the routes that use it fail closed. */
export class Refusal extends Error {}

/** An earlier release refused the Ingress. The message is complete. */
export class HeldBack extends Error {}

export function refuse(path: string, why: string): never {
  throw new Refusal(`spec.${path} ${why}`);
}

/** A field that is null counts as absent. */
export const setFields = converted(anyMapping, (value) =>
  Object.fromEntries(Object.entries(value).filter(([, field]) => field !== null)),
);

const anyObject: Schema<unknown> = setFields;
const smallObject: Schema<unknown> = v.pipe(setFields, v.maxEntries(MAX_ITEMS, `has more than ${MAX_ITEMS} fields`));

export const object = <const Entries extends v.ObjectEntries>(entries: Entries) => v.pipe(anyObject, v.object(entries));

export function list<T>(item: Schema<T>): Schema<T[]> {
  const isShort = (value: unknown) => Array.isArray(value) && value.length <= MAX_ITEMS;
  return v.optional(v.pipe(v.custom(isShort, `must be a list of up to ${MAX_ITEMS} items`), v.array(item)), []);
}

export const map = <T>(item: Schema<T>) => v.optional(v.pipe(smallObject, mapOf(item)));

const anyText = converted(v.union([v.string(), v.number()], 'must be text'), String);
export const text = v.optional(converted(anyText, (value) => value || undefined));
export const required = v.pipe(anyText, v.nonEmpty('is missing'));
export const texts = list(anyText);
export const flag = v.optional(v.boolean(), false);
export const count = v.optional(
  v.message(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), 'must be a whole number'),
);
/** A field that makes no difference to clients or backends. */
export const skipped = v.optional(v.unknown());

/** Reads a Middleware's options. The fields that `entries` lacks are reported as unsupported. */
export type Read = <const Entries extends v.ObjectEntries>(
  entries: Entries,
) => v.InferOutput<v.ObjectSchema<Entries, undefined>>;

/** Throws Refusal. Adds to `unknown` the paths of the fields that the schema lacks, other than empty ones. */
export function readSpec<T>(schema: Schema<T>, value: unknown, path: string, unknown: string[] = []): T {
  try {
    const spec = validate(schema, value, path);
    for (const field of dropped(value, spec, path)) unknown.push(field);
    return spec;
  } catch (error) {
    throw error instanceof InvalidField ? new Refusal(error.message) : error;
  }
}

function dropped(given: unknown, read: unknown, path: string): string[] {
  if (given === read || read instanceof Map) return [];
  if (Array.isArray(given) && Array.isArray(read)) return given.flatMap((item, i) => dropped(item, read[i], path));
  if (!isJsonObject(given) || !isJsonObject(read)) return [];
  return Object.entries(given).flatMap(([key, value]) => {
    if (Object.hasOwn(read, key)) return dropped(value, read[key], `${path}.${key}`);
    return value ? `${path}.${key}` : [];
  });
}

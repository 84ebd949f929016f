import { crc32 } from 'node:zlib';
import type { KubeObject, Mutable } from '../../api/resource.ts';
import { deepFreeze } from '../../schema/freeze.ts';
import { givenEmptyCopier } from '../../schema/given-empty.ts';
import { isJsonObject, type JsonObject, setOwn } from '../../schema/json.ts';
import type { ObjectSchema, Schema } from '../../schema/model.ts';

/** Shorter bodies are decoded sooner than looked up, longer ones are not kept. */
const MIN_BODY_BYTES = 128;
const MAX_BODY_BYTES = 32 * 1024;
/** Bodies of a kind that are kept, those used last, and of which it is known that they came once. */
const MAX_CACHED = 64;
const MAX_CACHED_BYTES = 512 * 1024;
const MAX_SEEN = 256;

/** Fields that admission and strategies may replace but change nothing within: shared by all objects of one body. */
const shared: Readonly<Record<string, ReadonlySet<string>>> = {
  'core/v1.Container': new Set(['args', 'command', 'env', 'livenessProbe', 'ports', 'readinessProbe', 'startupProbe']),
};

/** What came of a body: the object in canonical form, and what strict decoding has against it. */
export interface DecodedBody {
  readonly object: Mutable<KubeObject>;
  readonly problems: readonly string[];
}

/** A body that came before. */
export interface RepeatedBody {
  readonly problems: readonly string[];
  /** What it is decoded to, for those who only look. */
  readonly object: KubeObject;
  readonly copy: () => Mutable<KubeObject>;
}

/**
 * Controllers make pods from a template, with generateName and thus of the same bytes each time. A body that came
 * before is decoded once; each time it gives a private copy, which shares with the others what nobody changes. That
 * saves the decoding, and memory for as long as the objects live.
 */
export class RepeatedBodies {
  readonly #schema: ObjectSchema;
  readonly #kept = new Map<number, RepeatedBody & { readonly bytes: Buffer }>();
  /** Of frozen objects, which callers in this process give again and again; undefined of those that came once. */
  readonly #objects = new WeakMap<object, RepeatedBody | undefined>();
  #keptBytes = 0;
  readonly #noted = new Set<number>();

  constructor(schema: ObjectSchema) {
    this.#schema = schema;
  }

  /** The same for a body that is an object: only what is frozen is known to be the same again. */
  findObject(object: object): RepeatedBody | undefined {
    return this.#objects.get(object);
  }

  decodeObject(object: object, decode: () => DecodedBody): DecodedBody {
    const decoded = decode();
    if (!Object.isFrozen(object)) return decoded;
    if (!this.#objects.has(object)) {
      this.#objects.set(object, undefined);
      return decoded;
    }
    const body = this.#repeated(decoded);
    this.#objects.set(object, body);
    return { object: body.copy(), problems: body.problems };
  }

  /** Undefined where the bytes were not seen lately. */
  find(bytes: Buffer): RepeatedBody | undefined {
    if (bytes.length < MIN_BODY_BYTES || bytes.length > MAX_BODY_BYTES) return undefined;
    const sum = crc32(bytes);
    const kept = this.#kept.get(sum);
    if (!kept?.bytes.equals(bytes)) return undefined;
    // To the end: what is at the beginning was not used for longest.
    this.#kept.delete(sum);
    this.#kept.set(sum, kept);
    return kept;
  }

  /** What bytes that were not found are decoded to, by `decode`; they are kept when they come a second time. */
  decode(bytes: Buffer, decode: () => DecodedBody): DecodedBody {
    if (bytes.length < MIN_BODY_BYTES || bytes.length > MAX_BODY_BYTES) return decode();
    const sum = crc32(bytes);
    const decoded = decode();
    if (!this.#noted.delete(sum)) {
      this.#noted.add(sum);
      const [oldest] = this.#noted;
      if (oldest !== undefined && this.#noted.size > MAX_SEEN) this.#noted.delete(oldest);
      return decoded;
    }
    const body = this.#repeated(decoded);
    this.#keep(sum, { ...body, bytes: Buffer.from(bytes) });
    return { object: body.copy(), problems: body.problems };
  }

  #repeated({ object, problems }: DecodedBody): RepeatedBody {
    const copier = copierOf(this.#schema, object);
    // An object's copy is one of the same type.
    const copy = copier ? () => copier(object) as Mutable<KubeObject> : () => object;
    return { problems, object, copy };
  }

  #keep(sum: number, body: RepeatedBody & { readonly bytes: Buffer }): void {
    this.#forget(sum);
    this.#kept.set(sum, body);
    this.#keptBytes += body.bytes.length;
    for (const oldest of this.#kept.keys()) {
      if (this.#kept.size <= MAX_CACHED && this.#keptBytes <= MAX_CACHED_BYTES) break;
      this.#forget(oldest);
    }
  }

  #forget(sum: number): void {
    this.#keptBytes -= this.#kept.get(sum)?.bytes.length ?? 0;
    this.#kept.delete(sum);
  }
}

type Copier = (value: unknown) => unknown;

/** How to copy a value of this form; undefined where there is nothing to copy. Freezes what is shared. */
function copierOf(schema: Schema | undefined, value: unknown): Copier | undefined {
  if (Array.isArray(value)) return listCopier(schema?.node === 'list' ? schema.items : undefined, value);
  if (!isJsonObject(value)) return undefined;
  const kept = schema?.node === 'object' ? shared[schema.name] : undefined;
  const parts: [key: string, copy: Copier][] = [];
  for (const [key, part] of Object.entries(value)) {
    const copy = kept?.has(key) ? void deepFreeze(part) : copierOf(partSchema(schema, key), part);
    if (copy) parts.push([key, copy]);
  }
  const noteEmpty = givenEmptyCopier(value);
  return (source) => {
    const from = source as JsonObject; // the value that was looked at above, and below
    const to = { ...from };
    for (const [key, copy] of parts) setOwn(to, key, copy(from[key]));
    noteEmpty?.(to);
    return to;
  };
}

function listCopier(schema: Schema | undefined, value: readonly unknown[]): Copier {
  const items = value.map((item) => copierOf(schema, item));
  return (source) => (source as readonly unknown[]).map((item, i) => items[i]?.(item) ?? item);
}

function partSchema(schema: Schema | undefined, key: string): Schema | undefined {
  if (schema?.node === 'object') return schema.fields.get(key)?.schema;
  return schema?.node === 'map' ? schema.values : undefined;
}

/**
 * FieldsV1 values kept as JSON text. managedFields are a third of a typical object and are rarely read, so the value is
 * a frozen object whose properties parse the text on first access. Encoders copy the text.
 */

import { jsonParse } from '../../../lib/json-parse.ts';
import { ownText } from '../../../lib/own-text.ts';
import { deepFreeze } from './freeze.ts';
import { isJsonObject, type JsonObject } from './json.ts';

const SOURCE = Symbol('FieldsV1 source');

/** The text before and after the part in which similar values differ, such as a pod's IP address. */
interface Frame {
  readonly head: string;
  readonly tail: string;
}

/** A frame must cover this share of a text, and this many characters. */
const MIN_FRAMED_SHARE = 3 / 4;
const MIN_FRAMED_LENGTH = 256;

function commonFrame(a: string, b: string): Frame {
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  while (head < shorter && a.charCodeAt(head) === b.charCodeAt(head)) head++;
  let tail = 0;
  while (head + tail < shorter && a.charCodeAt(a.length - 1 - tail) === b.charCodeAt(b.length - 1 - tail)) tail++;
  // Cut at quotes, so that the frame fits any other address or UID too.
  const end = a.indexOf('"', a.length - tail);
  return { head: a.slice(0, a.lastIndexOf('"', head - 1) + 1), tail: end < 0 ? '' : a.slice(end) };
}

function hasFrame(text: string, { head, tail }: Frame): boolean {
  const framed = head.length + tail.length;
  if (framed > text.length || framed < text.length * MIN_FRAMED_SHARE) return false;
  // Comparing slices is several times faster than startsWith.
  return text.slice(0, head.length) === head && text.slice(text.length - tail.length) === tail;
}

export class FieldsSource {
  /** The text is exactly what FieldSet writes. */
  readonly canonical: boolean;
  /** For a canonical text: the shape that the set was last reconciled with. See `reconcileWithSchema`. */
  fits: object | undefined;
  parsed: JsonObject | undefined;
  #frame: Frame | undefined;
  /** The text within the frame, or all of it. */
  #own: string;

  constructor(text: string, canonical: boolean) {
    this.#own = text;
    this.canonical = canonical;
  }

  get text(): string {
    return this.#frame ? this.#frame.head + this.#own + this.#frame.tail : this.#own;
  }

  /** Keeps only the part of the text that differs from the other's, if that is small. */
  shareText(other: FieldsSource): void {
    const text = this.#own;
    if (this.#frame || text.length < MIN_FRAMED_LENGTH) return;
    let frame = other.#frame;
    if (!frame || !hasFrame(text, frame)) {
      frame = commonFrame(other.text, text);
      if (!hasFrame(text, frame)) return;
      // The next comparison may be with the other again.
      if (!other.#frame) other.#useFrame(frame);
    }
    this.#useFrame(frame);
  }

  #useFrame(frame: Frame): void {
    this.#own = ownText(this.#own.slice(frame.head.length, this.#own.length - frame.tail.length));
    this.#frame = frame;
  }
}

type LazyFields = JsonObject & { readonly [SOURCE]?: FieldsSource };

/** Undefined for an ordinary object. */
export const sourceOf = (value: LazyFields): FieldsSource | undefined => value[SOURCE];

/** `JSON.stringify(value)`, without parsing a lazy value. */
export const fieldsText = (value: JsonObject): string => sourceOf(value)?.text ?? JSON.stringify(value);

/** `like` if both are lazy values with the same text. Otherwise `value`, which may now share most of that text. */
export function shareFields(value: JsonObject, like: JsonObject): JsonObject {
  const own = sourceOf(value);
  const other = own && sourceOf(like);
  if (!own || !other) return value;
  if (own.text === other.text) return own.canonical === other.canonical && own.fits === other.fits ? like : value;
  own.shareText(other);
  return value;
}

const MAX_GETTERS = 256;
/** Objects with the same getters share a hidden class. */
const getters = new Map<string, PropertyDescriptor>();

function getterOf(key: string): PropertyDescriptor {
  let getter = getters.get(key);
  if (!getter) {
    getter = {
      enumerable: true,
      get(this: LazyFields): unknown {
        const source = this[SOURCE];
        if (source) source.parsed ??= deepFreeze(jsonParse(source.text));
        return source?.parsed?.[key];
      },
    };
    if (getters.size < MAX_GETTERS) getters.set(key, getter);
  }
  return getter;
}

/** Recent canonical values by a hash of their text, so that pods of one template share a value. */
const recent: (JsonObject | undefined)[] = new Array(256).fill(undefined);
const MAX_SHARED_LENGTH = 16 * 1024;
const HASHED_CHARACTERS = 32;

function slotOf(text: string): number {
  let hash = text.length;
  const stride = Math.ceil(text.length / HASHED_CHARACTERS);
  for (let i = 0; i < text.length; i += stride) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return (hash ^ (hash >>> 16)) & (recent.length - 1);
}

function shared(text: string, slot = slotOf(text)): JsonObject | undefined {
  const value = recent[slot];
  return value && sourceOf(value)?.text === text ? value : undefined;
}

function lazy(text: string, keys: readonly string[], canonical: boolean): JsonObject {
  const source = new FieldsSource(text, canonical);
  const value: JsonObject = {};
  Object.defineProperty(value, SOURCE, { value: source });
  for (const key of keys) Object.defineProperty(value, key, getterOf(key));
  return Object.freeze(value);
}

/** A lazily parsed FieldsV1 value for canonical JSON `text`, whose top-level keys are `keys`. */
export function canonicalFields(text: string, keys: readonly string[]): JsonObject {
  const slot = slotOf(text);
  const known = shared(text, slot);
  if (known) return known;
  const value = lazy(text, keys, true);
  if (text.length <= MAX_SHARED_LENGTH) recent[slot] = value;
  return value;
}

/** The shape that all these values were reconciled with; undefined unless they are canonical and share one. */
export function commonFit(values: readonly unknown[]): object | undefined {
  const [first, ...rest] = values.map((value) => (isJsonObject(value) ? sourceOf(value)?.fits : undefined));
  return rest.every((fits) => fits === first) ? first : undefined;
}

/** Rebuilds a lazy value from stored text, already marked as reconciled with `fits` (from `commonFit`). */
export function restoredFields(text: string, fits: object): JsonObject {
  const restored = canonicalFields(text, splitFields(text, Number.POSITIVE_INFINITY)?.keys ?? []);
  const source = sourceOf(restored);
  if (source) source.fits = fits;
  return restored;
}

const MAX_LAZY_KEYS = 32;

/** Wraps a client's FieldsV1 text; undefined unless it is compact JSON that contains only objects. */
export function fieldsOfText(text: string): JsonObject | undefined {
  const known = shared(text);
  if (known) return known;
  const keys = splitFields(text)?.keys;
  if (!keys || keys.length > MAX_LAZY_KEYS || keys.some((key, i) => keys.indexOf(key) < i)) return undefined;
  return lazy(text, keys, false);
}

/** Like `fieldsOfText`, for a parsed value. */
export function compactFields(value: JsonObject): JsonObject | undefined {
  if (sourceOf(value)) return value;
  try {
    return fieldsOfText(JSON.stringify(value));
  } catch (error) {
    // Nested too deeply for JSON.stringify.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN = 0x7b;
const CLOSE = 0x7d;
const rareEscape = /^(?:[/bfnrt]|u[0-9a-fA-F]{4})/;

/** The offset after the JSON string that starts at `at`, or -1. */
function stringEnd(text: string, at: number): number {
  for (let i = at + 1; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code === QUOTE) return i + 1;
    if (code < 0x20) return -1;
    if (code !== BACKSLASH) continue;
    const escaped = text.charCodeAt(++i);
    if (escaped !== QUOTE && escaped !== BACKSLASH && !rareEscape.test(text.slice(i, i + 5))) return -1;
  }
  return -1;
}

const MAX_LAZY_DEPTH = 100;

/** Splits compact FieldsV1 text into its top-level keys and the text of each value. Undefined for any other syntax. */
export function splitFields(
  text: string,
  maxDepth = MAX_LAZY_DEPTH,
): { readonly keys: string[]; readonly values: string[] } | undefined {
  const keys: string[] = [];
  const values: string[] = [];
  let at = 0;
  let depth = 0;
  let valueStart = 0;
  for (;;) {
    if (text.charCodeAt(at++) !== OPEN || ++depth > maxDepth) return undefined;
    if (text.charCodeAt(at) === CLOSE) {
      do {
        at++;
        if (--depth === 0) return at === text.length ? { keys, values } : undefined;
        if (depth === 1) values.push(text.slice(valueStart, at));
      } while (text.charCodeAt(at) === CLOSE);
      if (text.charCodeAt(at++) !== COMMA) return undefined;
    }
    const end = text.charCodeAt(at) === QUOTE ? stringEnd(text, at) : -1;
    if (end < 0 || text.charCodeAt(end) !== COLON) return undefined;
    if (depth === 1) {
      const key = text.slice(at + 1, end - 1);
      keys.push(key.includes('\\') ? jsonParse(text.slice(at, end)) : key);
      valueStart = end + 1;
    }
    at = end + 1;
  }
}

/** Plain JSON objects and what keeps them safe to copy: own keys only, `__proto__` as data, bounded depth. */

import { jsonParse } from '../utils/json-parse.ts';
import { fromBigInt, LargeInt } from './int64.ts';

export type JsonObject = { [key: string]: unknown };

/** How deep a value from a client may nest; deeper ones are refused rather than walked. */
export const MAX_DEPTH = 1000;

export class DepthError extends Error {
  constructor() {
    super('exceeded max depth');
    this.name = 'DepthError';
  }
}

/** How deep a text may nest: Go's bound. JSON.parse has none, and takes a second and gigabytes for a megabyte of brackets. */
const MAX_TEXT_DEPTH = 10_000;
/** Texts up to this length cannot nest deeper. */
const SHALLOW_TEXT = 2 * MAX_TEXT_DEPTH;

/** An escaped half of a letter, mostly next to its other half. */
const half = /\\u[dD][89a-fA-F]/;

/** JSON.parse for texts of strangers. Throws SyntaxError or DepthError. */
export function parseJson(text: string): unknown {
  if (text.length > SHALLOW_TEXT && nestsDeeper(text, MAX_TEXT_DEPTH)) throw new DepthError();
  if (!text.includes('\\u') || !half.test(text)) return parseExactJson(text);
  // No UTF-8 has half letters: Go puts U+FFFD in their place.
  return parseWith(text, (key, value, context) =>
    typeof value === 'string' ? value.toWellFormed() : reviveInt64(key, value, context),
  );
}

/** JSON.parse that keeps int64 values exact. Use it for any text that holds API objects. */
export const parseExactJson = (text: string): unknown =>
  mayHaveLargeInt(text) ? parseWith(text, reviveInt64) : jsonParse(text);

type Reviver = (key: string, value: unknown, context?: { source?: string }) => unknown;

function parseWith(text: string, reviver: Reviver): unknown {
  try {
    return jsonParse(text, reviver);
  } catch (error) {
    // With a reviver, JSON.parse recurses.
    throw error instanceof RangeError ? new DepthError() : error;
  }
}

export const reviveInt64: Reviver = (_, value, context) => {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return value;
  const source = context?.source ?? '';
  return /^-?\d{16,19}$/.test(source) ? fromBigInt(BigInt(source)) : value;
};

/** Digits of 2^53. */
const LARGE_DIGITS = 16;
const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;

/** A reviver is slow. A run of 16 digits covers one of every 16 positions, so only those are probed. */
function mayHaveLargeInt(text: string): boolean {
  for (let i = LARGE_DIGITS - 1; i < text.length; i += LARGE_DIGITS) {
    if (!isDigit(text.charCodeAt(i))) continue;
    let start = i;
    while (start > 0 && isDigit(text.charCodeAt(start - 1))) start--;
    while (i + 1 < text.length && isDigit(text.charCodeAt(i + 1))) i++;
    if (i - start + 1 >= LARGE_DIGITS && /^[\s,\]}]?$/.test(text.charAt(i + 1))) return true;
  }
  return false;
}

/** Nearly all texts have too few brackets, wherever they stand, to be deep: finding those takes a tenth of the time. */
const mayNestDeeper = (text: string, most: number): boolean =>
  countOf(text, '{', most) + countOf(text, '[', most) > most;

function countOf(text: string, c: string, most: number): number {
  let count = 0;
  for (let i = text.indexOf(c); i >= 0 && count <= most; i = text.indexOf(c, i + 1)) count++;
  return count;
}

/** Whether a JSON text has more than so many lists and objects within each other. */
export function nestsDeeper(text: string, most: number): boolean {
  if (!mayNestDeeper(text, most)) return false;
  let depth = 0;
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c === 0x22) {
      for (i++; i < text.length && text.charCodeAt(i) !== 0x22; i++) if (text.charCodeAt(i) === 0x5c) i++;
    } else if (c === 0x5b || c === 0x7b) {
      if (++depth > most) return true;
    } else if (c === 0x5d || c === 0x7d) depth--;
  }
  return false;
}

/** An object or an array. `typeof` alone would take a LargeInt for one. */
export const isJsonContainer = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !(value instanceof LargeInt);

export const isJsonObject = (value: unknown): value is JsonObject => isJsonContainer(value) && !Array.isArray(value);

/** Sets a property that may have any name a client chose: `__proto__` becomes a key like any other. */
export function setOwn(target: JsonObject, key: string, value: unknown): void {
  if (key === '__proto__') {
    Object.defineProperty(target, key, { value, writable: true, enumerable: true, configurable: true });
  } else target[key] = value;
}

/** The own property `key`, never one that the prototype has. */
export function getOwn(target: JsonObject, key: string): unknown {
  return Object.hasOwn(target, key) ? target[key] : undefined;
}

/** A deep copy of a JSON value; undefined properties are left out. Throws DepthError. */
export function cloneJson(value: unknown, depth = 0): unknown {
  if (!isJsonContainer(value)) return value;
  if (depth > MAX_DEPTH) throw new DepthError();
  if (Array.isArray(value)) return value.map((v) => cloneJson(v, depth + 1));
  const out: JsonObject = {};
  // Object.entries is much slower on a large map.
  for (const key of Object.keys(value)) {
    const v: unknown = Reflect.get(value, key);
    if (v !== undefined) setOwn(out, key, cloneJson(v, depth + 1));
  }
  return out;
}

/** A map as Go writes it: itself where its keys are in order, a copy otherwise. */
export function inKeyOrder<T>(map: Record<string, T>): Record<string, T> {
  let last = '';
  for (const key in map) {
    if (key < last) return Object.fromEntries(Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1)));
    last = key;
  }
  return map;
}

// Strict, typed access to a YAML mapping whose scalars are still text, so that the label 1.10 does not become 1.1.
import { isJsonObject } from '../../../kube/schema/json/json.ts';

type Read<T> = (value: unknown, path: string) => T;

const wrong = (path: string, expected: string) => new Error(`${path} must be ${expected}`);
const isAbsent = (value: unknown) => value === undefined || value === null;

export const text: Read<string> = (value, path) => {
  if (isAbsent(value)) return '';
  if (typeof value === 'string') return value;
  throw wrong(path, 'text');
};

/** go-yaml also takes YAML 1.1's words where it expects a boolean. */
export const boolean: Read<boolean> = (value, path) => {
  if (isAbsent(value) || (typeof value === 'string' && /^(false|no?|off)$/i.test(value))) return false;
  if (typeof value === 'string' && /^(true|y|yes|on)$/i.test(value)) return true;
  throw wrong(path, 'true or false');
};

export const port: Read<number> = (value, path) => {
  if (isAbsent(value)) return 0;
  if (typeof value === 'string' && /^(-1|0|[1-9]\d*)$/.test(value) && Number(value) <= 65_535) return Number(value);
  throw wrong(path, 'a port from 1 to 65535, or 0 for a free one');
};

/** The first choice is the default. */
export const oneOf =
  <const T extends readonly [string, ...string[]]>(...choices: T): Read<T[number]> =>
  (value, path) => {
    const found = text(value, path) === '' ? choices[0] : choices.find((choice) => choice === value);
    if (found === undefined) throw wrong(path, `one of ${choices.filter(Boolean).join(', ')}, not "${value}"`);
    return found;
  };

export const listOf =
  <T>(item: Read<T>): Read<T[]> =>
  (value, path) => {
    if (isAbsent(value)) return [];
    if (!Array.isArray(value)) throw wrong(path, 'a list');
    return value.map((one, i) => item(one, `${path}[${i}]`));
  };

function entriesOf(value: unknown, path: string): [string, unknown][] {
  if (isAbsent(value)) return [];
  if (!isJsonObject(value)) throw wrong(path, 'a mapping');
  return Object.entries(value);
}

export const mapOf =
  <T>(item: Read<T>): Read<Record<string, T>> =>
  (value, path) =>
    Object.fromEntries(entriesOf(value, path).map(([key, one]) => [key, item(one, `${path}.${key}`)]));

export type Field = <T>(name: string, read: Read<T>) => T;

/** Throws for a field that `build` has not asked for. */
export const struct =
  <T>(build: (field: Field) => T): Read<T> =>
  (value, path) => {
    const entries = new Map(entriesOf(value, path));
    const pathOf = (name: string) => (path ? `${path}.${name}` : name);
    const known: string[] = [];
    const result = build((name, read) => {
      known.push(name);
      return read(entries.get(name), pathOf(name));
    });
    const unknown = [...entries.keys()].find((name) => !known.includes(name));
    if (unknown !== undefined)
      throw new Error(`unknown field ${pathOf(unknown)}; the fields there are ${known.join(', ')}`);
    return result;
  };

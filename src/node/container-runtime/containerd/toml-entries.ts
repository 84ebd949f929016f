import { parse, stringify, TomlError, type TomlTable, type TomlValue } from 'smol-toml';

/** One setting of a TOML document. An array is one value, and so is an empty table. */
export interface TomlEntry {
  /** The names of its tables, then its key. */
  readonly path: readonly string[];
  readonly value: TomlValue;
}

export const isTable = (value: TomlValue | undefined): value is TomlTable =>
  typeof value === 'object' && !Array.isArray(value) && !(value instanceof Date);

export const joinKey = (path: readonly string[]): string =>
  path.map((name) => (/^[\w-]+$/.test(name) ? name : JSON.stringify(name))).join('.');

const entriesBelow = (path: readonly string[], table: TomlTable): TomlEntry[] =>
  Object.entries(table).flatMap(([key, value]) =>
    isTable(value) && Object.keys(value).length > 0
      ? entriesBelow([...path, key], value)
      : { path: [...path, key], value },
  );

/** Throws an error that names the line. It does not quote it, since a file may hold a registry's password. */
export function tomlEntries(text: string): TomlEntry[] {
  try {
    // As bigints, integers stay distinct from floats, which containerd requires.
    return entriesBelow([], parse(text, { integersAsBigInt: true, unsafeKeyBehaviour: 'throw', maxDepth: 32 }));
  } catch (error) {
    throw error instanceof TomlError ? new Error(`invalid TOML in line ${error.line}`) : error;
  }
}

/** Later entries override earlier ones. */
export function tomlText(entries: readonly TomlEntry[]): string {
  const root: TomlTable = {};
  for (const { path, value } of entries) {
    let table = root;
    for (const [i, name] of path.entries()) {
      if (i === path.length - 1 && !isTable(value)) table[name] = value;
      else {
        const existing = table[name];
        const child = isTable(existing) ? existing : {};
        table[name] = child;
        table = child;
      }
    }
  }
  return stringify(root, { numbersAsFloat: true });
}

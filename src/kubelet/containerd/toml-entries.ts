import { jsonParse } from '../../utils/json-parse.ts';

/** One `key = value` of a TOML document. */
export interface TomlEntry {
  /** The table's name and the key, split at dots. */
  readonly path: readonly string[];
  /** As written. containerd is the one to interpret it. */
  readonly value: string;
  /** Below a `[[header]]`. */
  readonly inArray: boolean;
}

const STRING = String.raw`"(?:[^"\\\n]|\\.)*"|'[^'\n]*'`;
const NAME = String.raw`[\w-]+|${STRING}`;
const KEY = String.raw`[ \t]*(?:${NAME})(?:[ \t]*\.[ \t]*(?:${NAME}))*[ \t]*`;
const BLANK = /\s+|#.*/y;
const HEADER = new RegExp(String.raw`\[(${KEY})\]|\[\[(${KEY})\]\]`, 'y');
const ASSIGNMENT = new RegExp(`(${KEY})=`, 'y');
const VALUE_TOKEN = new RegExp(String.raw`"""(?:[^\\]|\\[^])*?"{3,5}|'''[^]*?'{3,5}|${STRING}|#.*|[^"']`, 'y');

const splitKey = (key: string): string[] =>
  (key.match(new RegExp(NAME, 'g')) ?? []).map((name) =>
    name.startsWith('"') ? jsonParse(name) : name.replace(/^'|'$/g, ''),
  );

export const joinKey = (path: readonly string[]): string =>
  path.map((name) => (/^[\w-]+$/.test(name) ? name : JSON.stringify(name))).join('.');

/** Splits a document into its assignments. Throws an error that names the line. https://toml.io/en/v1.0.0 */
export function tomlEntries(text: string): TomlEntry[] {
  let position = 0;
  const take = (pattern: RegExp) => {
    pattern.lastIndex = position;
    const match = pattern.exec(text);
    if (match) position = pattern.lastIndex;
    return match;
  };
  const syntaxError = () => new Error(`invalid TOML in line ${text.slice(0, position).split('\n').length}`);
  const takeValue = () => {
    let [value, depth] = ['', 0];
    while (depth > 0 || (position < text.length && text[position] !== '\n')) {
      const token = take(VALUE_TOKEN)?.[0];
      if (token === undefined) throw syntaxError();
      if (token === '[' || token === '{') depth++;
      if (token === ']' || token === '}') depth--;
      if (!token.startsWith('#')) value += token;
    }
    if (value.trim() === '') throw syntaxError();
    return value.trim();
  };
  const entries: TomlEntry[] = [];
  let table = { path: splitKey(''), inArray: false };
  while (position < text.length) {
    if (take(BLANK)) continue;
    const [, name, arrayName] = take(HEADER) ?? [];
    const header = name ?? arrayName;
    if (header !== undefined) {
      table = { path: splitKey(header), inArray: arrayName !== undefined };
      continue;
    }
    const key = take(ASSIGNMENT)?.[1];
    if (key === undefined) throw syntaxError();
    entries.push({ ...table, path: [...table.path, ...splitKey(key)], value: takeValue() });
  }
  return entries;
}

/** Of entries with the same path the last one counts. */
export function tomlText(entries: readonly TomlEntry[]): string {
  const unique = new Map(entries.map((entry) => [joinKey(entry.path), entry]));
  const sorted = [...unique.values()].sort((a, b) => a.path.length - b.path.length);
  return [...Map.groupBy(sorted, ({ path }) => joinKey(path.slice(0, -1)))]
    .flatMap(([table, members]) => [
      table && `\n[${table}]\n`,
      ...members.map(({ path, value }) => `${joinKey(path.slice(-1))} = ${value}\n`),
    ])
    .join('');
}

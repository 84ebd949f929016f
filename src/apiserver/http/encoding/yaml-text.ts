import { stringify } from 'yaml';
import { LargeInt } from '../../../schema/int64.ts';
import { isJsonContainer } from '../../../schema/json.ts';
import { sortingKeys } from '../../../schema/yaml/key-order.ts';
import { yamlKey, yamlScalar } from '../../../schema/yaml/scalar.ts';
import { type Part, withPauses } from '../transport/chunks.ts';

/**
 * Plain values as YAML the way sigs.k8s.io/yaml writes it: keys sorted, sequences not indented, no anchors, text as
 * schema/yaml/scalar.ts says. The YAML library, which is thirty times slower, has what is left: fractions and long keys.
 */
export const yamlText = (value: unknown): string => [...yamlParts(value)].join('');

const PART_LENGTH = 16 * 1024;

/** The same piece by piece. */
export function* yamlParts(value: unknown): Generator<Part, void> {
  if (!isJsonContainer(value) || isEmptyOrScalar(value)) return yield scalarDocument(value);
  const out: string[] = [];
  let length = 0;
  const open = [yield* blockOf(value, '')];
  for (let block = open.at(-1); block; block = open.at(-1)) {
    const written = out.length;
    const inner = writeNext(block, out);
    for (let i = written; i < out.length; i++) length += out[i]?.length ?? 0;
    if (block.next === block.items.length) open.pop();
    if (inner) open.push(yield* blockOf(inner.value, inner.indent));
    if (length < PART_LENGTH) continue;
    length = 0;
    yield out.splice(0).join('');
  }
  yield out.join('');
}

const options = {
  version: '1.1',
  lineWidth: 0,
  aliasDuplicateObjects: false,
  sortMapEntries: true,
  defaultStringType: 'PLAIN',
  indentSeq: false,
} as const;

const scalarDocument = (value: unknown): string => stringify(value, options);

const isEmptyOrScalar = (value: unknown): boolean => {
  if (!isJsonContainer(value)) return true;
  if (Array.isArray(value)) return value.length === 0;
  for (const _ in value) return false;
  return true;
};

/** A mapping or a sequence that is not empty, and how much of it is written. */
interface Block {
  /** Undefined for a sequence. */
  readonly keys: readonly string[] | undefined;
  readonly items: readonly unknown[];
  readonly indent: string;
  next: number;
}

function* blockOf(value: object, indent: string): Generator<Part, Block> {
  if (Array.isArray(value)) return { keys: undefined, items: value, indent, next: 0 };
  const keys = yield* withPauses(sortingKeys(value));
  return { keys, items: keys.map((key) => Reflect.get(value, key)), indent, next: 0 };
}

/** Writes the next item, or returns it as a block. A block's first line follows what stands there already. */
function writeNext(block: Block, out: string[]): { readonly value: object; readonly indent: string } | undefined {
  const { indent } = block;
  const key = block.keys?.[block.next];
  const item = block.items[block.next];
  if (block.next++ > 0) out.push(indent);
  const name = key === undefined ? '- ' : keyText(key);
  const text = name === undefined ? undefined : scalar(item, indent, name.length);
  if (text !== undefined) out.push(name ?? '', text, '\n');
  else if (name === undefined || !isJsonContainer(item) || isEmptyOrScalar(item))
    out.push(shifted(key === undefined ? stringify([item], options) : pair(key, item), indent));
  else {
    const inner = key !== undefined && Array.isArray(item) ? indent : `${indent}  `;
    out.push(key === undefined ? name : `${name.trimEnd()}\n${inner}`);
    return { value: item, indent: inner };
  }
  return undefined;
}

/** Any name that a client chose, `__proto__` too. */
const pair = (key: string, value: unknown): string =>
  stringify(Object.fromEntries([[key, withBigInts(value)]]), options);

/** The library writes a bigint with all its digits. */
function withBigInts(value: unknown): unknown {
  if (value instanceof LargeInt) return value.exact;
  if (!isJsonContainer(value)) return value;
  if (Array.isArray(value)) return value.map(withBigInts);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withBigInts(item)]));
}

/** The lines of `text`, all but the first and the empty ones, further to the right. */
function shifted(text: string, indent: string): string {
  return indent === '' ? text : text.replace(/\n(?=[^\n])/g, `\n${indent}`);
}

/** Letters first, then nothing that means something in YAML; spaces and colons only where they are part of a word. */
const word = /^[A-Za-z/][\w./@=+-]*(?:[ :][\w./@=+][\w./@=+-]*)*$/;
/** What YAML 1.1 takes for something else than text. */
const meaning = /^(?:y|n|yes|no|on|off|true|false|null)$/i;
const isWord = (text: string): boolean => text.length <= MAX_WORD_LENGTH && word.test(text) && !meaning.test(text);

const MAX_WORD_LENGTH = 1024;
const uid = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Times and whole numbers, as text, are quoted. */
const quoted = /^(?:\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ|[1-9]\d*|0)$/;

/** Other short strings come again and again: quantities, versions, descriptions. */
const values = new Map<string, string>();
/** And so do keys: the names of fields in managedFields. */
const keys = new Map<string, string>();
const MAX_CACHED = 4096;
const MAX_CACHED_LENGTH = 128;

/** Undefined where the text takes more than one line, or is not decided here. */
function scalar(value: unknown, indent: string, before: number): string | undefined {
  switch (typeof value) {
    case 'boolean':
      return value ? 'true' : 'false';
    case 'number':
      return Number.isSafeInteger(value) && !Object.is(value, -0) ? String(value) : undefined;
    case 'string':
      return text(value, indent.length + before, indent.length + 2);
    case 'object':
      if (value === null || value instanceof LargeInt) return String(value);
      if (isEmptyOrScalar(value)) return Array.isArray(value) ? '[]' : '{}';
      return undefined;
    default:
      return undefined;
  }
}

function text(value: string, column: number, indent: number): string {
  if (column + value.length <= NARROW && isWord(value)) return value;
  if (uid.test(value)) return value;
  if (quoted.test(value)) return `"${value}"`;
  if (column + value.length > NARROW || value.includes('\n')) return yamlScalar(value, column, indent);
  return remember(values, value, () => yamlScalar(value, 0, 0));
}

/** What ends before this column is never folded, not even with its quotes and escapes. */
const NARROW = 64;

/** A key with its colon and a space; undefined where it takes more than that. */
function keyText(key: string): string | undefined {
  if (isWord(key)) return `${key}: `;
  if (key.length > MAX_CACHED_LENGTH) return undefined;
  if (key.includes('\n')) return undefined;
  return remember(keys, key, () => `${yamlKey(key)}: `);
}

function remember(known: Map<string, string>, text: string, make: () => string): string {
  let found = known.get(text);
  if (found === undefined) {
    found = make();
    if (known.size >= MAX_CACHED) known.clear();
    known.set(text, found);
  }
  return found;
}

import { apiVersionOf } from '../../../../kube/api/machinery/resource.ts';
import { parseExactJson } from '../../../../kube/schema/json/json.ts';
import { timeSlices } from '../../../../lib/async/time-slices.ts';
import { Entry } from '../../cache/entry.ts';
import type { Stored, StoredList } from '../../interfaces/core.ts';
import { LARGE_BYTES } from '../../registry/object-size.ts';
import { joinParts, PAUSE, type Part } from '../transport/chunks.ts';
import { isCustom, itemJson, listKindOf, listMeta, partialMetadata } from './encode.ts';
import { indentJson } from './indent-json.ts';
import type { Representation } from './negotiate.ts';
import { yamlParts, yamlText } from './yaml-text.ts';

type Fields = readonly (readonly [name: string, json: string])[];

/** A list or table, whose array is serialized incrementally. */
export interface LongDocument {
  /** The fields before the array, as JSON, in the API server's order. */
  readonly fields: Fields;
  /** The fields after the array. */
  readonly more?: Fields;
  readonly array: 'items' | 'rows';
  readonly length: number;
  /** The objects that the items are made from. */
  readonly items: readonly Stored[];
  /** An array without elements is written as null. */
  readonly nullable?: boolean;
  /** JSON of one item. */
  item(index: number): readonly Part[];
}

export function listDocument(list: StoredList, rep: Representation): LongDocument {
  const { resource, items } = list;
  const partial = rep.as !== '';
  const kind = partial ? 'PartialObjectMetadataList' : listKindOf(resource);
  const apiVersion = partial ? `meta.k8s.io/${rep.metaVersion}` : apiVersionOf(resource);
  const bare = !isCustom(resource);
  const ofKind = ['kind', JSON.stringify(kind)] as const;
  const inVersion = ['apiVersion', JSON.stringify(apiVersion)] as const;
  const about = ['metadata', listMeta(list, !partial)] as const;
  return {
    // Kubernetes has no Go type for custom resource lists, so their keys are sorted.
    ...(bare || partial ? { fields: [ofKind, inVersion, about] } : { fields: [inVersion], more: [ofKind, about] }),
    array: 'items',
    items,
    length: items.length,
    nullable: partial,
    item(index) {
      const stored = items[index] as Stored;
      if (partial) return partialMetadata(resource, stored, rep.metaVersion);
      const { json } = stored;
      return bare ? ['{', itemJson(json)] : [json];
    },
  };
}

/** Lazily yields the document's parts in the negotiated format. */
export const documentParts = (document: LongDocument, rep: Representation): Generator<Part, void> =>
  rep.mediaType === 'application/yaml' ? yaml(document) : json(document, rep.pretty);

const BYTES_PER_PAUSE = 256 * 1024;

/**
 * Decides when to yield, by input size: a short row may require parsing a large object. Small objects are mostly parsed
 * already, and a pause would cost more than their rows, so they use up a time slice first.
 */
function pauses(items: readonly Stored[]): (index: number) => boolean {
  let bytes = 0;
  let slice = timeSlices.request.begin();
  return (index) => {
    const item = items[index - 1];
    const size = item instanceof Entry ? item.bytes : 0;
    bytes += size;
    if (bytes < BYTES_PER_PAUSE) return false;
    bytes = 0;
    if (size < LARGE_BYTES && !slice.over) return false;
    slice = timeSlices.request.begin();
    return true;
  };
}

const textOf = (parts: readonly Part[]): string => joinParts(parts).toString();

function* json(
  { fields, more = [], array, length, nullable, items, item }: LongDocument,
  pretty: boolean,
): Generator<Part, void> {
  const isPause = pauses(items);
  const some = (list: Fields) => list.map(([name, value]) => `"${name}":${value}`);
  if (nullable && length === 0) {
    const text = `{${[...some(fields), `"${array}":null`, ...some(more)].join()}}`;
    yield pretty ? indented(text, '') : `${text}\n`;
    return;
  }
  if (!pretty) {
    yield `{${some(fields).join()},"${array}":[`;
    for (let i = 0; i < length; i++) {
      if (isPause(i)) yield PAUSE;
      if (i > 0) yield ',';
      yield* item(i);
    }
    yield `${[']', ...some(more)].join()}}\n`;
    return;
  }
  const lines = (list: Fields) => list.map(([name, value]) => `  "${name}": ${indented(value, '  ')}`);
  yield `{\n${lines(fields).join(',\n')},\n  "${array}": [`;
  for (let i = 0; i < length; i++) {
    if (isPause(i)) yield PAUSE;
    const text = textOf(item(i));
    yield i === 0 ? '\n    ' : ',\n    ';
    if (text.length < LARGE_BYTES) yield indented(text, '    ');
    else yield* indentJson(text, '    ');
  }
  yield [length === 0 ? ']' : '\n  ]', ...lines(more)].join(',\n');
  yield '\n}';
}

const indented = (text: string, by: string): string =>
  JSON.stringify(parseExactJson(text), null, 2).replaceAll('\n', `\n${by}`);

function* yaml({ fields, more = [], array, length, nullable, items, item }: LongDocument): Generator<Part, void> {
  const isPause = pauses(items);
  const sorted = [...fields, ...more, [array, undefined] as const].sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [name, value] of sorted) {
    if (value !== undefined) yield yamlText({ [name]: parseExactJson(value) });
    else if (length === 0) yield `${name}: ${nullable ? 'null' : '[]'}\n`;
    else {
      yield `${name}:\n`;
      for (let i = 0; i < length; i++) {
        if (isPause(i)) yield PAUSE;
        yield* yamlParts([parseExactJson(textOf(item(i)))]);
      }
    }
  }
}

/**
 * Lists in gzip, which client-go asks for by default. Compression costs far more than everything else in a list, so runs
 * of items are compressed separately and cached: a later list compresses only the runs in which something has changed.
 */
import { crc32 } from 'node:zlib';
import { timeSlices } from '../../../../lib/async/time-slices.ts';
import { LruMap } from '../../../../lib/collections/lru-map.ts';
import { Entry } from '../../cache/entry.ts';
import type { Stored, StoredList } from '../../interfaces/core.ts';
import type { Part } from '../transport/chunks.ts';
import { isCustom, itemJson, listEnds } from './encode.ts';
import { COMPRESS_FROM, compressChunk, gzipChunker, literalSegment, type Segment } from './gzip.ts';
import { plainJson, type Representation } from './negotiate.ts';
import { protobufItems, protobufListEnds } from './protobuf.ts';
import { rowObject, rowStart, type TableOptions, tableDocument } from './table.ts';

/** The average number of items between two boundaries that keys define. */
const RUN_ITEMS = 128;
const MAX_RUN_BYTES = 512 * 1024;
const MAX_CACHED_RUNS = 8192;
const MAX_CACHED_BYTES = 32 * 1024 * 1024;
/** Maximum bytes that a protobuf list compresses before it starts sending. */
export const MAX_AHEAD_BYTES = 16 * 1024 * 1024;

interface CompressedRun {
  /** Everything that the bytes depend on: the object versions, and a Table's cells. */
  readonly variant: string;
  /** Concurrent lists of one collection wait for the same compression. */
  readonly segments: Promise<readonly Segment[]>;
}

const cached = new LruMap<string, CompressedRun>(MAX_CACHED_RUNS, undefined, MAX_CACHED_BYTES);

const storedBytes = (stored: Stored): number => (stored instanceof Entry ? stored.bytes : stored.json.length);
const metadataBytes = (stored: Stored): number => (stored instanceof Entry ? stored.metadataJson.length : 0);

/** The list in gzip. Undefined if it seems too short, or has a form that is not cached: `streamResponse` sends those. */
export function compressedList(
  list: StoredList,
  rep: Representation,
  table?: TableOptions,
): AsyncIterable<Segment> | undefined {
  const exceeds = (bytesOf: (stored: Stored) => number): boolean => {
    let left = COMPRESS_FROM;
    return list.items.some((item) => {
      left -= bytesOf(item);
      return left < 0;
    });
  };
  if (table) {
    if (rep.mediaType !== 'application/json' || rep.pretty || table.include === 'None') return undefined;
    return exceeds(table.include === 'Object' ? storedBytes : metadataBytes) ? tableSegments(list, table) : undefined;
  }
  if (rep === plainJson) return exceeds(storedBytes) ? jsonSegments(list) : undefined;
  if (rep.as !== '' || rep.mediaType !== 'application/vnd.kubernetes.protobuf') return undefined;
  // Protobuf takes about two thirds of the size of JSON.
  return exceeds((item) => (storedBytes(item) * 2) / 3) ? protobufSegments(list) : undefined;
}

/** Most runs end at a key with a certain hash, so a created or deleted object does not shift the runs after it. */
async function* runsOf(items: readonly Stored[]): AsyncGenerator<readonly Stored[], void> {
  const slice = timeSlices.request.begin();
  let start = 0;
  let bytes = 0;
  for (const [i, item] of items.entries()) {
    bytes += storedBytes(item);
    if (bytes < MAX_RUN_BYTES && crc32(item.key) % RUN_ITEMS !== 0 && i < items.length - 1) continue;
    if (slice.over) await slice.next();
    yield items.slice(start, i + 1);
    start = i + 1;
    bytes = 0;
  }
}

async function compress(parts: Iterable<Part>): Promise<readonly Segment[]> {
  const segments: Segment[] = [];
  for (const chunk of gzipChunker.chunks(parts)) {
    const segment = await compressChunk(chunk);
    // zlib's result is a view of a larger buffer.
    segments.push({ ...segment, deflated: new Uint8Array(segment.deflated) });
  }
  return segments;
}

async function segmentsOf(
  form: string,
  run: readonly Stored[],
  parts: Iterable<Part>,
  cells = '',
): Promise<readonly Segment[]> {
  // Converted objects and projections have no serial number to cache by.
  if (!run.every((item) => item instanceof Entry)) return compress(parts);
  // A run replaces its earlier version.
  const key = `${form} ${run.length} ${run[0]?.key} ${run.at(-1)?.key}`;
  const variant = `${run.map(({ serial }) => serial).join()} ${cells}`;
  const known = cached.get(key);
  if (known?.variant === variant) return known.segments;
  const compressed = { variant, segments: compress(parts) };
  cached.set(key, compressed);
  try {
    const segments = await compressed.segments;
    const bytes = segments.reduce((sum, { deflated }) => sum + deflated.length, key.length + variant.length);
    cached.set(key, compressed, bytes);
    return segments;
  } catch (error) {
    cached.delete(key);
    throw error;
  }
}

const literal = (text: string): Segment => literalSegment(Buffer.from(text));

function* joined(run: readonly Stored[], separator: string, partsOf: (item: Stored, i: number) => readonly Part[]) {
  for (const [i, item] of run.entries()) {
    if (i > 0) yield separator;
    yield* partsOf(item, i);
  }
}

async function* jsonSegments(list: StoredList): AsyncGenerator<Segment, void> {
  const custom = isCustom(list.resource);
  const separator = custom ? ',' : ',{';
  const [head, tail] = listEnds(list);
  let before = literalSegment(head);
  for await (const run of runsOf(list.items)) {
    yield before;
    before = literal(separator);
    const parts = joined(run, separator, ({ json }) => [custom ? json : itemJson(json)]);
    yield* await segmentsOf('json', run, parts);
  }
  yield literalSegment(tail);
}

/** Cells are computed for every list, because ages change. A run is reused while its cells stay the same. */
async function* tableSegments(list: StoredList, options: TableOptions): AsyncGenerator<Segment, void> {
  const { resource } = list;
  const { fields, items } = tableDocument(list, options);
  let before = `{${fields.map(([name, value]) => `"${name}":${value}`).join()},"rows":[`;
  for await (const run of runsOf(items)) {
    yield literal(before);
    before = ',';
    const starts = run.map((item) => rowStart(resource, item, options.now));
    const parts = joined(run, ',', (item, i) => [starts[i] ?? '', ...rowObject(resource, item, options), '}']);
    yield* await segmentsOf(`table ${options.version} ${options.include}`, run, parts, starts.join());
  }
  yield literal(']}\n');
}

/**
 * The envelope starts with the length of the whole list. Runs are compressed ahead to learn it, up to `aheadBytes`; the
 * rest are only measured, and compressed as the client reads.
 */
export async function* protobufSegments(list: StoredList, aheadBytes = MAX_AHEAD_BYTES): AsyncGenerator<Segment, void> {
  const compressRun = (run: readonly Stored[]) => segmentsOf('protobuf', run, protobufItems(list.resource, run));
  const ahead: Segment[] = [];
  const later: (readonly Stored[])[] = [];
  let left = aheadBytes;
  let itemBytes = 0;
  for await (const run of runsOf(list.items)) {
    if (left <= 0) {
      later.push(run);
      for (const { length } of protobufItems(list.resource, run)) itemBytes += length;
      continue;
    }
    for (const segment of await compressRun(run)) {
      ahead.push(segment);
      itemBytes += segment.length;
      left -= segment.deflated.length;
    }
  }
  const [head, tail] = protobufListEnds(list, itemBytes);
  yield literalSegment(head);
  yield* ahead.splice(0);
  for (const run of later) yield* await compressRun(run);
  yield literalSegment(tail);
}

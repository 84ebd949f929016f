/**
 * Lists in gzip, which client-go asks for by default. Compression costs far more than everything else in a list, so runs
 * of items are compressed separately and cached: a later list compresses only the runs in which something has changed.
 */
import { crc32 } from 'node:zlib';
import { LruMap } from '../../../utils/lru-map.ts';
import { Entry } from '../../cache/entry.ts';
import type { Stored, StoredList } from '../../interfaces/core.ts';
import { isCustom, itemJson, listEnds } from './encode.ts';
import { compressSegment, literalSegment, type Segment } from './gzip.ts';
import { protobufItems, protobufListEnds } from './protobuf.ts';

/** The average number of items between two boundaries that keys define. */
const RUN_ITEMS = 128;
const MAX_RUN_BYTES = 512 * 1024;
const MAX_CACHED_RUNS = 4096;

const cached = new LruMap<string, Segment>(MAX_CACHED_RUNS);
/** Concurrent lists of one collection wait for the same compression. */
const compressing = new Map<string, Promise<Segment>>();

export const storedBytes = (stored: Stored): number => (stored instanceof Entry ? stored.bytes : stored.json.length);

/** Most runs end at a key with a certain hash, so a created or deleted object does not shift the runs after it. */
function* runsOf(items: readonly Stored[]): Generator<readonly Stored[], void> {
  let start = 0;
  let bytes = 0;
  for (const [i, item] of items.entries()) {
    bytes += storedBytes(item);
    if (bytes < MAX_RUN_BYTES && crc32(item.key) % RUN_ITEMS !== 0 && i < items.length - 1) continue;
    yield items.slice(start, i + 1);
    start = i + 1;
    bytes = 0;
  }
}

async function segmentOf(form: string, run: readonly Stored[], encode: () => Uint8Array): Promise<Segment> {
  // Converted objects and projections have no identity.
  if (!run.every((item) => item instanceof Entry)) return compressSegment(encode());
  const key = `${form} ${run.map(({ serial }) => serial).join()}`;
  const known = cached.get(key) ?? compressing.get(key);
  if (known) return known;
  const pending = compressSegment(encode());
  compressing.set(key, pending);
  try {
    const made = await pending;
    // zlib's result is a view of a larger buffer.
    const segment = { ...made, deflated: new Uint8Array(made.deflated) };
    cached.set(key, segment, key.length + segment.deflated.length);
    return segment;
  } finally {
    compressing.delete(key);
  }
}

const COMMA = Buffer.from(',');
const COMMA_OPEN = Buffer.from(',{');

export async function* jsonListSegments(list: StoredList): AsyncGenerator<Segment, void> {
  const custom = isCustom(list.resource);
  const separator = custom ? COMMA : COMMA_OPEN;
  const [head, tail] = listEnds(list);
  let before = head;
  for (const run of runsOf(list.items)) {
    yield literalSegment(before);
    before = separator;
    const parts = () => run.flatMap(({ json }) => [separator, custom ? json : itemJson(json)]).slice(1);
    yield await segmentOf('json', run, () => Buffer.concat(parts()));
  }
  if (before === head) yield literalSegment(head);
  yield literalSegment(tail);
}

/** The envelope starts with the length of the whole list, so all runs are compressed before the first is sent. */
export async function protobufListSegments(list: StoredList): Promise<readonly Segment[]> {
  const segments: Segment[] = [];
  for (const run of runsOf(list.items)) {
    segments.push(await segmentOf('protobuf', run, () => protobufItems(list.resource, run)));
  }
  const itemBytes = segments.reduce((sum, { length }) => sum + length, 0);
  const [head, tail] = protobufListEnds(list, itemBytes);
  return [literalSegment(head), ...segments, literalSegment(tail)];
}

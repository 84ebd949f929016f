import type { KubeObject } from '../../api/machinery/resource.ts';
import type { KeyValue } from '../../store/store.ts';
import { LruMap } from '../../utils/collections/lru-map.ts';
import { SizedQueue } from '../../utils/collections/sized-queue.ts';
import { MAX_SPANNED_BYTES } from './dedup/json-spans.ts';
import { Templates } from './dedup/templates.ts';
import { Entry } from './entry.ts';

/** A resource with fewer objects has little to gain, and is left alone. */
export const MIN_DEDUPLICATED = 500;
/** The latest writes keep their JSON, because most are read or replaced soon. */
export const MAX_RECENT_BYTES = 4 * 1024 * 1024;
const MAX_SIBLINGS = 2048;
const MAX_SIBLING_BYTES = 4 * 1024 * 1024;
/** Siblings pass through the same states in their first writes, so those are matched by number. */
const STAGES = 6;

interface Collection {
  readonly prefix: string;
  get(key: string): Entry | undefined;
}

interface Written {
  readonly collection: Collection;
  readonly entry: Entry;
  readonly bytes: number;
}

/** Controllers name their objects OWNER-SUFFIX. A wrong guess costs only memory. */
const familyOf = (key: string): string => key.slice(0, Math.max(key.lastIndexOf('-'), key.lastIndexOf('/')));

/** Makes the entries of large resources, so that similar objects share their parsed values and their JSON. */
export class Deduplicator {
  readonly #templates = new Templates();
  readonly #recent = new SizedQueue<Written>();
  /** The last object written at each stage, per family and per resource. */
  readonly #siblings = new LruMap<string, KubeObject>(MAX_SIBLINGS, undefined, MAX_SIBLING_BYTES);

  /** Like `Entry.fromStore`, for the value that replaces `previous` in the collection. */
  entryOf(collection: Collection, kv: KeyValue, previous?: Entry): Entry {
    const { decoded } = kv;
    if (!(decoded instanceof Entry)) {
      const entry = Entry.fromStore(kv);
      this.#pack(collection, entry);
      return entry;
    }
    if (decoded.revision > 0 || decoded.bytes > MAX_SPANNED_BYTES) return Entry.fromStore(kv);
    const stage = Math.min(kv.version, STAGES);
    const inFamily = `${stage}${familyOf(kv.key)}`;
    const inResource = `${stage}${collection.prefix}`;
    decoded.commit(kv.modRevision, previous, this.#siblings.get(inFamily) ?? this.#siblings.get(inResource));
    const { object, bytes } = decoded;
    this.#siblings.set(inFamily, object, bytes);
    this.#siblings.set(inResource, object, bytes);
    // A store in memory leaves its entries unserialized.
    if (decoded.size > 0) this.#packLater({ collection, entry: decoded, bytes });
    return decoded;
  }

  #packLater(written: Written): void {
    this.#recent.push(written);
    while (this.#recent.bytes > MAX_RECENT_BYTES) {
      const old = this.#recent.shift();
      if (old && old.collection.get(old.entry.key) === old.entry) this.#pack(old.collection, old.entry);
    }
  }

  #pack({ prefix }: Collection, entry: Entry): void {
    const packed = entry.size <= MAX_SPANNED_BYTES && this.#templates.pack(prefix, familyOf(entry.key), entry.json);
    if (packed) entry.pack(packed);
  }
}

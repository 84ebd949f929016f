import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { LruMap } from '../../../lib/collections/lru-map.ts';
import { SizedQueue } from '../../../lib/collections/sized-queue.ts';
import type { KeyValue } from '../../store/store.ts';
import { MAX_SPANNED_BYTES } from './delta/json-spans.ts';
import { Entry } from './entry.ts';
import { Templates } from './templates.ts';

/** A resource with fewer objects has little to gain, and is left alone. */
export const MIN_DEDUPLICATED = 500;
/**
 * Packing a written object costs a tenth of the write's CPU time and slows every list, and so does sharing between
 * objects that are not siblings. Both pay only once a resource has this many objects.
 */
export const LARGE_RESOURCE = 10_000;
const MAX_FAMILIES = 8192;
/** The latest writes keep their JSON, because most are read or replaced soon. */
export const MAX_RECENT_BYTES = 4 * 1024 * 1024;
const MAX_SIBLINGS = 2048;
const MAX_SIBLING_BYTES = 4 * 1024 * 1024;
/** Siblings pass through the same states in their first writes, so those are matched by number. */
const STAGES = 6;

interface Collection {
  readonly prefix: string;
  readonly size: number;
  get(key: string): Entry | undefined;
  values(): Iterable<Entry>;
}

interface Written {
  readonly collection: Collection;
  readonly entry: Entry;
  readonly bytes: number;
}

/** A resource with objects that were written while none was large. */
interface Skipped {
  /** Weak, because the cache of a deleted CRD is dropped. */
  readonly collection: WeakRef<Collection>;
  /** The objects that are yet to be packed, once that has begun. */
  keys?: string[];
}

/** Controllers name their objects OWNER-SUFFIX. A wrong guess costs only memory. */
const familyOf = (key: string): string => key.slice(0, Math.max(key.lastIndexOf('-'), key.lastIndexOf('/')));

/** Makes the watch cache's entries, so that similar objects of a large resource share their parsed values and their JSON. */
export class Deduplicator {
  readonly #templates = new Templates();
  readonly #recent = new SizedQueue<Written>();
  /** The last object written at each stage, per family and per resource. */
  readonly #siblings = new LruMap<string, KubeObject>(MAX_SIBLINGS, undefined, MAX_SIBLING_BYTES);
  /** Per family: the key of its only known member, or true. */
  readonly #members = new LruMap<string, string | true>(MAX_FAMILIES);
  /** The prefixes of the large resources. While there is one, the writes of all resources are packed. */
  readonly #large = new Set<string>();
  /** By prefix. */
  readonly #skipped = new Map<string, Skipped>();

  /** Like `Entry.fromStore`, for the value that replaces `previous` in the collection. */
  entryOf(collection: Collection, kv: KeyValue, previous?: Entry): Entry {
    if (collection.size >= LARGE_RESOURCE) this.#large.add(collection.prefix);
    else if (collection.size < LARGE_RESOURCE / 2) this.#large.delete(collection.prefix);
    const { decoded } = kv;
    // A store in memory is a test's, which needs speed more than memory until it is large.
    const isInMemory = decoded instanceof Entry && !decoded.isSerialized;
    if ((isInMemory && this.#large.size === 0) || !this.#isWorthwhile(collection, kv.key)) return Entry.fromStore(kv);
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
    if (isInMemory) return decoded;
    if (this.#large.size > 0) {
      this.#packLater({ collection, entry: decoded, bytes });
      this.#packOneSkipped();
    } else if (!this.#skipped.has(collection.prefix))
      this.#skipped.set(collection.prefix, { collection: new WeakRef(collection) });
    return decoded;
  }

  #isWorthwhile({ size }: Collection, key: string): boolean {
    if (size < MIN_DEDUPLICATED) return false;
    if (size >= LARGE_RESOURCE) return true;
    const family = familyOf(key);
    const known = this.#members.get(family);
    if (known !== true && known !== key) this.#members.set(family, known === undefined ? key : true);
    return known !== undefined && known !== key;
  }

  #packLater(written: Written): void {
    this.#recent.push(written);
    while (this.#recent.bytes > MAX_RECENT_BYTES) {
      const old = this.#recent.shift();
      if (old && old.collection.get(old.entry.key) === old.entry) this.#pack(old.collection, old.entry);
    }
  }

  #packOneSkipped(): void {
    const [first] = this.#skipped;
    if (!first) return;
    const [prefix, skipped] = first;
    const collection = skipped.collection.deref();
    skipped.keys ??= collection ? wholeKeys(collection) : [];
    const key = skipped.keys.pop();
    const entry = key && collection?.get(key);
    if (collection && entry) this.#pack(collection, entry);
    if (skipped.keys.length === 0) this.#skipped.delete(prefix);
  }

  #pack({ prefix }: Collection, entry: Entry): void {
    if (entry.isPacked || entry.size > MAX_SPANNED_BYTES) return;
    const packed = this.#templates.pack(prefix, familyOf(entry.key), entry.json);
    if (packed) entry.pack(packed);
  }
}

function wholeKeys(collection: Collection): string[] {
  const keys: string[] = [];
  for (const entry of collection.values()) if (!entry.isPacked) keys.push(entry.key);
  return keys;
}

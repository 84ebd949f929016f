import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { SortedMap } from '../../../lib/collections/sorted-map.ts';
import { reportWrite } from '../../../lib/memory/heap-tuner.ts';
import { reportGarbage } from '../../../lib/memory/memory-reclaimer.ts';
import { inRange } from '../../store/keys.ts';
import { type Change, type KeyValue, prefixEnd, type RangeResult } from '../../store/store.ts';
import { Deduplicator } from './deduplicator.ts';
import type { Entry } from './entry.ts';
import { CacheEvent } from './event.ts';
import { EventRing } from './event-ring.ts';
import { type ExactValue, SelectorIndex } from './selector-index.ts';
import type { Watcher } from './watcher.ts';

/** Below this many objects, a scan is faster than indexing. */
const MIN_INDEXED = 200;
/** Indexing reads all objects, so a request must cover this share of them to start it. */
const MIN_INDEXED_SHARE = 1 / 8;
const MAX_NEW_INDEXES = 3;

export interface Usage {
  objects: number;
  /** Of their JSON. */
  bytes: number;
}

const noUsage = (): Usage => ({ objects: 0, bytes: 0 });

/** Watchers indexed by a namespace or field value. */
type Buckets = Map<string, Set<Watcher>>;

/**
 * The objects and recent events of one resource, kept in sync with the store by `apply`. Each watcher is indexed by its
 * most selective property (an exact field value, its namespace, or none), so that an event visits only the watchers it
 * may match.
 */
export class WatchCache {
  readonly prefix: string;
  readonly end: string;
  readonly namespaced: boolean;
  readonly #select: (entry: Entry) => Readonly<Record<string, string>>;
  readonly #deduplicator: Deduplicator;
  readonly #entries = new SortedMap<Entry>();
  #listed: { readonly start: string; readonly end: string; readonly entries: WeakRef<readonly Entry[]> } | undefined;
  readonly #index = new SelectorIndex({
    entries: () => this.range(this.prefix, this.end),
    get: (key) => this.get(key),
    field: (entry, field) => this.field(entry, field),
  });
  readonly ring: EventRing;
  readonly #loadedAt: number;
  /** Number of changes applied since loading. */
  changes = 0;
  #dropped: { readonly error: Error | undefined } | undefined;
  readonly #usage = new Map<string, Usage>();
  readonly #all = new Set<Watcher>();
  readonly #byNamespace: Buckets = new Map();
  readonly #byField = new Map<string, Buckets>();

  constructor(
    resource: { readonly prefix: string; readonly namespaced: boolean },
    select: (entry: Entry) => Readonly<Record<string, string>>,
    content: RangeResult,
    deduplicator = new Deduplicator(),
  ) {
    this.prefix = resource.prefix;
    this.end = prefixEnd(resource.prefix);
    this.namespaced = resource.namespaced;
    this.#select = select;
    this.#deduplicator = deduplicator;
    this.#loadedAt = content.revision;
    this.ring = new EventRing(content.revision);
    for (const kv of content.items) this.load(kv);
  }

  /** Adds an object of the revision at which the cache is loaded, before any change is applied. */
  load(kv: KeyValue): void {
    const entry = this.#deduplicator.entryOf(this, kv);
    this.#entries.set(kv.key, entry);
    this.#count(entry, 1);
  }

  /** The revision at which the cache was loaded. Changes up to it are ignored. */
  get loadedAt(): number {
    return this.#loadedAt;
  }

  get size(): number {
    return this.#entries.size;
  }

  key(namespace: string, name: string): string {
    return this.namespaced ? `${this.prefix}${namespace}/${name}` : this.prefix + name;
  }

  /** "" for cluster-scoped objects. */
  namespaceOf(key: string): string {
    return this.namespaced ? key.slice(this.prefix.length, key.indexOf('/', this.prefix.length)) : '';
  }

  /** The half-open key range of a namespace, or of all for "". */
  bounds(namespace: string): readonly [start: string, end: string] {
    if (!this.namespaced || namespace === '') return [this.prefix, this.end];
    return [`${this.prefix}${namespace}/`, `${this.prefix}${namespace}0`];
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key);
  }

  /** Returns the same array while nothing changes and it is still referenced, so that responses can be cached by it. */
  range(start: string, end: string, limit?: number): readonly Entry[] {
    if (limit !== undefined) return this.#entries.range(start, end, limit);
    const last = this.#listed;
    const listed = last?.start === start && last.end === end ? last.entries.deref() : undefined;
    if (listed) return listed;
    const entries = this.#entries.range(start, end);
    this.#listed = { start, end, entries: new WeakRef(entries) };
    return entries;
  }

  /** Indexes the labels and fields, if a range is large enough to gain from it. */
  async index(start: string, end: string, wanted: readonly ExactValue[]): Promise<void> {
    if (this.count(start, end) < Math.max(MIN_INDEXED, this.size * MIN_INDEXED_SHARE)) return;
    for (const exact of wanted.slice(0, MAX_NEW_INDEXES)) await this.#index.build(exact);
  }

  /** A superset of the entries in the range that have these values. */
  candidates(start: string, end: string, wanted: readonly ExactValue[]): readonly Entry[] {
    // Sorting more keys than this costs more than a scan.
    const keys = wanted.length > 0 ? this.#index.find(wanted, this.count(start, end) / 8) : undefined;
    if (!keys) return this.range(start, end);
    return keys.filter((key) => inRange(key, start, end)).flatMap((key) => this.get(key) ?? []);
  }

  count(start: string, end: string): number {
    return this.#entries.count(start, end);
  }

  values(): Iterable<Entry> {
    return this.#entries.values();
  }

  /** Events after the revision; undefined if the ring no longer has them all. */
  since(revision: number): readonly CacheEvent[] | undefined {
    return this.ring.after(revision);
  }

  /** Applies a store change and dispatches it to the watchers. */
  apply(change: Change): void {
    if (change.revision <= this.#loadedAt) return;
    this.#listed = undefined;
    this.changes++;
    const previous = this.#entries.get(change.key);
    let current: Entry | undefined;
    if (change.current) {
      current = this.#deduplicator.entryOf(this, change.current, previous);
      this.#entries.set(change.key, current);
    } else {
      if (!previous) return;
      this.#entries.delete(change.key);
    }
    if (current) this.#count(current, 1);
    if (previous) this.#count(previous, -1);
    // The budgets for events and lists count only the JSON of the versions that they keep alive.
    previous?.releaseProtobuf();
    this.#index.update(change.key, previous, current);
    const event = new CacheEvent(change.key, change.revision, current, previous);
    reportGarbage(event.bytes);
    reportWrite((current ?? previous)?.size ?? 0, previous !== undefined);
    this.ring.push(event);
    this.#show(event);
  }

  #count(entry: Entry, sign: 1 | -1): void {
    entry.isCached = sign > 0;
    const namespace = this.namespaceOf(entry.key);
    const usage = getOrCreate(this.#usage, namespace, noUsage);
    usage.objects += sign;
    usage.bytes += sign * entry.bytes;
    if (usage.objects === 0) this.#usage.delete(namespace);
  }

  /** By namespace; "" for cluster-scoped objects. */
  get usage(): ReadonlyMap<string, Readonly<Usage>> {
    return this.#usage;
  }

  #show(event: CacheEvent): void {
    for (const watcher of this.#all) watcher.deliver(event);
    if (this.#byNamespace.size > 0) {
      const interested = this.#byNamespace.get(this.namespaceOf(event.key));
      if (interested) for (const watcher of interested) watcher.deliver(event);
    }
    for (const [field, buckets] of this.#byField) {
      const now = event.current && this.field(event.current, field);
      const before = event.previous && this.field(event.previous, field);
      const interested = now === undefined ? undefined : buckets.get(now);
      if (interested) for (const watcher of interested) watcher.deliver(event);
      const left = before === undefined || before === now ? undefined : buckets.get(before);
      if (left) for (const watcher of left) watcher.deliver(event);
    }
  }

  /** The value that a field selector compares. */
  field(entry: Entry, field: string): string {
    if (field === 'metadata.name') return entry.key.slice(entry.key.lastIndexOf('/') + 1);
    return this.#select(entry)[field] ?? '';
  }

  add(watcher: Watcher): void {
    if (this.#dropped) watcher.end(this.#dropped.error);
    else this.#bucket(watcher, true)?.add(watcher);
  }

  /** Ends its watches, and those that catch up with it later, because it gets no more changes. */
  drop(error?: Error): void {
    this.#dropped = { error };
    for (const watcher of [...this.watchers()]) watcher.end(error);
  }

  remove(watcher: Watcher): void {
    this.#bucket(watcher, false)?.delete(watcher);
    const { exact } = watcher.selection;
    if (exact) {
      const buckets = this.#byField.get(exact.field);
      if (buckets?.get(exact.value)?.size === 0) buckets.delete(exact.value);
      if (buckets?.size === 0) this.#byField.delete(exact.field);
    } else if (this.#byNamespace.get(watcher.namespace)?.size === 0) this.#byNamespace.delete(watcher.namespace);
  }

  *watchers(): Iterable<Watcher> {
    yield* this.#all;
    for (const set of this.#byNamespace.values()) yield* set;
    for (const buckets of this.#byField.values()) for (const set of buckets.values()) yield* set;
  }

  #bucket(watcher: Watcher, make: boolean): Set<Watcher> | undefined {
    const { exact } = watcher.selection;
    if (!exact && watcher.namespace === '') return this.#all;
    let buckets = exact ? this.#byField.get(exact.field) : this.#byNamespace;
    if (!buckets) {
      if (!make || !exact) return undefined;
      buckets = new Map();
      this.#byField.set(exact.field, buckets);
    }
    const value = exact ? exact.value : watcher.namespace;
    let set = buckets.get(value);
    if (!set && make) {
      set = new Set();
      buckets.set(value, set);
    }
    return set;
  }
}

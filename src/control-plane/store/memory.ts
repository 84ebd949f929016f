import { type Clock, realClock, type Timer } from '../../lib/async/clock.ts';
import { SizedQueue } from '../../lib/collections/sized-queue.ts';
import { SortedMap } from '../../lib/collections/sorted-map.ts';
import type { Logger } from '../../lib/log.ts';
import { ownBytes } from '../../lib/own-bytes.ts';
import { silent } from '../../lib/silent-log.ts';
import { compareKeys } from './keys.ts';
import { checkOperations } from './operations.ts';
import {
  type Change,
  CompactedError,
  type FailedCondition,
  FutureRevisionError,
  type KeyValue,
  type Operation,
  type PutOperation,
  type RangeOptions,
  type RangeResult,
  type Store,
  StoreUnavailableError,
  type TxnResult,
  type WatchHandle,
  type WatchSink,
} from './store.ts';
import { Watchers } from './watchers.ts';

const EMPTY = Buffer.alloc(0);
const MAX_HISTORY_CHANGES = 8192;
/** Replaced and deleted values may take this much, or as much as the live values if that is more. */
const MAX_HISTORY_BYTES = 32 * 1024 * 1024;

const bytesOf = (put: PutOperation): number => put.estimatedBytes ?? put.value.length;

/** A key's state at one revision. */
interface Version extends Omit<Change, 'previous'> {
  readonly valueBytes: number;
  /** The size of the replaced value, which compacting this version frees. */
  readonly bytes: number;
  /** Cut off by compaction. */
  older: Version | undefined;
  readonly expiry: Timer | undefined;
}

/** Encodes `value` lazily, because most readers use only `decoded`. */
class Written implements KeyValue {
  readonly key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly decoded: unknown;
  readonly #put: PutOperation;

  constructor(put: PutOperation, revision: number, previous: KeyValue | undefined) {
    this.key = put.key;
    this.createRevision = previous?.createRevision ?? revision;
    this.modRevision = revision;
    this.version = (previous?.version ?? 0) + 1;
    this.decoded = put.decoded;
    this.#put = put.decoded === undefined ? { ...put, value: ownBytes(put.value) } : put;
  }

  get value(): Buffer {
    return this.#put.value;
  }

  get bytes(): number {
    return bytesOf(this.#put);
  }
}

/** A store's live keys, without their history and expiry. */
export interface MemoryContent {
  readonly revision: number;
  readonly items: readonly KeyValue[];
}

/** An in-memory store for tests. */
export class MemoryStore implements Store {
  readonly #clock: Clock;
  readonly #watchers: Watchers;
  readonly #newest = new Map<string, Version>();
  /** Keys in byte order. New keys are sorted in at the next range read; most pods are deleted before that. */
  readonly #ordered = new SortedMap<string>((a, b) => compareKeys(a, b) < 0);
  readonly #unordered = new Set<string>();
  readonly #log = new SizedQueue<Version>();
  #liveBytes = 0;
  #revision: number;
  #compacted = 0;
  #closed = false;

  constructor(options: { clock?: Clock; log?: Logger; revision?: number; content?: MemoryContent } = {}) {
    this.#revision = options.content?.revision ?? options.revision ?? 1;
    if (options.content) this.#load(options.content);
    this.#clock = options.clock ?? realClock;
    const store = this;
    this.#watchers = new Watchers(
      {
        get revision() {
          return store.#revision;
        },
        get compactedRevision() {
          return store.#compacted;
        },
        changesAfter: (after) => ({
          changes: store.#log.tail((c) => c.revision > after).map(changeOf),
          upTo: store.#revision,
        }),
      },
      options.log ?? silent,
    );
  }

  #load({ revision, items }: MemoryContent): void {
    this.#compacted = revision;
    for (const current of items) {
      const { key, modRevision, value } = current;
      const rest = { older: undefined, expiry: undefined, valueBytes: value.length, bytes: 0 };
      this.#newest.set(key, { type: 'put', key, revision: modRevision, current, ...rest });
      this.#unordered.add(key);
      this.#liveBytes += value.length;
    }
  }

  /** Plain data, from which another store can start. */
  content(): MemoryContent {
    const items = [...this.#newest.values()]
      .flatMap(({ current }) => current ?? [])
      .map(({ key, value, createRevision, modRevision, version }) => ({
        key,
        value,
        createRevision,
        modRevision,
        version,
      }));
    return { revision: this.#revision, items };
  }

  get compactedRevision(): number {
    return this.#compacted;
  }

  async revision(): Promise<number> {
    return this.#revision;
  }

  async get(key: string, revision = 0): Promise<KeyValue | undefined> {
    this.#checkRevision(revision);
    return this.#at(key, revision || this.#revision);
  }

  async range(start: string, end: string, options: RangeOptions = {}): Promise<RangeResult> {
    this.#checkRevision(options.revision ?? 0);
    const revision = options.revision || this.#revision;
    const items: KeyValue[] = [];
    let count = 0;
    let bytesLeft = options.maxBytes ?? Number.POSITIVE_INFINITY;
    for (const key of this.#unordered) this.#ordered.set(key, key);
    this.#unordered.clear();
    for (const key of this.#ordered.range(start, end)) {
      const value = this.#at(key, revision);
      if (!value) continue;
      count++;
      if (options.countOnly || bytesLeft <= 0 || (options.limit && items.length >= options.limit)) continue;
      items.push(options.keysOnly ? { ...value, value: EMPTY, decoded: undefined } : value);
      if (!options.keysOnly) bytesLeft -= value instanceof Written ? value.bytes : value.value.length;
    }
    return { items, count, revision };
  }

  async txn(operations: readonly Operation[]): Promise<TxnResult> {
    checkOperations(operations, bytesOf);
    if (this.#closed) throw new StoreUnavailableError('the store is closed');
    const failed: FailedCondition[] = [];
    for (const operation of operations) {
      const current = this.#at(operation.key, this.#revision);
      if (operation.expect !== undefined && operation.expect !== (current?.modRevision ?? 0)) {
        failed.push({ key: operation.key, current });
      }
    }
    if (failed.length > 0) return { ok: false, revision: this.#revision, failed };

    const revision = this.#revision + 1;
    const changes: Change[] = [];
    for (const operation of operations) {
      const version = this.#apply(operation, revision);
      if (version) changes.push(changeOf(version));
    }
    if (changes.length > 0) {
      this.#revision = revision;
      this.#watchers.deliver(changes, revision);
      while (this.#log.first && this.#historyIsFull) this.#forget(this.#log.first.revision);
    }
    return { ok: true, revision: this.#revision };
  }

  watch(start: string, end: string, after: number, sink: WatchSink): WatchHandle {
    if (this.#closed) throw new StoreUnavailableError('the store is closed');
    return this.#watchers.add(start, end, after, sink);
  }

  async compact(revision: number): Promise<void> {
    this.#checkRevision(revision);
    if (revision <= this.#compacted) throw new CompactedError(this.#compacted);
    this.#forget(revision);
  }

  get #historyIsFull(): boolean {
    return this.#log.length > MAX_HISTORY_CHANGES || this.#log.bytes > Math.max(MAX_HISTORY_BYTES, this.#liveBytes);
  }

  #forget(revision: number): void {
    this.#compacted = revision;
    for (let version = this.#log.first; version && version.revision <= revision; version = this.#log.first) {
      this.#log.shift();
      const { key, current } = version;
      version.older = undefined;
      if (current || this.#newest.get(key) !== version) continue;
      this.#newest.delete(key);
      if (!this.#unordered.delete(key)) this.#ordered.delete(key);
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const { expiry } of this.#newest.values()) expiry?.stop();
    this.#watchers.close(new StoreUnavailableError('the store is closed'));
  }

  #checkRevision(revision: number): void {
    if (this.#closed) throw new StoreUnavailableError('the store is closed');
    if (revision > this.#revision) throw new FutureRevisionError(this.#revision);
    if (revision > 0 && revision < this.#compacted) throw new CompactedError(this.#compacted);
  }

  #at(key: string, revision: number): KeyValue | undefined {
    let version = this.#newest.get(key);
    while (version && version.revision > revision) version = version.older;
    return version?.current;
  }

  /** Undefined where the operation changes nothing. */
  #apply(operation: Operation, revision: number): Version | undefined {
    const { key, type } = operation;
    const older = this.#newest.get(key);
    const previous = older?.current;
    if (type === 'check' || (type === 'delete' && !previous)) return undefined;
    const current = operation.type === 'put' ? new Written(operation, revision, previous) : undefined;
    const seconds = operation.type === 'put' ? operation.ttlSeconds : undefined;
    const expiry = seconds === undefined ? undefined : this.#expireAfter(seconds, key, revision);
    const valueBytes = operation.type === 'put' ? bytesOf(operation) : 0;
    const version: Version = { type, key, revision, current, older, expiry, valueBytes, bytes: older?.valueBytes ?? 0 };
    this.#liveBytes += valueBytes - version.bytes;
    this.#newest.set(key, version);
    this.#log.push(version);
    if (!older) this.#unordered.add(key);
    older?.expiry?.stop();
    return version;
  }

  #expireAfter(seconds: number, key: string, revision: number): Timer {
    const expire = () => void this.txn([{ type: 'delete', key, expect: revision }]);
    return this.#clock.after(seconds * 1000, expire);
  }
}

/** A copy that compaction does not modify, so watchers may keep it. */
const changeOf = ({ type, key, revision, current, older }: Version): Change => ({
  type,
  key,
  revision,
  current,
  previous: older?.current,
});

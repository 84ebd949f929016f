/**
 * The store interface, with etcd's model: one sequence of revisions, and per key a value, createRevision, modRevision
 * and version. Every driver passes `conformance.ts` and guarantees:
 * - A write resolves after it is durable and has been delivered to every watcher in this process.
 * - Revisions increase by one per transaction and never repeat, even after a crash.
 * - Reads see every acknowledged write of this process, and never one that is not durable.
 * - A watcher sees every change exactly once, in revision order.
 */
export interface Store {
  /** The newest revision that a read started now must see. */
  revision(): Promise<number>;
  get(key: string, revision?: number): Promise<KeyValue | undefined>;
  /** Keys in [start, end), in byte order. Throws `CompactedError` for a revision that is compacted. */
  range(start: string, end: string, options?: RangeOptions): Promise<RangeResult>;
  /** All operations or none, at one revision. The same key may not occur twice. */
  txn(operations: readonly Operation[]): Promise<TxnResult>;
  /**
   * Delivers every change of keys in [start, end) after revision `after` (0: from now). The sink is called
   * synchronously with batches of whole revisions. Throws `CompactedError` if `after` is compacted.
   */
  watch(start: string, end: string, after: number, sink: WatchSink): WatchHandle;
  /**
   * Whether the stored form is outdated (encrypted with an old key), so that a no-op update must still be written. If
   * absent, values are never stale.
   */
  stale?(key: string): Promise<boolean>;
  /** Discards values that were replaced or deleted at or before the revision. */
  compact(revision: number): Promise<void>;
  /** The oldest revision whose state can still be read. */
  readonly compactedRevision: number;
  close(): Promise<void>;
}

export interface KeyValue {
  readonly key: string;
  readonly value: Buffer;
  readonly createRevision: number;
  readonly modRevision: number;
  /** 1 on creation, incremented by each change. */
  readonly version: number;
  /** The writer's decoded object, if this process wrote the value. A cache; never persisted. */
  readonly decoded?: unknown;
}

export interface RangeOptions {
  /** Read the state as of this revision; absent or 0 means the newest. */
  readonly revision?: number;
  /** 0 means no limit. */
  readonly limit?: number;
  /** Also ends the page soon after its values have reached this size. It then has at least one item. */
  readonly maxBytes?: number;
  /** Leave values out (they are empty). */
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  /** The caller only asks whether `count` exceeds `limit`, so the store may stop counting there. */
  readonly partialCount?: boolean;
}

export interface RangeResult {
  readonly items: readonly KeyValue[];
  /** The number of keys in the whole range, regardless of the limit. */
  readonly count: number;
  /** The revision that was read. */
  readonly revision: number;
}

export type Operation = PutOperation | DeleteOperation | CheckOperation;

export interface PutOperation {
  readonly type: 'put';
  readonly key: string;
  /** May be a lazy getter if `decoded` is set, so a driver should read it only if it must. */
  readonly value: Buffer;
  /** The approximate length of a lazy `value`, for a driver that does not read it. */
  readonly estimatedBytes?: number;
  /** A longer value fails the transaction with `ValueTooLargeError`. A driver may have a lower limit of its own. */
  readonly maxBytes?: number;
  /** The required modRevision; 0 means that the key must not exist. If absent, the write is unconditional. */
  readonly expect?: number;
  /** The key is deleted, in its own revision, this long after the write. */
  readonly ttlSeconds?: number;
  /** Passed to watchers in this process; see KeyValue.decoded. */
  readonly decoded?: unknown;
}

export interface DeleteOperation {
  readonly type: 'delete';
  readonly key: string;
  readonly expect?: number;
}

/** Only a condition: the key's modRevision is `expect`. */
export interface CheckOperation {
  readonly type: 'check';
  readonly key: string;
  readonly expect: number;
}

export type TxnResult =
  | { readonly ok: true; readonly revision: number }
  /** `failed` has the current values of the keys whose conditions failed, in operation order. */
  | { readonly ok: false; readonly revision: number; readonly failed: readonly FailedCondition[] };

export interface FailedCondition {
  readonly key: string;
  readonly current: KeyValue | undefined;
}

export interface Change {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly revision: number;
  /** The new state; absent for a delete. */
  readonly current?: KeyValue;
  /** The previous state; absent if the key did not exist or that state is compacted. */
  readonly previous?: KeyValue;
}

export interface WatchSink {
  changes(changes: readonly Change[]): void;
  /** All changes up to this revision have been delivered. Called on request, and periodically when idle. */
  progress?(revision: number): void;
  /** The watch ended permanently: its revision was compacted or the connection is lost. */
  ended?(error: Error): void;
}

export interface WatchHandle {
  stop(): void;
}

export class CompactedError extends Error {
  readonly compactedRevision: number;
  constructor(compactedRevision: number) {
    super(`required revision has been compacted; the oldest is ${compactedRevision}`);
    this.name = 'CompactedError';
    this.compactedRevision = compactedRevision;
  }
}

export class FutureRevisionError extends Error {
  readonly currentRevision: number;
  constructor(currentRevision: number) {
    super(`required revision is a future revision; the newest is ${currentRevision}`);
    this.name = 'FutureRevisionError';
    this.currentRevision = currentRevision;
  }
}

/**
 * The driver cannot write (disk full, damaged file, no connection). The transaction was not applied, unless the
 * connection broke during the request: then the outcome is unknown.
 */
export class StoreUnavailableError extends Error {
  override name = 'StoreUnavailableError';
}

/** A value exceeds a size limit. Nothing of the transaction was written, and a retry fails again. */
export class ValueTooLargeError extends Error {
  override name = 'ValueTooLargeError';

  /** `limit` completes the phrase "which exceeds ...". */
  constructor(bytes: number, limit: string) {
    super(`the object needs ${bytes} bytes of storage, which exceeds ${limit}`);
  }
}

/** The end of the range of all keys that start with `prefix`. */
export function prefixEnd(prefix: string): string {
  const last = prefix.length - 1;
  return prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

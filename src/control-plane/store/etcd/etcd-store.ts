import type { Clock } from '../../../lib/async/clock.ts';
import { untilAborted } from '../../../lib/async/until-aborted.ts';
import { checkOperations, tooLong } from '../operations.ts';
import {
  CompactedError,
  type FailedCondition,
  FutureRevisionError,
  type KeyValue,
  type Operation,
  type RangeOptions,
  type RangeResult,
  type Store,
  StoreUnavailableError,
  type TxnResult,
  ValueTooLargeError,
  type WatchHandle,
  type WatchSink,
} from '../store.ts';
import { StoreFullError } from '../store-full.ts';
import { EtcdClient, type EtcdConnection, retryBackoff } from './client.ts';
import { EtcdCodec } from './codec.ts';
import { EtcdCompactor } from './compactor.ts';
import { checkContinuity } from './continuity.ts';
import { HistoryLostError, MessageTooLargeError, RestoredError } from './errors.ts';
import { ChangeFeed } from './feed.ts';
import { Keyspace } from './keyspace.ts';
import { EtcdLeases } from './leases.ts';
import { readPages } from './pages.ts';
import type { RangeRequest, RequestOp, TxnRequest, TxnResponse } from './proto.ts';
import { OFFSETS_KEY, RevisionOffsets } from './revision-offsets.ts';

/** Covers revisions that other servers saw before a restore and this one did not. */
export const RESTORE_MARGIN = 1_000_000_000;

export interface EtcdOptions extends EtcdConnection {
  /** Gives up opening the store, which otherwise waits for a quorum. */
  readonly signal?: AbortSignal;
  /** Times compaction and lease reuse. */
  readonly clock: Clock;
  /** --etcd-prefix. Default "/registry". */
  readonly prefix?: string;
  /** How long replaced and deleted values can still be read; 0 turns compaction off. Default 5 minutes. */
  readonly historyMs?: number;
}

/** The store that several API servers share: etcd 3.4 or later, with Kubernetes' keys. See etcd/README.md. */
export class EtcdStore implements Store {
  readonly #options: EtcdOptions;
  readonly #client: EtcdClient;
  readonly #codec: EtcdCodec;
  readonly #feed: ChangeFeed;
  readonly #leases: EtcdLeases;
  readonly #compactor: EtcdCompactor;
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #invalidated = Promise.withResolvers<Error>();
  #compacted: number;
  #revisionRead: Promise<number> | undefined;
  /** Why operations are refused. */
  #failure: Error | undefined;
  #closed = false;
  #isFull = false;

  /** Writes nothing. Throws StoreUnavailableError if no member is healthy. */
  static async open(options: EtcdOptions): Promise<EtcdStore> {
    const client = await EtcdClient.connect(options);
    try {
      const keys = new Keyspace(options.prefix);
      const first = client.range({ key: keys.toEtcd(OFFSETS_KEY) });
      const { header, kvs } = await (options.signal ? untilAborted(first, options.signal) : first);
      const codec = new EtcdCodec(keys, new RevisionOffsets(kvs[0]));
      return new EtcdStore(client, codec, codec.revision(header.revision), options);
    } catch (error) {
      client.close();
      throw error;
    }
  }

  private constructor(client: EtcdClient, codec: EtcdCodec, revision: number, options: EtcdOptions) {
    this.#options = options;
    this.#client = client;
    this.#codec = codec;
    this.#compacted = codec.revisions.floor;
    this.#leases = new EtcdLeases(client, options.clock);
    this.#compactor = new EtcdCompactor(client, options);
    const onBroken = (error: Error) => void this.#invalidate(error);
    this.#feed = new ChangeFeed({ client, codec, revision, log: options.log, onBroken });
    client.verify = async (member) => {
      try {
        await checkContinuity(member, { revision: client.highestRevision, lastEvent: this.#feed.lastEvent });
      } catch (error) {
        if (error instanceof HistoryLostError) onBroken(error);
        throw error;
      }
    };
  }

  /**
   * Resolves with the cause when etcd was restored, or compacted past this process. The store then refuses everything:
   * discard whatever was read from it and open a new one.
   */
  get invalidated(): Promise<Error> {
    return this.#invalidated.promise;
  }

  /** Whether etcd refused the last put for lack of space. A server makes one every few seconds. */
  get isFull(): boolean {
    return this.#isFull;
  }

  get compactedRevision(): number {
    return this.#compacted;
  }

  /** Callers share a read, but never one that began before their call: it could miss an acknowledged write. */
  async revision(): Promise<number> {
    this.#checkOpen();
    if (this.#revisionRead) await this.#revisionRead.catch(() => undefined);
    this.#revisionRead ??= this.#client.revision().finally(() => {
      this.#revisionRead = undefined;
    });
    return this.#codec.revisions.fromEtcd(await this.#revisionRead);
  }

  async get(key: string, revision = 0): Promise<KeyValue | undefined> {
    this.#checkOpen();
    if (tooLong(key)) return undefined;
    return (await this.#read({ key: this.#codec.keys.toEtcd(key) }, revision)).items[0];
  }

  async range(start: string, end: string, options: RangeOptions = {}): Promise<RangeResult> {
    this.#checkOpen();
    const { revision = 0, limit, keysOnly, countOnly, maxBytes } = options;
    if (tooLong(start)) return { items: [], count: 0, revision: revision || (await this.revision()) };
    const { keys } = this.#codec;
    const request = { key: keys.toEtcd(start), rangeEnd: keys.toEtcd(end), limit, keysOnly, countOnly };
    return this.#read(request, revision, maxBytes);
  }

  async txn(operations: readonly Operation[]): Promise<TxnResult> {
    checkOperations(operations);
    this.#checkOpen();
    if (operations.length === 0) return { ok: true, revision: await this.revision() };
    const { writing } = this.#feed;
    const puts = operations.filter((operation) => operation.type === 'put');
    for (const put of puts) if (put.decoded !== undefined) writing.set(put.key, put);
    const work = this.#commit(operations);
    this.#inFlight.add(work);
    try {
      const result = await work;
      if (result.ok && puts.length > 0) this.#isFull = false;
      return result;
    } catch (error) {
      if (error instanceof StoreFullError) this.#isFull = true;
      if (!(error instanceof MessageTooLargeError)) throw error;
      const bytes = puts.reduce((sum, { value }) => sum + value.length, 0);
      throw new ValueTooLargeError(bytes, "etcd's --max-request-bytes (default 1.5 MiB)");
    } finally {
      this.#inFlight.delete(work);
      for (const put of puts) if (writing.get(put.key) === put) writing.delete(put.key);
    }
  }

  watch(start: string, end: string, after: number, sink: WatchSink): WatchHandle {
    this.#checkOpen();
    this.#checkNotCompacted(after);
    return this.#feed.watch(start, end, after, sink);
  }

  async compact(revision: number): Promise<void> {
    this.#checkOpen();
    this.#checkNotCompacted(revision);
    try {
      await this.#client.compact(this.#codec.revisions.toEtcd(revision));
    } catch (error) {
      throw this.#withRevisions(error, revision);
    }
    this.#compacted = Math.max(this.#compacted, revision);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#failure ??= new StoreUnavailableError('the store is closed');
    await Promise.allSettled(this.#inFlight);
    this.#disconnect(this.#failure);
  }

  async #read(request: RangeRequest, revision: number, maxBytes?: number): Promise<RangeResult> {
    this.#checkNotCompacted(revision);
    const codec = this.#codec;
    const items: KeyValue[] = [];
    const result = { items, count: 0, revision };
    try {
      const pages = readPages(this.#client, { ...request, revision: codec.revisions.toEtcd(revision) }, maxBytes);
      for await (const page of pages) {
        result.count ||= Number(page.count);
        result.revision ||= codec.revision(page.header.revision);
        for (const kv of page.kvs) items.push(codec.keyValue(kv));
      }
    } catch (error) {
      throw this.#withRevisions(error, result.revision);
    }
    return result;
  }

  /** A full etcd refuses a put before it compares. Callers that create what may exist need the failed condition instead. */
  async #send(request: TxnRequest): Promise<TxnResponse> {
    const compared = this.#isFull && (await this.#client.txn({ ...request, success: [] }));
    return compared && !compared.succeeded ? compared : this.#client.txn(request);
  }

  async #commit(operations: readonly Operation[]): Promise<TxnResult> {
    const codec = this.#codec;
    const { keys, revisions } = codec;
    const conditions = operations.filter(({ expect }) => expect !== undefined);
    const success: RequestOp[] = [];
    for (const operation of operations) {
      const key = keys.toEtcd(operation.key);
      if (operation.type === 'delete') success.push({ requestDeleteRange: { key } });
      if (operation.type !== 'put') continue;
      const { value, ttlSeconds } = operation;
      const lease = ttlSeconds === undefined ? undefined : await this.#leases.of(ttlSeconds);
      success.push({ requestPut: { key, value, ...(lease && { lease }) } });
    }
    const { header, succeeded, responses } = await this.#send({
      compare: conditions.map(({ key, expect = 0 }) => ({
        target: 'MOD',
        key: keys.toEtcd(key),
        modRevision: revisions.toEtcd(expect),
      })),
      success,
      failure: conditions.map(({ key }) => ({ requestRange: { key: keys.toEtcd(key) } })),
    });
    const revision = codec.revision(header.revision);
    if (succeeded) {
      const changed = responses.some(({ responseDeleteRange }) => responseDeleteRange?.deleted !== '0');
      if (changed) await this.#feed.delivered(revision);
      return { ok: true, revision };
    }
    const failed = conditions.flatMap(({ key, expect }, i): FailedCondition[] => {
      const kv = responses[i]?.responseRange?.kvs[0];
      const current = kv && codec.keyValue(kv);
      return (current?.modRevision ?? 0) === expect ? [] : [{ key, current }];
    });
    return { ok: false, revision, failed };
  }

  #checkOpen(): void {
    if (this.#failure) throw this.#failure;
  }

  #checkNotCompacted(revision: number): void {
    if (revision > 0 && revision < this.#compacted) throw new CompactedError(this.#compacted);
  }

  /** Fills in the revisions that etcd's errors leave out. */
  #withRevisions(error: unknown, requested: number): unknown {
    if (error instanceof FutureRevisionError) return new FutureRevisionError(this.#feed.revision);
    if (!(error instanceof CompactedError)) return error;
    this.#compacted = Math.max(this.#compacted, requested);
    return new CompactedError(this.#compacted);
  }

  #disconnect(reason: Error): void {
    this.#compactor.stop();
    this.#feed.close(reason);
    this.#client.close(reason);
  }

  async #invalidate(cause: Error): Promise<void> {
    if (this.#failure) return;
    this.#failure = new StoreUnavailableError(cause.message, { cause });
    this.#disconnect(this.#failure);
    // Clients hold resourceVersions of the lost history. Those must expire, not name other changes.
    const seen = this.#feed.revision;
    while (cause instanceof RestoredError && !this.#closed) {
      try {
        await raiseEtcdRevision(this.#options, seen + RESTORE_MARGIN, { unlessRaisedPast: seen });
        break;
      } catch (error) {
        this.#options.log.warn({ err: error }, 'failed to raise the revision of the restored etcd; retrying');
        await retryBackoff();
      }
    }
    this.#invalidated.resolve(cause);
  }
}

/**
 * Lifts the revision of one prefix above `minimum` and marks its history compacted, in one write. Open stores on that
 * prefix are invalidated.
 */
export async function raiseEtcdRevision(
  options: EtcdOptions,
  minimum: number,
  { unlessRaisedPast = Number.POSITIVE_INFINITY, by = 0 } = {},
): Promise<void> {
  const key = new Keyspace(options.prefix).toEtcd(OFFSETS_KEY);
  const client = await EtcdClient.connect(options);
  try {
    for (;;) {
      const { header, kvs } = await client.range({ key });
      const offsets = new RevisionOffsets(kvs[0]);
      if (offsets.floor > unlessRaisedPast) return;
      const current = Number(header.revision);
      const value = offsets.raised(current, Math.max(minimum, offsets.fromEtcd(current) + by));
      const { succeeded } = await client.txn({
        compare: [{ target: 'MOD', key, modRevision: Number(kvs[0]?.modRevision ?? 0) }],
        success: [{ requestPut: { key, value } }],
        failure: [],
      });
      if (succeeded) return;
    }
  } finally {
    client.close();
  }
}

import type { Clock } from '../../../lib/async/clock.ts';
import { type TaskSlice, timeSlices } from '../../../lib/async/time-slices.ts';
import { asError } from '../../../lib/errors/is-error.ts';
import type { Logger } from '../../../lib/log.ts';
import { compareKeys, inRange } from '../keys.ts';
import { checkOperations, tooLong } from '../operations.ts';
import type { Snapshot } from '../snapshot.ts';
import {
  type Change,
  CompactedError,
  FutureRevisionError,
  type KeyValue,
  type Operation,
  type RangeOptions,
  type RangeResult,
  type Store,
  StoreUnavailableError,
  type TxnResult,
  type WatchHandle,
  type WatchSink,
} from '../store.ts';
import { Watchers } from '../watchers.ts';
import { Batch, type StateDraft } from './batch.ts';
import { PagedReads } from './changed-keys.ts';
import { keyValue, LoggedChange } from './changes.ts';
import { missingValue } from './checksum.ts';
import { Expiry } from './expiry.ts';
import { History } from './history.ts';
import { LogEncoder } from './log-encoder.ts';
import { type BeforeMigration, openFile } from './open.ts';
import { bytesInFile, type IndexRecord, type LogRecord, positionOf, revisionOf, type State } from './records.ts';
import { MIN_GAIN_BYTES } from './shrink.ts';
import { Tables } from './tables.ts';

const EMPTY = Buffer.alloc(0);
/** Limits on uncommitted writes. */
const MAX_WAITING = 20_000;
const MAX_WAITING_BYTES = 256 * 1024 * 1024;
/** A batch is committed with this many writes, at this age, or after an event loop iteration that adds none. */
const WORTH_A_COMMIT = 16;
const MAX_LINGER_MS = 8;
/** After this many commits of one write each, writers are taken to be sequential, and a write waits for no others. */
const SEQUENTIAL_AFTER = 2;
/** Batch size for a watch that replays history. */
const CATCH_UP_CHANGES = 1000;
const CATCH_UP_BYTES = 2 * 1024 * 1024;

const isRipe = (batch: Batch): boolean =>
  batch.waiting >= WORTH_A_COMMIT || performance.now() - batch.opened >= MAX_LINGER_MS;

export interface LmdbOptions {
  /** A dedicated directory, created with mode 0700. */
  readonly path: string;
  readonly clock: Clock;
  readonly log: Logger;
  /** How long replaced and deleted values can still be read. */
  readonly historyMs?: number;
  /** History size limit. The size of the live data applies instead if that is larger. */
  readonly historyBytes?: number;
  readonly beforeMigration?: BeforeMigration;
}

/**
 * The embedded store. Transactions are checked at once against durable and pending writes, then group-committed: one
 * batch fills while the previous one syncs. No write, and no result that depends on one, is visible before it is
 * durable. See README.md, and records.ts for the file layout.
 */
export class LmdbStore implements Store {
  readonly #tables: Tables;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #watchers: Watchers;
  readonly #history: History;
  readonly #expiry: Expiry;
  readonly #encoder: LogEncoder;
  readonly #pagedReads = new PagedReads();
  #durable: State;
  /** The state including pending writes. */
  #next: StateDraft;
  #collecting: Batch | undefined;
  #committing: Batch | undefined;
  #start: NodeJS.Immediate | undefined;
  #running = false;
  /** Consecutive commits that held one write. */
  #loneCommits = 0;
  /** Resolves when the commit loop is idle. */
  #idle: Promise<void> = Promise.resolve();
  #closed = false;

  /** Throws StoreDamagedError for a damaged file, and StoreUnavailableError where another process has it open. */
  static async open(options: LmdbOptions): Promise<LmdbStore> {
    const tables = new Tables(await openFile(options.path, options.beforeMigration), options);
    try {
      return new LmdbStore(tables, tables.loadState(), options);
    } catch (error) {
      await tables.close();
      throw error;
    }
  }

  private constructor(tables: Tables, state: State, options: LmdbOptions) {
    this.#tables = tables;
    this.#clock = options.clock;
    this.#log = options.log;
    this.#durable = state;
    this.#next = { ...state };
    const store = this;
    this.#watchers = new Watchers(
      {
        get revision() {
          return store.#durable.revision;
        },
        get compactedRevision() {
          return store.#next.compacted;
        },
        changesAfter: (after, start, end) => store.#changesAfter(after, start, end),
      },
      options.log,
    );
    this.#history = new History(tables, options.clock, {
      historyMs: options.historyMs ?? 300_000,
      minimumBytes: options.historyBytes ?? 64 * 1024 * 1024,
      onDue: () => this.#expireHistory(),
    });
    this.#expiry = new Expiry(tables, options.clock, (operations) => this.txn(operations));
    this.#encoder = new LogEncoder(tables.format);
    this.#encoder.compressWhenLarge(() => this.#durable.liveBytes, options.clock, options.log);
    // After a restart clients list anew, so the history of a large deletion need not keep the file large.
    if (state.historyBytes > Math.max(MIN_GAIN_BYTES, 4 * state.liveBytes)) this.#next.compacted = state.revision;
    if (this.#history.due(this.#next, state.revision)) this.#schedule();
  }

  get compactedRevision(): number {
    return this.#next.compacted;
  }

  async revision(): Promise<number> {
    return this.#durable.revision;
  }

  async get(key: string, revision = 0): Promise<KeyValue | undefined> {
    this.#checkRevision(revision);
    if (revision > 0 && revision < this.#durable.revision) {
      return (await this.range(key, `${key}\0`, { revision })).items[0];
    }
    return this.#read(key, this.#tables.entry(key));
  }

  async range(start: string, end: string, options: RangeOptions = {}): Promise<RangeResult> {
    this.#checkRevision(options.revision ?? 0);
    const newest = this.#durable.revision;
    const revision = options.revision || newest;
    if (tooLong(start)) return { items: [], count: 0, revision };
    using read = this.#tables.pin();
    const slice = timeSlices.store.begin();
    const changed = this.#pagedReads.take(revision, start, end);
    for (const { position, change } of revision < newest ? this.#tables.changesAfter(changed.scanned, read) : []) {
      changed.add(position, change);
      if (slice.over) await this.#pass(slice);
    }
    const total = () => this.#tables.count(start, end, read) - changed.growth;
    if (options.countOnly) return { items: [], count: total(), revision };
    // Merge the old values of keys that changed since `revision` with the unchanged keys.
    const past = [...changed.keys]
      .flatMap(([key, { position }]) => (position > 0 ? [[key, position] as const] : []))
      .sort(([a], [b]) => compareKeys(a, b));
    const items: KeyValue[] = [];
    let limit = options.limit || Number.POSITIVE_INFINITY;
    let bytesLeft = options.maxBytes ?? Number.POSITIVE_INFINITY;
    let count = 0;
    const take = (key: string, position: number, record: IndexRecord | undefined) => {
      if (count++ >= limit) return;
      const change = record ?? this.#tables.change(position, read);
      if (!change) throw missingValue(this.#tables.file, key);
      const value = options.keysOnly ? EMPTY : this.#value(key, position, read);
      items.push(keyValue(key, position, change, value));
      bytesLeft -= value.length;
      if (bytesLeft <= 0) limit = count;
    };
    let next = 0;
    for (const { key, record } of this.#tables.entries(start, end, read)) {
      if (count > limit) {
        this.#pagedReads.expect(revision, `${items.at(-1)?.key}\0`, end, changed);
        return { items, count: options.partialCount ? count : total(), revision };
      }
      for (let p = past[next]; p && compareKeys(p[0], key) < 0; p = past[++next]) take(p[0], p[1], undefined);
      if (!changed.keys.has(key)) take(key, record.position, record);
      if (slice.over) await this.#pass(slice);
    }
    for (const [key, position] of past.slice(next)) take(key, position, undefined);
    return { items, count, revision };
  }

  async txn(operations: readonly Operation[]): Promise<TxnResult> {
    checkOperations(operations);
    this.#checkOpen();
    const records = new Array<IndexRecord | undefined>(operations.length);
    const failed: string[] = [];
    let changes = false;
    let isInFlight = false;
    for (const [i, operation] of operations.entries()) {
      const pending = this.#pending(operation.key);
      const record = pending ? pending.index.get(operation.key) : this.#tables.entry(operation.key);
      records[i] = record;
      isInFlight ||= pending !== undefined;
      if (operation.expect !== undefined && operation.expect !== (record ? revisionOf(record.position) : 0)) {
        failed.push(operation.key);
      }
      changes ||= operation.type === 'put' || (operation.type === 'delete' && record !== undefined);
    }
    if (failed.length > 0 || !changes) {
      const answer = (): TxnResult => {
        const { revision } = this.#durable;
        if (failed.length === 0) return { ok: true, revision };
        const current = failed.map((key) => ({ key, current: this.#read(key, this.#tables.entry(key)) }));
        return { ok: false, revision, failed: current };
      };
      const batch = this.#collecting ?? this.#committing;
      return isInFlight && batch ? batch.wait(answer) : answer();
    }
    return this.#write(operations, records);
  }

  watch(start: string, end: string, after: number, sink: WatchSink): WatchHandle {
    this.#checkOpen();
    return this.#watchers.add(start, end, after, sink);
  }

  /** Close it before the store. The file grows by everything that is written while it is open. */
  snapshot(): Snapshot {
    this.#checkOpen();
    return this.#tables.snapshot();
  }

  async compact(revision: number): Promise<void> {
    this.#checkOpen();
    if (revision > this.#durable.revision) throw new FutureRevisionError(this.#durable.revision);
    if (revision <= this.#next.compacted) throw new CompactedError(this.#next.compacted);
    this.#next.compacted = revision;
    this.#collecting ??= new Batch();
    const done = this.#collecting.wait(() => undefined);
    this.#schedule();
    await done;
  }

  /** Resolves when no commit or compaction is in progress. */
  async idle(): Promise<void> {
    while (this.#running) await this.#idle;
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#expiry.close();
    this.#history.close();
    this.#encoder.close();
    while (this.#start || this.#running) {
      if (this.#start) this.#run();
      await this.#idle;
    }
    this.#watchers.close(new StoreUnavailableError('the store is closed'));
    // Let reads that yielded notice the close and release their snapshots before the file is unmapped.
    await timeSlices.store.next();
    await this.#tables.close();
  }

  #checkOpen(): void {
    if (this.#closed) throw new StoreUnavailableError('the store is closed');
  }

  #checkRevision(revision: number): void {
    this.#checkOpen();
    if (revision > this.#durable.revision) throw new FutureRevisionError(this.#durable.revision);
    if (revision > 0 && revision < this.#next.compacted) throw new CompactedError(this.#next.compacted);
  }

  /** Yields to the event loop during a read. */
  async #pass(slice: TaskSlice): Promise<void> {
    await slice.next();
    this.#checkOpen();
  }

  /** The batch with the latest uncommitted write of a key. */
  #pending(key: string): Batch | undefined {
    if (this.#collecting?.index.has(key)) return this.#collecting;
    return this.#committing?.index.has(key) ? this.#committing : undefined;
  }

  #read(key: string, record: IndexRecord | undefined): KeyValue | undefined {
    return record && keyValue(key, record.position, record, this.#value(key, record.position));
  }

  #value(key: string, position: number, read?: ReturnType<Tables['pin']>): Buffer {
    const value = this.#tables.value(position, read);
    if (!value) throw missingValue(this.#tables.file, key);
    return value;
  }

  #write(operations: readonly Operation[], records: readonly (IndexRecord | undefined)[]): Promise<TxnResult> {
    this.#collecting ??= new Batch();
    const batch = this.#collecting;
    if (batch.waiting >= MAX_WAITING || batch.bytes >= MAX_WAITING_BYTES) {
      throw new StoreUnavailableError('too many writes are waiting for the disk');
    }
    const state = this.#next;
    const revision = ++state.revision;
    for (const [i, operation] of operations.entries()) {
      const previous = records[i];
      if (operation.type === 'check' || (operation.type === 'delete' && !previous)) continue;
      const { key, type } = operation;
      const position = positionOf(revision, i);
      const value = operation.type === 'put' ? operation.value : EMPTY;
      const change: LogRecord = {
        type,
        key,
        createRevision: previous?.createRevision ?? revision,
        version: type === 'put' ? (previous?.version ?? 0) + 1 : 0,
        previousPosition: previous?.position ?? 0,
        previousBytes: previous?.bytes ?? 0,
        value,
      };
      const encoded = this.#encoder.encode(position, change, batch.bases);
      const bytes = bytesInFile(encoded);
      batch.log.push([position, encoded]);
      batch.bytes += Math.max(encoded.length, value.length);
      state.liveBytes -= change.previousBytes;
      state.historyBytes += change.previousBytes;
      if (previous?.expires) batch.expiry.push([[previous.expires, previous.position], undefined]);
      if (operation.type === 'delete') {
        state.historyBytes += bytes;
        batch.index.set(key, undefined);
        batch.changes.push(new LoggedChange(this.#tables, position, change, undefined));
        continue;
      }
      state.liveBytes += bytes;
      const expires =
        operation.ttlSeconds === undefined ? 0 : this.#clock.now() + Math.ceil(operation.ttlSeconds * 1000);
      if (expires > 0) {
        batch.expiry.push([[expires, position], key]);
      }
      const { createRevision, version } = change;
      batch.index.set(key, { position, createRevision, version, expires, bytes });
      batch.changes.push(new LoggedChange(this.#tables, position, change, operation.decoded));
    }
    const done = batch.wait((): TxnResult => ({ ok: true, revision }));
    this.#schedule();
    return done;
  }

  /**
   * A commit costs as much CPU as several writes, and its watch events and responses share their system calls. So a
   * batch stays open while writes keep coming, but not for a whole long turn: the disk should work meanwhile.
   */
  #schedule(): void {
    if (this.#running) return;
    const enough = this.#loneCommits >= SEQUENTIAL_AFTER ? 1 : WORTH_A_COMMIT;
    if ((this.#collecting?.waiting ?? 0) >= enough) this.#run();
    else this.#start ??= setImmediate(this.#linger, 0);
  }

  /** `seen`: the writes that were waiting one iteration ago. */
  readonly #linger = (seen: number): void => {
    const batch = this.#collecting;
    if (!batch || batch.waiting === seen || isRipe(batch)) this.#run();
    else this.#start = setImmediate(this.#linger, batch.waiting);
  };

  #run(): void {
    clearImmediate(this.#start);
    this.#start = undefined;
    this.#running = true;
    this.#idle = this.#commits().then(() => {
      this.#running = false;
      if (this.#collecting) this.#schedule();
    });
  }

  /** Commits batches in sequence until none is due. */
  async #commits(): Promise<void> {
    let batch = this.#due();
    let durable = batch && this.#commit(batch);
    while (batch) {
      const last = batch;
      const state = await durable;
      // Compaction can free space on a full disk, so after failed writes it is retried alone.
      if (!state && last.log.length === 0) return;
      // Start the next commit before notifying watchers and writers of this one.
      batch = this.#collecting && !isRipe(this.#collecting) ? undefined : this.#due();
      durable = batch && this.#commit(batch);
      if (!state) continue;
      this.#watchers.deliver(last.changes, state.revision);
      last.settle();
    }
  }

  /** The next batch to commit; an empty one if only compaction is due. */
  #due(): Batch | undefined {
    if (this.#collecting || this.#closed) return this.#collecting;
    return this.#history.due(this.#next, this.#durable.revision) ? new Batch() : undefined;
  }

  /** Commits the batch with a slice of compaction. Returns the new state, or undefined on failure. */
  async #commit(batch: Batch): Promise<State | undefined> {
    this.#collecting = undefined;
    this.#committing = batch;
    this.#loneCommits = batch.waiting === 1 ? this.#loneCommits + 1 : 0;
    let state: State;
    let times: ReturnType<History['sample']>;
    try {
      const logRemovals = this.#history.slice(this.#next, this.#durable.revision);
      times = this.#history.sample(this.#next.revision);
      state = { ...this.#next };
      const bases = this.#tables.baseWrites(batch.bases, logRemovals);
      for (const [id, uses] of bases) if (uses === 0) this.#encoder.baseRemoved(id);
      const { index, log, expiry } = batch;
      await this.#tables.commit({ index, log, expiry, bases, logRemovals, times, state });
    } catch (error) {
      this.#undo(batch, asError(error));
      return undefined;
    }
    this.#durable = state;
    this.#committing = undefined;
    this.#history.sampled(times);
    for (const [[time], target] of batch.expiry) if (target !== undefined) this.#expiry.written(time);
    return state;
  }

  /** Rolls back a failed batch, and the next one, whose conditions were checked against it. */
  #undo(batch: Batch, error: Error): void {
    this.#log.error({ err: error, writes: batch.waiting }, 'the store cannot write');
    const next = this.#collecting;
    this.#collecting = undefined;
    this.#committing = undefined;
    this.#next = { ...this.#durable };
    this.#history.failed();
    this.#encoder.commitFailed();
    batch.fail(error);
    next?.fail(error);
  }

  #expireHistory(): void {
    this.#history.expire(this.#next);
    this.#schedule();
  }

  #changesAfter(after: number, start: string, end: string): { changes: Change[]; upTo: number } {
    const changes: Change[] = [];
    const slice = timeSlices.store.begin();
    let upTo = after;
    let bytes = 0;
    for (const { position, change } of this.#tables.changesAfter(positionOf(after + 1, 0) - 1)) {
      const revision = revisionOf(position);
      if (revision !== upTo && (changes.length >= CATCH_UP_CHANGES || bytes >= CATCH_UP_BYTES || slice.over))
        return { changes, upTo };
      upTo = revision;
      if (!inRange(change.key, start, end)) continue;
      const value = change.type === 'put' ? this.#value(change.key, position) : EMPTY;
      bytes += value.length;
      changes.push(new LoggedChange(this.#tables, position, { ...change, value }, undefined));
    }
    return { changes, upTo: this.#durable.revision };
  }
}

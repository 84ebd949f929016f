import { tooLong } from '../operations.ts';
import type { Snapshot } from '../snapshot.ts';
import type { Environment } from './environment.ts';
import { Headroom } from './headroom.ts';
import { MappedPages } from './mapped-pages.ts';
import type { OwnedFile } from './ownership.ts';
import {
  decodeHeader,
  decodeIndex,
  decodeState,
  decodeValue,
  type ExpiryKey,
  encodeFormat,
  encodeIndex,
  encodeState,
  type IndexRecord,
  type LogHeader,
  type LogRecord,
  type State,
} from './records.ts';
import { snapshotOf } from './snapshot.ts';
import { cannotWrite, commitFailureReason, commitSize, requireSpace } from './space.ts';
import type { ReadOptions, Scan } from './table.ts';

/** A killed backup leaves its snapshot in LMDB's reader table, where it keeps freed pages from being reused. */
const COMMITS_PER_READER_CHECK = 32;

/** The writes of one commit. They succeed or fail together. */
export interface Writes {
  readonly index: ReadonlyMap<string, IndexRecord | undefined>;
  readonly log: readonly (readonly [position: number, record: Buffer])[];
  readonly logRemovals: readonly number[];
  readonly expiry: readonly (readonly [key: ExpiryKey, target: string | undefined])[];
  readonly times: readonly (readonly [time: number, revision: number | undefined])[];
  readonly state: State;
}

/** The tables, and the one snapshot that all reads see: the newest durable state. */
export class Tables {
  readonly #owned: OwnedFile;
  readonly #env: Environment;
  readonly #pages: MappedPages;
  readonly #headroom: Headroom;
  #read: ReadOptions;
  #commits = 0;
  #closed = false;

  constructor(owned: OwnedFile) {
    this.#owned = owned;
    this.#env = owned.env;
    this.#pages = new MappedPages(owned.env.file);
    this.#headroom = new Headroom(owned.env);
    this.#read = owned.read;
  }

  get file(): string {
    return this.#env.file;
  }

  /** The state as of the last commit. */
  loadState(): State {
    return decodeState(this.#env.meta.get('state', this.#read));
  }

  /**
   * Atomic. Resolves when the data and meta pages are durable (LMDB without overlapping sync: fdatasync, then the meta
   * page through an O_DSYNC descriptor).
   */
  async commit(writes: Writes): Promise<void> {
    const { directory } = this.#owned;
    const bytes = writes.log.reduce((sum, [, record]) => sum + record.length, 0);
    const changes = writes.log.length + writes.logRemovals.length;
    const size = commitSize(writes.log.length, writes.logRemovals.length, bytes);
    requireSpace(directory, size);
    this.#headroom.reserve(size);
    if (++this.#commits % COMMITS_PER_READER_CHECK === 0) this.#env.root.readerCheck();
    try {
      const committed = this.#env.root.batch(() => {
        for (const [key, record] of writes.index) {
          if (record) this.#env.index.put(key, encodeIndex(record));
          else this.#env.index.remove(key);
        }
        for (const [position, record] of writes.log) this.#env.log.putRow(position, record);
        for (const position of writes.logRemovals) this.#env.log.remove(position);
        for (const [key, target] of writes.expiry) {
          if (target === undefined) this.#env.expiry.remove(key);
          else this.#env.expiry.put(key, Buffer.from(target));
        }
        for (const [time, revision] of writes.times) {
          if (revision === undefined) this.#env.times.remove(time);
          else this.#env.times.put(time, Buffer.from(String(revision)));
        }
        this.#env.meta.put('state', encodeState(writes.state));
      });
      // Joins the same transaction. Without this extra write, lmdb would start only after this event loop iteration.
      this.#env.meta.put('format', encodeFormat());
      await committed;
    } catch (error) {
      throw cannotWrite(directory, await commitFailureReason(error, directory));
    }
    const last = this.#read.transaction;
    this.#env.root.resetReadTxn();
    this.#read = { transaction: this.#env.root.useReadTransaction() };
    last.done();
    this.#pages.committed(changes, bytes);
  }

  /** Pins the current snapshot for a read that yields. Dispose of it afterwards. */
  pin(): ReadOptions & Disposable {
    const { transaction } = this.#read;
    transaction.use();
    return { transaction, [Symbol.dispose]: () => transaction.done() };
  }

  snapshot(): Snapshot {
    const read = this.pin();
    return snapshotOf(this.#env, read, async () => read[Symbol.dispose]());
  }

  entry(key: string, read: ReadOptions = this.#read): IndexRecord | undefined {
    if (tooLong(key)) return undefined;
    const b = this.#env.index.get(key, read);
    return b && decodeIndex(b);
  }

  *entries(start: string, end: string, read: ReadOptions): Iterable<{ key: string; record: IndexRecord }> {
    for (const { key, value } of this.#env.index.range({ start, end, transaction: read.transaction })) {
      yield { key, record: decodeIndex(value) };
    }
  }

  count(start: string, end: string, read: ReadOptions): number {
    return this.#env.index.count({ start, end, transaction: read.transaction });
  }

  /** Also undefined after `close`, because changes delivered to watchers may outlive the store. */
  change(position: number, read: ReadOptions = this.#read): LogRecord | undefined {
    if (this.#closed) return undefined;
    const b = this.#env.log.get(position, read);
    return b && { ...decodeHeader(b), value: decodeValue(b) };
  }

  value(position: number, read: ReadOptions = this.#read): Buffer | undefined {
    const b = this.#env.log.get(position, read);
    return b && decodeValue(b);
  }

  /** Every change after a position, without its value. */
  *changesAfter(position: number, read: ReadOptions = this.#read): Iterable<{ position: number; change: LogHeader }> {
    for (const at of this.#env.log.keys({ start: position + 1, transaction: read.transaction })) {
      const b = this.#env.log.getUnverified(at, read);
      if (b) yield { position: at, change: decodeHeader(b) };
    }
  }

  /** Keys that expire at or before `time`, earliest first. */
  *expiring(time: number, limit: number): Iterable<{ time: number; position: number; key: string }> {
    const scan: Scan<ExpiryKey> = { start: [0, 0], end: [time + 1, 0], limit, transaction: this.#read.transaction };
    for (const { key, value } of this.#env.expiry.range(scan)) {
      yield { time: key[0], position: key[1], key: value.toString() };
    }
  }

  /** Revision samples up to `time`, oldest first. */
  *timesUntil(time: number): Iterable<{ time: number; revision: number }> {
    for (const { key, value } of this.#env.times.range({
      start: 0,
      end: time + 1,
      transaction: this.#read.transaction,
    })) {
      yield { time: key, revision: Number(value.toString()) };
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    // While the read transaction still keeps other writers out.
    this.#headroom.close();
    this.#read.transaction.done();
    await this.#owned.close();
  }
}

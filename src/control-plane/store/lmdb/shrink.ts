// LMDB reuses free pages but never returns them, so a file that is mostly free is replaced with a copy. See README.md.
import { renameSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { batches } from '../../../lib/collections/batches.ts';
import { fsyncPath } from '../../../lib/fs/fsync.ts';
import type { Logger } from '../../../lib/log.ts';
import { CommitLock } from './commit-lock.ts';
import { dataFile, type Environment, lockFile, openEnvironment } from './environment.ts';
import { excludeReaders } from './ownership.ts';
import { commitSize, requireSpace } from './space.ts';
import type { ReadOptions, Table } from './table.ts';
import { bytesOf, Writer, type Writes } from './writer.ts';

/** A file shrinks when this much of it, and at least half, is free. */
export const MIN_GAIN_BYTES = 16 * 2 ** 20;
/** Lets a large deletion finish first. */
const CHECK_AFTER_MS = 10_000;
const RETRY_MS = 60_000;
const OPENER_WAIT_MS = 500;
/** What the store's own commits keep of the disk while the copy is written. */
const SPARE_BYTES = 8 * 2 ** 20;
/** Each is read in one turn of the event loop. */
const SLICE = { count: 256, bytes: 2 ** 20 };
/** The commits made during the copy are kept in memory, to be repeated on it. */
const MAX_BACKLOG_BYTES = 32 * 2 ** 20;
const BYTES_A_ROW = 256;
const COMMITS_AT_ONCE = 64;
/** Commits are held only for the last few of the backlog. */
const MAX_CATCH_UP_ROUNDS = 5;

/** What shrinking needs of the open store. */
export interface ShrinkTarget {
  readonly directory: string;
  writer(): Writer;
  pin(): ReadOptions & Disposable;
  /** Whether a read of this process still needs the file. */
  isPinned(): boolean;
  /** Runs `work` while no commit does. */
  betweenCommits(work: () => Promise<void>): Promise<void>;
  /** Reads and writes use `next` from now on. No commit is made before `finish` has succeeded. */
  switchTo(next: Writer, finish: () => void): Promise<void>;
}

export class Shrinker {
  readonly #target: ShrinkTarget;
  readonly #clock: Clock;
  readonly #log: Logger;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  /** Undefined unless a copy is being made and can still catch up. */
  #backlog: { writes: Writes[]; bytes: number } | undefined;
  #lastFailure = '';
  #closed = false;

  constructor(target: ShrinkTarget, clock: Clock, log: Logger) {
    this.#target = target;
    this.#clock = clock;
    this.#log = log;
    this.#schedule(0);
  }

  /** Call after each commit. */
  committed(writes: Writes): void {
    if (writes.logRemovals.length > 0) this.#schedule(CHECK_AFTER_MS);
    if (!this.#backlog) return;
    this.#backlog.writes.push(writes);
    this.#backlog.bytes += bytesOf(writes) + BYTES_A_ROW * (1 + writes.log.length + writes.logRemovals.length);
    if (this.#backlog.bytes > MAX_BACKLOG_BYTES) this.#backlog = undefined;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#backlog = undefined;
    this.#timer?.stop();
    await this.#running;
  }

  #schedule(ms: number): void {
    // Windows cannot replace an open file.
    if (this.#timer || this.#running || this.#closed || process.platform === 'win32') return;
    if (this.#target.writer().headroom.usedBytes() < MIN_GAIN_BYTES) return;
    this.#timer = this.#clock.after(ms, () => {
      this.#timer = undefined;
      this.#running = this.#shrinkIfWorthIt().then((againMs) => {
        this.#running = undefined;
        if (againMs !== undefined) this.#schedule(againMs);
      });
    });
  }

  /** Returns when to look again. */
  async #shrinkIfWorthIt(): Promise<number | undefined> {
    try {
      const { env, headroom } = this.#target.writer();
      const before = headroom.usedBytes();
      const needed = [env.meta, env.index, env.log, env.expiry, env.times].reduce(
        (sum, table) => sum + table.bytes(),
        0,
      );
      if (before - needed < Math.max(MIN_GAIN_BYTES, needed)) return undefined;
      requireSpace(this.#target.directory, 1.25 * needed + SPARE_BYTES);
      await this.#shrink();
      this.#lastFailure = '';
      this.#log.info({ before, after: this.#target.writer().headroom.usedBytes() }, 'shrank the store file');
      return CHECK_AFTER_MS;
    } catch (error) {
      if (!this.#closed && String(error) !== this.#lastFailure)
        this.#log.warn({ err: error }, 'cannot shrink the store file now; retrying every minute');
      this.#lastFailure = String(error);
      return RETRY_MS;
    }
  }

  async #shrink(): Promise<void> {
    const { directory } = this.#target;
    const temporary = await mkdtemp(join(directory, '.build-'));
    let env: Environment | undefined;
    let next: Writer | undefined;
    try {
      // Once before the work, because a backup can take long.
      this.#requireUnshared(temporary)[Symbol.dispose]();
      env = openEnvironment(temporary, 'write', dataFile(directory));
      const copy = new Writer(env, directory, dataFile(temporary), this.#target.writer().format);
      next = copy;
      await this.#copy(copy);
      // A second server that opened the new data file with the old lock file would not see this one.
      using _openers = await CommitLock.of(directory, OPENER_WAIT_MS)?.excludeOpeners();
      for (let round = 0; round < MAX_CATCH_UP_ROUNDS && this.#pending().length > 1; round++) await this.#catchUp(copy);
      await this.#target.betweenCommits(async () => {
        await this.#catchUp(copy);
        using _ = this.#requireUnshared(temporary);
        renameSync(dataFile(temporary), dataFile(directory));
        [env, next] = [undefined, undefined];
        let hasLock = false;
        await this.#target.switchTo(copy, () => {
          if (!hasLock) renameSync(lockFile(temporary), lockFile(directory));
          hasLock = true;
          fsyncPath(directory);
        });
      });
    } finally {
      this.#backlog = undefined;
      next?.headroom.close();
      await env?.root.close();
      await rm(temporary, { recursive: true, force: true });
    }
  }

  /** Keeps backups from opening the store until the result is disposed of. */
  #requireUnshared(temporary: string): Disposable {
    const { directory } = this.#target;
    if (!this.#target.writer().headroom.isFileAt(dataFile(directory)))
      throw new Error(`${dataFile(directory)} is a link, or not the file that the server has open`);
    const exclusion = this.#target.isPinned() ? undefined : excludeReaders(directory, temporary);
    if (!exclusion) throw new Error('a backup or a long read is using the file');
    return exclusion;
  }

  async #copy(to: Writer): Promise<void> {
    const from = this.#target.writer().env;
    using read = this.#target.pin();
    this.#backlog = { writes: [], bytes: 0 };
    const copyTable = async <K>(source: Table<K>, destination: Table<K>, start: K) => {
      const rows = source.range({ start, transaction: read.transaction });
      for await (const slice of batches(rows, { ...SLICE, sizeOf: ({ value }) => value.length })) {
        this.#pending();
        const size = commitSize(
          slice.length,
          0,
          slice.reduce((sum, { value }) => sum + value.length, 0),
        );
        requireSpace(this.#target.directory, size + SPARE_BYTES / 2);
        await to.commit(size, () => {
          for (const { key, value } of slice) destination.put(key, value);
        });
      }
    };
    await copyTable(from.index, to.env.index, '\0');
    await copyTable(from.log, to.env.log, 0);
    await copyTable(from.expiry, to.env.expiry, [0, 0]);
    await copyTable(from.times, to.env.times, 0);
    await copyTable(from.meta, to.env.meta, '\0');
  }

  async #catchUp(to: Writer): Promise<void> {
    const writes = this.#pending().splice(0);
    for (let at = 0; at < writes.length; at += COMMITS_AT_ONCE) await to.apply(writes.slice(at, at + COMMITS_AT_ONCE));
    this.#pending();
  }

  /** Throws if the copy was given up. */
  #pending(): Writes[] {
    if (!this.#backlog) throw new Error('the store is written faster than it can be copied');
    return this.#backlog.writes;
  }
}

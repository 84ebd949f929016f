import { errors } from '../../api/machinery/errors.ts';
import { type Change, CompactedError, type Store, type WatchHandle } from '../../store/store.ts';
import { asError } from '../../utils/errors/is-error.ts';
import { Entry } from './entry.ts';
import { CacheEvent } from './event.ts';
import type { WatchCache } from './watch-cache.ts';
import type { Watcher } from './watcher.ts';

/** How much of the store's history one watch copies at a time. A revision is never split. */
const MAX_BATCH_BYTES = 2 * 1024 * 1024;

export interface HistoryOptions {
  readonly store: Store;
  readonly cache: WatchCache;
  /** Has received all events up to its revision. */
  readonly watcher: Watcher;
  /** The watched key range. */
  readonly start: string;
  readonly end: string;
}

/**
 * Replays the store's history for a watch that starts before the cache's event ring, in batches at the reader's pace,
 * then hands the watch over to the cache. A reader that was cut off for being slow resumes this way; sending everything
 * at once would cut it off again.
 */
export class History {
  readonly #options: HistoryOptions;
  readonly #after: number;
  #handle: WatchHandle | undefined;
  #over = false;

  /** Throws Expired if the revision is compacted. */
  constructor(options: HistoryOptions) {
    this.#options = options;
    this.#after = options.watcher.revision;
    try {
      this.#read();
    } catch (error) {
      throw this.#toApiError(error);
    }
  }

  /** The cache has taken over. */
  get over(): boolean {
    return this.#over;
  }

  stop(): void {
    this.#handle?.stop();
    this.#options.cache.remove(this.#options.watcher);
  }

  #read(): void {
    const { store, watcher, start, end } = this.#options;
    const handle = store.watch(start, end, watcher.revision, {
      changes: (changes) => this.#pass(handle, changes, changes.at(-1)?.revision ?? 0),
      progress: (revision) => this.#pass(handle, [], revision),
      ended: (error) => watcher.end(this.#toApiError(error)),
    });
    this.#handle = handle;
  }

  #pass(handle: WatchHandle, changes: readonly Change[], revision: number): void {
    const { cache, watcher } = this.#options;
    handle.stop();
    const events: CacheEvent[] = [];
    let reached = revision;
    let bytes = 0;
    for (const { key, revision, current, previous } of changes) {
      if (bytes >= MAX_BATCH_BYTES && revision !== events.at(-1)?.revision) {
        reached = revision - 1;
        break;
      }
      if (!current && !previous) {
        watcher.end(this.#tooOld(revision));
        return;
      }
      const cached = cache.get(key);
      const entry = current && (cached?.revision === revision ? cached : Entry.fromStore(current));
      const event = new CacheEvent(key, revision, entry, previous && Entry.fromStore(previous), entry?.bytes);
      events.push(event);
      bytes += event.bytes;
    }
    watcher.begin([], events);
    watcher.advance(reached);
    watcher.whenTaken(() => this.#goOn());
  }

  #goOn(): void {
    const { cache, watcher } = this.#options;
    const recent = cache.since(watcher.revision);
    if (recent) {
      this.#over = true;
      cache.add(watcher);
      watcher.begin([], recent);
      return;
    }
    try {
      this.#read();
    } catch (error) {
      watcher.end(this.#toApiError(error));
    }
  }

  #toApiError(error: unknown): Error {
    if (error instanceof CompactedError) return this.#tooOld(error.compactedRevision);
    return asError(error);
  }

  #tooOld = (oldest: number): Error => errors.expired(`too old resource version: ${this.#after} (${oldest})`);
}

import { errors } from '../../api/machinery/errors.ts';
import { type Change, CompactedError, type Store } from '../../store/store.ts';
import { Pacer } from '../../utils/async/turns.ts';
import { getOrCreate } from '../../utils/collections/get-or-create.ts';
import { asError } from '../../utils/errors/is-error.ts';
import { Entry } from './entry.ts';
import { CacheEvent } from './event.ts';
import type { WatchCache } from './watch-cache.ts';
import type { Watcher } from './watcher.ts';

/** How much of the store's history is copied at a time. A revision is never split. */
const MAX_BATCH_BYTES = 2 * 1024 * 1024;

interface Batch {
  readonly events: readonly CacheEvent[];
  /** The events are complete up to this revision. */
  readonly reached: number;
}

/**
 * Replays the store's history to the watches of one resource that start before its event ring, then hands them over to
 * the cache. After a restart every node resumes its watches, so they share the reading: a pass moves forward in batches
 * and serves all watches that it comes across, and those behind it wait for the next pass.
 *
 * A watch takes part only while its reader keeps up. One that was cut off for being slow resumes this way, and sending
 * everything at once would cut it off again.
 */
export class History {
  readonly #store: Store;
  readonly #cache: WatchCache;
  /** The watches that the cache has not taken over, with the revisions that they asked for. */
  readonly #behind = new Map<Watcher, number>();
  /** Those whose readers have taken everything sent so far. */
  readonly #waiting = new Set<Watcher>();
  #isRunning = false;

  constructor(store: Store, cache: WatchCache) {
    this.#store = store;
    this.#cache = cache;
  }

  /** Throws Expired if the watcher's revision is compacted. */
  add(watcher: Watcher): void {
    const { compactedRevision } = this.#store;
    if (watcher.revision < compactedRevision) throw tooOld(watcher.revision, compactedRevision);
    this.#behind.set(watcher, watcher.revision);
    this.#continue(watcher);
  }

  has(watcher: Watcher): boolean {
    return this.#behind.has(watcher);
  }

  remove(watcher: Watcher): void {
    this.#behind.delete(watcher);
    this.#waiting.delete(watcher);
  }

  #continue(watcher: Watcher): void {
    if (watcher.ended) return;
    const recent = this.#cache.since(watcher.revision);
    if (recent) {
      this.remove(watcher);
      this.#cache.add(watcher);
      watcher.begin([], recent);
      return;
    }
    this.#waiting.add(watcher);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.size > 0) {
      // A pass has a fixed end, so that a watch that trails a busy resource cannot starve the others.
      const end = this.#cache.ring.floor;
      for (let after = this.#oldestFrom(0); after < end; ) after = this.#oldestFrom(await this.#serve(after));
    }
    this.#isRunning = false;
  }

  #oldestFrom(revision: number): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const watcher of this.#waiting) if (watcher.revision >= revision) oldest = Math.min(oldest, watcher.revision);
    return oldest;
  }

  /** Sends one batch to the watches that need it. Returns the revision from which the pass goes on. */
  async #serve(after: number): Promise<number> {
    let batch: Batch;
    try {
      batch = await this.#read(after);
    } catch (error) {
      this.#fail(after, error);
      return after + 1;
    }
    const eventsFor = this.#index(batch.events);
    const pace = new Pacer();
    for (const watcher of [...this.#waiting]) {
      if (watcher.revision < after || watcher.revision >= batch.reached) continue;
      if (pace.over) await pace.rest();
      this.#waiting.delete(watcher);
      watcher.begin([], eventsFor(watcher));
      watcher.advance(batch.reached);
      watcher.whenTaken(() => this.#continue(watcher));
    }
    return batch.reached;
  }

  #read(after: number): Promise<Batch> {
    return new Promise((resolve, reject) => {
      const take = (changes: readonly Change[], revision: number) => {
        if (revision <= after) return;
        handle.stop();
        try {
          resolve(this.#batchOf(changes, revision));
        } catch (error) {
          reject(error);
        }
      };
      const handle = this.#store.watch(this.#cache.prefix, this.#cache.end, after, {
        changes: (changes) => take(changes, changes.at(-1)?.revision ?? 0),
        progress: (revision) => take([], revision),
        ended: reject,
      });
    });
  }

  #batchOf(changes: readonly Change[], reached: number): Batch {
    const events: CacheEvent[] = [];
    let bytes = 0;
    for (const { key, revision, current, previous } of changes) {
      if (bytes >= MAX_BATCH_BYTES && revision !== events.at(-1)?.revision) return { events, reached: revision - 1 };
      // A deletion whose object is gone.
      if (!current && !previous) throw new CompactedError(revision);
      const cached = this.#cache.get(key);
      const entry = current && (cached?.revision === revision ? cached : Entry.fromStore(current));
      const event = new CacheEvent(key, revision, entry, previous && Entry.fromStore(previous), entry?.bytes);
      events.push(event);
      bytes += event.bytes;
    }
    return { events, reached };
  }

  /** Finds the events that a watcher may match by its exact field, as the cache does for live events. */
  #index(events: readonly CacheEvent[]): (watcher: Watcher) => readonly CacheEvent[] {
    const byField = new Map<string, ReadonlyMap<string, readonly CacheEvent[]>>();
    const group = (field: string) => {
      const byValue = new Map<string, CacheEvent[]>();
      for (const event of events) {
        const values = [event.current, event.previous].flatMap((entry) =>
          entry ? this.#cache.field(entry, field) : [],
        );
        for (const value of new Set(values)) getOrCreate(byValue, value, () => []).push(event);
      }
      return byValue;
    };
    return ({ selection: { exact } }) =>
      exact ? (getOrCreate(byField, exact.field, () => group(exact.field)).get(exact.value) ?? []) : events;
  }

  /** Ends the watches that needed the failed read. */
  #fail(after: number, error: unknown): void {
    for (const watcher of [...this.#waiting]) {
      if (watcher.revision !== after) continue;
      const asked = this.#behind.get(watcher) ?? after;
      this.#waiting.delete(watcher);
      watcher.end(error instanceof CompactedError ? tooOld(asked, error.compactedRevision) : asError(error));
    }
  }
}

const tooOld = (asked: number, oldest: number): Error =>
  errors.expired(`too old resource version: ${asked} (${oldest})`);

import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import type { Logger } from '../../../lib/log.ts';
import { type Change, CompactedError, prefixEnd, type Store, type WatchHandle } from '../../store/store.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { Deduplicator } from './deduplicator.ts';
import type { Entry } from './entry.ts';
import { MAX_TOTAL_RING_BYTES, trimRings } from './event-ring.ts';
import { WatchCache } from './watch-cache.ts';

export type CachedResource = Pick<ServedResource, 'prefix' | 'strategy'> & {
  readonly data: Pick<ServedResource['data'], 'namespaced'>;
};

/** Key prefix of all API objects, as in Kubernetes. */
const ROOT = '/registry/';
/** A resource is loaded in pages, so that its stored values die young. */
export const LOAD_PAGE = 1000;
/** A page is a copy of its objects. */
export const PAGE_BYTES = 4 * 1024 * 1024;
/** How long a read waits for the cache to reach a revision. */
const FRESHNESS_WAIT_MS = 3000;
const RELOAD_RETRY_MS = 1000;
/** Maximum number of reads that wait for a revision. */
const MAX_WAITING = 10_000;
/**
 * Events stay in the rings for one to two such periods. With size limits alone, a quiet server would grow for hours.
 */
export const RING_EXPIRY_MS = 120_000;

/**
 * The watch caches of all resources. One store watch feeds them all, so they share one revision. Each is loaded on
 * first use.
 */
export class WatchCaches {
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #caches = new Map<string, WatchCache>();
  /** Loaded again without a request, because admission reads them synchronously. */
  readonly #preloaded = new Map<string, CachedResource>();
  /** Their dropped caches, until then. Without them, admission would find no quotas or LimitRanges to enforce. */
  readonly #stale = new Map<string, WatchCache>();
  #reloadTimer: Timer | undefined;
  /** Keeps a request that began under an earlier CRD from loading the cache with its selectable fields. */
  readonly #successors = new WeakMap<CachedResource, CachedResource>();
  readonly #deduplicator = new Deduplicator();
  /** Buffers the changes that arrive while a cache loads. */
  readonly #loading = new Map<string, { readonly changes: Change[]; readonly done: Promise<WatchCache> }>();
  readonly #waiting = new Set<{ readonly revision: number; readonly wake: () => void }>();
  #revision = 0;
  /** An upper bound: rings of dropped caches count until the next trim. */
  #ringBytes = 0;
  #maxRingBytes = MAX_TOTAL_RING_BYTES;
  /** When the rings were last expired, and the revision then. */
  #expired = { at: 0, revision: 0 };
  #started: Promise<void> | undefined;
  #handle: WatchHandle | undefined;
  #closed = false;

  constructor(options: { readonly store: Store; readonly clock: Clock; readonly log: Logger }) {
    this.#store = options.store;
    this.#clock = options.clock;
    this.#log = options.log;
  }

  /** All changes up to this revision have been applied and sent to watchers. */
  get revision(): number {
    return this.#revision;
  }

  /** Returns the resource's cache, synchronously if it is loaded. */
  of(resource: CachedResource): WatchCache | Promise<WatchCache> {
    return this.#caches.get(resource.prefix) ?? this.#load(resource);
  }

  /** Returns the cache only if it is already loaded. */
  peek(prefix: string): WatchCache | undefined {
    return this.#caches.get(prefix);
  }

  /** Loads a resource, so that `lastKnown` finds it from then on. */
  async preload(resource: CachedResource): Promise<void> {
    this.#preloaded.set(resource.prefix, resource);
    await this.of(resource);
  }

  /** Like `peek`, but a preloaded resource that is being loaded again has its earlier state. */
  lastKnown(prefix: string): WatchCache | undefined {
    return this.#caches.get(prefix) ?? this.#stale.get(prefix);
  }

  /** Waits until the caches hold everything that was acknowledged before the call. */
  async fresh(): Promise<void> {
    if (!this.#started) await this.#start();
    const revision = await this.#store.revision();
    if (revision > this.#revision) await this.atLeast(revision);
  }

  /** Waits until the caches reach the revision. Fails after three seconds with Kubernetes' error. */
  async atLeast(revision: number): Promise<void> {
    if (!this.#started) await this.#start();
    if (revision <= this.#revision) return;
    if (this.#waiting.size >= MAX_WAITING) throw tooLarge(revision, this.#revision);
    await new Promise<void>((resolve, reject) => {
      const waiting = {
        revision,
        wake: () => {
          timer.stop();
          this.#waiting.delete(waiting);
          resolve();
        },
      };
      const timer = this.#clock.after(FRESHNESS_WAIT_MS, () => {
        this.#waiting.delete(waiting);
        reject(tooLarge(revision, this.#revision));
      });
      this.#waiting.add(waiting);
    });
  }

  /** Drops a resource's cache and ends its watches. The next request reloads it, as `successor` if there is one. */
  forget(resource: CachedResource, successor?: CachedResource): void {
    const { prefix } = resource;
    if (successor && successor !== resource) this.#successors.set(resource, successor);
    const cache = this.#caches.get(prefix);
    this.#caches.delete(prefix);
    this.#loading.delete(prefix);
    cache?.drop();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#reloadTimer?.stop();
    await this.#started?.catch(() => undefined);
    this.#handle?.stop();
    for (const waiting of [...this.#waiting]) waiting.wake();
    this.#drop(undefined);
  }

  #start(): Promise<void> {
    this.#started ??= this.#follow().catch((error) => {
      this.#started = undefined;
      throw error;
    });
    return this.#started;
  }

  async #follow(): Promise<void> {
    const revision = await this.#store.revision();
    if (this.#closed) throw errors.serviceUnavailable('the server is shutting down');
    this.#revision = revision;
    this.#handle = this.#store.watch(ROOT, prefixEnd(ROOT), revision, {
      changes: (changes) => this.#take(changes),
      progress: (reached) => this.#advance(reached),
      ended: (error) => {
        this.#log.error({ err: error }, 'Store watch ended; reloading the watch caches');
        this.#started = undefined;
        for (const [prefix, cache] of this.#caches) if (this.#preloaded.has(prefix)) this.#stale.set(prefix, cache);
        this.#drop(errors.expired(`the store watch ended: ${error.message}`));
        void this.#reload();
      },
    });
  }

  async #reload(): Promise<void> {
    if (this.#closed) return;
    try {
      await Promise.all(Array.from(this.#preloaded.values(), (resource) => this.of(resource)));
    } catch (error) {
      if (this.#closed) return;
      this.#log.debug({ err: error }, 'Failed to reload the watch caches; retrying');
      this.#reloadTimer?.stop();
      this.#reloadTimer = this.#clock.after(RELOAD_RETRY_MS, () => void this.#reload());
    }
  }

  /** Drops all caches and ends their watches. */
  #drop(error: Error | undefined): void {
    const caches = [...this.#caches.values()];
    this.#caches.clear();
    this.#loading.clear();
    for (const cache of caches) cache.drop(error);
  }

  #take(changes: readonly Change[]): void {
    let last = 0;
    for (const change of changes) {
      const { key } = change;
      const slash = key.indexOf('/', ROOT.length) + 1;
      const prefix = key.slice(0, slash);
      const cache = this.#caches.get(prefix);
      if (cache) this.#apply(cache, change);
      else this.#seek(key, prefix, change);
      last = change.revision;
    }
    this.#advance(last);
    this.#expireRings();
  }

  #expireRings(): void {
    const now = this.#clock.now();
    if (Math.abs(now - this.#expired.at) < RING_EXPIRY_MS) return;
    this.#ringBytes = 0;
    for (const { ring } of this.#caches.values()) {
      ring.expire(this.#expired.revision);
      this.#ringBytes += ring.bytes;
    }
    this.#expired = { at: now, revision: this.#revision };
  }

  #apply(cache: WatchCache, change: Change): void {
    const before = cache.ring.bytes;
    cache.apply(change);
    this.#ringBytes += cache.ring.bytes - before;
    this.#trimRings();
  }

  /** Lowers the limit of all event rings together, or restores it. */
  limitRings(bytes: number): void {
    this.#maxRingBytes = Math.min(bytes, MAX_TOTAL_RING_BYTES);
    this.#trimRings();
  }

  #trimRings(): void {
    if (this.#ringBytes <= this.#maxRingBytes) return;
    const rings = Array.from(this.#caches.values(), ({ ring }) => ring);
    // Trim below the limit, so that the next event does not sort the rings again.
    this.#ringBytes = trimRings(rings, this.#maxRingBytes * 0.9);
  }

  /** Routes a change to a cache that is loading, or whose prefix has two segments ("/registry/services/specs/"). */
  #seek(key: string, prefix: string, change: Change): void {
    if (this.#loading.size > 0) this.#loading.get(prefix)?.changes.push(change);
    const longer = key.slice(0, key.indexOf('/', prefix.length) + 1);
    const cache = this.#caches.get(longer);
    if (cache) this.#apply(cache, change);
    if (this.#loading.size > 0) this.#loading.get(longer)?.changes.push(change);
  }

  #advance(revision: number): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    if (this.#waiting.size > 0) {
      for (const waiting of [...this.#waiting]) if (waiting.revision <= revision) waiting.wake();
    }
  }

  #load(resource: CachedResource): Promise<WatchCache> {
    const successor = this.#successors.get(resource);
    if (successor) return this.#load(successor);
    const loading = this.#loading.get(resource.prefix);
    if (loading) return loading.done;
    const changes: Change[] = [];
    const done = this.#read(resource, changes).finally(() => {
      if (this.#loading.get(resource.prefix)?.done === done) this.#loading.delete(resource.prefix);
    });
    this.#loading.set(resource.prefix, { changes, done });
    return done;
  }

  async #read(resource: CachedResource, changes: readonly Change[]): Promise<WatchCache> {
    await this.#start();
    const cache = await this.#readPages(resource, LOAD_PAGE).catch((error: unknown) => {
      // A single read cannot be overtaken by compaction.
      if (error instanceof CompactedError) return this.#readPages(resource, 0);
      throw error;
    });
    // The store watch ended or the resource was forgotten meanwhile, so `changes` is incomplete.
    if (!this.#closed && this.#loading.get(resource.prefix)?.changes !== changes) return this.of(resource);
    for (const change of changes) cache.apply(change);
    this.#stale.delete(resource.prefix);
    this.#ringBytes += cache.ring.bytes;
    this.#caches.set(resource.prefix, cache);
    return cache;
  }

  async #readPages({ prefix, data, strategy }: CachedResource, limit: number): Promise<WatchCache> {
    const options = limit > 0 ? { limit, maxBytes: PAGE_BYTES, partialCount: true } : {};
    let page = await this.#store.range(prefix, prefixEnd(prefix), options);
    const { revision } = page;
    const select = strategy.selectableFields;
    const cache = new WatchCache(
      { prefix, namespaced: data.namespaced },
      select ? (entry: Entry) => entry.fields(select) : () => ({}),
      { items: [], count: 0, revision },
      this.#deduplicator,
    );
    for (;;) {
      const slice = timeSlices.request.begin();
      for (const kv of page.items) {
        cache.load(kv);
        if (slice.over) await slice.next();
      }
      const last = page.items.at(-1);
      if (!last || page.count <= page.items.length) return cache;
      page = await this.#store.range(`${last.key}\0`, cache.end, { ...options, revision });
    }
  }
}

function tooLarge(revision: number, current: number): ApiError {
  const { status } = errors.timeout(`Too large resource version: ${revision}, current: ${current}`, 1);
  return new ApiError({
    ...status,
    details: {
      causes: [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }],
      ...status.details,
    },
  });
}

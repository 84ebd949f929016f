import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import { apiVersionOf, type KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { Logger } from '../../../lib/log.ts';
import { type Claim, MemoryBudget } from '../../../lib/memory/memory-budget.ts';
import { inRange } from '../../store/keys.ts';
import { CompactedError, prefixEnd, type Store } from '../../store/store.ts';
import { inProcess } from '../in-flight/tenant.ts';
import type {
  CoreWatch,
  CoreWatchSink,
  ListParameters,
  RequestContext,
  ServedResource,
  Stored,
  StoredList,
  WatchParameters,
} from '../interfaces/core.ts';
import type { WatchCaches } from './caches.ts';
import { type ContinueToken, decodeContinue, encodeContinue, expiredContinue } from './continue-token.ts';
import { Entry } from './entry.ts';
import { History } from './history.ts';
import { listRevision, readRevision } from './resource-version.ts';
import { compileSelection, type Selection } from './selection.ts';
import { type Snapshot, snapshotAt } from './snapshot.ts';
import { type Page, type PageRequest, StoreLister } from './store-lister.ts';
import type { WatchCache } from './watch-cache.ts';
import { MAX_QUEUED_BYTES, Watcher } from './watcher.ts';

/** Interval between watch bookmarks. */
const BOOKMARK_MS = 60_000;
/**
 * A final bookmark is sent this long before a watch times out, so that the client can resume from a recent revision.
 */
const LAST_BOOKMARK_MS = 2_000;
/** A watch without timeoutSeconds lasts between one and two times this long, to spread reconnects. */
const MIN_WATCH_MS = 30 * 60_000;

/** Objects matched against a selector between clock checks. */
const OBJECTS_PER_CHECK = 50;

/** Converts an entry to the requested version. */
export type View = (entry: Entry) => Stored;

export interface ReaderOptions {
  readonly store: Store;
  readonly caches: WatchCaches;
  readonly clock: Clock;
  readonly log: Logger;
  /** In [0, 1). */
  readonly random: () => number;
}

interface Bookmarked {
  readonly watcher: Watcher;
  readonly resource: ServedResource;
  /** The revision up to which the watch has received all events. */
  readonly reached: () => number;
}

/** Implements get, list and watch, including resourceVersion, limit, continue and selectors. */
export class Reader {
  readonly #store: Store;
  readonly #storeLister: StoreLister;
  readonly #caches: WatchCaches;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #random: () => number;
  readonly #bookmarked = new Set<Bookmarked>();
  /** For the watches of this process, which have no request to count their queues. */
  readonly #ownWatches: MemoryBudget;
  readonly #histories = new WeakMap<WatchCache, History>();
  #bookmarkTimer: Timer | undefined;

  constructor(options: ReaderOptions) {
    this.#store = options.store;
    this.#storeLister = new StoreLister(options.store);
    this.#caches = options.caches;
    this.#clock = options.clock;
    this.#log = options.log;
    this.#random = options.random;
    this.#ownWatches = new MemoryBudget({ bufferBytes: MAX_QUEUED_BYTES, workBytes: 0 }, options.clock);
  }

  /** Reads a resource into the cache. Returns a promise only if it is not there yet. */
  load(resource: ServedResource): WatchCache | Promise<WatchCache> {
    return this.#caches.of(resource);
  }

  /** Without a resourceVersion the read is consistent; with one, the result is not older than it. */
  async get(
    resource: ServedResource,
    namespace: string,
    name: string,
    resourceVersion?: string,
  ): Promise<Entry | undefined> {
    const revision = readRevision(resourceVersion);
    const wanted = revision ?? (await this.#store.revision());
    if (wanted > this.#caches.revision) await this.#caches.atLeast(wanted);
    const cache = this.#caches.peek(resource.prefix) ?? (await this.#caches.of(resource));
    return cache.get(cache.key(namespace, name));
  }

  /** `name` narrows the list to that object, as a field selector would. */
  async list(
    resource: ServedResource,
    namespace: string,
    name: string,
    parameters: ListParameters,
    view?: View,
  ): Promise<StoredList> {
    const selection = compileSelection(resource, namespace, name, parameters);
    const { resourceVersion } = parameters;
    // resourceVersion "0" ignores the limit.
    const limit = resourceVersion === '0' ? 0 : (parameters.limit ?? 0);
    const prefix = this.#listPrefix(resource, namespace);
    const token = parameters.continue ? decodeContinue(parameters.continue, prefix) : undefined;
    if (token && resourceVersion && resourceVersion !== '0') {
      throw errors.badRequest('specifying resource version is not allowed when using continue');
    }
    const revision = listRevision(resourceVersion);
    const page = token
      ? await this.#page(resource, namespace, selection, token, limit, parameters.claim)
      : await this.#firstPage(resource, namespace, selection, revision, limit, parameters);
    const items = view ? shown(page.entries, view) : page.entries;
    return {
      resource,
      items,
      resourceVersion: String(page.revision),
      ...(page.next !== undefined && {
        continue: encodeContinue({ revision: page.revision, start: page.next }, prefix),
      }),
      ...(page.next !== undefined && selection.all && { remainingItemCount: page.remaining }),
    };
  }

  async #firstPage(
    resource: ServedResource,
    namespace: string,
    selection: Selection,
    revision: number | undefined,
    limit: number,
    { resourceVersionMatch: match, claim }: ListParameters,
  ): Promise<Page> {
    if (revision === undefined) await this.#caches.fresh();
    else if (revision > 0) await this.#caches.atLeast(revision);
    const cache = await this.#caches.of(resource);
    const exact = revision !== undefined && revision > 0 && (match === 'Exact' || (!match && limit > 0));
    const [start, end] = cache.bounds(selection.namespace ?? namespace);
    if (exact) return this.#at(cache, { start, end, selection, revision, limit, claim });
    if (selection.indexable.length > 0) await cache.index(start, end, selection.indexable);
    // The cache may have been reloaded while it was indexed.
    const current = await this.#caches.of(resource);
    return fromCache(current, start, end, selection, limit, this.#revisionOf(current));
  }

  async #page(
    resource: ServedResource,
    namespace: string,
    selection: Selection,
    token: ContinueToken,
    limit: number,
    claim: Claim | undefined,
  ): Promise<Page> {
    if (token.revision < 0) await this.#caches.fresh();
    else await this.#caches.atLeast(token.revision);
    const cache = await this.#caches.of(resource);
    const [, end] = cache.bounds(namespace);
    if (token.revision < 0) return fromCache(cache, token.start, end, selection, limit, this.#revisionOf(cache));
    try {
      return await this.#at(cache, { start: token.start, end, selection, revision: token.revision, limit, claim });
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'Expired') {
        throw expiredContinue(token.start, this.#listPrefix(resource, namespace));
      }
      throw error;
    }
  }

  /**
   * The state at a revision, from the cache if it has the later events, else from the store's history. A compacted
   * revision is rejected in both cases, so that continue tokens expire even for an unchanged collection.
   */
  async #at(cache: WatchCache, request: PageRequest): Promise<Page> {
    const { start, end, selection, revision, limit } = request;
    if (revision < this.#store.compactedRevision) throw tooOld();
    const snapshot = snapshotAt(cache, revision);
    if (snapshot) return fromCache(snapshot, start, end, selection, limit, revision);
    return this.#storeLister.list(cache, request).catch((error: unknown) => {
      throw error instanceof CompactedError ? tooOld() : error;
    });
  }

  /** The revision that the cache's contents reflect. */
  #revisionOf(cache: WatchCache): number {
    return Math.max(this.#caches.revision, cache.loadedAt);
  }

  #listPrefix(resource: ServedResource, namespace: string): string {
    return resource.data.namespaced && namespace !== '' ? `${resource.prefix}${namespace}/` : resource.prefix;
  }

  /**
   * From "" or "0", the current state is sent first as ADDED events. From a revision, all later events are sent, unless
   * it is compacted.
   * https://kubernetes.io/docs/reference/using-api/api-concepts/#semantics-for-watch
   */
  async watch(
    resource: ServedResource,
    namespace: string,
    name: string,
    parameters: WatchParameters,
    sink: CoreWatchSink,
    view?: View,
    { signal, claim: requestClaim }: Pick<RequestContext, 'signal' | 'claim'> = {},
  ): Promise<CoreWatch> {
    const selection = compileSelection(resource, namespace, name, parameters);
    const revision = readRevision(parameters.resourceVersion);
    const initial = parameters.sendInitialEvents ?? (revision === undefined || revision === 0);
    if (revision === undefined) await this.#caches.fresh();
    else if (initial && revision > 0) await this.#caches.atLeast(revision);
    if (initial && !selection.all) await prepareSelection(await this.#caches.of(resource), namespace, selection);
    const cache = await this.#caches.of(resource);
    // The rest runs in one event loop turn, so that no event is lost or duplicated.
    const now = this.#revisionOf(cache);
    const fromNow = initial || revision === undefined || revision === 0;
    const recent = fromNow ? [] : cache.since(revision);
    const cleanups: (() => void)[] = [];
    const watched = selection.namespace ?? namespace;
    const [start, end] = cache.bounds(watched);
    const claim = requestClaim ?? this.#ownWatches.open(inProcess);
    const watcher = new Watcher({
      selection,
      namespace: watched,
      prefix: start,
      sink,
      claim,
      after: fromNow ? now : revision,
      view,
      onEnd: () => {
        for (const cleanup of cleanups) cleanup();
      },
      onFault: (error) => this.#log.error({ err: error, resource: resource.data.resource }, 'Watch handler failed'),
    });
    if (!requestClaim) {
      claim.onEvicted = () => watcher.stop();
      cleanups.push(() => claim.close());
    }
    const history = recent
      ? undefined
      : getOrCreate(this.#histories, cache, () => new History(this.#store, cache, this.#clock));
    const reached = () => (history?.has(watcher) ? watcher.revision : this.#revisionOf(cache));
    cleanups.push(() => {
      history?.remove(watcher);
      cache.remove(watcher);
    });
    try {
      watcher.replayed = history?.add(watcher);
    } catch (error) {
      for (const cleanup of cleanups) cleanup();
      throw error;
    }
    if (recent) {
      cache.add(watcher);
      const state = initial ? candidates(cache, selection, start, end).filter((entry) => selection.matches(entry)) : [];
      watcher.begin(state, recent);
    }
    if (parameters.allowWatchBookmarks && !watcher.ended) {
      // The initial-events-end bookmark is also sent for implicit initial events.
      if (parameters.sendInitialEvents ?? (initial && !parameters.byPath))
        watcher.bookmark(bookmark(resource, now, true));
      const bookmarked: Bookmarked = { watcher, resource, reached };
      this.#bookmarked.add(bookmarked);
      cleanups.push(() => this.#bookmarked.delete(bookmarked));
      this.#armBookmarks();
    }
    this.#limitTime(watcher, resource, parameters, cleanups, reached);
    if (signal) {
      const abort = () => watcher.stop();
      if (signal.aborted) abort();
      else {
        signal.addEventListener('abort', abort, { once: true });
        cleanups.push(() => signal.removeEventListener('abort', abort));
      }
    }
    if (watcher.ended) for (const cleanup of cleanups) cleanup();
    return watcher;
  }

  #limitTime(
    watcher: Watcher,
    resource: ServedResource,
    parameters: WatchParameters,
    cleanups: (() => void)[],
    reached: () => number,
  ): void {
    const seconds = parameters.timeoutSeconds ?? 0;
    const ms = seconds > 0 ? seconds * 1000 : MIN_WATCH_MS * (1 + this.#random());
    const timer = this.#clock.after(ms, () => watcher.end());
    cleanups.push(() => timer.stop());
    if (!parameters.allowWatchBookmarks || ms < LAST_BOOKMARK_MS) return;
    const last = this.#clock.after(ms - LAST_BOOKMARK_MS, () => watcher.bookmark(bookmark(resource, reached(), false)));
    cleanups.push(() => last.stop());
  }

  #armBookmarks(): void {
    this.#bookmarkTimer ??= this.#clock.after(BOOKMARK_MS, () => {
      this.#bookmarkTimer = undefined;
      const made = new Map<ServedResource, Stored>();
      for (const { watcher, resource, reached } of [...this.#bookmarked]) {
        const revision = reached();
        let stored = made.get(resource);
        if (stored?.revision !== revision) {
          stored = bookmark(resource, revision, false);
          made.set(resource, stored);
        }
        watcher.bookmark(stored);
      }
      if (this.#bookmarked.size > 0) this.#armBookmarks();
    });
  }

  close(): void {
    this.#bookmarkTimer?.stop();
  }
}

/** Converts entries to the requested version. Returns the same array if none changes. */
function shown(entries: readonly Entry[], view: View): readonly Stored[] {
  const views = entries.map(view);
  return views.every((one, i) => one === entries[i]) ? entries : views;
}

async function fromCache(
  cache: Snapshot,
  start: string,
  end: string,
  selection: Selection,
  limit: number,
  revision: number,
): Promise<Page> {
  if (selection.all && limit > 0) {
    const entries = cache.range(start, end, limit);
    const last = entries.at(-1);
    const remaining = last ? cache.count(start, end) - entries.length : 0;
    return { entries, revision, next: last && remaining > 0 ? `${last.key}\0` : undefined, remaining };
  }
  const range = candidates(cache, selection, start, end);
  if (selection.all) return { entries: range, revision, next: undefined, remaining: 0 };
  const entries: Entry[] = [];
  const slice = timeSlices.request.begin();
  // As in Kubernetes, a full page continues while any key follows, whether it matches or not.
  const last = limit > 0 && selection.name === undefined ? range.at(-1) : undefined;
  const lastIsFollowed = last !== undefined && cache.count(last.key, end) > 1;
  for (const [i, entry] of range.entries()) {
    // Matching may need to parse the object, so yield regularly. `range` is unaffected by later writes.
    if (isTimeToCheck(i, entry) && slice.over) await slice.next();
    if (!selection.matches(entry)) continue;
    entries.push(entry);
    if (limit > 0 && entries.length === limit && (i + 1 < range.length || lastIsFollowed)) {
      return { entries, revision, next: `${entry.key}\0`, remaining: range.length - i - 1 };
    }
  }
  return { entries, revision, next: undefined, remaining: 0 };
}

/** Size in bytes from which parsing an object is slow. */
const SLOW_TO_PARSE = 16 * 1024;

const isTimeToCheck = (i: number, entry: Entry): boolean =>
  i % OBJECTS_PER_CHECK === OBJECTS_PER_CHECK - 1 || entry.size >= SLOW_TO_PARSE;

/** Builds indexes and caches labels and fields, so that a watch can then select its initial objects in one turn. */
async function prepareSelection(cache: WatchCache, namespace: string, selection: Selection): Promise<void> {
  const [start, end] = cache.bounds(selection.namespace ?? namespace);
  if (selection.indexable.length > 0) await cache.index(start, end, selection.indexable);
  const slice = timeSlices.request.begin();
  for (const [i, entry] of candidates(cache, selection, start, end).entries()) {
    if (isTimeToCheck(i, entry) && slice.over) await slice.next();
    selection.matches(entry);
  }
}

/** A superset of the selected entries. A name across namespaces needs a scan. */
function candidates(cache: Snapshot, selection: Selection, start: string, end: string): readonly Entry[] {
  if (selection.name === undefined) return cache.candidates(start, end, selection.indexable);
  const prefix = cache.namespaced ? start.slice(0, start.indexOf('/', cache.prefix.length) + 1) : cache.prefix;
  if (cache.namespaced && end === prefixEnd(cache.prefix)) return cache.range(start, end);
  const entry = cache.get(prefix + selection.name);
  return entry && inRange(entry.key, start, end) ? [entry] : [];
}

function bookmark(resource: ServedResource, revision: number, initialEnd: boolean): Stored {
  // Cast: a bookmark has only a resourceVersion.
  const object = {
    kind: resource.data.kind,
    apiVersion: apiVersionOf(resource),
    metadata: {
      resourceVersion: String(revision),
      ...(initialEnd && { annotations: { 'k8s.io/initial-events-end': 'true' } }),
    },
  } as KubeObject;
  return Entry.unstored('', revision, object);
}

const tooOld = (): ApiError => errors.expired('The resourceVersion for the provided list is too old.');

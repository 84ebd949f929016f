import type { Clock } from '../../lib/async/clock.ts';
import { timeSlices } from '../../lib/async/time-slices.ts';
import type { Logger } from '../../lib/log.ts';
import { isReason } from '../api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../api/machinery/resource.ts';
import { Backoff } from './backoff.ts';
import type { Client, ListOptions, ResourceClient } from './client.ts';
import { ListPager } from './list-pager.ts';
import { type IndexedPart, Indexer, type IndexFunction, keyOf, type Lister, splitKey } from './store.ts';
import type { Tally } from './tally.ts';
import { GuardedWork, templateOf, type WorkRecord } from './work-guard.ts';

/** Called synchronously, in the order of the changes. Exceptions are logged. */
export interface ResourceEventHandler<T> {
  /** `initial`: the object existed when the informer started or this handler was added. */
  onAdd?(object: T, initial: boolean): void;
  /** Also called after a relist, for objects whose resourceVersion changed. */
  onUpdate?(before: T, object: T): void;
  /** Receives the last known state, which after a relist may be older than the state at deletion. */
  onDelete?(object: T): void;
}

/** Selects the objects of an informer. Callers with equal options share one. */
export interface InformerOptions {
  /** "" or absent: all namespaces. */
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Keep only apiVersion, kind and metadata. */
  readonly metadataOnly?: boolean;
  /** @deprecated Only Skiff's own components need it. */
  readonly projection?: ListOptions['projection'];
}

export interface InformerDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly random?: () => number;
  /** Called for each failure before the first successful list, such as 403 Forbidden. The informer keeps retrying. */
  readonly onSyncError?: (error: unknown, resource: string) => void;
  /**
   * Lets a factory borrow informers that another factory starts and stops.
   * @deprecated Only Skiff's own components need it.
   */
  readonly shared?: <T extends KubeObject>(type: ResourceType<T>, options: InformerOptions) => Informer<T> | undefined;
}

const MAX_RELIST_ATTEMPTS = 3;

type ListWatcher<T extends KubeObject> = Pick<ResourceClient<T>, 'type' | 'list' | 'watch'>;

interface Listener<T> {
  readonly handler: ResourceEventHandler<T>;
  /** Stops delivery at once, even in the middle of dispatching an event. */
  removed: boolean;
}

/**
 * Keeps a local cache of a resource by listing and then watching. A watch that ends or breaks is resumed. After a 410
 * Gone or a second failure the informer relists, and handlers get the difference as ordinary events.
 */
export interface Informer<T extends KubeObject> {
  /** The resource that it watches. */
  readonly type: ResourceType<T>;
  /** The cache. */
  readonly store: Lister<T>;
  /** Resolves when the first list is in the store and every handler has seen it; rejects when stopped before. */
  readonly hasSynced: Promise<void>;
  /** Whether `hasSynced` has resolved. */
  readonly synced: boolean;
  /** The resourceVersion up to which the store is current. */
  readonly resourceVersion: string;
  /** Replays the cached objects to `onAdd`. Returns a function that removes the handler. */
  addHandler(handler: ResourceEventHandler<T>): () => void;
  /** Adds an index for `store.byIndex`, unless it exists. Informers are shared, so a name must always mean the same function. */
  addIndex(name: string, of: IndexFunction<T>, part?: IndexedPart<T>): this;
  /**
   * Adds counts of equivalent objects for `store.alike`, unless the name exists.
   * @deprecated Only Skiff's own components need it. Use `addIndex` and `store.countByIndex`.
   */
  addTally(name: string, make: () => Tally<T>): this;
  /** Starts listing and watching. `InformerFactory.start` calls it. */
  start(): void;
  /** Stops for good. `InformerFactory.stop` calls it. */
  stop(): void;
  /** Replaces the cache with the latest state. Also resolves after three failures, so that one broken resource blocks nothing. */
  relist(): Promise<void>;
}

class WatchingInformer<T extends KubeObject> implements Informer<T> {
  readonly type: ResourceType<T>;
  readonly hasSynced: Promise<void>;
  readonly #indexer = new Indexer<T>();
  readonly #resource: ListWatcher<T>;
  readonly #options: InformerOptions;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #onSyncError: InformerDependencies['onSyncError'];
  readonly #random: () => number;
  readonly #pager = new ListPager<T>(
    (options) => this.#resource.list(this.#options.namespace ?? '', { ...this.#selection(), ...options }),
    ({ metadata }) => this.#indexer.get(metadata.namespace ?? '', metadata.name),
  );
  /** Copy-on-write: handlers may be added or removed during a dispatch. */
  #listeners: readonly Listener<T>[] = [];
  readonly #abort = new AbortController();
  /** Ends the current watch or backoff. */
  #interrupt = new AbortController();
  readonly #awaitingRelist: (() => void)[] = [];
  /** Handlers never saw a skipped object, so it is delivered as an add. */
  readonly #guarded = GuardedWork.create((key) => {
    const { namespace, name } = splitKey(key);
    const object = this.#indexer.get(namespace, name);
    const deleted = this.#skippedDeletions.get(key);
    this.#skippedDeletions.delete(key);
    if (this.#abort.signal.aborted) return;
    if (deleted) {
      this.#deliver(this.#listeners, undefined, deleted, true);
      this.#deliver(this.#listeners, deleted, undefined);
    }
    if (object) this.#deliver(this.#listeners, undefined, object, true);
  });
  /** Controllers have found these in the store, and may be waiting for their deletion. */
  readonly #skippedDeletions = new Map<string, T>();
  /** The name of its handlers in the crash guard's messages. */
  readonly #worker: string;
  readonly #backoff: Backoff;
  #resolveSynced: () => void = () => {};
  #rejectSynced: (error: Error) => void = () => {};
  #synced = false;
  #started = false;
  #resourceVersion = '';

  constructor(resource: ListWatcher<T>, options: InformerOptions, dependencies: InformerDependencies) {
    this.type = resource.type;
    this.#worker = `the event handlers for ${resource.type.resource}`;
    this.#resource = resource;
    this.#options = options;
    this.#clock = dependencies.clock;
    this.#log = dependencies.log;
    this.#onSyncError = dependencies.onSyncError;
    this.#random = dependencies.random ?? Math.random;
    this.#backoff = new Backoff({
      clock: this.#clock,
      random: this.#random,
      initialMs: 800,
      // client-go backs off to 30 s, to protect control planes with thousands of reconnecting nodes. Skiff's server
      // restarts in a second, and nodes' Service rules should not stay stale for a minute.
      maximumMs: 2_000,
      resetMs: 10_000,
    });
    this.hasSynced = new Promise((resolve, reject) => {
      this.#resolveSynced = resolve;
      this.#rejectSynced = reject;
    });
    this.hasSynced.catch(() => {}); // avoids an unhandled rejection on stop
  }

  get store(): Lister<T> {
    return this.#indexer;
  }

  get synced(): boolean {
    return this.#synced;
  }

  get resourceVersion(): string {
    return this.#resourceVersion;
  }

  addIndex(name: string, of: IndexFunction<T>, part?: IndexedPart<T>): this {
    if (!this.#indexer.hasIndex(name)) this.#indexer.addIndex(name, of, part);
    return this;
  }

  addTally(name: string, make: () => Tally<T>): this {
    if (!this.#indexer.hasTally(name)) this.#indexer.addTally(name, make());
    return this;
  }

  addHandler(handler: ResourceEventHandler<T>): () => void {
    const listener = { handler, removed: false };
    this.#listeners = [...this.#listeners, listener];
    for (const object of this.#indexer.list()) this.#deliver([listener], undefined, object, true);
    return () => {
      listener.removed = true;
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  start(): void {
    if (this.#started) return;
    this.#started = true;
    void this.#run();
  }

  stop(): void {
    if (this.#abort.signal.aborted) return;
    // Without a reason, Node makes a DOMException and its stack trace.
    this.#abort.abort('stopped');
    this.#interrupt.abort('stopped');
    for (const resolve of this.#awaitingRelist.splice(0)) resolve();
    this.#rejectSynced(new Error(`the informer for ${this.type.resource} was stopped`));
  }

  relist(): Promise<void> {
    if (!this.#synced || this.#abort.signal.aborted) return Promise.resolve();
    this.#interrupt.abort();
    return new Promise((resolve) => this.#awaitingRelist.push(resolve));
  }

  async #run(): Promise<void> {
    let listFrom = '0';
    let relist = true;
    let failedRelists = 0;
    /** The resourceVersion at which the last watch failed. */
    let failedAt: string | undefined;
    let mustProbe = false;
    let isWatching = false;
    while (!this.#abort.signal.aborted) {
      this.#interrupt = new AbortController();
      const { signal } = this.#interrupt;
      const waiting = this.#awaitingRelist.length;
      if (waiting > 0) [relist, listFrom] = [true, ''];
      isWatching = false;
      const release = () => {
        failedRelists = 0;
        for (const resolve of this.#awaitingRelist.splice(0, waiting)) resolve();
      };
      try {
        if (relist) {
          await this.#list(listFrom);
          release();
          if (signal.aborted) continue;
          [relist, failedAt] = [false, undefined];
        } else if (mustProbe) await this.#probe();
        [mustProbe, isWatching] = [false, true];
        const started = this.#clock.now();
        const events = await this.#watch(signal);
        // Avoids a hot loop when the server closes every watch immediately.
        if (events === 0 && this.#clock.now() - started < 1000) await this.#clock.sleep(this.#backoff.next(), signal);
      } catch (error) {
        if (waiting > 0 && relist && ++failedRelists >= MAX_RELIST_ATTEMPTS) release();
        if (signal.aborted) continue;
        const delay = this.#backoff.next();
        if (isReason(error, 'Expired', 'Gone', 'Timeout')) {
          // The resourceVersion is too old or too new: list the latest state.
          relist = true;
          listFrom = '';
        } else if (!isReason(error, 'TooManyRequests') || !this.#synced) {
          // A relist after every lost connection would have all nodes list everything when a server restarts.
          if (isWatching) [relist, failedAt] = [failedAt === this.#resourceVersion, this.#resourceVersion];
          mustProbe = true;
          listFrom = this.#resourceVersion || '0';
        }
        if (!this.#synced) this.#onSyncError?.(error, this.type.resource);
        this.#log.debug({ err: error, resource: this.type.resource, delay }, 'list or watch failed, retrying');
        await this.#clock.sleep(delay, signal);
      }
    }
  }

  #selection(): ListOptions {
    const { labelSelector, fieldSelector, metadataOnly, projection } = this.#options;
    return {
      ...(labelSelector && { labelSelector }),
      ...(fieldSelector && { fieldSelector }),
      ...(metadataOnly && { metadataOnly }),
      ...(projection && { projection }),
    };
  }

  /** Fails with Timeout if the store has gone back in time, where a watch would wait silently. */
  async #probe(): Promise<void> {
    await this.#resource.list(this.#options.namespace ?? '', {
      ...this.#selection(),
      resourceVersion: this.#resourceVersion,
      resourceVersionMatch: 'NotOlderThan',
      limit: 1,
    });
  }

  async #list(resourceVersion: string): Promise<void> {
    const answer = await this.#pager.list(resourceVersion);
    if (this.#abort.signal.aborted) return;
    const before = new Set(this.#indexer.list());
    for (const object of answer.items) {
      // A later list is applied at once, so that running controllers never see half of it.
      if (!this.#synced && timeSlices.background.over) {
        await timeSlices.background.next();
        if (this.#abort.signal.aborted) return;
      }
      const old = this.#indexer.get(object.metadata.namespace ?? '', object.metadata.name);
      if (old) before.delete(old);
      if (old && old.metadata.uid !== object.metadata.uid) this.#remove(old);
      this.#put(object, !this.#synced);
    }
    for (const removed of before) this.#remove(removed);
    this.#resourceVersion = answer.metadata.resourceVersion ?? '';
    if (!this.#synced) {
      this.#synced = true;
      this.#resolveSynced();
    }
  }

  /** Resolves with the number of events when the watch closes without an error. */
  #watch(signal: AbortSignal): Promise<number> {
    return new Promise((resolve, reject) => {
      let events = 0;
      const stop = () => {
        session.stop();
        resolve(events);
      };
      const session = this.#resource.watch(
        this.#options.namespace ?? '',
        {
          ...this.#selection(),
          resourceVersion: this.#resourceVersion,
          allowBookmarks: true,
          timeoutSeconds: Math.round(300 * (1 + this.#random())),
        },
        {
          event: (type, object) => {
            if (signal.aborted) return;
            events++;
            this.#resourceVersion = object.metadata.resourceVersion;
            if (type === 'DELETED') this.#remove(object);
            else if (type !== 'BOOKMARK') this.#put(object, false);
          },
          end: (error) => {
            signal.removeEventListener('abort', stop);
            if (error) reject(error);
            else resolve(events);
          },
        },
      );
      if (signal.aborted) stop();
      else signal.addEventListener('abort', stop, { once: true });
    });
  }

  #put(object: T, initial: boolean): void {
    const old = this.#indexer.set(object);
    if (old?.metadata.resourceVersion === object.metadata.resourceVersion) return;
    this.#deliver(this.#listeners, old, object, initial);
  }

  #remove(object: T): void {
    const { namespace = '', name } = object.metadata;
    if (this.#indexer.delete(namespace, name) === undefined) return;
    this.#deliver(this.#listeners, object, undefined);
  }

  #deliver(listeners: readonly Listener<T>[], before: T | undefined, after: T | undefined, initial = false): void {
    const object = after ?? before;
    let record: WorkRecord | undefined;
    if (this.#guarded && object && listeners.length > 0) {
      const key = keyOf(object);
      const item = { worker: this.#worker, key, object: { type: this.type, key }, template: templateOf(object) };
      if (this.#guarded.skips(item)) {
        if (!after) this.#skippedDeletions.set(key, object);
        return;
      }
      if (this.#guarded.guard.recordsEvents) record = this.#guarded.guard.begin(item);
    }
    for (const listener of listeners) this.#notify(listener, before, after, initial);
    record?.end();
  }

  /** Hot path: runs per event and handler, so it must not allocate. */
  #notify({ handler, removed }: Listener<T>, before: T | undefined, after: T | undefined, initial = false): void {
    if (removed) return;
    try {
      if (before && after) handler.onUpdate?.(before, after);
      else if (after) handler.onAdd?.(after, initial);
      else if (before) handler.onDelete?.(before);
    } catch (error) {
      this.#log.error({ err: error, resource: this.type.resource }, 'event handler failed');
    }
  }
}

/** @hidden */
export const Informer: {
  /** @deprecated `skiff/client` exports only the type. Call `InformerFactory.informer`. */
  new <T extends KubeObject>(
    resource: ListWatcher<T>,
    options: InformerOptions,
    dependencies: InformerDependencies,
  ): Informer<T>;
} = WatchingInformer;

/**
 * Creates informers, and shares one among all callers that ask for the same resource and selectors.
 *
 * @example
 * const informers = new InformerFactory(client, { clock: realClock, log });
 * const webPods = informers.informer(pods, { labelSelector: 'app=web' });
 * webPods.addHandler({ onAdd: (pod) => console.log(pod.metadata.name) });
 * informers.start();
 * await informers.waitForSync();
 */
export class InformerFactory {
  readonly #client: Client;
  readonly #dependencies: InformerDependencies;
  readonly #informers = new Map<string, Informer<KubeObject>>();
  #started = false;
  #stopped = false;

  constructor(client: Client, dependencies: InformerDependencies) {
    this.#client = client;
    this.#dependencies = dependencies;
  }

  /** With `metadataOnly`, only apiVersion, kind and metadata are guaranteed. An existing full informer is reused. */
  informer<T extends KubeObject>(
    type: ResourceType<T>,
    options: InformerOptions & { readonly metadataOnly: true },
  ): Informer<KubeObject>;
  informer<T extends KubeObject>(type: ResourceType<T>, options?: InformerOptions): Informer<T>;
  informer<T extends KubeObject>(type: ResourceType<T>, options: InformerOptions = {}): Informer<T> {
    const known = this.find(type, options) ?? this.#dependencies.shared?.(type, options);
    if (known) return known;
    const informer = new WatchingInformer(this.#client.resource(type), options, this.#dependencies);
    this.#informers.set(informerKey(type, options), informer as unknown as Informer<KubeObject>);
    if (this.#stopped) informer.stop();
    else if (this.#started) informer.start();
    return informer;
  }

  /** The informer that `informer` would return, if this factory has created it. */
  find<T extends KubeObject>(type: ResourceType<T>, options: InformerOptions = {}): Informer<T> | undefined {
    const known =
      this.#informers.get(informerKey(type, options)) ??
      this.#informers.get(informerKey(type, { ...options, metadataOnly: false }));
    // The key names the resource, and a resource has one type.
    return known as unknown as Informer<T> | undefined;
  }

  /** Starts all informers. Those created later start immediately. */
  start(): void {
    this.#started = true;
    for (const informer of this.#informers.values()) informer.start();
  }

  /** Waits until every informer that exists now has its first list. */
  async waitForSync(): Promise<void> {
    await Promise.all([...this.#informers.values()].map((informer) => informer.hasSynced));
  }

  /** Brings every cache up to date. A new leader calls it first, since its watches may lag behind the old leader's writes. */
  async relist(): Promise<void> {
    await Promise.all([...this.#informers.values()].map((informer) => informer.relist()));
  }

  /** Stops all informers, including those created later. */
  stop(): void {
    this.#stopped = true;
    for (const informer of this.#informers.values()) informer.stop();
  }
}

function informerKey({ group, version, resource }: ResourceType, options: InformerOptions): string {
  const { namespace = '', labelSelector = '', fieldSelector = '', metadataOnly = false, projection } = options;
  return JSON.stringify([group, version, resource, namespace, labelSelector, fieldSelector, metadataOnly, projection]);
}

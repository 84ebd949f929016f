import { inParallel } from '../../../lib/async/in-parallel.ts';
import type { Store } from '../../store/store.ts';
import type { WatchCaches } from '../cache/caches.ts';
import type { Usage } from '../cache/watch-cache.ts';
import type { ResourceTable } from '../interfaces/core.ts';
import { type NamespaceSize, namespaceSizes } from './namespace-sizes.ts';
import { oldEvents } from './old-events.ts';

const PARALLEL_DELETES = 16;

/** The memory that stored objects take, and what can be given up when it runs short. */
export class StoredMemory {
  readonly #store: Store;
  readonly #caches: WatchCaches;
  readonly #resources: ResourceTable;

  constructor(store: Store, caches: WatchCaches, resources: ResourceTable) {
    this.#store = store;
    this.#caches = caches;
    this.#resources = resources;
  }

  /** Largest first. A resource that nobody has read or written is not in memory, and does not count. */
  namespaces(): NamespaceSize[] {
    const byPrefix = new Map<string, readonly [string, ReadonlyMap<string, Readonly<Usage>>]>();
    for (const { prefix, data } of this.#resources.all()) {
      const cache = this.#caches.peek(prefix);
      if (cache) byPrefix.set(prefix, [data.kind, cache.usage]);
    }
    return namespaceSizes(byPrefix.values());
  }

  /** Lets old Events expire early, as their time to live would. Resolves with their number by namespace. */
  async dropOldEvents(keepBytes: number): Promise<ReadonlyMap<string, number>> {
    const dropped = new Map<string, number>();
    const events = this.#resources.find('', 'v1', 'events');
    const cache = events && this.#caches.peek(events.prefix);
    if (!cache || namespaceSizes([['', cache.usage]]).reduce((sum, { bytes }) => sum + bytes, 0) <= keepBytes)
      return dropped;
    // Only their keys, so that each is freed as it is deleted.
    const old = oldEvents(cache.values(), (key) => cache.namespaceOf(key), keepBytes).map(({ key, revision }) => ({
      key,
      expect: revision,
    }));
    const drop = async (event: (typeof old)[number]) => {
      const { ok } = await this.#store.txn([{ type: 'delete', ...event }]);
      const namespace = cache.namespaceOf(event.key);
      if (ok) dropped.set(namespace, (dropped.get(namespace) ?? 0) + 1);
    };
    await inParallel(old, drop, PARALLEL_DELETES);
    return dropped;
  }

  /** Lets a garbage collection free the objects' protobuf, which is made again on demand. */
  releaseEncodings(): void {
    for (const prefix of new Set(Array.from(this.#resources.all(), (resource) => resource.prefix)))
      for (const entry of this.#caches.peek(prefix)?.values() ?? []) entry.releaseProtobuf();
  }

  /** Limits the recent changes that are kept for resuming watches. Older ones are read from the store. */
  limitHistory(bytes: number): void {
    this.#caches.limitRings(bytes);
  }
}

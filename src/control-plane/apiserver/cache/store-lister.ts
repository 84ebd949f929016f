import { FairSemaphore } from '../../../lib/async/fair-semaphore.ts';
import type { Claim } from '../../../lib/memory/memory-budget.ts';
import type { KeyValue, Store } from '../../store/store.ts';
import { shareExceeded } from '../in-flight/refusal.ts';
import { inProcess } from '../in-flight/tenant.ts';
import { LOAD_PAGE, PAGE_BYTES } from './caches.ts';
import { Entry } from './entry.ts';
import type { Selection } from './selection.ts';
import type { WatchCache } from './watch-cache.ts';

/** A range's size is known only after it was read, so no budget covers it until then. One tenant gets half of these. */
const CONCURRENT_READS = 2;
/** The fewest objects to read at a time for a page with a selector, which may match few of them. */
const MIN_FILTERED_READ = 500;

export interface Page {
  readonly entries: readonly Entry[];
  readonly revision: number;
  /** The first key of the next page; undefined on the last page. */
  readonly next: string | undefined;
  readonly remaining: number;
}

export interface PageRequest {
  readonly start: string;
  readonly end: string;
  readonly selection: Selection;
  readonly revision: number;
  /** 0 for all. */
  readonly limit: number;
  readonly claim: Claim | undefined;
}

/** Decoded values were not copied. */
const readBytes = (items: readonly KeyValue[]): number =>
  items.reduce((sum, kv) => sum + (kv.decoded ? 0 : kv.value.length), 0);

/** Lists from the store's history, for revisions that the watch cache no longer has. */
export class StoreLister {
  readonly #store: Store;
  readonly #reads = new FairSemaphore(CONCURRENT_READS);

  constructor(store: Store) {
    this.#store = store;
  }

  /** Objects that have not changed are shared with `cache`. Throws CompactedError, or 429 if the others do not fit. */
  async list(cache: WatchCache, { start, end, selection, revision, limit, claim }: PageRequest): Promise<Page> {
    const chunk = limit > 0 ? Math.max(limit, selection.all ? 0 : MIN_FILTERED_READ) : LOAD_PAGE;
    const options = { revision, limit: chunk, maxBytes: PAGE_BYTES, partialCount: limit === 0 };
    const entries: Entry[] = [];
    let copied = 0;
    let counted = 0;
    const hold = (bytes: number) => {
      claim?.add(bytes - counted);
      counted = bytes;
      if (claim?.isClosed) throw shareExceeded(claim.tenant);
    };
    try {
      for (let from = start; ; ) {
        using _turn = await this.#turn(claim);
        // The request may have been evicted while it waited.
        hold(copied);
        const range = await this.#store.range(from, end, options);
        // Values that are dropped at once count too, so that their garbage is collected in time.
        hold(copied + readBytes(range.items));
        for (const [i, kv] of range.items.entries()) {
          const cached = cache.get(kv.key);
          const entry = cached?.revision === kv.modRevision ? cached : Entry.fromStore(kv);
          if (!selection.matches(entry)) continue;
          entries.push(entry);
          if (entry !== cached) copied += entry.bytes;
          const remaining = range.count - i - 1;
          if (entries.length === limit && remaining > 0) return { entries, revision, next: `${kv.key}\0`, remaining };
        }
        hold(copied);
        const last = range.items.at(-1);
        if (!last || range.items.length >= range.count) return { entries, revision, next: undefined, remaining: 0 };
        from = `${last.key}\0`;
      }
    } finally {
      // From here on, the response counts them.
      claim?.add(-counted);
    }
  }

  async #turn(claim: Claim | undefined): Promise<Disposable> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const permit = this.#reads.acquire((claim?.tenant ?? inProcess).name, 1, resolve);
    await promise;
    return { [Symbol.dispose]: permit.release };
  }
}

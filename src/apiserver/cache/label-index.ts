import { compareKeys } from '../../store/keys.ts';
import { Pacer } from '../../utils/async/turns.ts';
import { LruMap } from '../../utils/collections/lru-map.ts';
import type { Entry } from './entry.ts';

/** Every indexed label key costs each write a lookup. */
const MAX_LABEL_KEYS = 8;

/** The store keys of the objects that have each value of one label. */
class ValueIndex {
  readonly #label: string;
  readonly #keys = new Map<string, Set<string>>();
  ready = false;

  constructor(label: string) {
    this.#label = label;
  }

  #valueOf(entry: Entry | undefined): string | undefined {
    return entry && Object.hasOwn(entry.labels, this.#label) ? entry.labels[this.#label] : undefined;
  }

  update(key: string, previous: Entry | undefined, current: Entry | undefined): void {
    const before = this.#valueOf(previous);
    const now = this.#valueOf(current);
    if (before !== undefined && before !== now) {
      const keys = this.#keys.get(before);
      if (keys?.delete(key) && keys.size === 0) this.#keys.delete(before);
    }
    if (now !== undefined) this.#keys.set(now, (this.#keys.get(now) ?? new Set<string>()).add(key));
  }

  keysOf(value: string): ReadonlySet<string> {
    return this.#keys.get(value) ?? new Set();
  }
}

export interface LabelValue {
  readonly label: string;
  readonly value: string;
}

/** Finds a resource's objects by label value. A label key is indexed once a list has selected by it. */
export class LabelIndex {
  readonly #indexes = new LruMap<string, ValueIndex>(MAX_LABEL_KEYS);
  #all: readonly ValueIndex[] = [];

  update(key: string, previous: Entry | undefined, current: Entry | undefined): void {
    for (const index of this.#all) index.update(key, previous, current);
  }

  /** Builds a label's index unless that has started. `entries` is the initial state; `get` reads the current entry. */
  async build(label: string, entries: () => readonly Entry[], get: (key: string) => Entry | undefined): Promise<void> {
    if (this.#indexes.get(label)) return;
    const index = new ValueIndex(label);
    this.#indexes.set(label, index);
    this.#all = this.#indexes.entries().map(([, one]) => one);
    const pace = new Pacer();
    for (const entry of entries()) {
      if (pace.over) await pace.rest();
      if (get(entry.key) === entry) index.update(entry.key, undefined, entry);
    }
    index.ready = true;
  }

  /** The sorted keys from the most selective index; undefined if no index narrows them to `limit`. */
  find(wanted: readonly LabelValue[], limit: number): string[] | undefined {
    let best: ReadonlySet<string> | undefined;
    for (const { label, value } of wanted) {
      const index = this.#indexes.get(label);
      const keys = index?.ready ? index.keysOf(value) : undefined;
      if (keys && keys.size <= (best?.size ?? limit)) best = keys;
    }
    return best && [...best].sort(compareKeys);
  }
}

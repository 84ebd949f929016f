/** A cache that counts its changes. */
export interface ChangeCounter {
  readonly changes: number;
}

/** A reader of caches that tells what is read. */
export interface TrackingReader {
  /** Who is told; set while something is worked out. */
  dependencies: Dependencies | undefined;
}

/** The state that something was worked out from: as long as none of it has changed, it would come out the same. */
export class Dependencies {
  readonly #reader: TrackingReader;
  readonly #read = new Map<ChangeCounter, number>();
  #known = true;

  constructor(reader: TrackingReader) {
    this.#reader = reader;
  }

  /** Adds what is read until `run` returns; where it goes on after that, nobody knows what else it depends on. */
  during<T>(run: () => T): T {
    const before = this.#reader.dependencies;
    this.#reader.dependencies = this;
    try {
      const result = run();
      if (result instanceof Promise) this.#known = false;
      return result;
    } finally {
      this.#reader.dependencies = before;
    }
  }

  /** `cache` is undefined where it cannot be told when the answer would change. */
  add(cache: ChangeCounter | undefined): void {
    if (!cache) this.#known = false;
    else if (!this.#read.has(cache)) this.#read.set(cache, cache.changes);
  }

  get unchanged(): boolean {
    if (!this.#known) return false;
    for (const [cache, changes] of this.#read) if (cache.changes !== changes) return false;
    return true;
  }
}

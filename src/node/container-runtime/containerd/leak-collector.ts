import type { Clock, Timer } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';

const INTERVAL_MS = 60_000;
/** Delay before a second search confirms a leak. Longer than containerd leaves an object unused while creating it. */
const CONFIRM_MS = 10_000;

/** A shim, task, network namespace, IP lease or snapshot that containerd has lost track of. */
export interface Leak {
  /** Identifies the leak across searches. */
  readonly name: string;
  remove(): Promise<void>;
}

type Search = () => Promise<readonly Leak[]>;

/** Removes what a killed containerd or a cancelled call has left behind, once two searches in a row have found it. */
export class LeakCollector {
  readonly #searches: readonly Search[];
  readonly #clock: Clock;
  readonly #log: Logger;
  #suspects: ReadonlySet<string> = new Set();
  #timer: Timer | undefined;
  #stopped = false;

  constructor(searches: readonly Search[], { clock, log }: { readonly clock: Clock; readonly log: Logger }) {
    this.#searches = searches;
    this.#clock = clock;
    this.#log = log;
  }

  /** Searches soon, and from then on every minute. */
  start(): void {
    this.#schedule(CONFIRM_MS);
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.stop();
  }

  #schedule(ms: number): void {
    this.#timer?.stop();
    if (!this.#stopped) this.#timer = this.#clock.after(ms, () => void this.#collect());
  }

  async #collect(): Promise<void> {
    const suspects = this.#suspects;
    const found: Leak[] = [];
    for (const search of this.#searches) {
      await search().then(
        (leaks) => found.push(...leaks),
        (error: unknown) => this.#log.debug({ err: error }, 'cannot search for leaks'),
      );
    }
    for (const leak of found.filter(({ name }) => suspects.has(name))) {
      await leak.remove().then(
        () => this.#log.info({ leak: leak.name }, 'removed what containerd had leaked'),
        (error: unknown) => this.#log.warn({ err: error, leak: leak.name }, 'cannot remove what containerd had leaked'),
      );
    }
    this.#suspects = new Set(found.map(({ name }) => name));
    this.#schedule(found.some(({ name }) => !suspects.has(name)) ? CONFIRM_MS : INTERVAL_MS);
  }
}

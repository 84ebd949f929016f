import type { Clock, Timer } from '../../utils/async/clock.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import type { Logger } from '../../utils/log.ts';

/** Keeps conflicts with another writer from becoming a hot loop. */
const MIN_INTERVAL_MS = 250;
const MAX_RETRY_MS = 2_000;

interface Dependencies {
  readonly clock: Clock;
  readonly log: Logger;
}

/** Runs `sync` when woken and again after the milliseconds it returns, never concurrently. Failures are retried. */
export class SyncLoop {
  readonly #dependencies: Dependencies;
  readonly #failure: string;
  readonly #sync: () => Promise<number>;
  #timer: Timer | undefined;
  #busy = false;
  #woken = false;
  #stopped = false;
  #failures = 0;
  #lastError = '';

  /** `failure` is the log message for errors; repeats of one error are not logged. */
  constructor(dependencies: Dependencies, failure: string, sync: () => Promise<number>) {
    this.#dependencies = dependencies;
    this.#failure = failure;
    this.#sync = sync;
  }

  wake(): void {
    this.#woken = true;
    if (!this.#busy && !this.#stopped) void this.#run();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.stop();
  }

  async #run(): Promise<void> {
    const { clock } = this.#dependencies;
    this.#timer?.stop();
    this.#busy = true;
    this.#woken = false;
    const wait = await this.#attempt();
    await clock.sleep(MIN_INTERVAL_MS);
    this.#busy = false;
    if (!this.#stopped) this.#timer = clock.after(this.#woken ? 0 : wait - MIN_INTERVAL_MS, () => this.wake());
  }

  async #attempt(): Promise<number> {
    try {
      const wait = await this.#sync();
      this.#failures = 0;
      return wait;
    } catch (error) {
      const isNew = this.#failures === 0 || messageOf(error) !== this.#lastError;
      this.#lastError = messageOf(error);
      if (isNew && !this.#stopped) this.#dependencies.log.warn({ err: error }, this.#failure);
      return Math.min(MIN_INTERVAL_MS * 2 ** this.#failures++, MAX_RETRY_MS);
    }
  }
}

import type { Clock, Timer } from '../utils/async/clock.ts';
import { messageOf } from '../utils/errors/message-of.ts';
import type { Logger } from '../utils/log.ts';

const FIRST_RETRY_MS = 1000;
const LAST_RETRY_MS = 8000;
/** Kernel events come in bursts. This also bounds the cost of a program that keeps undoing a repair. */
const SETTLE_MS = 500;

/** Runs a reconcile function on request, one run at a time, and retries with backoff when it fails. */
export class SyncLoop {
  readonly #subject: string;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #sync: () => Promise<void>;
  #dirty = false;
  #running: Promise<void> | undefined;
  #stopped = false;
  #settling: Timer | undefined;
  #retry: Timer | undefined;
  #retryMs = FIRST_RETRY_MS;
  #lastError = '';

  /** `subject` completes "failed to sync ...". */
  constructor(subject: string, options: { readonly clock: Clock; readonly log: Logger }, sync: () => Promise<void>) {
    this.#subject = subject;
    this.#clock = options.clock;
    this.#log = options.log;
    this.#sync = sync;
  }

  /** Resolves when a run that began after this call has ended, even if it failed. */
  async sync(): Promise<void> {
    this.#dirty = true;
    this.#running ??= this.#loop();
    await this.#running;
  }

  syncSoon(): void {
    if (this.#stopped) return;
    this.#settling ??= this.#clock.after(SETTLE_MS, () => {
      this.#settling = undefined;
      void this.sync();
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
    this.#settling?.stop();
    this.#retry?.stop();
  }

  async #loop(): Promise<void> {
    // One run for all requests of this turn.
    await Promise.resolve();
    while (this.#dirty && !this.#stopped) {
      this.#dirty = false;
      this.#retry?.stop();
      try {
        await this.#sync();
        this.#retryMs = FIRST_RETRY_MS;
        this.#lastError = '';
      } catch (error) {
        const message = messageOf(error);
        if (message !== this.#lastError) this.#log.warn(`failed to sync ${this.#subject}, retrying: ${message}`);
        this.#lastError = message;
        this.#retry = this.#clock.after(this.#retryMs, () => void this.sync());
        this.#retryMs = Math.min(2 * this.#retryMs, LAST_RETRY_MS);
      }
    }
    this.#running = undefined;
  }
}

import { settleInSlices } from '../utils/async/time-slices.ts';
import type { CorrelatedEvent } from './event-correlator.ts';
import { eventKey, WarningQueue } from './warning-queue.ts';

const BATCH = 256;

/** Retries Warnings apart from the recorder's queue, so that a webhook that fails in one namespace delays no other. */
export class WarningRetries {
  readonly #queue: WarningQueue;
  readonly #retry: (event: CorrelatedEvent) => Promise<void>;
  #inFlight = new Set<string>();
  #running: Promise<void> | undefined;

  constructor(maxBytes: number, retry: (event: CorrelatedEvent) => Promise<void>) {
    this.#queue = new WarningQueue(maxBytes);
    this.#retry = retry;
  }

  /** Whether a version of this Event is here. A later one must follow it, or the count would go back. */
  has(event: CorrelatedEvent): boolean {
    return this.#running !== undefined && (this.#inFlight.has(eventKey(event)) || this.#queue.has(event));
  }

  add(event: CorrelatedEvent): void {
    this.#queue.push(event);
    this.#running ??= this.#drain();
  }

  /** Resolves once all have been tried. A backlog is combined first, since each batch may wait for a webhook's timeout. */
  async flush(): Promise<void> {
    if (this.#queue.length > BATCH) this.#queue.combine();
    await this.#running;
  }

  async #drain(): Promise<void> {
    while (this.#queue.length > 0) {
      const batch = this.#queue.take(BATCH);
      this.#inFlight = new Set(batch.map(eventKey));
      await settleInSlices(batch, (event) => this.#retry(event));
    }
    this.#running = undefined;
  }
}

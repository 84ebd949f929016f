import { COMBINED_WARNINGS } from '../api/machinery/combined-warnings.ts';
import type { CorrelatedEvent } from './event-correlator.ts';
import { truncateNote } from './event-series.ts';

/** Approximate memory of a queued event without its message. */
const EVENT_OVERHEAD_BYTES = 800;
/** Further kinds of warnings share one summary. */
const MAX_SUMMARIES = 1024;
/** Enough to keep up with the failed writes and scheduling attempts that cause warnings. */
export const MAX_WARNING_BATCH = 256;

/** Warnings that did not fit the queue: the first one, and how many it stands for. */
interface Summary {
  readonly event: CorrelatedEvent['event'];
  count: number;
}

export const eventKey = ({ event: { metadata } }: CorrelatedEvent): string =>
  `${metadata?.namespace}/${metadata?.name}`;

const bytesOf = ({ event }: CorrelatedEvent): number => EVENT_OVERHEAD_BYTES + (event.message?.length ?? 0);

/**
 * Warning Events that wait to be written, in bounded memory. None is discarded: a newer version of an Event replaces the
 * queued one, and when the queue is full, warnings are counted in one Event per namespace, component and reason.
 */
export class WarningQueue {
  readonly #maxBytes: number;
  /** By the Event's namespace and name, oldest first. */
  readonly #events = new Map<string, CorrelatedEvent>();
  readonly #summaries = new Map<string, Summary>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get length(): number {
    return this.#events.size + this.#summaries.size;
  }

  has(event: CorrelatedEvent): boolean {
    return this.#events.has(eventKey(event));
  }

  push(next: CorrelatedEvent): void {
    const key = eventKey(next);
    const queued = this.#events.get(key);
    const growth = bytesOf(next) - (queued ? bytesOf(queued) : 0);
    if (this.#bytes + growth > this.#maxBytes) {
      this.#summarize(next.event);
      return;
    }
    this.#bytes += growth;
    this.#events.set(key, queued ? { event: next.event, known: queued.known } : next);
  }

  /** Removes up to `limit` events, each with a different name. Summaries come last, so that they count as much as possible. */
  take(limit: number): CorrelatedEvent[] {
    const taken: CorrelatedEvent[] = [];
    for (const [key, queued] of this.#events.entries().take(limit)) {
      this.#events.delete(key);
      this.#bytes -= bytesOf(queued);
      taken.push(queued);
    }
    if (taken.length > 0) return taken;
    for (const [key, summary] of this.#summaries.entries().take(limit)) {
      this.#summaries.delete(key);
      taken.push(eventOf(summary));
    }
    return taken;
  }

  /** Counts every queued event in the summaries. */
  combine(): void {
    for (const { event } of this.#events.values()) this.#summarize(event);
    this.#events.clear();
    this.#bytes = 0;
  }

  #summarize(event: CorrelatedEvent['event']): void {
    const own = `${event.metadata?.namespace} ${event.reportingComponent} ${event.reason}`;
    const key = this.#summaries.has(own) || this.#summaries.size < MAX_SUMMARIES ? own : '';
    const summary = this.#summaries.get(key);
    // A summary comes back here if its write is retried.
    const count = Number(event.metadata?.annotations?.[COMBINED_WARNINGS] ?? 1);
    if (summary) summary.count += count;
    else this.#summaries.set(key, { event: { ...event, message: truncateNote(event.message ?? '') }, count });
  }
}

/** `known`, because the first warning may be a repetition. An Event that does not exist is created. */
function eventOf({ event, count }: Summary): CorrelatedEvent {
  const prefix = count > 1 ? `(combined from ${count} warnings about this and other objects): ` : '';
  const message = event.message?.replace(/^\(combined from \d+ warnings [^)]*\): /, '');
  const metadata = { ...event.metadata, annotations: { [COMBINED_WARNINGS]: String(count) } };
  return { event: { ...event, metadata, message: truncateNote(prefix + message) }, known: true };
}

import type { Clock } from '../../lib/async/clock.ts';
import { LruMap } from '../../lib/collections/lru-map.ts';
import { ownText } from '../../lib/own-text.ts';
import type { Event } from '../api/core/v1.gen.ts';
import type { Draft } from '../api/machinery/resource.ts';
import type { CorrelatedEvent } from './event-correlator.ts';

const RECORDS = 4096;
/** From the third occurrence on, count updates are batched for this long. */
const FLUSH_MS = 6 * 60_000;
/** The API rejects longer notes. */
const MAX_NOTE_BYTES = 1024;

/**
 * Counts repeated events.k8s.io/v1 Events in the `series` of the first one.
 * https://kubernetes.io/docs/reference/kubernetes-api/cluster-resources/event-v1/
 */
export class EventSeries {
  readonly #clock: Clock;
  readonly #flush: (event: Draft<Event>) => void;
  readonly #seen = new LruMap<string, { event: Draft<Event>; isDue: boolean }>(RECORDS);

  /** `flush` receives events whose series has grown since the last write, and must queue them for `correlate`. */
  constructor(clock: Clock, flush: (event: Draft<Event>) => void) {
    this.#clock = clock;
    this.#flush = flush;
  }

  /** Undefined when nothing is to be written now. */
  correlate(event: Draft<Event>): CorrelatedEvent | undefined {
    const key = `${event.involvedObject?.uid} ${event.reportingComponent} ${event.reason} ${event.message}`;
    if (event.series) return { event, known: true };
    const seen = this.#seen.get(key);
    if (!seen) {
      this.#seen.set(key, { event, isDue: false });
      return { event, known: false };
    }
    const count = (seen.event.series?.count ?? 1) + 1;
    seen.event = { ...seen.event, series: { count, lastObservedTime: event.eventTime } };
    if (count === 2) return { event: seen.event, known: true };
    if (!seen.isDue) {
      seen.isDue = true;
      this.#clock.after(FLUSH_MS, () => {
        seen.isDue = false;
        this.#flush(seen.event);
      });
    }
    return undefined;
  }
}

export function truncateNote(message: string): string {
  if (Buffer.byteLength(message) <= MAX_NOTE_BYTES) return message;
  const more = ' ...';
  const { read } = new TextEncoder().encodeInto(message, new Uint8Array(MAX_NOTE_BYTES - more.length));
  return ownText(message.slice(0, read) + more);
}

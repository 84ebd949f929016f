import { crc32 } from 'node:zlib';
import type { Event } from '../api/core/v1.gen.ts';
import type { Draft } from '../api/resource.ts';
import { formatTime } from '../schema/time.ts';
import type { Clock } from '../utils/clock.ts';
import { LruMap } from '../utils/lru-map.ts';
import { TokenBucket } from './rate-limiter.ts';

/** What is to be written for an event: nothing, a new object, or one more occurrence of a known object. */
export interface Correlated {
  readonly key: string;
  readonly event: Draft<Event>;
  /** The event written before for the same thing, to be patched. */
  readonly known: boolean;
}

const RECORDS = 4096;
/** So many different messages of one reason about one object within the interval are told as one event. */
const AGGREGATE_MESSAGES = 10;
const AGGREGATE_INTERVAL_MS = 600_000;
/** A component tells at most so many events about one object in a burst, then one every five minutes. */
const SPAM_BURST = 25;
const SPAM_PER_SECOND = 1 / 300;

interface Observation {
  readonly name: string;
  readonly count: number;
  readonly firstTimestamp: string;
}

/**
 * Keeps events few: drops what one component says too often about one object, folds events that differ only in their
 * message into one, and counts repetitions instead of writing them again (client-go's EventCorrelator, same numbers).
 */
export class EventCorrelator {
  readonly #clock: Clock;
  readonly #spam = new LruMap<string, TokenBucket>(RECORDS);
  readonly #aggregates = new LruMap<string, { messages: Set<number>; at: number }>(RECORDS);
  readonly #observed = new LruMap<string, Observation>(RECORDS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Undefined when the event is not to be written. */
  correlate(event: Draft<Event>): Correlated | undefined {
    const speaker = identity(event);
    const { key, event: told } = this.#aggregate(event, `${speaker} ${event.reason}`);
    const before = this.#observed.get(key);
    const result: Draft<Event> = before
      ? {
          ...told,
          metadata: { ...told.metadata, name: before.name },
          firstTimestamp: before.firstTimestamp,
          count: before.count + 1,
        }
      : told;
    this.#observed.set(key, {
      name: result.metadata?.name ?? '',
      count: result.count ?? 1,
      firstTimestamp: result.firstTimestamp ?? '',
    });
    if (this.#isSpam(speaker)) return undefined;
    return { key, event: result, known: before !== undefined };
  }

  /** The object that was to be patched is gone: the next occurrence counts from one again. */
  forget(key: string): void {
    this.#observed.delete(key);
  }

  #isSpam(key: string): boolean {
    let bucket = this.#spam.get(key);
    if (!bucket) {
      bucket = new TokenBucket(this.#clock, SPAM_PER_SECOND, SPAM_BURST);
      this.#spam.set(key, bucket);
    }
    return !bucket.tryAccept();
  }

  #aggregate(event: Draft<Event>, key: string): { key: string; event: Draft<Event> } {
    const now = this.#clock.now();
    let record = this.#aggregates.get(key);
    if (!record || now - record.at > AGGREGATE_INTERVAL_MS) {
      record = { messages: new Set(), at: now };
      this.#aggregates.set(key, record);
    }
    record.at = now;
    // Only the number of different messages matters, and they can be long.
    record.messages.add(crc32(event.message ?? ''));
    if (record.messages.size < AGGREGATE_MESSAGES) {
      return {
        key: `${key} ${event.involvedObject?.fieldPath ?? ''} ${event.message}`,
        event,
      };
    }
    const oldest = record.messages.values().next();
    if (!oldest.done) record.messages.delete(oldest.value);
    const time = formatTime(now);
    return {
      key,
      event: {
        ...event,
        message: `(combined from similar events): ${event.message ?? ''}`,
        firstTimestamp: time,
        lastTimestamp: time,
        count: 1,
      },
    };
  }
}

function identity(event: Draft<Event>): string {
  const { source, involvedObject: about } = event;
  const { kind, namespace, name, uid, apiVersion } = about ?? {};
  // Nothing here has a space in it.
  return [source?.component, source?.host, kind, namespace, name, uid, apiVersion, event.type].join(' ');
}

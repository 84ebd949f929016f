import type { Clock, Timer } from '../../lib/async/clock.ts';
import { LruMap } from '../../lib/collections/lru-map.ts';
import { ownBytes } from '../../lib/own-bytes.ts';
import type { AnswerShape } from './protocol/wire.ts';
import { MAX_CACHE_SECONDS } from './rules/server-block.ts';

export interface CachedAnswer {
  readonly message: Buffer;
  readonly shape: AnswerShape;
}

interface Entry extends CachedAnswer {
  readonly storedAt: number;
  readonly expiresAt: number;
}

const MAX_BYTES = 4 << 20;
/** The objects of one entry, and the allocation behind its message. */
const ENTRY_BYTES = 900;
/** An element of `ttlOffsets`, with the array's spare room. */
const RECORD_BYTES = 12;

/** LRU cache of upstream responses, kept for their TTL and bounded in the memory that they keep alive. */
export class AnswerCache {
  readonly #clock: Clock;
  readonly #entries = new LruMap<string, Entry>(Number.POSITIVE_INFINITY, undefined, MAX_BYTES);
  /** Runs while there are entries. */
  #sweep: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The caller subtracts `ageSeconds` from the TTLs. */
  get(key: string): (CachedAnswer & { readonly ageSeconds: number }) | undefined {
    const entry = this.#entries.get(key);
    const now = this.#clock.now();
    if (!entry || !isFresh(entry, now)) return undefined;
    return { ...entry, ageSeconds: Math.floor((now - entry.storedAt) / 1000) };
  }

  set(key: string, { message, shape }: CachedAnswer, maxSeconds = MAX_CACHE_SECONDS): void {
    this.#entries.delete(key);
    const seconds = Math.min(shape.ttl, maxSeconds);
    if (seconds <= 0) return;
    const now = this.#clock.now();
    const entry = { message: ownBytes(message), shape, storedAt: now, expiresAt: now + seconds * 1000 };
    this.#entries.set(key, entry, ENTRY_BYTES + key.length + message.length + RECORD_BYTES * shape.ttlOffsets.length);
    this.#sweepLater();
  }

  clear(): void {
    this.#entries.clear();
    this.#sweep?.stop();
    this.#sweep = undefined;
  }

  #sweepLater(): void {
    this.#sweep ??= this.#clock.after(MAX_CACHE_SECONDS * 1000, () => {
      this.#sweep = undefined;
      const now = this.#clock.now();
      for (const [key, entry] of this.#entries.entries()) {
        if (isFresh(entry, now)) this.#sweepLater();
        else this.#entries.delete(key);
      }
    });
  }
}

/** After a step back of the clock, the age of an entry is unknown. */
const isFresh = ({ storedAt, expiresAt }: Entry, now: number): boolean => storedAt <= now && now < expiresAt;

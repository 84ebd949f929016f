import type { Clock } from '../../lib/async/clock.ts';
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

/** LRU cache of upstream responses, kept for their TTL and bounded in entries and bytes. */
export class AnswerCache {
  readonly #clock: Clock;
  readonly #mostEntries: number;
  readonly #mostBytes: number;
  /** In the order of last use. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  constructor(clock: Clock, limits: { entries: number; bytes: number } = { entries: 10_000, bytes: 4 << 20 }) {
    this.#clock = clock;
    this.#mostEntries = limits.entries;
    this.#mostBytes = limits.bytes;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** The caller subtracts `ageSeconds` from the TTLs. */
  get(key: string): (CachedAnswer & { readonly ageSeconds: number }) | undefined {
    const entry = this.#entries.get(key);
    if (!entry) return undefined;
    const now = this.#clock.now();
    this.#remove(key, entry);
    if (now >= entry.expiresAt) return undefined;
    this.#add(key, entry);
    return { ...entry, ageSeconds: Math.floor((now - entry.storedAt) / 1000) };
  }

  set(key: string, answer: CachedAnswer, maxSeconds = MAX_CACHE_SECONDS): void {
    const known = this.#entries.get(key);
    if (known) this.#remove(key, known);
    const seconds = Math.min(answer.shape.ttl, maxSeconds);
    if (seconds <= 0 || answer.message.length > this.#mostBytes) return;
    const now = this.#clock.now();
    this.#add(key, { ...answer, storedAt: now, expiresAt: now + seconds * 1000 });
    for (const [oldest, entry] of this.#entries) {
      if (this.#entries.size <= this.#mostEntries && this.#bytes <= this.#mostBytes) break;
      this.#remove(oldest, entry);
    }
  }

  clear(): void {
    this.#entries.clear();
    this.#bytes = 0;
  }

  #add(key: string, entry: Entry): void {
    this.#entries.set(key, entry);
    this.#bytes += entry.message.length;
  }

  #remove(key: string, entry: Entry): void {
    this.#entries.delete(key);
    this.#bytes -= entry.message.length;
  }
}

import type { Clock } from '../../utils/async/clock.ts';
import { LruMap } from '../../utils/collections/lru-map.ts';

/** Per webhook, as in Kubernetes. */
const MAX_ENTRIES = 8192;

/** LRU cache of webhook decisions with a TTL per entry. */
export class DecisionCache {
  readonly #clock: Clock;
  readonly #entries = new LruMap<string, { readonly status: WebhookStatus; readonly expires: number }>(MAX_ENTRIES);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get(key: string): WebhookStatus | undefined {
    const entry = this.#entries.get(key);
    return entry && this.#clock.now() < entry.expires ? entry.status : undefined;
  }

  /** `ttl` is in milliseconds; 0 disables caching. */
  set(key: string, status: WebhookStatus, ttl: number): void {
    this.#entries.delete(key);
    if (ttl <= 0) return;
    this.#entries.set(key, { status, expires: this.#clock.now() + ttl });
  }
}

export interface WebhookStatus {
  readonly allowed: boolean;
  readonly denied: boolean;
  readonly reason: string;
}

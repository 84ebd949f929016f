import type { Clock } from '../../utils/clock.ts';
import { LruMap } from '../../utils/lru-map.ts';

/** As many answers as Kubernetes keeps of one webhook. */
const MAX_ENTRIES = 8192;

/** The latest answers by question, each for a time. */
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

  /** `ttl` in milliseconds; 0 keeps nothing. */
  set(key: string, status: WebhookStatus, ttl: number): void {
    this.#entries.delete(key);
    if (ttl <= 0) return;
    this.#entries.set(key, { status, expires: this.#clock.now() + ttl });
  }
}

/** What a webhook answered. */
export interface WebhookStatus {
  readonly allowed: boolean;
  readonly denied: boolean;
  readonly reason: string;
}

import { hash, randomBytes } from 'node:crypto';
import type { Clock } from '../../utils/async/clock.ts';
import { defaultBounds, labelText, type Registry } from '../../utils/metrics.ts';
import type { TokenAuthenticator, TokenOwner } from '../interfaces/token-authenticator.ts';

export interface TokenCacheOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** TTL of positive and negative results. 0 disables caching. */
  readonly ttlMs: number;
  readonly registry?: Registry;
}

interface Entry {
  readonly answer: TokenOwner | undefined;
  readonly until: number;
}

/** As in kube-apiserver. */
const MAX_ENTRIES = 4_096;
const MAX_WAITING = 4_096;

/**
 * Caches the results of another authenticator, but not its errors, and coalesces concurrent lookups of a token. Tokens
 * are stored as digests.
 */
export class TokenCache implements TokenAuthenticator {
  readonly #inner: TokenAuthenticator;
  readonly #options: TokenCacheOptions;
  readonly #salt = randomBytes(32).toString('base64');
  /** Oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #underWay = new Map<string, Promise<TokenOwner | undefined>>();
  readonly #metrics;

  constructor(inner: TokenAuthenticator, options: TokenCacheOptions) {
    this.#inner = inner;
    this.#options = options;
    this.#metrics = options.registry && metricsOf(options.registry);
  }

  authenticateToken(
    token: string,
    audiences: readonly string[],
  ): TokenOwner | undefined | Promise<TokenOwner | undefined> {
    const { clock, ttlMs } = this.#options;
    const key = hash('sha256', `${this.#salt}${JSON.stringify(audiences)}${token}`, 'base64');
    const known = this.#entries.get(key);
    const now = clock.now();
    if (known && now < known.until) {
      this.#metrics?.request('hit', 0);
      return known.answer;
    }
    this.#entries.delete(key);
    const waiting = this.#underWay.get(key);
    if (waiting) return waiting;
    const began = performance.now();
    const settled = (status: 'ok' | 'error') => {
      this.#underWay.delete(key);
      this.#metrics?.fetched(status);
      this.#metrics?.request('miss', (performance.now() - began) / 1000);
    };
    const asked = (async () => {
      try {
        const answer = await this.#inner.authenticateToken(token, audiences);
        settled('ok');
        if (ttlMs > 0) this.#keep(key, { answer, until: clock.now() + ttlMs });
        return answer;
      } catch (error) {
        settled('error');
        throw error;
      }
    })();
    if (this.#underWay.size < MAX_WAITING) this.#underWay.set(key, asked);
    return asked;
  }

  #keep(key: string, entry: Entry): void {
    if (this.#entries.size >= MAX_ENTRIES) {
      for (const oldest of this.#entries.keys()) {
        this.#entries.delete(oldest);
        break;
      }
    }
    this.#entries.set(key, entry);
  }
}

function metricsOf(registry: Registry) {
  const requests = registry.counter('authentication_token_cache_request_total', '[ALPHA] Token cache lookups.');
  const fetches = registry.counter(
    'authentication_token_cache_fetch_total',
    '[ALPHA] Token reviews made after a cache miss.',
  );
  const seconds = registry.histogram(
    'authentication_token_cache_request_duration_seconds',
    '[ALPHA] Latency of token cache lookups in seconds.',
    defaultBounds,
  );
  return {
    request(status: 'hit' | 'miss', took: number): void {
      const labels = labelText({ status });
      requests.add(labels);
      seconds.observe(labels, took);
    },
    fetched: (status: 'ok' | 'error') => fetches.add(labelText({ status })),
  };
}

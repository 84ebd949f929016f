import type { Clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Logger } from '../../lib/log.ts';
import type { Upstream } from '../../lib/net/resolv-conf.ts';
import { type Exchange, exchangeTcp, exchangeUdp } from '../../node/dataplane/dns-exchange.ts';
import { AnswerCache, type CachedAnswer } from './cache.ts';
import { encodeQuery, type Query, RCODE, readAnswer } from './protocol/wire.ts';

export interface ForwarderOptions {
  /** In order of preference. */
  readonly upstreams: readonly Upstream[];
  readonly clock: Clock;
  readonly log: Logger;
  /** In [0, 1). */
  readonly random: () => number;
  /** Default: a private cache. */
  readonly cache?: AnswerCache;
  /** Keeps the answers apart from those of other servers in a shared cache. */
  readonly cachePrefix?: string;
  readonly cacheSeconds?: number;
  readonly udp?: Exchange;
  readonly tcp?: Exchange;
}

export type Forwarded = CachedAnswer & { readonly ageSeconds: number };

/** Timeout per upstream; the libc resolver gives up after 5 s in total. */
const ATTEMPT_MS = 2000;
const MAX_ATTEMPTS = 3;
/** An upstream that timed out is tried last for this long. */
const SHUN_MS = 10_000;
/** CoreDNS' max_concurrent in kubeadm's Corefile. */
const MAX_IN_FLIGHT = 1000;

/** Forwards queries upstream, with caching, deduplication of queries in flight, and failover on timeout. */
export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #udp: Exchange;
  readonly #tcp: Exchange;
  #upstreams: readonly Upstream[];
  readonly #cache: AnswerCache;
  readonly #inFlight = new Map<string, Promise<CachedAnswer>>();
  readonly #shunned = new Map<Upstream, number>();
  readonly #excluded = new Set<Upstream>();
  readonly #abort = new AbortController();

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.#upstreams = options.upstreams;
    this.#udp = options.udp ?? exchangeUdp;
    this.#tcp = options.tcp ?? exchangeTcp;
    this.#cache = options.cache ?? new AnswerCache(options.clock);
  }

  /** Rejects if no upstream responds or too many queries are in flight. */
  async resolve(query: Query): Promise<Forwarded> {
    const question = Buffer.from(query.question.toString('latin1').toLowerCase(), 'latin1');
    // Restore the type and class bytes, which lowercasing may have changed.
    query.question.copy(question, question.length - 4, question.length - 4);
    const key = `${this.#options.cachePrefix ?? ''}/${question.toString('latin1')}${query.edns?.dnssecOk ? 'D' : ''}${query.checkingDisabled ? 'C' : ''}`;
    const cached = this.#cache.get(key);
    if (cached) return cached;
    const pending = this.#inFlight.get(key);
    if (pending) return { ...(await pending), ageSeconds: 0 };
    if (this.#inFlight.size >= MAX_IN_FLIGHT) throw new Error('too many upstream queries in flight');
    const asked = this.#ask({ ...query, question });
    this.#inFlight.set(key, asked);
    try {
      const answer = await asked;
      this.#cache.set(key, answer, this.#options.cacheSeconds);
      return { ...answer, ageSeconds: 0 };
    } finally {
      this.#inFlight.delete(key);
    }
  }

  /** Also empties the cache: the resolvers of another network may answer differently. */
  setUpstreams(upstreams: readonly Upstream[]): void {
    this.#upstreams = upstreams;
    this.#cache.clear();
    this.#shunned.clear();
    this.#excluded.clear();
  }

  /** Permanently excludes an upstream that forms a forwarding loop. */
  exclude(upstream: Upstream): void {
    this.#excluded.add(upstream);
  }

  /** Sends a query to one upstream and ignores the response. */
  async probe(upstream: Upstream, query: Query): Promise<void> {
    try {
      await this.#attempt(upstream, query);
    } catch {
      // Real queries detect an unresponsive upstream.
    }
  }

  stop(): void {
    this.#abort.abort();
    this.#cache.clear();
  }

  async #ask(query: Query): Promise<CachedAnswer> {
    const { clock, log } = this.#options;
    const now = clock.now();
    const usable = this.#upstreams.filter((upstream) => !this.#excluded.has(upstream));
    const shunned = (upstream: Upstream) => (this.#shunned.get(upstream) ?? 0) > now;
    const order = [...usable.filter((upstream) => !shunned(upstream)), ...usable.filter(shunned)].slice(
      0,
      MAX_ATTEMPTS,
    );
    let failure: CachedAnswer | undefined;
    for (const upstream of order) {
      try {
        const answer = await this.#attempt(upstream, query);
        this.#shunned.delete(upstream);
        if (answer.shape.rcode !== RCODE.SERVFAIL && answer.shape.rcode !== RCODE.REFUSED) return answer;
        failure = answer;
      } catch (error) {
        if (this.#abort.signal.aborted) throw error;
        // Once, until the server has answered again.
        if (!this.#shunned.has(upstream))
          log.warn({ upstream, error: messageOf(error) }, 'an upstream DNS server fails');
        this.#shunned.set(upstream, clock.now() + SHUN_MS);
      }
    }
    if (failure) return failure;
    throw new Error('no upstream resolver responded');
  }

  async #attempt(upstream: Upstream, query: Query): Promise<CachedAnswer> {
    const timeout = new AbortController();
    const timer = this.#options.clock.after(ATTEMPT_MS, () => timeout.abort());
    const signal = AbortSignal.any([timeout.signal, this.#abort.signal]);
    const id = Math.floor(this.#options.random() * 0x10000);
    const message = encodeQuery(id, query);
    const accept = (answer: Buffer): CachedAnswer | undefined => {
      const shape = readAnswer(answer, id, query.question);
      return shape && { message: answer, shape };
    };
    try {
      const answer = await this.#udp(upstream, message, accept, signal);
      return answer.shape.truncated ? await this.#tcp(upstream, message, accept, signal) : answer;
    } finally {
      timer.stop();
    }
  }
}

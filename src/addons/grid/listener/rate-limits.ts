import { TokenBucket } from '../../../kube/client/rate-limiter.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { LruMap } from '../../../lib/collections/lru-map.ts';
import { type Exchange, HttpError } from './exchange.ts';

const ANONYMOUS = { perSecond: 5, burst: 100 };
const AUTHENTICATED = { perSecond: 200, burst: 2000, concurrent: 64 };
/** Parsing this much XML counts as one more request. */
const BYTES_PER_REQUEST = 4096;
const HOLD = { stepMs: 1000, idleMs: 480_000, concurrent: 256 };
const TRACKED = 20_000;

const slowDown = () => new HttpError(503, 'too many requests; try again later');

/** Authenticated requests are limited per account, so other clients behind the same NAT cannot lock a volunteer out. */
export class RateLimits {
  readonly #clock: Clock;
  readonly #addresses = new LruMap<string, TokenBucket>(TRACKED);
  readonly #accounts = new LruMap<string, { readonly bucket: TokenBucket; open: number; held: number }>(TRACKED);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Throws if the request's address is over its limit. */
  admitAnonymous({ request }: Exchange): void {
    const create = () => new TokenBucket(this.#clock, ANONYMOUS.perSecond, ANONYMOUS.burst);
    if (!getOrCreate(this.#addresses, request.socket.remoteAddress ?? '', create).tryAccept()) throw slowDown();
  }

  /** Throws if the account is over its limits. */
  admitAccount(account: string, { response }: Exchange): void {
    const { perSecond, burst, concurrent } = AUTHENTICATED;
    const create = () => ({ bucket: new TokenBucket(this.#clock, perSecond, burst), open: 0, held: 0 });
    const usage = getOrCreate(this.#accounts, account, create);
    if (usage.open - usage.held >= concurrent || !usage.bucket.tryAccept()) throw slowDown();
    if (response.closed) return;
    usage.open++;
    response.once('close', () => usage.open--);
  }

  /**
   * Leaves an admitted request unfinished until `isReady`, the client leaves or `limitMs` pass. A client backs off
   * after each failed transfer, but not while it waits. Held requests do not keep the account from making others.
   */
  async hold(account: string, { response }: Exchange, limitMs: number, isReady: () => Promise<boolean>): Promise<void> {
    const usage = this.#accounts.get(account);
    if (!usage || usage.held >= HOLD.concurrent) return;
    const end = this.#clock.now() + limitMs;
    response.setTimeout(HOLD.idleMs);
    usage.held++;
    try {
      while (!response.closed && this.#clock.now() < end && !(await isReady())) await this.#clock.sleep(HOLD.stepMs);
    } finally {
      usage.held--;
    }
  }

  /** Throws if an admitted account sends XML too fast. The parser shares a thread with the API server. */
  admitXml(account: string, bytes: number): void {
    const bucket = this.#accounts.get(account)?.bucket;
    for (let left = bytes; left > 0; left -= BYTES_PER_REQUEST) if (bucket && !bucket.tryAccept()) throw slowDown();
  }
}

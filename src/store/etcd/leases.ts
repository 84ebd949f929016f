import type { Clock } from '../../utils/clock.ts';
import type { EtcdClient } from './client.ts';

/** A lease costs etcd more than a key: writes of about the same time share one, as those of kube-apiserver do. */
const SHARED_MS = 60_000;
const SHARED_PART = 0.05;
const MAX_KEYS = 1_000;

interface Lease {
  readonly id: Promise<string>;
  /** Until when keys may still join it. */
  readonly until: number;
  keys: number;
}

/** Times to live: keys go with their lease. */
export class EtcdLeases {
  readonly #client: EtcdClient;
  readonly #clock: Clock;
  readonly #newest = new Map<number, Lease>();

  constructor(client: EtcdClient, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** A lease that lives so long at least, and little longer. */
  of(ttlSeconds: number): Promise<string> {
    const now = this.#clock.now();
    const known = this.#newest.get(ttlSeconds);
    if (known && now < known.until && known.keys < MAX_KEYS) {
      known.keys++;
      return known.id;
    }
    const sharedMs = Math.min(SHARED_MS, ttlSeconds * 1000 * SHARED_PART);
    const id = this.#client.grantLease(Math.ceil(ttlSeconds + sharedMs / 1000));
    this.#newest.set(ttlSeconds, { id, until: now + sharedMs, keys: 1 });
    // Who comes next asks for another one.
    id.catch(() => this.#newest.delete(ttlSeconds));
    return id;
  }
}

import { type Lease, type LeaseSpec, leases } from '../api/coordination/v1.gen.ts';
import { isNotFound } from '../api/machinery/errors.ts';
import { formatMicroTime } from '../schema/scalars/time.ts';
import type { Clock, Timer } from '../utils/async/clock.ts';
import type { Client } from './client.ts';
import type { InformerFactory } from './informer.ts';
import { retryOnConflict } from './retry.ts';

export interface LeaseLockOptions {
  readonly client: Client;
  readonly namespace: string;
  readonly name: string;
  readonly identity: string;
  readonly leaseDurationMs: number;
  readonly clock: Clock;
}

/** The wait for a claim that has expired by the wall clock, but not by its timer. */
const RECHECK_MS = 250;

interface ForeignClaim {
  readonly resourceVersion: string;
  /** By the wall clock, which can step. It only says when to try again; the timer decides. */
  readonly expires: number;
  /** Unset when it fires. */
  timer: Timer | undefined;
}

/**
 * A lock stored in a Lease. A holder's claim lasts `leaseDurationSeconds` from when this process first saw that version
 * of the Lease. Timestamps in the Lease are never read, so clock skew and clock steps are harmless.
 */
export class LeaseLock {
  readonly #options: LeaseLockOptions;
  #foreignClaim: ForeignClaim | undefined;

  constructor(options: LeaseLockOptions) {
    this.#options = options;
  }

  /** Takes or extends the lock and returns 0, or returns the milliseconds left of another holder's claim. */
  async claim(): Promise<number> {
    const { client, namespace, name, identity, clock } = this.#options;
    const lease = await this.#read();
    if (!lease) {
      await client.resource(leases).create(namespace, { metadata: { name }, spec: this.#claimed(undefined) });
      return 0;
    }
    const { spec, metadata } = lease;
    if (spec.holderIdentity && spec.holderIdentity !== identity) {
      const { timer, expires } = this.#observe(metadata.resourceVersion, (spec.leaseDurationSeconds ?? 0) * 1000);
      const remaining = expires - clock.now();
      if (timer) return remaining > 0 ? remaining : RECHECK_MS;
    }
    await client.resource(leases).update({ ...lease, spec: this.#claimed(spec) });
    return 0;
  }

  /**
   * Counts a holder's claim from the watch event of each renewal. Otherwise it counts from the next `claim`, which adds
   * a retry period and any outage of the store to a takeover. Returns the function that stops this.
   */
  follow(informers: InformerFactory): () => void {
    const { namespace, name, identity } = this.#options;
    const observe = ({ metadata, spec }: Lease) => {
      if (metadata.name !== name || !spec.holderIdentity || spec.holderIdentity === identity) return;
      this.#observe(metadata.resourceVersion, (spec.leaseDurationSeconds ?? 0) * 1000);
    };
    return informers.informer(leases, { namespace }).addHandler({ onUpdate: (_, lease) => observe(lease) });
  }

  /** Clears the holder if it is this candidate, so that another one need not wait for the expiry. */
  release(): Promise<void> {
    const { client, identity } = this.#options;
    return retryOnConflict(async () => {
      const lease = await this.#read();
      if (lease?.spec.holderIdentity !== identity) return;
      const { holderIdentity: _, ...spec } = lease.spec;
      await client.resource(leases).update({ ...lease, spec });
    });
  }

  #observe(resourceVersion: string, durationMs: number): ForeignClaim {
    if (this.#foreignClaim?.resourceVersion === resourceVersion) return this.#foreignClaim;
    const { clock } = this.#options;
    this.#foreignClaim?.timer?.stop();
    const claim: ForeignClaim = { resourceVersion, expires: clock.now() + durationMs, timer: undefined };
    const expire = () => {
      claim.timer = undefined;
    };
    if (durationMs > 0) claim.timer = clock.after(durationMs, expire);
    this.#foreignClaim = claim;
    return claim;
  }

  #read() {
    const { client, namespace, name } = this.#options;
    return client
      .resource(leases)
      .get(namespace, name)
      .catch((error: unknown) => (isNotFound(error) ? undefined : Promise.reject(error)));
  }

  #claimed(before: LeaseSpec | undefined): LeaseSpec {
    const { identity, leaseDurationMs, clock } = this.#options;
    const renewTime = formatMicroTime(clock.now());
    const renewed = { ...before, renewTime, leaseDurationSeconds: Math.ceil(leaseDurationMs / 1000) };
    if (before?.holderIdentity === identity) return renewed;
    const leaseTransitions = before ? (before.leaseTransitions ?? 0) + 1 : 0;
    return { ...renewed, holderIdentity: identity, acquireTime: renewTime, leaseTransitions };
  }
}

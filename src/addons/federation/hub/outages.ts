import { type Cluster, type NOT_READY, UNREACHABLE } from '../scheduling/eligibility.ts';

/** Grace period for members to reconnect after the hub itself was partitioned. */
const RECONNECT_GRACE_MS = 15_000;

interface Outage {
  readonly key: typeof UNREACHABLE | typeof NOT_READY;
  readonly detectedAt: number;
  since: number;
}

/**
 * Distinguishes a member's outage from the hub's own. A member counts as lost only once another has answered a probe
 * that started later. Until then its toleration period does not start.
 */
export class Outages {
  readonly #outages = new Map<string, Outage | undefined>();
  #isolated = true;
  #graceUntil = 0;

  get(member: string): Cluster['outage'] {
    // A member that has not been probed yet gets nothing and loses nothing.
    return this.#outages.has(member)
      ? this.#outages.get(member)
      : { key: UNREACHABLE, since: Number.POSITIVE_INFINITY };
  }

  /** Records a probe. Returns whether any member's outage has changed. */
  observe(member: string, result: Outage['key'] | undefined, startedAt: number, now: number): boolean {
    const before = JSON.stringify([...this.#outages]);
    if (!result) this.#outages.set(member, undefined);
    else if (this.#outages.get(member)?.key !== result)
      this.#outages.set(member, {
        key: result,
        detectedAt: now,
        since: this.#outages.get(member)?.since ?? Number.POSITIVE_INFINITY,
      });
    const outages = [...this.#outages.values()];
    if (result !== UNREACHABLE) {
      if (this.#isolated && outages.some((outage) => outage?.key === UNREACHABLE))
        this.#graceUntil = now + RECONNECT_GRACE_MS;
      this.#isolated = false;
      for (const outage of outages)
        if (outage && !Number.isFinite(outage.since) && outage.detectedAt <= startedAt)
          outage.since = Math.max(outage.detectedAt, this.#graceUntil);
    } else if (outages.every((outage) => outage?.key === UNREACHABLE)) {
      this.#isolated = true;
      for (const outage of outages) if (outage) outage.since = Number.POSITIVE_INFINITY;
    }
    return JSON.stringify([...this.#outages]) !== before;
  }

  forget(member: string): void {
    this.#outages.delete(member);
  }
}

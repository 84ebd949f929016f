import type { TokenRequest } from '../../../../kube/api/authentication/v1.gen.ts';
import { type Pod, serviceaccounts } from '../../../../kube/api/core/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import { timeToMs } from '../../../../kube/schema/scalars/time.ts';
import type { Clock } from '../../../../lib/async/clock.ts';
import { messageOf } from '../../../../lib/errors/message-of.ts';
import { isFutureStamp } from '../../../../lib/wall-clock.ts';

const MAX_TOKEN_AGE_MS = 24 * 3600 * 1000;
const JITTER = 10_000;
/** The fraction of a token's lifetime after which it is renewed. */
const USED = 0.8;
const INITIAL_RETRY_MS = 10_000;
const MAX_RETRY_MS = 60_000;
const SKEWED_REFRESH_MS = 60_000;

interface Issued {
  readonly token: string;
  /** Milliseconds since the epoch, like `refreshAt`. */
  readonly expires: number;
  readonly refreshAt: number;
  readonly fetchedAt: number;
  /** Failed renewals. */
  readonly failures?: number;
}

/**
 * Pod-bound service account tokens, renewed after 80% of their lifetime or at most a day.
 * https://kubernetes.io/docs/concepts/storage/projected-volumes/#serviceaccounttoken
 */
export class ServiceAccountTokens {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #issued = new Map<string, Map<string, Issued>>();

  constructor(client: Client, clock: Clock, random: () => number) {
    this.#client = client;
    this.#clock = clock;
    this.#random = random;
  }

  /** Returns a cached token, or requests a new one when renewal is due. */
  async get(pod: Pod, audience: string, expirationSeconds: number): Promise<Issued> {
    const { namespace = '', name, uid = '' } = pod.metadata;
    const key = JSON.stringify([audience, expirationSeconds]);
    const known = this.#issued.get(uid)?.get(key);
    const now = this.#clock.now();
    // After the clock is set back, the token is not valid yet.
    if (known && now >= known.fetchedAt && now < known.refreshAt) return known;
    try {
      const answer = await this.#client
        .resource(serviceaccounts)
        .createSubresource<object, TokenRequest>(namespace, pod.spec.serviceAccountName || 'default', 'token', {
          apiVersion: 'authentication.k8s.io/v1',
          kind: 'TokenRequest',
          spec: {
            ...(audience && { audiences: [audience] }),
            expirationSeconds,
            boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid },
          },
        });
      const issued = this.#remember(answer, expirationSeconds);
      const ofPod = this.#issued.get(uid) ?? new Map<string, Issued>();
      this.#issued.set(uid, ofPod.set(key, issued));
      return issued;
    } catch (error) {
      const why = messageOf(error);
      if (!known) throw new Error(`failed to fetch token: ${why}`, { cause: error });
      if (now >= known.expires) throw new Error(`token ${key} expired and refresh failed: ${why}`, { cause: error });
      const { failures = 0 } = known;
      const wait = Math.min(INITIAL_RETRY_MS * 2 ** failures, MAX_RETRY_MS);
      const kept = { ...known, failures: failures + 1, refreshAt: Math.min(now + wait, known.expires) };
      this.#issued.get(uid)?.set(key, kept);
      return kept;
    }
  }

  /** Makes a pod's tokens due for renewal. Each stays in use until that succeeds. */
  outdate(podUid: string): void {
    const ofPod = this.#issued.get(podUid);
    for (const [key, issued] of ofPod ?? []) ofPod?.set(key, { ...issued, refreshAt: 0 });
  }

  /** Whether the last renewal of one of the pod's tokens failed. */
  isOverdue(podUid: string): boolean {
    return [...(this.#issued.get(podUid)?.values() ?? [])].some(({ failures }) => failures);
  }

  forget(podUid: string): void {
    this.#issued.delete(podUid);
  }

  #remember(answer: TokenRequest, asked: number): Issued {
    const life = (answer.spec.expirationSeconds ?? asked) * 1000;
    const { token, expirationTimestamp } = answer.status;
    const now = this.#clock.now();
    const expires = expirationTimestamp ? timeToMs(expirationTimestamp) : now + life;
    const jitter = this.#random() * JITTER;
    // A token from a server whose clock is ahead stops working when that clock is corrected.
    const due = isFutureStamp(expires - life, now)
      ? now + SKEWED_REFRESH_MS
      : expires - life + Math.min(life * USED, MAX_TOKEN_AGE_MS) - jitter;
    // The minimum delay prevents a hot loop if the API server's clock is skewed.
    return { token, expires, fetchedAt: now, refreshAt: Math.max(due, now + INITIAL_RETRY_MS) };
  }
}

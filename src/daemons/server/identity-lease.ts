import { createHash } from 'node:crypto';
import { leases } from '../../kube/api/coordination/v1.gen.ts';
import { isNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import { formatMicroTime } from '../../kube/schema/scalars/time.ts';
import type { Clock } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';

/** As kube-apiserver's: a lease that lasts an hour, renewed every ten seconds. */
const DURATION_SECONDS = 3600;
const RENEW_MS = 10_000;
/** Nobody can read a sole server's Lease while that server is down, and each renewal is a synced write. */
const SOLE_RENEW_MS = 300_000;
const NAMESPACE = 'kube-system';

export interface IdentityLeaseOptions {
  readonly client: Client;
  readonly hostname: string;
  /** Distinguishes this server process from others on the same machine. */
  readonly instance: string;
  /** Whether other servers may use the same store. */
  readonly shared: boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Maintains this API server's identity Lease, which makes the running servers discoverable.
 * https://kubernetes.io/docs/concepts/architecture/leases/#api-server-identity
 */
export function keepIdentityLease(options: IdentityLeaseOptions): { stop(): Promise<void> } {
  const { client, hostname, instance, shared, clock, log } = options;
  const stopped = new AbortController();
  const name = identityOf(hostname);
  const api = client.resource(leases);
  const renew = async (): Promise<void> => {
    const renewTime = formatMicroTime(clock.now());
    const spec = { holderIdentity: `${name}_${instance}`, leaseDurationSeconds: DURATION_SECONDS, renewTime };
    try {
      await api.patch(NAMESPACE, name, { type: 'merge', body: { spec } });
    } catch (error) {
      if (!isNotFound(error)) throw error;
      const labels = { 'apiserver.kubernetes.io/identity': 'kube-apiserver', 'kubernetes.io/hostname': hostname };
      await api.create(NAMESPACE, { metadata: { name, labels }, spec });
    }
  };
  const run = async (): Promise<void> => {
    while (!stopped.signal.aborted) {
      let waitMs = shared ? RENEW_MS : SOLE_RENEW_MS;
      await renew().catch((error: unknown) => {
        log.warn({ err: error }, 'the lease of this API server was not renewed');
        waitMs = RENEW_MS;
      });
      await clock.sleep(waitMs, stopped.signal);
    }
  };
  const over = run();
  return {
    async stop() {
      stopped.abort();
      await over;
    },
  };
}

const ALPHABET = 'abcdefghijklmnopqrstuvwxyz234567';

/** "apiserver-" and half of the host name's SHA-256 in base 32. */
export function identityOf(hostname: string): string {
  const half = createHash('sha256').update(hostname).digest().subarray(0, 16);
  const bits = [...half].map((byte) => byte.toString(2).padStart(8, '0')).join('');
  const digits = bits.match(/.{1,5}/g) ?? [];
  return `apiserver-${digits.map((five) => ALPHABET[Number.parseInt(five.padEnd(5, '0'), 2)]).join('')}`;
}

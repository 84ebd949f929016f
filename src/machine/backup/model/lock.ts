// One command at a time takes, deletes or restores a backup, on whichever server it runs.
import { hostname } from 'node:os';
import { isWriteRace } from '../../../kube/api/machinery/errors.ts';
import { LeaseLock } from '../../../kube/client/lease.ts';
import { within } from '../../../lib/async/hedge.ts';
import type { Progress } from '../../../lib/progress.ts';
import type { RunningCluster } from './context.ts';

const LEASE_MS = 30_000;
const RENEW_MS = 5000;
const RETRY_MS = 2000;

/** Waits for the turn, up to `waitMs`; undefined if it did not come. The signal that `work` gets ends with the Lease. */
export async function withRepositoryLock<T>(
  context: Pick<RunningCluster, 'client' | 'clock' | 'signal'> & { readonly progress: Pick<Progress, 'say'> },
  waitMs: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T | undefined> {
  const { client, clock, signal, progress } = context;
  const identity = `${hostname()}_${process.pid}`;
  const lock = new LeaseLock({
    client,
    clock,
    namespace: 'kube-system',
    name: 'skiff-backup',
    identity,
    leaseDurationMs: LEASE_MS,
  });
  const isOurs = () =>
    lock.claim().then(
      (left) => left === 0,
      (error: unknown) => (isWriteRace(error) ? false : Promise.reject(error)),
    );
  for (let waited = 0; !(await isOurs()); waited += RETRY_MS) {
    if (waited === 0)
      progress.say(
        'Waiting for another backup or restore to end; the Lease kube-system/skiff-backup names its machine and process.',
      );
    if (waited >= waitMs) return undefined;
    await clock.sleep(RETRY_MS, signal);
    signal?.throwIfAborted();
  }
  const [lost, ended] = [new AbortController(), new AbortController()];
  const expire = () =>
    clock.after(LEASE_MS - RENEW_MS, () =>
      lost.abort(new Error('the API server did not renew the Lease skiff-backup')),
    );
  let deadline = expire();
  const renewing = (async () => {
    for (;;) {
      await clock.sleep(RENEW_MS, ended.signal);
      if (ended.signal.aborted) return;
      if (
        !(await within(
          clock,
          RENEW_MS,
          isOurs().catch(() => false),
        ))
      )
        continue;
      deadline.stop();
      deadline = expire();
    }
  })();
  try {
    return await work(AbortSignal.any([lost.signal, ...(signal ? [signal] : [])]));
  } finally {
    ended.abort();
    await renewing;
    deadline.stop();
    // Otherwise it expires.
    await within(
      clock,
      RENEW_MS,
      lock.release().catch(() => {}),
    );
  }
}

/** Long enough to see the Lease of a killed command expire. */
export const TAKEOVER_MS = LEASE_MS + 2 * RETRY_MS;

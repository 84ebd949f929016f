import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { podUid } from '../container/pod.ts';
import type { Termination } from '../container/termination.ts';
import type { StatusManager } from '../pods/status-manager.ts';
import type { PodWorkers } from '../pods/workers.ts';
import type { VolumeManager } from '../volumes/types.ts';

const POLL_MS = 100;

/** Resolves when the pod has stopped, its volumes are unmounted and its status is saved. */
export async function terminateAndWait(
  {
    workers,
    statuses,
    clock,
  }: { readonly workers: PodWorkers; readonly statuses: StatusManager; readonly clock: Clock },
  volumes: Pick<VolumeManager, 'unstaged'>,
  pod: Pod,
  why: Termination,
): Promise<void> {
  const uid = podUid(pod);
  workers.get(uid)?.terminate(why);
  while (workers.get(uid)?.isCleanedUp === false) await clock.sleep(POLL_MS);
  await statuses.flush(uid);
  // The driver's pod stops in a later stage.
  await volumes.unstaged(uid);
}

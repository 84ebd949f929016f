import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { containerSpec, podUid } from '../container/pod.ts';
import type { RestartAllPlan } from '../container/restart-all.ts';
import type { RuntimePod } from '../container/state.ts';
import type { WorkerContext } from './worker-context.ts';

/** Frees what a stopped pod holds on the node. Its containers and logs stay. */
export async function releaseResources(
  context: WorkerContext,
  pod: Pod,
  runtime: RuntimePod | undefined,
): Promise<void> {
  const { allocation, cgroups, devices, networkPolicy, probes, terminator, unmount } = context;
  const uid = podUid(pod);
  probes.remove(uid);
  allocation.ended(uid);
  if (!pod.spec.hostNetwork) networkPolicy?.setSandbox(pod, undefined);
  if (runtime) await terminator.releaseDeadSandboxes(runtime);
  await devices.release(pod);
  await unmount(uid);
  await cgroups.remove(uid);
}

/** Removes what `releaseResources` has left, once the pod is gone from the API. */
export async function removeRemains(
  context: WorkerContext,
  uid: string,
  runtime: RuntimePod | undefined,
): Promise<void> {
  const { allocation, cache, crashes, executor, statuses, terminator, volumes } = context;
  if (runtime) await executor.removePod(runtime);
  await cache.refresh(uid);
  await volumes.remove(uid);
  terminator.forget(uid);
  statuses.forget(uid);
  allocation.forget(uid);
  crashes.forget(`${uid}_`);
}

/** Kills containers without grace or hooks. Removes them and returns 0, or else returns the remaining backoff. */
export async function removeForRestart(
  { crashes, executor, terminator }: WorkerContext,
  pod: Pod,
  { trigger, remove }: RestartAllPlan,
): Promise<number> {
  const running = remove.filter(({ state }) => state === 'running' || state === 'unknown');
  await Promise.all(
    running.map(({ id, name }) =>
      terminator.kill(pod, { container: containerSpec(pod, name), id, message: '', reason: '' }, [], 0),
    ),
  );
  // Removed containers have no backoff of their own, and a pod that always fails must not spin.
  const key = `${podUid(pod)}_*`;
  const left = crashes.remaining(key, trigger.finishedAt);
  if (left > 0) return left;
  for (const instance of remove) await executor.removeContainer(pod, instance);
  crashes.next(key, trigger.finishedAt);
  return 0;
}

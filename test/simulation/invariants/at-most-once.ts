import { jobs } from '../../../src/api/batch/v1.gen.ts';
import { type Pod, pods } from '../../../src/api/core/v1.gen.ts';
import { controllerOf } from '../../../src/api/machinery/owner-references.ts';
import { keyOf } from '../../../src/client/store.ts';
import type { SimulatedCluster } from '../../../src/simulation/cluster.ts';
import { isOfType } from '../../../src/simulation/cluster-state.ts';

/** The time that a healthy kubelet needs to stop a pod that has left the API. */
const STOP_MS = 1000;

/** A StatefulSet's pod is not replaced while it may still run. */
export function identityInvariant({ observers, lostNodes, world }: SimulatedCluster): void {
  /** By key: pods that were removed from the API before their kubelet had stopped them. */
  const ghosts = new Map<string, { readonly node: string; readonly since: number }>();
  observers.push({
    onWrite({ before, after, object, actor }) {
      if (!isOfType(pods, object) || !object.metadata.labels?.['statefulset.kubernetes.io/pod-name']) return;
      const key = keyOf(object);
      if (!after && actor !== 'kubelet' && object.status.phase === 'Running')
        ghosts.set(key, { node: object.spec.nodeName ?? '', since: world.time.now() });
      const ghost = !before && ghosts.get(key);
      if (ghost && (lostNodes.has(ghost.node) || world.time.now() < ghost.since + STOP_MS))
        world.fail('no StatefulSet identity runs twice', `${key} was created again while it runs on ${ghost.node}`);
    },
    onRestore: () => ghosts.clear(),
  });
}

/** Whether "0,2-4" contains the index. */
const contains = (intervals: string | undefined, index: number): boolean =>
  (intervals?.split(',') ?? []).some((interval) => {
    const [first = Number.NaN, last = first] = interval.split('-').map(Number);
    return first <= index && index <= last;
  });

/** No pod is created for an index that its Job has recorded as complete, or for a Job that has all its completions. */
export function jobInvariant({ observers, state, world }: SimulatedCluster): void {
  function isFinishedWork(pod: Pod): boolean {
    const job = state.byUid(controllerOf(pod)?.uid ?? '');
    if (!isOfType(jobs, job)) return false;
    const index = Number(pod.metadata.annotations?.['batch.kubernetes.io/job-completion-index']);
    return contains(job.status.completedIndexes, index) || (job.status.succeeded ?? 0) >= (job.spec.completions ?? 1);
  }
  observers.push({
    onWrite({ before, after }) {
      if (!before && isOfType(pods, after) && isFinishedWork(after))
        world.fail('no finished Job index runs twice', `Pod ${keyOf(after)} repeats finished work`);
    },
  });
}

import type { Job, JobStatus } from '../../api/batch/v1.gen.ts';
import type { Pod } from '../../api/core/v1.gen.ts';
import type { JobOutcome } from './conditions.ts';
import { IndexSet } from './indexes.ts';
import { completionIndex, isIndexed, isPodFailed, isTracked } from './job-pods.ts';
import { matchFailurePolicy } from './policies.ts';
import type { Progress } from './progress.ts';

/** At most so many uids are kept in the status, which must not grow too long. */
const UNCOUNTED_LIMIT = 500;

export interface PodAccounting {
  /** Pods whose finalizers may go once the status is written. */
  readonly release: readonly Pod[];
  readonly status: JobStatus;
  /** Pods were left for another pass. */
  readonly more: boolean;
  /** What the failure policy made of failed pods: its rules' actions. */
  readonly handled: readonly string[];
}

export const uidsOf = (pods: readonly Pod[]): Set<string> => new Set(pods.map(({ metadata }) => metadata.uid));

/** Pods that have the finalizer still. `released`: those whose finalizer is off, though the informer may not show it. */
export const podsWithFinalizer = (pods: readonly Pod[], released: ReadonlySet<string>): Pod[] =>
  pods.filter((pod) => isTracked(pod) && !released.has(pod.metadata.uid));

/** Notes pods that have ended in the status, as uids or indexes. `outcome`: how the Job ends, where it does. */
export function accountFinishedPods(
  job: Job,
  pods: readonly Pod[],
  released: ReadonlySet<string>,
  progress: Progress,
  outcome: JobOutcome | undefined,
): PodAccounting {
  const { spec, metadata } = job;
  const completions = spec.completions ?? 0;
  const tracked = podsWithFinalizer(pods, released);
  let status = countReleasedPods(job.status, uidsOf(tracked));
  const succeeded = new Set(status.uncountedTerminatedPods?.succeeded);
  const failed = new Set(status.uncountedTerminatedPods?.failed);
  const indexes: number[] = [];
  const release: Pod[] = [];
  const handled: string[] = [];
  let more = false;
  if (isIndexed(spec)) tracked.sort((a, b) => (completionIndex(a) ?? -1) - (completionIndex(b) ?? -1));
  for (const pod of tracked) {
    const { uid } = pod.metadata;
    const hasFailed = isPodFailed(pod, spec);
    const hasSucceeded = pod.status.phase === 'Succeeded';
    const free = metadata.deletionTimestamp !== undefined || outcome !== undefined || hasSucceeded;
    if (!free && (!hasFailed || keepsCount(pod, progress))) continue;
    release.push(pod);
    const index = completionIndex(pod);
    const valid = !isIndexed(spec) || (index !== undefined && index < completions);
    if (hasSucceeded && !failed.has(uid)) {
      if (!isIndexed(spec)) succeeded.add(uid);
      else if (valid && index !== undefined && !progress.countedIndexes.has(index)) indexes.push(index);
    } else if (valid && !failed.has(uid) && (hasFailed || (outcome && outcome.type !== 'SuccessCriteriaMet'))) {
      const { counts, action } = matchFailurePolicy(spec, pod);
      if (action) handled.push(action);
      if (counts) failed.add(uid);
    }
    if (indexes.length + succeeded.size + failed.size >= UNCOUNTED_LIMIT) {
      more = true;
      break;
    }
  }
  status = { ...status, uncountedTerminatedPods: uncounted([...succeeded], [...failed]) };
  if (isIndexed(spec)) {
    const done = progress.countedIndexes.union(IndexSet.of(indexes));
    const { failedIndexes } = progress;
    status = {
      ...status,
      succeeded: done.size,
      completedIndexes: done.size > 0 ? done.toString() : undefined,
      ...(failedIndexes && { failedIndexes: failedIndexes.toString() }),
    };
  }
  return { release, status, more, handled };
}

/** The last failed pod of an index carries the count of failures until its successor does. */
function keepsCount(pod: Pod, { retry }: Progress): boolean {
  const index = completionIndex(pod);
  return index !== undefined && retry.get(index)?.metadata.uid === pod.metadata.uid;
}

/** Turns uncounted uids whose pods are no longer held into numbers. */
export function countReleasedPods(status: JobStatus, held: ReadonlySet<string>): JobStatus {
  const { succeeded = [], failed = [] } = status.uncountedTerminatedPods ?? {};
  const keptSucceeded = succeeded.filter((uid) => held.has(uid));
  const keptFailed = failed.filter((uid) => held.has(uid));
  return {
    ...status,
    succeeded: (status.succeeded ?? 0) + succeeded.length - keptSucceeded.length,
    failed: (status.failed ?? 0) + failed.length - keptFailed.length,
    uncountedTerminatedPods: uncounted(keptSucceeded, keptFailed),
  };
}

const uncounted = (succeeded: readonly string[], failed: readonly string[]): JobStatus['uncountedTerminatedPods'] => ({
  ...(succeeded.length > 0 && { succeeded }),
  ...(failed.length > 0 && { failed }),
});

import type { StatefulSet, StatefulSetStatus } from '../../../kube/api/apps/v1.gen.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isPodAvailable, isPodReady } from '../../../kube/api/helpers/pod-status.ts';
import { findCondition, setCondition } from '../../../kube/api/machinery/conditions.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { revisionOf } from './identity.ts';

export interface StatusInput {
  readonly pods: readonly Pod[];
  /** The number of pods omitted from `pods` because they are known to be available and at the update revision. */
  readonly settled?: number;
  /** The names of the revisions. */
  readonly current: string | undefined;
  readonly update: string | undefined;
  /** Pods that this pass has deleted for an update, which `pods` do not show. */
  readonly replaced: readonly Pod[];
  readonly now: number;
  readonly minor: Minor;
}

export function calculateStatus(set: StatefulSet, input: StatusInput): StatefulSetStatus {
  const { pods, settled = 0, current, update, replaced, now, minor } = input;
  const { minReadySeconds = 0, replicas: wanted = 1, updateStrategy } = set.spec;
  let readyReplicas = settled;
  let availableReplicas = settled;
  let currentReplicas =
    (current === update ? settled : 0) - replaced.filter((pod) => revisionOf(pod) === current).length;
  let updatedReplicas = settled;
  for (const pod of pods) {
    if (pod.status.phase === 'Running' && isPodReady(pod)) {
      readyReplicas++;
      if (isPodAvailable(pod, minReadySeconds, now)) availableReplicas++;
    }
    if (pod.metadata.deletionTimestamp) continue;
    if (revisionOf(pod) === current) currentReplicas++;
    if (revisionOf(pod) === update) updatedReplicas++;
  }
  const { collisionCount = 0 } = set.status;
  // Once every pod is updated and ready, the update revision becomes current.
  const over =
    (minor >= 37 || updateStrategy.type !== 'OnDelete') &&
    updatedReplicas === wanted &&
    readyReplicas === wanted &&
    pods.length + settled === wanted;
  const progress = updateStrategy.type === 'Recreate' && recreateProgress(set, input, over);
  const conditions = progress ? setCondition(set.status.conditions, progress, now) : set.status.conditions;
  return {
    observedGeneration: set.metadata.generation,
    replicas: pods.length + settled,
    readyReplicas,
    currentReplicas: over ? updatedReplicas : Math.max(0, currentReplicas),
    updatedReplicas,
    currentRevision: over ? update : current,
    updateRevision: update,
    collisionCount,
    ...(conditions && { conditions }),
    availableReplicas,
  };
}

/** The Progressing condition of the Recreate strategy. A set that was never updated has none. */
function recreateProgress({ status }: StatefulSet, { pods, current, update }: StatusInput, isOver: boolean) {
  const type = 'Progressing';
  const inProgress = (message: string) => ({ type, status: 'True', reason: 'RecreateInProgress', message });
  if (pods.some((pod) => revisionOf(pod) !== update)) return inProgress('Deleting old revision pods');
  if (!isOver) return current === update ? undefined : inProgress('Waiting for new-revision pods to be created');
  return current !== update || findCondition(status.conditions, type)
    ? { type, status: 'False', reason: 'RecreateCompleted', message: 'All pods recreated successfully' }
    : undefined;
}

/** Zero counts may be absent on the wire. */
export function sameStatus(a: StatefulSetStatus, b: StatefulSetStatus): boolean {
  return deepEqual(withZeros(a), withZeros(b));
}

const withZeros = (status: StatefulSetStatus) => ({
  ...status,
  readyReplicas: status.readyReplicas ?? 0,
  currentReplicas: status.currentReplicas ?? 0,
  updatedReplicas: status.updatedReplicas ?? 0,
  availableReplicas: status.availableReplicas ?? 0,
  collisionCount: status.collisionCount ?? 0,
});

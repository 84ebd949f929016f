import type { Deployment, DeploymentStatus, ReplicaSet } from '../../../kube/api/apps/v1.gen.ts';
import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import type { CountsFrom } from '../../../lib/async/uptime.ts';
import type { ReplicaSets } from './revisions.ts';
import { requestedRevision } from './rollback.ts';
import {
  allReplicaSets,
  hasStaleStatus,
  isActive,
  isScalingEvent,
  type Scaling,
  scaleCurrent,
  scaleOld,
  scaleProportionally,
} from './scaling.ts';
import { calculateStatus, hasDeadline, isComplete, type NewCondition, rolloutStatus } from './status.ts';

/**
 * The behaviour of a reconcile in one rollout phase. All phases write in the same order: create, scale, prune, status.
 */
export interface Phase {
  /** Whether the current template must have a ReplicaSet. */
  readonly needsCurrent: boolean;
  scale(deployment: Deployment, sets: ReplicaSets): readonly Scaling[];
  /** Whether revisions beyond revisionHistoryLimit are deleted after these scalings. */
  prunes(deployment: Deployment, scalings: readonly Scaling[]): boolean;
  status(deployment: Deployment, sets: ReplicaSets, now: number, countsFrom: CountsFrom): DeploymentStatus;
}

/** Paused or scaling: `replicas` is distributed over the existing ReplicaSets. */
const holding: Phase = {
  needsCurrent: false,
  scale: scaleProportionally,
  prunes: ({ spec }) => spec.paused === true,
  status: calculateStatus,
};

/** Paused in a Recreate rollout: no ReplicaSet may grow until the others' pods are gone. */
const waiting: Phase = { ...holding, scale: () => [] };

/** A Recreate rollout that is scaling down: old pods must be gone before new ones start. */
const draining: Phase = {
  needsCurrent: false,
  scale: (_, { old }) => old.filter(isActive).map((set) => ({ set, replicas: 0 })),
  prunes: () => false,
  status: rolloutStatus,
};

/** Scales the new ReplicaSet up and the old ones down. Also used for Recreate once the old pods are gone. */
const advancing: Phase = {
  needsCurrent: true,
  scale(deployment, sets) {
    const up = scaleCurrent(deployment, sets);
    if (up) return [up];
    return isRecreate(deployment) ? [] : scaleOld(deployment, sets);
  },
  prunes: (deployment, scalings) =>
    (scalings.length === 0 || isRecreate(deployment)) && isComplete(deployment, deployment.status),
  status: rolloutStatus,
};

const isRecreate = ({ spec }: Deployment): boolean => spec.strategy.type === 'Recreate';

export function phaseOf(
  deployment: Deployment,
  sets: ReplicaSets,
  hasRunningPods: (sets: readonly ReplicaSet[]) => boolean,
): Phase {
  const all = allReplicaSets(sets);
  const mustDrain = (others: readonly ReplicaSet[]) =>
    isRecreate(deployment) &&
    (others.some((set) => isActive(set) || set.status.replicas > 0 || hasStaleStatus(set)) || hasRunningPods(others));
  // While no ReplicaSet is active, `holding` scales up the last one.
  if (deployment.spec.paused) return !all.some(isActive) && mustDrain(all.slice(0, -1)) ? waiting : holding;
  // Recreate has no proportions to keep, and would wait forever for them.
  const canScale = !isRecreate(deployment) || all.filter(isActive).length < 2;
  if (canScale && isScalingEvent(deployment, sets)) return holding;
  return mustDrain(sets.old) ? draining : advancing;
}

/** The revision to roll back to now. A paused Deployment keeps the request until it resumes. */
export const dueRollback = (deployment: Deployment): bigint | undefined =>
  deployment.spec.paused ? undefined : requestedRevision(deployment);

/** The condition that records a pause or resume, so that paused time does not count against the progress deadline. */
export function pauseTransition(deployment: Deployment): NewCondition | undefined {
  const recorded = findCondition(deployment.status.conditions, 'Progressing')?.reason;
  const paused = deployment.spec.paused === true;
  const isRecorded = paused === (recorded === 'DeploymentPaused');
  if (isRecorded || recorded === 'ProgressDeadlineExceeded' || !hasDeadline(deployment)) return undefined;
  return {
    type: 'Progressing',
    status: 'Unknown',
    reason: paused ? 'DeploymentPaused' : 'DeploymentResumed',
    message: `Deployment is ${paused ? 'paused' : 'resumed'}`,
  };
}

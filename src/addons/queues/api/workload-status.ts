import { findCondition, setCondition } from '../../../api/machinery/conditions.ts';
import type { Cause } from '../admission/types.ts';
import type { Admission, Workload } from './resources.ts';

type ConditionType = 'QuotaReserved' | 'Admitted' | 'Evicted' | 'Preempted' | 'Finished';

/** The reason of a false QuotaReserved condition while free quota is held for the workload. */
export const HOLDING_REASON = 'HoldingQuota';

export const conditionOf = ({ status }: Workload, type: ConditionType) => findCondition(status?.conditions, type);

const isTrue = (workload: Workload, type: ConditionType) => conditionOf(workload, type)?.status === 'True';

export const isFinished = (workload: Workload): boolean => isTrue(workload, 'Finished');

export const isHolding = (workload: Workload): boolean =>
  conditionOf(workload, 'QuotaReserved')?.reason === HOLDING_REASON;

/** Evicted, and still holding its quota. */
export const isStopping = (workload: Workload): boolean =>
  workload.status?.admission !== undefined && isTrue(workload, 'Evicted') && !isFinished(workload);

/** Its admission, if its pods may run. */
export const activeAdmission = (workload: Workload): Admission | undefined =>
  isTrue(workload, 'Evicted') || isFinished(workload) ? undefined : workload.status?.admission;

export const reclaimableIn = ({ status }: Workload, podSet: string): number =>
  status?.reclaimablePods?.find(({ name }) => name === podSet)?.count ?? 0;

type Change = readonly [type: ConditionType, status: 'True' | 'False', cause: Cause];

function withConditions(workload: Workload, now: number, ...changes: readonly Change[]): Workload {
  const observedGeneration = workload.metadata.generation;
  const conditions = changes.reduce(
    (all, [type, status, { reason, message }]) =>
      setCondition(all, { type, status, reason, message, observedGeneration }, now),
    workload.status?.conditions ?? [],
  );
  return { ...workload, status: { ...workload.status, conditions } };
}

export function admitted(workload: Workload, admission: Admission, now: number): Workload {
  const message = `Admitted by ClusterQueue ${admission.clusterQueue}`;
  const past = (['Evicted', 'Preempted'] as const).flatMap((type): Change[] => {
    const old = conditionOf(workload, type);
    return old?.status === 'True'
      ? [[type, 'False', { reason: 'QuotaReserved', message: `Previously: ${old.message}` }]]
      : [];
  });
  return withConditions(
    { ...workload, status: { ...workload.status, admission } },
    now,
    ['QuotaReserved', 'True', { reason: 'QuotaReserved', message }],
    ['Admitted', 'True', { reason: 'Admitted', message }],
    ...past,
  );
}

export interface Eviction extends Cause {
  /** The reason of the Preempted condition. */
  readonly preemption?: string;
}

export function evicted(workload: Workload, eviction: Eviction, now: number): Workload {
  const { preemption, message } = eviction;
  const details: Change[] = preemption ? [['Preempted', 'True', { reason: preemption, message }]] : [];
  return withConditions(workload, now, ['Evicted', 'True', eviction], ...details);
}

/** Gives up the quota of an evicted workload whose pods have stopped. */
export function released(workload: Workload, now: number): Workload {
  const { admission: _, ...status } = workload.status ?? {};
  const message = conditionOf(workload, 'Evicted')?.message ?? '';
  return withConditions(
    { ...workload, status },
    now,
    ['QuotaReserved', 'False', { reason: 'Pending', message }],
    ['Admitted', 'False', { reason: 'NoReservation', message }],
  );
}

export const pending = (workload: Workload, cause: Cause, now: number): Workload =>
  withConditions(workload, now, ['QuotaReserved', 'False', cause]);

export const finished = (workload: Workload, cause: Cause, now: number): Workload =>
  withConditions(workload, now, ['Finished', 'True', cause]);

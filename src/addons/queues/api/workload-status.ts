import { findCondition, setCondition } from '../../../kube/api/machinery/conditions.ts';
import type { Cause } from '../admission/types.ts';
import type { Admission, PodSetAssignment, RequeueState, Workload } from './resources.ts';

type ConditionType = 'QuotaReserved' | 'Admitted' | 'Evicted' | 'Preempted' | 'Finished' | 'PodsReady';

/** The reason of a false QuotaReserved condition while free quota is held for the workload. */
export const HOLDING_REASON = 'HoldingQuota';

/** The reason of a false PodsReady condition if the pods have been ready before. */
export const RECOVERY_REASON = 'WaitForRecovery';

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

/** The node labels of the topology domain that a pod set was given. */
export function domainOf({ topologyAssignment }: PodSetAssignment): Record<string, string> {
  const values = topologyAssignment?.slices[0]?.valuesPerLevel ?? [];
  return Object.fromEntries(topologyAssignment?.levels.map((label, i) => [label, values[i]?.universal ?? '']) ?? []);
}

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

const NOT_READY = 'Not all pods are ready or have succeeded';

export interface Reservation {
  readonly admission: Admission;
  readonly cohorts?: readonly string[];
  /** Its controller will report when its pods are ready. */
  readonly awaitPods?: boolean;
}

export function admitted(workload: Workload, { admission, cohorts, awaitPods }: Reservation, now: number): Workload {
  const message = `Admitted by ClusterQueue ${admission.clusterQueue}`;
  const past = (['Evicted', 'Preempted'] as const).flatMap((type): Change[] => {
    const old = conditionOf(workload, type);
    return old?.status === 'True'
      ? [[type, 'False', { reason: 'QuotaReserved', message: `Previously: ${old.message}` }]]
      : [];
  });
  if (awaitPods) past.push(['PodsReady', 'False', { reason: 'WaitForStart', message: NOT_READY }]);
  const conditions = workload.status?.conditions?.filter(({ type }) => type !== 'PodsReady');
  return withConditions(
    { ...workload, status: { ...workload.status, conditions, admission, cohorts } },
    now,
    ['QuotaReserved', 'True', { reason: 'QuotaReserved', message }],
    ['Admitted', 'True', { reason: 'Admitted', message }],
    ...past,
  );
}

export interface Eviction extends Cause {
  /** The reason of the Preempted condition. */
  readonly preemption?: string;
  readonly requeueState?: RequeueState;
}

export function evicted(workload: Workload, eviction: Eviction, now: number): Workload {
  const { preemption, message, requeueState } = eviction;
  const details: Change[] = preemption ? [['Preempted', 'True', { reason: preemption, message }]] : [];
  const next = requeueState ? { ...workload, status: { ...workload.status, requeueState } } : workload;
  return withConditions(next, now, ['Evicted', 'True', eviction], ...details);
}

/** The same object if its PodsReady condition says so already. */
export function withPodsReady(workload: Workload, isReady: boolean, now: number): Workload {
  const old = conditionOf(workload, 'PodsReady');
  if (old && (old.status === 'True') === isReady) return workload;
  if (!isReady)
    return withConditions(workload, now, [
      'PodsReady',
      'False',
      { reason: old ? RECOVERY_REASON : 'WaitForStart', message: NOT_READY },
    ]);
  const reason = old?.reason === RECOVERY_REASON ? 'Recovered' : 'Started';
  return withConditions(workload, now, [
    'PodsReady',
    'True',
    { reason, message: 'All pods are ready or have succeeded' },
  ]);
}

/** Gives up the quota of an evicted workload whose pods have stopped. */
export function released(workload: Workload, now: number): Workload {
  const { admission: _, cohorts: __, ...status } = workload.status ?? {};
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

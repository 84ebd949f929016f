import { findCondition, setCondition } from '../../../kube/api/machinery/conditions.ts';
import { formatTime, timeToMs } from '../../../kube/schema/scalars/time.ts';
import type { Cause } from '../admission/types.ts';
import { FINALIZER } from './names.ts';
import type { Admission, CheckState, PodSetAssignment, PodTrial, RequeueState, Workload } from './resources.ts';

type ConditionType = 'QuotaReserved' | 'Admitted' | 'Evicted' | 'Preempted' | 'Finished' | 'PodsReady' | 'PodsAccepted';

/** The reason of a false QuotaReserved condition while free quota is held for the workload. */
export const HOLDING_REASON = 'HoldingQuota';

/** The reason of a false PodsReady condition if the pods have been ready before. */
export const RECOVERY_REASON = 'WaitForRecovery';

export const conditionOf = ({ status }: Workload, type: ConditionType) => findCondition(status?.conditions, type);

const isTrue = (workload: Workload, type: ConditionType) => conditionOf(workload, type)?.status === 'True';

export const isFinished = (workload: Workload): boolean => isTrue(workload, 'Finished');

export const isHolding = (workload: Workload): boolean =>
  conditionOf(workload, 'QuotaReserved')?.reason === HOLDING_REASON;

export const hasFinalizer = ({ metadata }: Workload): boolean => metadata.finalizers?.includes(FINALIZER) ?? false;

export function withoutFinalizer(workload: Workload): Workload {
  const finalizers = workload.metadata.finalizers?.filter((name) => name !== FINALIZER);
  return { ...workload, metadata: { ...workload.metadata, finalizers } };
}

const mustStop = (workload: Workload) =>
  isTrue(workload, 'Evicted') || (workload.metadata.deletionTimestamp !== undefined && hasFinalizer(workload));

export const whyStopping = (workload: Workload): string =>
  (isTrue(workload, 'Evicted') && conditionOf(workload, 'Evicted')?.message) || 'Its Workload has been deleted';

/** Evicted or deleted, and still holding its quota. */
export const isStopping = (workload: Workload): boolean =>
  workload.status?.admission !== undefined && mustStop(workload) && !isFinished(workload);

/** Its admission, unless it is giving it up. Its pods may run unless it `awaitsChecks`. */
export const activeAdmission = (workload: Workload): Admission | undefined =>
  mustStop(workload) || isFinished(workload) ? undefined : workload.status?.admission;

/** It counts against the quota, but has not passed its admission checks. */
export const isOnlyReserved = (workload: Workload): boolean =>
  workload.status?.admission !== undefined &&
  conditionOf(workload, 'Admitted')?.status === 'False' &&
  !isFinished(workload);

export const awaitsChecks = (workload: Workload): boolean => isOnlyReserved(workload) && !mustStop(workload);

/** Since when its pods may run, if they may. */
export function admittedSince(workload: Workload): number | undefined {
  const { status, lastTransitionTime } = conditionOf(workload, 'Admitted') ?? {};
  return status === 'True' && lastTransitionTime && activeAdmission(workload)
    ? timeToMs(lastTransitionTime)
    : undefined;
}

export const pendingCheck = (name: string, now: number, retryCount?: number): CheckState => ({
  name,
  state: 'Pending',
  lastTransitionTime: formatTime(now),
  message: '',
  retryCount,
});

export const reclaimableIn = ({ status }: Workload, podSet: string): number =>
  status?.reclaimablePods?.find(({ name }) => name === podSet)?.count ?? 0;

/** The node labels of the topology domain that a pod set was given. */
export function domainOf({ topologyAssignment }: PodSetAssignment): Record<string, string> {
  const values = topologyAssignment?.slices[0]?.valuesPerLevel ?? [];
  return Object.fromEntries(topologyAssignment?.levels.map((label, i) => [label, values[i]?.universal ?? '']) ?? []);
}

type Change = readonly [type: ConditionType, status: 'True' | 'False' | 'Unknown', cause: Cause];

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
  /** Preemption takes the latest reservation first, so a delayed write must not make this one look newer. */
  readonly decidedAt: number;
  readonly admission: Admission;
  readonly cohorts?: readonly string[];
  /** The names of the admission checks that it must pass. */
  readonly checks: readonly string[];
  /** Its controller will report when its pods are ready. */
  readonly awaitPods?: boolean;
}

/** Gives it quota, and admits it unless it has checks to pass. What they said of an earlier reservation does not count. */
export function reserved(
  workload: Workload,
  { decidedAt, admission, cohorts, checks, awaitPods = false }: Reservation,
  now: number,
): Workload {
  const past = (['Evicted', 'Preempted'] as const).flatMap((type): Change[] => {
    const old = conditionOf(workload, type);
    return old?.status === 'True'
      ? [[type, 'False', { reason: 'QuotaReserved', message: `Previously: ${old.message}` }]]
      : [];
  });
  // Another controller may have released it without updating Admitted, whose time must be that of this admission.
  const conditions = workload.status?.conditions?.filter(
    ({ type, status }) =>
      type !== 'PodsReady' && type !== 'PodsAccepted' && (type !== 'Admitted' || status === 'False'),
  );
  const retriesOf = (name: string) => workload.status?.admissionChecks?.find((one) => one.name === name)?.retryCount;
  const admissionChecks =
    checks.length > 0 ? checks.map((name) => pendingCheck(name, now, retriesOf(name))) : undefined;
  const message = `${admissionChecks ? 'Quota reserved in' : 'Admitted by'} ClusterQueue ${admission.clusterQueue}`;
  const next = withConditions(
    {
      ...workload,
      status: { ...workload.status, conditions, admission, cohorts, admissionChecks, podTrial: undefined },
    },
    decidedAt,
    ['QuotaReserved', 'True', { reason: 'QuotaReserved', message }],
    ...past,
  );
  if (!admissionChecks) return passedChecks(next, now, awaitPods);
  const cause = { reason: 'UnsatisfiedChecks', message: 'Not all of its admission checks are ready' };
  return withConditions(next, now, ['Admitted', 'False', cause]);
}

export function passedChecks(workload: Workload, now: number, awaitPods: boolean): Workload {
  const message = `Admitted by ClusterQueue ${workload.status?.admission?.clusterQueue}`;
  const unready: Change[] = awaitPods ? [['PodsReady', 'False', { reason: 'WaitForStart', message: NOT_READY }]] : [];
  return withConditions(workload, now, ['Admitted', 'True', { reason: 'Admitted', message }], ...unready);
}

export const DEACTIVATED_REASON = 'Deactivated';

export interface Eviction extends Cause {
  /** The reason of the Preempted condition. */
  readonly preemption?: string;
  /** The reason of its event, if that differs. */
  readonly event?: string;
  readonly requeueState?: RequeueState;
  readonly podTrial?: PodTrial;
}

export function evicted(workload: Workload, eviction: Eviction, now: number): Workload {
  const { preemption, message, requeueState, podTrial } = eviction;
  const details: Change[] = preemption ? [['Preempted', 'True', { reason: preemption, message }]] : [];
  const old = workload.status;
  const since = admittedSince(workload);
  const seconds = since === undefined ? 0 : Math.max(0, Math.floor(now / 1000) - since / 1000);
  const total = (old?.accumulatedPastExecutionTimeSeconds ?? 0) + seconds;
  const isDeactivated = eviction.reason === DEACTIVATED_REASON;
  // A rejection stands until it has deactivated the workload.
  const admissionChecks = old?.admissionChecks?.map((check) =>
    check.state === 'Rejected' && !isDeactivated
      ? check
      : pendingCheck(check.name, now, check.state === 'Retry' ? (check.retryCount ?? 0) + 1 : check.retryCount),
  );
  const status = {
    ...old,
    requeueState: requeueState ?? old?.requeueState,
    ...(podTrial && { podTrial }),
    accumulatedPastExecutionTimeSeconds: isDeactivated ? undefined : total || undefined,
    admissionChecks,
  };
  return withConditions({ ...workload, status }, now, ['Evicted', 'True', eviction], ...details);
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

/** The outcome of a dry run of its pods, unless it has been edited since. */
export function trialOf(workload: Workload) {
  const trial = conditionOf(workload, 'PodsAccepted');
  return trial?.observedGeneration === workload.metadata.generation ? trial : undefined;
}

const TRIAL_STATUS = {
  DryRunPending: 'Unknown',
  DryRunRefused: 'False',
  NotRefused: 'True',
  NoLongerRefused: 'True',
} as const;

export const withTrial = (workload: Workload, reason: keyof typeof TRIAL_STATUS, now: number, message = ''): Workload =>
  withConditions(workload, now, ['PodsAccepted', TRIAL_STATUS[reason], { reason, message }]);

/** Asks for a dry run of its pods in these flavors. */
export function withNewTrial(
  workload: Workload,
  podSetAssignments: readonly PodSetAssignment[],
  now: number,
): Workload {
  const podTrial = { ...workload.status?.podTrial, podSetAssignments };
  return withTrial({ ...workload, status: { ...workload.status, podTrial } }, 'DryRunPending', now);
}

export const pending = (workload: Workload, cause: Cause, now: number): Workload =>
  withConditions(workload, now, ['QuotaReserved', 'False', cause]);

export const finished = (workload: Workload, cause: Cause, now: number): Workload =>
  withConditions(workload, now, ['Finished', 'True', cause]);

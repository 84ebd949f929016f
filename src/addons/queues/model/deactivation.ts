import type { Cause } from '../admission/types.ts';
import type { Workload } from '../api/resources.ts';
import { admittedSince, isFinished } from '../api/workload-status.ts';
import { rejectionOf } from './admission-checks.ts';
import { isOutOfRetries } from './pods-ready.ts';
import { type Setup, settingsOf } from './setup.ts';

/** When it has used up its maximum execution time; infinite for never. */
export function executionDeadline(workload: Workload): number {
  const { maximumExecutionTimeSeconds: most } = workload.spec;
  if (most === undefined) return Number.POSITIVE_INFINITY;
  const left = most - (workload.status?.accumulatedPastExecutionTimeSeconds ?? 0);
  const since = admittedSince(workload);
  // The condition's time is rounded down to a second.
  if (since !== undefined) return since + (left + 1) * 1000;
  return left > 0 ? Number.POSITIVE_INFINITY : 0;
}

/** Why its `spec.active` must be false. */
export function whyDeactivate(workload: Workload, setup: Setup, now: number): Cause | undefined {
  if (isFinished(workload)) return undefined;
  if (executionDeadline(workload) <= now) {
    const message = `It has exceeded its maximum execution time of ${workload.spec.maximumExecutionTimeSeconds}s`;
    return { reason: 'MaximumExecutionTimeExceeded', message };
  }
  if (!workload.status?.admission && isOutOfRetries(workload, settingsOf(setup).waitForPodsReady))
    return { reason: 'RequeuingLimitExceeded', message: 'Its pods were never ready within the backoffLimitCount' };
  return rejectionOf(workload, setup);
}

/** An inactive workload starts counting anew. The same object if there is nothing to forget. */
export function withoutPast(workload: Workload): Workload {
  const { spec, status } = workload;
  if (spec.active !== false || !status || status.admission || isFinished(workload)) return workload;
  const { requeueState, accumulatedPastExecutionTimeSeconds, admissionChecks, ...rest } = status;
  const hasPast = requeueState || accumulatedPastExecutionTimeSeconds || admissionChecks;
  return hasPast ? { ...workload, status: rest } : workload;
}

import { type Job, jobs } from '../../../kube/api/batch/v1.gen.ts';
import { findCondition, isConditionTrue } from '../../../kube/api/machinery/conditions.ts';
import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import { MIN_PARALLELISM_ANNOTATION } from '../api/names.ts';
import { MAIN_POD_SET } from '../api/sources.ts';
import type { JobKind } from './job-kind.ts';
import { resumed, withoutAdmission } from './job-template.ts';

/** `failedIndexes` is written like "0,2-5". */
const failedIndexCount = ({ status: { failedIndexes } }: Job): number =>
  (failedIndexes ? failedIndexes.split(',') : []).reduce((sum, range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return sum + last - first + 1;
  }, 0);

export function podsNeeded(job: Job): number {
  const { parallelism = 1, completions } = job.spec;
  const { succeeded = 0, active = 0 } = job.status;
  // Without completions, no pod is created after the first success.
  if (completions === undefined) return succeeded > 0 ? Math.min(parallelism, active) : parallelism;
  return Math.max(0, Math.min(parallelism, completions - succeeded - failedIndexCount(job)));
}

export const batchJobKind: JobKind<Job> = {
  type: jobs,
  outcome({ status: { conditions } }) {
    const type = ['Complete', 'Failed'].find((one) => isConditionTrue(conditions, one));
    if (!type) return undefined;
    return {
      reason: type === 'Complete' ? 'Succeeded' : 'Failed',
      message: findCondition(conditions, type)?.message ?? '',
    };
  },
  podSets(job) {
    const needed = podsNeeded(job);
    const minCount = Number(job.metadata.annotations?.[MIN_PARALLELISM_ANNOTATION]);
    const inUse = Math.max(needed, job.status.active ?? 0);
    const { template } = withoutAdmission(job).spec;
    return [
      { name: MAIN_POD_SET, needed, inUse, template, ...(Number.isInteger(minCount) && minCount > 0 && { minCount }) },
    ];
  },
  isIdle: ({ spec, status }) =>
    spec.suspend === true && !status.active && (isConditionTrue(status.conditions, 'Suspended') || !status.startTime),
  isReady(job) {
    const { ready = 0, succeeded = 0, uncountedTerminatedPods } = job.status;
    const { parallelism = 1, completions = parallelism } = job.spec;
    const done = succeeded + (uncountedTerminatedPods?.succeeded?.length ?? 0) + failedIndexCount(job);
    return ready + done >= Math.min(parallelism, completions) || (succeeded > 0 && ready >= podsNeeded(job));
  },
  resumed(job, workload, grants) {
    const grant = grants.get(MAIN_POD_SET);
    if (!grant) return job;
    return resumed(
      job,
      workload,
      grant.placement,
      grant.count < podsNeeded(withoutAdmission(job)) ? grant.count : undefined,
    );
  },
  withoutAdmission,
  podSelector: ({ spec }) => labelSelector(spec.selector).toString(),
  owns: (job, pod) => controllerOf(pod)?.uid === job.metadata.uid,
};

import { type Job, jobs } from '../../../kube/api/batch/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { ADDED_ANNOTATION, QUEUE_LABEL, SCALED_BY_ANNOTATION, WORKLOAD_ANNOTATION } from '../api/names.ts';
import { isStopping } from '../api/workload-status.ts';
import { batchJobKind, podsNeeded } from './batch-job-kind.ts';
import type { Context } from './context.ts';
import { isQueued } from './jobs.ts';
import type { OwnedWorkloads } from './owned-workloads.ts';
import type { ScaledGroupReconciler } from './scaled-groups.ts';

/** A Job whose pods are gated, and form a group. */
function withGatedPods(job: Job): Job {
  const { name, labels = {}, annotations } = job.metadata;
  const { metadata, spec } = job.spec.template;
  const inherited = Object.entries(labels).filter(([key]) => key === QUEUE_LABEL);
  // A Job's pod with this annotation is not gated.
  const { [WORKLOAD_ANNOTATION]: _, ...podAnnotations } = metadata?.annotations ?? {};
  const template = {
    metadata: {
      ...metadata,
      labels: { ...metadata?.labels, ...Object.fromEntries(inherited) },
      annotations: { ...podAnnotations, [SCALED_BY_ANNOTATION]: `elasticjob/${name}` },
    },
    spec,
  };
  return {
    ...job,
    metadata: { ...job.metadata, annotations: { ...annotations, [ADDED_ANNOTATION]: '{}' } },
    spec: { ...job.spec, suspend: false, template },
  };
}

/** An eviction suspends the Job, because deleted pods would count against its backoffLimit. */
export async function reconcileElasticJob(
  { client, recorder }: Context,
  owned: OwnedWorkloads,
  groups: ScaledGroupReconciler,
  key: string,
  job: Job | undefined,
): Promise<number | undefined> {
  const update = (next: Job) => client.resource(jobs).update(next).catch(unlessNotFound);
  if (!job || !isQueued(job) || batchJobKind.outcome(job) || job.metadata.deletionTimestamp)
    return groups.reconcile(key, undefined);
  const labels = { ...job.spec.template.metadata?.labels, ...job.metadata.labels };
  const scaler = { object: job, size: podsNeeded(job), labels };
  if (batchJobKind.isIdle(job)) {
    // Any pod can join the group. Evicted ones that the suspension has not stopped are deleted.
    const retryAt = await groups.reconcile(key, scaler);
    if (!owned.of(key).some(isStopping)) await update(withGatedPods(job));
    return retryAt;
  }
  let isSuspended = job.spec.suspend;
  return groups.reconcile(key, scaler, async (why) => {
    if (isSuspended) return;
    isSuspended = true;
    if (await update({ ...job, spec: { ...job.spec, suspend: true } })) recorder.event(job, 'Normal', 'Stopped', why);
  });
}

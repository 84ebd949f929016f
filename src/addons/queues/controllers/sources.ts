import { isReason } from '../../../api/machinery/errors.ts';
import { controllerOf } from '../../../api/machinery/owner-references.ts';
import { runController } from '../../../client/controller.ts';
import { ExponentialLimiter } from '../../../client/rate-limiter.ts';
import { keyOf } from '../../../client/store.ts';
import { WorkQueue } from '../../../client/work-queue.ts';
import { QUEUE_LABEL, WORKLOAD_ANNOTATION } from '../api/names.ts';
import type { Workload } from '../api/resources.ts';
import { parseSourceKey, podSource, sourceKey, workloadSource } from '../api/sources.ts';
import { type Context, watch } from './context.ts';
import { JobReconciler } from './jobs.ts';
import { OwnedWorkloads } from './owned-workloads.ts';
import { PodReconciler } from './pods.ts';

/** Keeps a Workload for each queued Job, pod and pod group, and starts and stops them as their Workloads say. */
export function startSourceControllers(context: Context): void {
  const { informers, clock, log, manager, recorder } = context;
  const queue = new WorkQueue({ name: 'queues-sources', clock, rateLimiter: new ExponentialLimiter(5, 60_000) });
  const owned = new OwnedWorkloads(context);
  const jobs = new JobReconciler(context, owned);
  const pods = manager.add('pods', new PodReconciler(context, owned));
  const enqueue = (key: string | undefined) => key !== undefined && queue.add(key);

  const onDelete = (workload: Workload) => {
    const key = workloadSource(workload);
    if (key && workload.status?.admission && parseSourceKey(key).kind !== 'job') pods.deleted.add(key);
  };
  manager.defer('deleted-workloads', informers.workloads.addHandler({ onDelete }));
  watch(context, informers.workloads, (workload) => enqueue(workloadSource(workload)));
  watch(context, informers.jobs, ({ metadata }) => {
    const key = sourceKey(metadata.namespace, 'job', metadata.name);
    if (metadata.labels?.[QUEUE_LABEL] !== undefined || owned.of(key).length > 0) queue.add(key);
  });
  watch(context, informers.pods, (pod) => {
    enqueue(podSource(pod));
    const { namespace = '', annotations } = pod.metadata;
    if (annotations?.[WORKLOAD_ANNOTATION] === undefined) return;
    // An evicted Job releases its quota when its last pod has stopped.
    const job = informers.jobs.store.get(namespace, controllerOf(pod)?.name ?? '');
    if (job?.spec.suspend) queue.add(sourceKey(namespace, 'job', job.metadata.name));
  });
  const retryWithoutPriority = () => {
    for (const key of owned.withoutPriority) queue.add(key);
  };
  watch(context, informers.workloadpriorityclasses, retryWithoutPriority);
  watch(context, informers.priorityclasses, retryWithoutPriority);

  function sourceOf(key: string) {
    const { namespace, kind, name } = parseSourceKey(key);
    return kind === 'job' ? informers.jobs.store.get(namespace, name) : pods.membersOf(key)[0];
  }

  function objectOf(key: string) {
    const object = sourceOf(key);
    return object && { type: (object.kind === 'Job' ? informers.jobs : informers.pods).type, key: keyOf(object) };
  }

  async function reconcile(key: string): Promise<void> {
    owned.withoutPriority.delete(key);
    const { kind } = parseSourceKey(key);
    const retryAt = await (kind === 'job' ? jobs : pods).reconcile(key).catch((error: unknown) => {
      // A webhook or a ResourceQuota can refuse a write for good, and the owner would not know why nothing starts.
      const object = sourceOf(key);
      if (object && isReason(error, 'Forbidden', 'Invalid', 'BadRequest'))
        recorder.event(object, 'Warning', 'QueueingFailed', error.message);
      throw error;
    });
    if (retryAt !== undefined) queue.addAfter(key, Math.min(retryAt - clock.now(), 3_600_000));
  }
  manager.add(queue.name, runController({ name: queue.name, queue, workers: 32, reconcile, log, objectOf }));
}

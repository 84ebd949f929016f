import { type Job, jobs } from '../../../api/batch/v1.gen.ts';
import { isFederationTemplate } from '../../../api/contracts/federation-template.ts';
import { pods } from '../../../api/core/v1.gen.ts';
import { findCondition } from '../../../api/machinery/conditions.ts';
import { unlessNotFound } from '../../../api/machinery/errors.ts';
import { labelSelector } from '../../../api/machinery/labels.ts';
import { controllerOf } from '../../../api/machinery/owner-references.ts';
import { controlledBy, indexByController } from '../../../client/controller-ref.ts';
import { deepEqual } from '../../../schema/json/equal.ts';
import { JOB_UID_LABEL, QUEUE_LABEL } from '../api/names.ts';
import type { Admission, Workload, WorkloadSpec } from '../api/resources.ts';
import { parseSourceKey } from '../api/sources.ts';
import { conditionOf, finished, isFinished, isStopping, reclaimableIn, released } from '../api/workload-status.ts';
import type { Context } from './context.ts';
import { resumed, wasResumed, withoutAdmission } from './job-template.ts';
import { FLAVOR_DELETED, type OwnedWorkloads, stoppedAt } from './owned-workloads.ts';

const POD_SET = 'main';
/** Retry interval while the informer lacks a pod that the API server has. */
const STALE_RETRY_MS = 1000;

/** A Job that was started while the add-on was off is left to run. */
const isQueued = (job: Job): boolean =>
  job.metadata.labels?.[QUEUE_LABEL] !== undefined &&
  // Not the template label alone, which a user can add to a running Job.
  (wasResumed(job) || (job.spec.suspend === true && !isFederationTemplate(job)));

const hasCondition = ({ status }: Job, type: string) => findCondition(status.conditions, type)?.status === 'True';

/** The API server allows changes to a Job's pod template only in this state. */
const isIdle = (job: Job): boolean =>
  job.spec.suspend === true && !job.status.active && (hasCondition(job, 'Suspended') || !job.status.startTime);

/** The most pods that it will run at once from now on. */
const podsNeeded = ({ spec: { parallelism = 1, completions }, status }: Job): number =>
  completions === undefined ? parallelism : Math.max(0, Math.min(parallelism, completions - (status.succeeded ?? 0)));

const specOf = (job: Job, reclaimable: number): WorkloadSpec => ({
  queueName: job.metadata.labels?.[QUEUE_LABEL],
  podSets: [
    {
      name: POD_SET,
      count: podsNeeded(job) + reclaimable,
      template: { spec: withoutAdmission(job).spec.template.spec },
    },
  ],
});

/** Makes at most one write in a reconcile; its event causes the next. */
export class JobReconciler {
  readonly #context: Context;
  readonly #owned: OwnedWorkloads;

  constructor(context: Context, owned: OwnedWorkloads) {
    this.#context = context;
    this.#owned = owned;
    indexByController(context.informers.pods);
  }

  /** Returns when to requeue, if no event will trigger it. */
  async reconcile(key: string): Promise<number | undefined> {
    const owned = this.#owned;
    const { namespace, name } = parseSourceKey(key);
    const job = this.#context.informers.jobs.store.get(namespace, name);
    const uid = job && isQueued(job) ? job.metadata.uid : undefined;
    const stale = owned.of(key).find(({ metadata }) => !uid || metadata.labels?.[JOB_UID_LABEL] !== uid);
    if (stale) return owned.delete(stale);
    if (!job || !uid || job.metadata.deletionTimestamp) return undefined;
    const [workload] = owned.of(key);

    const outcome = ['Complete', 'Failed'].find((type) => hasCondition(job, type));
    if (outcome) {
      if (!workload || isFinished(workload)) return undefined;
      const message = findCondition(job.status.conditions, outcome)?.message ?? '';
      const cause = { reason: outcome === 'Complete' ? 'Succeeded' : 'Failed', message };
      return owned.updateStatus(finished(workload, cause, this.#context.clock.now()));
    }
    if (workload && isFinished(workload)) return owned.delete(workload);

    const priority = owned.priorityOf(key, job, job.spec.template.spec);
    const admission = workload?.status?.admission;
    if (workload && admission && !isStopping(workload)) {
      if (priority && (await owned.updateSpec(workload, priority))) return undefined;
      return this.#run(job, workload, admission);
    }
    if (!job.spec.suspend) {
      const why = workload && conditionOf(workload, 'Evicted')?.message;
      return this.#update({ ...job, spec: { ...job.spec, suspend: true } }, 'Stopped', why ?? 'It has no quota');
    }
    if (workload && admission) return this.#release(job, workload);
    if (wasResumed(job) && isIdle(job)) return this.#update(withoutAdmission(job));
    if (workload) await owned.updateSpec(workload, { ...specOf(job, reclaimableIn(workload, POD_SET)), ...priority });
    else if (priority) await owned.create(key, { ...specOf(job, 0), ...priority }, job);
    return undefined;
  }

  async #run(
    job: Job,
    workload: Workload,
    { clusterQueue, podSetAssignments: [assignment] }: Admission,
  ): Promise<undefined> {
    const wanted = specOf(job, 0);
    const [podSet] = workload.spec.podSets;

    const needed = podsNeeded(job);
    const remaining = (podSet?.count ?? 0) - reclaimableIn(workload, POD_SET);
    if (
      !podSet ||
      !assignment ||
      needed > Math.min(remaining, assignment.count ?? remaining) ||
      wanted.queueName !== workload.spec.queueName ||
      !deepEqual(wanted.podSets[0]?.template, podSet.template)
    )
      return this.#owned.evict(workload, {
        reason: 'JobChanged',
        message: 'The Job has changed since it was admitted',
      });
    if (job.spec.suspend) {
      if (!isIdle(job)) return undefined;
      const placement = this.#owned.placementOf(podSet.template.spec, assignment);
      if (!placement) return this.#owned.evict(workload, FLAVOR_DELETED);
      return this.#update(
        resumed(job, workload.metadata.name, placement),
        'Started',
        `Admitted by ClusterQueue ${clusterQueue}`,
      );
    }
    // After a scale-down, the surplus pods keep their quota until they are deleted.
    const inUse = Math.max(needed, job.status.active ?? 0);
    if (inUse >= remaining) return undefined;
    const reclaimablePods = [{ name: POD_SET, count: podSet.count - inUse }];
    return this.#owned.updateStatus({ ...workload, status: { ...workload.status, reclaimablePods } });
  }

  async #release(job: Job, workload: Workload): Promise<number | undefined> {
    const { client, clock, informers } = this.#context;
    const at = stoppedAt(controlledBy(informers.pods, job));
    if (!isIdle(job) || at === Number.POSITIVE_INFINITY) return undefined;
    if (at > clock.now()) return at;
    // The informer may not show yet that the Job was resumed a moment ago.
    const live = await client
      .resource(jobs)
      .get(job.metadata.namespace ?? '', job.metadata.name)
      .catch(unlessNotFound);
    if (live?.metadata.resourceVersion !== job.metadata.resourceVersion) return undefined;
    // Neither the informer nor the Job's status may show yet a pod that was created just before the suspension.
    const selector = labelSelector(job.spec.selector).toString();
    const { items } = await client.resource(pods).list(job.metadata.namespace ?? '', { labelSelector: selector });
    if (stoppedAt(items.filter((pod) => controllerOf(pod)?.uid === job.metadata.uid)) > clock.now())
      return clock.now() + STALE_RETRY_MS;
    return this.#owned.updateStatus(released(workload, clock.now()));
  }

  async #update(job: Job, reason?: string, message = ''): Promise<undefined> {
    const updated = await this.#context.client.resource(jobs).update(job).catch(unlessNotFound);
    if (updated && reason) this.#context.recorder.event(job, 'Normal', reason, message);
  }
}

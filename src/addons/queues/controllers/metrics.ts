import { timeToMs } from '../../../kube/schema/scalars/time.ts';
import { defaultBounds, exponential, type Family, type Labels, labelText, Registry } from '../../../lib/metrics.ts';
import type { Admitter } from '../admission/admitter.ts';
import type { Queue } from '../admission/queue.ts';
import type { Workload } from '../api/resources.ts';
import { conditionOf, isFinished, isOnlyReserved, isStopping } from '../api/workload-status.ts';
import { unitsOf } from '../model/amounts.ts';

// Names and labels are those of https://kueue.sigs.k8s.io/docs/reference/metrics/

const WAIT_BOUNDS = [1, ...exponential(2.5, 2, 13)];

const labelsOf = (labels: Labels) => labelText({ ...labels, replica_role: 'leader' });

/** Exported only while this server leads, so that sums over servers count nothing twice. */
export class QueueMetrics implements Family {
  readonly #parent: Registry;
  readonly #events: Registry;
  #admitter: Admitter | undefined;
  #pending: ReadonlyMap<string, number> = new Map();
  #unadmittedIn: (queue: string) => number = () => 0;

  constructor(parent: Registry | undefined, hasQueue: (name: string) => boolean) {
    this.#parent = parent ?? new Registry();
    this.#events = this.#parent.child((labels) => {
      const queue = labels.cluster_queue ?? labels.preempting_cluster_queue;
      return !queue || hasQueue(queue);
    });
    this.#events.add(this);
  }

  stop(): void {
    this.#parent.remove(this.#events);
  }

  /** `pending`: by ClusterQueue, including workloads that are not in line. `unadmittedIn` counts those that wait for admission checks. */
  follow(admitter: Admitter, pending: ReadonlyMap<string, number>, unadmittedIn: (queue: string) => number): void {
    [this.#admitter, this.#pending, this.#unadmittedIn] = [admitter, pending, unadmittedIn];
  }

  attempted(hasAdmitted: boolean, seconds: number): void {
    const labels = labelsOf({ result: hasAdmitted ? 'success' : 'inadmissible' });
    this.#events.counter('kueue_admission_attempts_total', 'Passes over the queues.').add(labels);
    this.#events
      .histogram('kueue_admission_attempt_duration_seconds', 'Duration of a pass.', defaultBounds)
      .observe(labels, seconds);
  }

  preempted(by: string, reason: string): void {
    this.#events
      .counter('kueue_preempted_workloads_total', 'Preempted workloads.')
      .add(labelsOf({ preempting_cluster_queue: by, reason }));
  }

  /** Counts stored transitions, whichever controller wrote them. */
  changed(before: Workload, after: Workload, now: number): void {
    const admission = after.status?.admission;
    if (!admission) return;
    const events = this.#events;
    const queue = { cluster_queue: admission.clusterQueue, priority_class: after.spec.priorityClassRef?.name ?? '' };
    const count = (step: 'admitted' | 'quota_reserved', wait: 'admission' | 'quota_reserved', what: string) => {
      const requeued = conditionOf(before, 'Evicted') && conditionOf(before, 'QuotaReserved')?.lastTransitionTime;
      const waited = Math.max(0, now - timeToMs(requeued || after.metadata.creationTimestamp)) / 1000;
      events.counter(`kueue_${step}_workloads_total`, `Workloads that ${what}.`).add(labelsOf(queue));
      events
        .histogram(
          `kueue_${wait}_wait_time_seconds`,
          `Time from creation or requeueing until workloads ${what}.`,
          WAIT_BOUNDS,
        )
        .observe(labelsOf(queue), waited);
    };
    if (!before.status?.admission) count('quota_reserved', 'quota_reserved', 'got quota');
    if ((!before.status?.admission || isOnlyReserved(before)) && conditionOf(after, 'Admitted')?.status === 'True')
      count('admitted', 'admission', 'were admitted');
    if (isStopping(after) && !isStopping(before) && !after.metadata.deletionTimestamp) {
      const reason = conditionOf(after, 'Evicted')?.reason ?? '';
      const cause = reason === 'PodsReadyTimeout' ? conditionOf(after, 'PodsReady')?.reason : undefined;
      events
        .counter('kueue_evicted_workloads_total', 'Evicted workloads.')
        .add(labelsOf({ ...queue, reason, underlying_cause: cause ?? '' }));
    }
    if (isFinished(after) && !isFinished(before))
      events.counter('kueue_finished_workloads_total', 'Admitted workloads that finished.').add(labelsOf(queue));
  }

  render(lines: string[]): void {
    const gauges = new Registry();
    const set: SetGauge = (name, help, labels, value) => gauges.gauge(name, help).set(labelsOf(labels), value);
    for (const [name, queue] of this.#admitter?.queues ?? [])
      describeQueue(set, queue, this.#pending.get(name) ?? 0, this.#unadmittedIn(name));
    for (const [cohort, node] of this.#admitter?.cohorts ?? [])
      set(
        'kueue_cohort_weighted_share',
        'Weighted dominant share, in thousandths.',
        { cohort },
        node.shareInThousandths(),
      );
    gauges.render(lines);
  }
}

type SetGauge = (name: string, help: string, labels: Labels, value: number) => void;

function describeQueue(set: SetGauge, queue: Queue, pending: number, unadmitted: number): void {
  const { config, node, holders, claims, inactive } = queue;
  const own = { cluster_queue: config.name };
  const inCohort = { cohort: config.parent ?? '', ...own };
  // Kueue calls a workload inadmissible once it has been tried. Here all are tried at once, unless a StrictFIFO head blocks them.
  const untried = config.strict && !inactive ? Math.max(0, queue.waitingCount - 1) : claims.size;
  const active = Math.min(pending, untried);
  for (const [status, count] of Object.entries({ active, inadmissible: pending - active }))
    set('kueue_pending_workloads', 'Workloads that wait for quota.', { ...own, status }, count);
  const reserving = holders.size - claims.size;
  set('kueue_admitted_active_workloads', 'Admitted workloads that have not finished.', own, reserving - unadmitted);
  set('kueue_reserving_active_workloads', 'Workloads that have quota and have not finished.', own, reserving);
  for (const status of ['pending', 'active', 'terminating'])
    set(
      'kueue_cluster_queue_status',
      '1 for the status of the queue.',
      { ...own, status },
      Number(status === (inactive ? 'pending' : 'active')),
    );
  set(
    'kueue_cluster_queue_weighted_share',
    'Weighted dominant share, in thousandths.',
    inCohort,
    node.shareInThousandths(),
  );
  for (const { flavor, resource, nominal, borrowingLimit, lendingLimit } of config.quotas) {
    const used = node.account(flavor, resource).used.actual;
    for (const [name, help, amount] of [
      ['kueue_cluster_queue_resource_usage', 'Quota in use.', used],
      ['kueue_cluster_queue_resource_reservation', 'Quota in use.', used],
      ['kueue_cluster_queue_nominal_quota', 'The nominalQuota.', nominal],
      ['kueue_cluster_queue_borrowing_limit', 'The borrowingLimit, if set.', borrowingLimit],
      ['kueue_cluster_queue_lending_limit', 'The lendingLimit, if set.', lendingLimit],
    ] as const)
      if (amount !== undefined) set(name, help, { ...inCohort, flavor, resource }, unitsOf(resource, amount));
  }
}

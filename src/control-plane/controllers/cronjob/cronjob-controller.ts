import { type CronJob, type CronJobStatus, cronjobs, type Job, jobs } from '../../../kube/api/batch/v1.gen.ts';
import type { ObjectReference } from '../../../kube/api/core/v1.gen.ts';
import { parseSchedule, type Schedule } from '../../../kube/api/helpers/cron-schedule.ts';
import { isAlreadyExists, isNamespaceTerminating, isNotFound } from '../../../kube/api/machinery/errors.ts';
import { controllerOf, newControllerRef } from '../../../kube/api/machinery/owner-references.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { controlledBy, indexByController, resolveControllerRef } from '../../../kube/client/controller-ref.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { type EventRecorder, referenceTo } from '../../../kube/client/recorder.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { formatTime, timeToMs } from '../../../kube/schema/scalars/time.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { LocalTime } from '../../../lib/local-time.ts';
import { type Distribution, exponential } from '../../../lib/metrics.ts';
import { CLOCK_TOLERANCE_MS, isFutureStamp } from '../../../lib/wall-clock.ts';
import { finishedCondition } from '../job/conditions.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import { mostRecentRun, timeUntilNextRun } from './timing.ts';

const WORKERS = 5;
const SCHEDULED = 'batch.kubernetes.io/cronjob-scheduled-timestamp';

/**
 * Creates Jobs on schedule and prunes finished ones.
 * https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/
 */
export function startCronJobController(context: ControllerContext): ControllerHandle {
  const controller = new CronJobController(context);
  return startReconciler(context, {
    name: 'cronjob',
    workers: WORKERS,
    waitFor: [controller.cronJobs, controller.jobs],
    observe: (queue) => controller.observe(queue),
    reconcile: (key, queue) => controller.reconcile(key, queue),
  });
}

/** The status that a sync builds. */
type Progress = { -readonly [K in keyof CronJobStatus]: CronJobStatus[K] };

class CronJobController {
  readonly cronJobs: Informer<CronJob>;
  readonly jobs: Informer<Job>;
  readonly #context: ControllerContext;
  readonly #recorder: EventRecorder;
  readonly #skew: Distribution | undefined;

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#recorder = context.recorder.as('cronjob-controller');
    this.#skew = context.metrics
      ?.histogram(
        'cronjob_controller_job_creation_skew_duration_seconds',
        '[STABLE] Seconds from the scheduled time of a Job to its creation.',
        exponential(1, 2, 10),
      )
      .of('');
    this.cronJobs = context.informers.informer(cronjobs);
    this.jobs = indexByController(context.informers.informer(jobs));
  }

  observe(queue: WorkQueue): (() => void)[] {
    const wakeOwner = (job: Job) => {
      const owner = resolveControllerRef(this.cronJobs, job.metadata.namespace ?? '', controllerOf(job));
      if (owner) queue.add(keyOf(owner));
    };
    return [
      this.cronJobs.addHandler({
        onAdd: (cronJob) => queue.add(keyOf(cronJob)),
        onUpdate: (before, cronJob) => {
          if (hasSameSchedule(before, cronJob)) queue.add(keyOf(cronJob));
          else this.#reschedule(cronJob, queue);
        },
      }),
      this.jobs.addHandler({ onAdd: wakeOwner, onUpdate: (_, job) => wakeOwner(job), onDelete: wakeOwner }),
    ];
  }

  /** After a schedule change, waits for the next run instead of catching up on earlier ones. */
  #reschedule(cronJob: CronJob, queue: WorkQueue): void {
    const { schedule, timeZone } = cronJob.spec;
    try {
      const wait = timeUntilNextRun(cronJob, this.#context.clock.now(), parseSchedule(schedule, timeZone));
      if (wait !== undefined) queue.addAfter(keyOf(cronJob), wait);
    } catch {
      const message = `unparseable schedule for cronjob: ${schedule}`;
      this.#recorder.event(cronJob, 'Warning', 'UnParseableCronJobSchedule', message);
    }
  }

  async reconcile(key: string, queue: WorkQueue): Promise<void> {
    const { namespace, name } = splitKey(key);
    const cronJob = this.cronJobs.store.get(namespace, name);
    if (!cronJob) return;
    const owned = controlledBy(this.jobs, cronJob);
    const status: Progress = { ...cronJob.status };
    for (const ms of delaysOfFutureStamps(owned, this.#context.clock.now())) queue.addAfter(key, ms);
    let failure: unknown;
    let wait: number | undefined;
    try {
      this.#correctFutureTimes(cronJob, status);
      await this.#account(cronJob, owned, status);
      wait = await this.#start({ ...cronJob, status: { ...status } }, status);
    } catch (error) {
      failure = error;
    }
    await this.#clearHistory(cronJob, owned, status);
    if (changed(cronJob.status, status)) {
      await this.#context.client.resource(cronjobs).updateStatus({ ...cronJob, status });
    }
    if (failure !== undefined) throw failure;
    if (wait !== undefined) queue.addAfter(key, wait);
  }

  /** A clock that was ahead left times that would stop the CronJob until they have passed. */
  #correctFutureTimes(cronJob: CronJob, status: Progress): void {
    const now = this.#context.clock.now();
    const { lastSuccessfulTime, lastScheduleTime = cronJob.metadata.creationTimestamp } = status;
    if (lastSuccessfulTime && isFutureStamp(timeToMs(lastSuccessfulTime), now)) delete status.lastSuccessfulTime;
    if (!isFutureStamp(timeToMs(lastScheduleTime), now)) return;
    status.lastScheduleTime = formatTime(now);
    const message = `The clock was set back from ${lastScheduleTime} or later; scheduling continues from now`;
    this.#recorder.event(cronJob, 'Warning', 'ClockSetBack', message);
  }

  /** Removes finished and deleted Jobs from `status.active`. */
  async #account(cronJob: CronJob, owned: readonly Job[], status: Progress): Promise<void> {
    const active = new Set(status.active?.map(({ uid }) => uid));
    for (const job of owned) {
      const listed = active.has(job.metadata.uid);
      const finished = finishedCondition(job);
      if (!finished) {
        if (!listed && isUnrecordedRun(job, status)) status.active = [...(status.active ?? []), referenceTo(job)];
        else if (!listed) await this.#recordUnexpectedJob(cronJob, job);
        continue;
      }
      if (listed) {
        deactivate(status, job.metadata.uid);
        const message = `Saw completed job: ${job.metadata.name}, condition: ${finished.type}`;
        this.#recorder.event(cronJob, 'Normal', 'SawCompletedJob', message);
      }
      const { completionTime } = job.status;
      if (finished.type !== 'Complete' || !completionTime) continue;
      if (isFutureStamp(timeToMs(completionTime), this.#context.clock.now())) continue;
      const last = status.lastSuccessfulTime;
      if (!last || timeToMs(completionTime) > timeToMs(last)) status.lastSuccessfulTime = completionTime;
    }
    const known = new Set<string | undefined>(owned.map(({ metadata }) => metadata.uid));
    for (const reference of status.active ?? []) {
      if (known.has(reference.uid)) continue;
      // The informer may not have it yet.
      if (await this.#get(reference)) continue;
      deactivate(status, reference.uid);
      this.#recorder.event(cronJob, 'Normal', 'MissingJob', `Active job went missing: ${reference.name}`);
    }
  }

  async #recordUnexpectedJob(cronJob: CronJob, job: Job): Promise<void> {
    const { namespace = '', name } = cronJob.metadata;
    const fresh = await this.#context.client.resource(cronjobs).get(namespace, name);
    if (isActive(fresh.status, job.metadata.uid)) return;
    const message = `Saw a job that the controller did not create or forgot: ${job.metadata.name}`;
    this.#recorder.event(cronJob, 'Warning', 'UnexpectedJob', message);
  }

  /** Creates the Job that is due, if any. Returns the requeue delay. */
  async #start(cronJob: CronJob, status: Progress): Promise<number | undefined> {
    const { spec, metadata } = cronJob;
    if (metadata.deletionTimestamp !== undefined) return undefined;
    const schedule = this.#scheduleOf(cronJob);
    if (!schedule) return undefined;
    const now = this.#context.clock.now();
    // Uses the status as updated by this sync.
    const wait = () => timeUntilNextRun({ ...cronJob, status }, now, schedule);
    const at = this.#due(cronJob, schedule, now);
    if (at === undefined) return wait();
    const deadline = spec.startingDeadlineSeconds;
    if (deadline !== undefined && at + deadline * 1000 < now) {
      const message = `Missed scheduled time to start a job: ${rfc1123z(at)}`;
      this.#recorder.event(cronJob, 'Warning', 'MissSchedule', message);
      return wait();
    }
    const name = `${metadata.name}-${Math.floor(at / 60_000)}`;
    if (status.active?.some((reference) => reference.name === name)) status.lastScheduleTime = formatTime(at);
    if (status.lastScheduleTime === formatTime(at)) return wait();
    if (spec.concurrencyPolicy === 'Forbid' && (status.active ?? []).length > 0) {
      const message = 'Not starting job because prior execution is running and concurrency policy is Forbid';
      this.#recorder.event(cronJob, 'Normal', 'JobAlreadyActive', message);
      return wait();
    }
    if (spec.concurrencyPolicy === 'Replace') await this.#replace(cronJob, status);
    const job = await this.#create(cronJob, jobOf(cronJob, name, at), at);
    if (!job || isActive(status, job.metadata.uid)) return wait();
    status.active = [...(status.active ?? []), referenceTo(job)];
    status.lastScheduleTime = formatTime(at);
    return wait();
  }

  /** Undefined if the CronJob is suspended or its schedule or time zone is invalid. */
  #scheduleOf(cronJob: CronJob): Schedule | undefined {
    const { schedule, timeZone, suspend } = cronJob.spec;
    const warn = (reason: string, message: string) => this.#recorder.event(cronJob, 'Warning', reason, message);
    if (timeZone !== undefined) {
      try {
        new LocalTime(timeZone);
      } catch {
        warn('UnknownTimeZone', `invalid timeZone: "${timeZone}": unknown time zone ${timeZone}`);
        return undefined;
      }
    }
    if (suspend) return undefined;
    if (schedule.includes('TZ')) {
      const more = 'see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for more details';
      warn('UnsupportedSchedule', `CRON_TZ or TZ used in schedule "${schedule}" is not officially supported, ${more}`);
    }
    try {
      return parseSchedule(schedule, timeZone);
    } catch (error) {
      warn('UnparseableSchedule', `unparseable schedule: "${schedule}" : ${messageOf(error)}`);
      return undefined;
    }
  }

  #due(cronJob: CronJob, schedule: Schedule, now: number): number | undefined {
    const warn = (reason: string, message: string) => this.#recorder.event(cronJob, 'Warning', reason, message);
    try {
      const { at, missed } = mostRecentRun(cronJob, now, schedule, true);
      if (missed === 'many') {
        const advice = 'Set or decrease .spec.startingDeadlineSeconds or check clock skew';
        warn('TooManyMissedTimes', `too many missed start times. ${advice}`);
      }
      return at;
    } catch (error) {
      warn('InvalidSchedule', `invalid schedule: ${cronJob.spec.schedule} : ${messageOf(error)}`);
      return undefined;
    }
  }

  async #replace(cronJob: CronJob, status: Progress): Promise<void> {
    for (const reference of status.active ?? []) {
      const job = await this.#get(reference).catch((error: unknown) => {
        this.#recorder.event(cronJob, 'Warning', 'FailedGet', `Get job: ${messageOf(error)}`);
        throw error;
      });
      if (job) await this.#delete(cronJob, job, status);
      else deactivate(status, reference.uid);
    }
  }

  /** Returns the Job, which an interrupted sync may have created. Undefined if an unrelated Job has the name. */
  async #create(cronJob: CronJob, job: Draft<Job> & { readonly metadata: { readonly name: string } }, at: number) {
    const { namespace = '', uid } = cronJob.metadata;
    const resource = this.#context.client.resource(jobs);
    try {
      const created = await resource.create(namespace, job);
      this.#skew?.observe((timeToMs(created.metadata.creationTimestamp) - at) / 1000);
      this.#recorder.event(cronJob, 'Normal', 'SuccessfulCreate', `Created job ${created.metadata.name}`);
      return created;
    } catch (error) {
      if (!isAlreadyExists(error)) {
        if (!isNamespaceTerminating(error)) {
          this.#recorder.event(cronJob, 'Warning', 'FailedCreate', `Error creating job: ${messageOf(error)}`);
        }
        throw error;
      }
      const there = await resource.get(namespace, job.metadata.name);
      return controllerOf(there)?.uid === uid ? there : undefined;
    }
  }

  /** Deletes the oldest finished Jobs beyond the history limits. */
  async #clearHistory(cronJob: CronJob, owned: readonly Job[], status: Progress): Promise<void> {
    const limits = { Complete: cronJob.spec.successfulJobsHistoryLimit, Failed: cronJob.spec.failedJobsHistoryLimit };
    // Jobs that a wrong clock dated in the future would otherwise displace every new one.
    const isMisdated = ({ metadata }: Job) =>
      Number(isFutureStamp(timeToMs(metadata.creationTimestamp), this.#context.clock.now()));
    for (const [type, limit] of Object.entries(limits)) {
      if (limit === undefined) continue;
      const ended = owned
        .filter((job) => finishedCondition(job)?.type === type)
        .sort((a, b) => isMisdated(b) - isMisdated(a) || byStart(a, b));
      for (const job of ended.slice(0, Math.max(0, ended.length - limit))) {
        if (job.metadata.deletionTimestamp === undefined) await this.#delete(cronJob, job, status).catch(() => {});
      }
    }
  }

  async #delete(cronJob: CronJob, job: Job, status: Progress): Promise<void> {
    const { namespace = '', name, uid } = job.metadata;
    try {
      const options = { propagationPolicy: 'Background', preconditions: { uid } } as const;
      await this.#context.client.resource(jobs).delete(namespace, name, options);
    } catch (error) {
      if (!isNotFound(error)) {
        this.#recorder.event(cronJob, 'Warning', 'FailedDelete', `Deleted job: ${messageOf(error)}`);
        throw error;
      }
    }
    deactivate(status, uid);
    this.#recorder.event(cronJob, 'Normal', 'SuccessfulDelete', `Deleted job ${name}`);
  }

  async #get({ namespace = '', name = '', uid }: ObjectReference): Promise<Job | undefined> {
    try {
      const job = await this.#context.client.resource(jobs).get(namespace, name);
      return job.metadata.uid === uid ? job : undefined;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }
}

/** The name contains the scheduled time, so that retries cannot create duplicates. */
function jobOf(cronJob: CronJob, name: string, at: number) {
  const { jobTemplate, timeZone } = cronJob.spec;
  const { labels, annotations } = jobTemplate.metadata ?? {};
  return {
    metadata: {
      name,
      namespace: cronJob.metadata.namespace,
      ...(labels && { labels }),
      annotations: { ...annotations, [SCHEDULED]: new LocalTime(timeZone ?? 'UTC').format(at) },
      ownerReferences: [newControllerRef(cronJob)],
    },
    spec: jobTemplate.spec,
  } satisfies Draft<Job>;
}

/** A run whose status write was lost, as in a crash. Without it in `status.active`, the next run would ignore it. */
function isUnrecordedRun({ metadata }: Job, { lastScheduleTime }: CronJobStatus): boolean {
  const scheduled = Date.parse(metadata.annotations?.[SCHEDULED] ?? '');
  return !metadata.deletionTimestamp && scheduled > (lastScheduleTime ? timeToMs(lastScheduleTime) : 0);
}

/** A completion time from a clock that was ahead counts once the clock has caught up, which causes no event. */
const delaysOfFutureStamps = (owned: readonly Job[], now: number): number[] =>
  owned
    .flatMap(({ status }) => (status.completionTime ? timeToMs(status.completionTime) : []))
    .filter((time) => isFutureStamp(time, now))
    .map((time) => time - CLOCK_TOLERANCE_MS - now);

const hasSameSchedule = ({ spec: a }: CronJob, { spec: b }: CronJob): boolean =>
  a.schedule === b.schedule && a.timeZone === b.timeZone;

const isActive = (status: CronJobStatus, uid: string): boolean =>
  (status.active ?? []).some((reference) => reference.uid === uid);

function deactivate(status: Progress, uid: string | undefined): void {
  const left = (status.active ?? []).filter((reference) => reference.uid !== uid);
  if (left.length > 0) status.active = left;
  else delete status.active;
}

function changed(a: CronJobStatus, b: CronJobStatus): boolean {
  const active = (status: CronJobStatus) => (status.active ?? []).map(({ uid }) => uid).join();
  return (
    a.lastScheduleTime !== b.lastScheduleTime ||
    a.lastSuccessfulTime !== b.lastSuccessfulTime ||
    active(a) !== active(b)
  );
}

function byStart(a: Job, b: Job): number {
  const [startA, startB] = [a.status.startTime, b.status.startTime];
  if (startA && startB && startA !== startB) return timeToMs(startA) - timeToMs(startB);
  if (!startA !== !startB) return startA ? -1 : 1;
  return a.metadata.name < b.metadata.name ? -1 : 1;
}

/** "Thu, 01 Jan 2026 00:00:00 +0000" */
const rfc1123z = (ms: number): string => new Date(ms).toUTCString().replace(/GMT$/, '+0000');

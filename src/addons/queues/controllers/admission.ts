import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import { type ControllerOptions, runController } from '../../../kube/client/controller.ts';
import { ObjectGuard } from '../../../kube/client/object-guard.ts';
import { ExponentialLimiter } from '../../../kube/client/rate-limiter.ts';
import { Resync } from '../../../kube/client/resync.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { Uptime } from '../../../lib/async/uptime.ts';
import { Admitter } from '../admission/admitter.ts';
import type { Examine } from '../admission/pass.ts';
import type { Cause, Decision, PreemptionReason } from '../admission/types.ts';
import { SOURCE_ANNOTATION } from '../api/names.ts';
import { type PodSetAssignment, type Workload, workloads } from '../api/resources.ts';
import {
  activeAdmission,
  admittedSince,
  awaitsChecks,
  conditionOf,
  isFinished,
  isHolding,
  isOnlyReserved,
  isStopping,
  pending,
  released,
  trialOf,
  withNewTrial,
} from '../api/workload-status.ts';
import { checksFor, withChecks } from '../model/admission-checks.ts';
import { configOf } from '../model/config.ts';
import { executionDeadline, whyDeactivate, withoutPast } from '../model/deactivation.ts';
import { admissionOf, entryOf, whyEvict } from '../model/entries.ts';
import { NodeRoom } from '../model/node-room.ts';
import { awaitsPods, readyDeadline, requeueTime } from '../model/pods-ready.ts';
import { hasQuotaRoom, podsEndingWith } from '../model/quota-room.ts';
import { type Setup, settingsOf } from '../model/setup.ts';
import { BLOCKED, whyWaiting } from '../model/waiting.ts';
import { watchInputs } from './admission-inputs.ts';
import type { Context } from './context.ts';
import { Intents } from './intents.ts';

const DECIDE = 'decide';
/** Concurrent writes share a commit of the store. */
const WRITERS = 64;
/** A slower pass is followed by a pause of twice its length, so that the server stays responsive. */
const QUICK_PASS_MS = 5;
/** Longer delays overflow a timer. */
const MAX_DELAY_MS = 3_600_000;

const QUARANTINED: Cause = {
  reason: 'Inadmissible',
  message: 'the server crashed or hung while working on it; see "skiff status"',
};

const PREEMPTED_FOR: Readonly<Record<PreemptionReason, string>> = {
  InClusterQueue: 'which goes first in the same ClusterQueue',
  InCohortReclamation: 'which reclaims quota that was lent',
  InCohortFairSharing: 'whose queue has less than its fair share',
};

/** Feeds the admitter, and stores its decisions in the status of Workloads. */
export class AdmissionController {
  /** Called when usage or a reason for waiting may have changed. */
  onChange: () => void = () => {};
  /** Waiting workloads whose condition may be out of date, oldest first. */
  readonly unreported = new Set<string>();
  readonly #context: Context;
  readonly #setup: Setup;
  readonly #passes: WorkQueue;
  readonly #writes: WorkQueue;
  /** Workloads with a timeout, a time limit or a backoff. */
  readonly #timers: WorkQueue;
  /** Admitted workloads whose pods are not all ready. */
  readonly #unready = new Set<string>();
  /** Workloads that would preempt, and whose status does not ask for a dry run of their pods yet. */
  readonly #untried = new Map<string, readonly PodSetAssignment[]>();
  readonly #intents = new Intents();
  readonly #guard = new ObjectGuard('queues-admission', () => this.#onConfiguration());
  readonly #uptime: Uptime;
  /** While workloads wait, it has every decision made anew. */
  readonly #resync: Resync;
  #admitter: Admitter;
  #reconfigure = true;
  #hasTopologies = false;
  /** A preemption was left out because of a ResourceQuota's usage. */
  #awaitsQuotaRoom = false;

  constructor(context: Context) {
    const { informers, clock, log, manager } = context;
    this.#context = context;
    this.#setup = context.setup;
    this.#uptime = new Uptime(clock, () => {
      this.#timers.addDelayed();
      this.#passes.addDelayed();
    });
    manager.defer('queues-uptime', () => this.#uptime.stop());
    this.#resync = manager.add('queues-resync', new Resync(clock, (key) => this.#onResync(key)));
    this.#timers = new WorkQueue({ name: 'queues-timeouts', clock });
    this.#passes = new WorkQueue({ name: 'queues-admission', clock });
    this.#writes = new WorkQueue({ name: 'queues-workloads', clock, rateLimiter: new ExponentialLimiter(5, 10_000) });
    this.#admitter = new Admitter({ cohorts: [], queues: [], nodeLabels: new Map() });
    watchInputs(context, {
      onConfiguration: () => this.#onConfiguration(),
      onWorkload: (key) => this.#observe(key),
      onQuotaUsage: () => {
        if (!this.#awaitsQuotaRoom) return;
        this.#awaitsQuotaRoom = false;
        this.#admitter.retry();
        this.#passes.add(DECIDE);
      },
      onRoom: () => {
        if (!this.#hasTopologies) return;
        this.#admitter.retry();
        this.#passes.add(DECIDE);
      },
    });
    // Holds outlast a restart.
    for (const workload of informers.workloads.store.list().filter(isHolding))
      this.#admitter.history.blockedSince.set(keyOf(workload), 0);
    const run = (options: Omit<ControllerOptions, 'name' | 'log'>) =>
      manager.add(options.queue.name, runController({ ...options, name: options.queue.name, log }));
    const objectOf = (key: string) => ({ type: workloads, key });
    run({ queue: this.#writes, workers: WRITERS, grouped: true, reconcile: (key) => this.#write(key), objectOf });
    run({ queue: this.#timers, workers: 1, reconcile: async (key) => this.#observe(key), objectOf });
    run({ queue: this.#passes, workers: 1, reconcile: () => this.#decide() });
    this.#passes.add(DECIDE);
  }

  /** Undefined until the next pass has taken in a new configuration. */
  get admitter(): Admitter | undefined {
    return this.#reconfigure ? undefined : this.#admitter;
  }

  /** Queues a write if the condition of a waiting workload is out of date, and returns whether it was. */
  report(key: string): boolean {
    const workload = this.#stored(key);
    const outdated = workload !== undefined && this.#newCause(workload) !== undefined;
    if (outdated) this.#writes.add(key);
    return outdated;
  }

  get #isBlocked(): boolean {
    return this.#unready.size > 0 && settingsOf(this.#setup).waitForPodsReady?.blockAdmission === true;
  }

  readonly #examine: Examine = (key, work) => this.#guard.run(workloads, key, work);

  #onConfiguration(): void {
    this.#reconfigure = true;
    this.#passes.add(DECIDE);
  }

  /** A new admitter would forget for whom victims are stopping, and could give their quota to another workload. */
  #onResync(key: string): void {
    if (this.#reconfigure || !this.#admitter.hasClaims) this.#onConfiguration();
    else {
      this.#admitter.retry();
      this.#timers.add(key);
    }
  }

  /**
   * An admitted workload is never quarantined: that would free its quota, and its pod templates are not read anyway.
   */
  #entryOf(workload: Workload): ReturnType<typeof entryOf> {
    const now = this.#context.clock.now();
    if (workload.status?.admission) return entryOf(workload, this.#setup, now);
    const key = keyOf(workload);
    if (this.#guard.skips(workloads, key)) return QUARANTINED;
    return this.#guard.run(workloads, key, () => entryOf(workload, this.#setup, now));
  }

  #stored(key: string): Workload | undefined {
    const { namespace, name } = splitKey(key);
    return this.#context.informers.workloads.store.get(namespace, name);
  }

  #observe(key: string): void {
    const stored = this.#stored(key);
    this.#intents.settle(key, stored);
    const untried = this.#untried.get(key);
    if (untried && (!stored || stored.status?.admission || hasTrialFor(stored, untried))) this.#untried.delete(key);
    this.#resync.note(key, stored !== undefined && !stored.status?.admission && !isFinished(stored));
    this.#passes.add(DECIDE);
    const now = this.#context.clock.now();
    let workload = stored && this.#intents.apply(stored, now);
    const eviction = workload && whyEvict(workload, this.#setup, now, this.#uptime.countsFrom);
    if (stored && eviction) {
      this.#intents.add(stored, { eviction });
      workload = this.#intents.apply(stored, now);
    }
    const entry = workload && this.#entryOf(workload);
    const isEarly = !workload?.status?.admission && this.#context.arrivals.isEarly(key);
    if (entry && 'key' in entry && !isEarly) this.#examine(key, () => this.#admitter.set(entry));
    else this.#admitter.delete(key);
    if (entry && !('usage' in entry)) this.unreported.add(key);
    else this.unreported.delete(key);
    if (workload && awaitsPods(workload)) this.#unready.add(key);
    else this.#unready.delete(key);
    if (!workload) return;
    if (workload !== stored || this.#deactivation(workload, now) || this.#advanced(workload, now) !== workload)
      this.#writes.add(key);
    const readyBy = readyDeadline(workload, settingsOf(this.#setup).waitForPodsReady, this.#uptime.countsFrom);
    const dueAt = workload.status?.admission ? Math.min(readyBy, executionDeadline(workload)) : requeueTime(workload);
    if (dueAt > now && Number.isFinite(dueAt)) this.#timers.addAfter(key, Math.min(dueAt - now, MAX_DELAY_MS));
  }

  #cohortsOf(key: string): string[] | undefined {
    const cohorts = this.#admitter.queueOf(key)?.cohorts;
    return cohorts?.length ? cohorts : undefined;
  }

  #awaitsPods(workload: Workload): boolean {
    return settingsOf(this.#setup).waitForPodsReady !== undefined && hasController(workload);
  }

  #deactivation(workload: Workload, now: number): Cause | undefined {
    return workload.spec.active === false ? undefined : whyDeactivate(workload, this.#setup, now);
  }

  /** With the changes of status that need no decision of the admitter; the same object if there are none. */
  #advanced(workload: Workload, now: number): Workload {
    if (mayRelease(workload)) return released(workload, now);
    if (!activeAdmission(workload)) return withoutPast(workload);
    // An earlier release has admitted it, or a client with Kueue's types has dropped the field.
    const cohorts = workload.status?.cohorts ? undefined : this.#cohortsOf(keyOf(workload));
    const next = cohorts ? { ...workload, status: { ...workload.status, cohorts } } : workload;
    return withChecks(next, this.#setup, now, this.#awaitsPods(workload));
  }

  async #decide(): Promise<void> {
    // Lets the events of one commit arrive together.
    await timeSlices.request.next();
    const { clock, informers } = this.#context;
    const started = clock.now();
    if (this.#reconfigure) {
      this.#admitter = new Admitter(configOf(this.#setup), this.#admitter.history);
      this.#hasTopologies = this.#setup.topologies.list().length > 0;
      for (const workload of informers.workloads.store.list()) this.#observe(keyOf(workload));
      this.#reconfigure = false;
    }
    // A change of the workload that is not ready causes the next pass.
    if (this.#isBlocked) return this.onChange();
    const isDue = this.#admitter.dueAt <= started;
    const decisions = this.#admitter.decide(started, {
      examine: this.#examine,
      placer: this.#hasTopologies ? this.#nodeRoom(started) : undefined,
      freesEnough: (key, victims) => this.#freesEnough(key, victims),
      admitOne: settingsOf(this.#setup).waitForPodsReady?.blockAdmission,
    });
    for (const decision of decisions) this.#carryOut(decision, started);
    const now = clock.now();
    if (isDue)
      this.#context.metrics.attempted(
        decisions.some(({ type }) => type === 'admit'),
        (now - started) / 1000,
      );
    if (now - started > QUICK_PASS_MS) this.#passes.pause(DECIDE, Math.min(2 * (now - started), 1000));
    const { dueAt } = this.#admitter;
    if (Number.isFinite(dueAt)) this.#passes.addAfter(DECIDE, Math.min(dueAt - now, MAX_DELAY_MS));
    this.onChange();
  }

  #freesEnough(key: string, victims: readonly string[]): boolean {
    const workload = this.#stored(key);
    const pods = this.#context.informers.pods.store.list(splitKey(key).namespace);
    const ending = podsEndingWith(
      victims.flatMap((one) => this.#stored(one) ?? []),
      pods,
    );
    const hasRoom = workload !== undefined && hasQuotaRoom(workload, ending, this.#setup);
    this.#awaitsQuotaRoom ||= !hasRoom;
    return hasRoom;
  }

  #nodeRoom(now: number): NodeRoom {
    const { nodes, pods, workloads: all } = this.#context.informers;
    const view = () => ({
      nodes: nodes.store.list(),
      pods: pods.store.list(),
      workloads: all.store
        .list()
        .map((one) => this.#intents.apply(one, now))
        .filter(({ status }) => status?.admission),
    });
    return new NodeRoom(this.#setup, view, (key) => this.#admitter.isEvicted(key));
  }

  #carryOut(decision: Decision, decidedAt: number): void {
    const stored = this.#stored(decision.key);
    if (!stored) return;
    if (decision.type === 'admit') {
      const awaitPods = this.#awaitsPods(stored);
      const admission = admissionOf(decision.queue, decision.podSets);
      const checks = checksFor(admission, this.#setup);
      this.#intents.add(stored, {
        reservation: { decidedAt, admission, checks, cohorts: this.#cohortsOf(decision.key), awaitPods },
      });
      if (awaitPods && checks.length === 0) this.#unready.add(decision.key);
    } else if (decision.type === 'try') {
      const { podSetAssignments } = admissionOf('', decision.podSets);
      if (hasTrialFor(stored, podSetAssignments)) return;
      this.#untried.set(decision.key, podSetAssignments);
    } else if (decision.type === 'migrate') {
      const message = `Restarted in flavor ${decision.flavor}, which its ClusterQueue prefers`;
      this.#intents.add(stored, { eviction: { reason: 'FlavorMigration', message } });
    } else {
      this.#context.metrics.preempted(this.#admitter.queueOf(decision.by)?.config.name ?? '', decision.reason);
      const message = `Preempted for Workload ${decision.by}, ${PREEMPTED_FOR[decision.reason]}`;
      this.#intents.add(stored, { eviction: { reason: 'Preempted', preemption: decision.reason, message } });
    }
    this.#writes.add(decision.key);
  }

  /** Why a workload waits, unless its condition says so already. */
  #newCause(workload: Workload): Cause | undefined {
    if (workload.status?.admission) return undefined;
    const key = keyOf(workload);
    const entry = this.#admitter.queueOf(key) ? undefined : this.#entryOf(workload);
    const waits = entry && 'reason' in entry ? entry : whyWaiting(this.#admitter, key);
    const cause = !entry && waits?.reason === 'Pending' && this.#isBlocked ? BLOCKED : waits;
    const { reason, message } = conditionOf(workload, 'QuotaReserved') ?? {};
    return deepEqual(cause, { reason, message }) ? undefined : cause;
  }

  /** Every write names the resourceVersion that it was decided on, so a stale decision cannot take effect. */
  async #write(key: string): Promise<void> {
    const { client, clock, recorder } = this.#context;
    const stored = this.#stored(key);
    if (!stored) return;
    const now = clock.now();
    const { reservation, eviction } = this.#intents.get(key) ?? {};
    const api = client.resource(workloads);
    const deactivation = reservation ? undefined : this.#deactivation(stored, now);
    if (deactivation) {
      await api.update({ ...stored, spec: { ...stored.spec, active: false } }).catch(unlessNotFound);
      const message = `${deactivation.message}; set spec.active to true to try again`;
      return recorder.event(stored, 'Warning', deactivation.reason, message);
    }
    let next = this.#intents.apply(stored, now);
    if (!reservation) next = this.#advanced(next, now);
    const untried = this.#untried.get(key);
    if (next === stored && untried) next = withNewTrial(stored, untried, now);
    const cause = next === stored ? this.#newCause(stored) : undefined;
    if (cause) next = pending(stored, cause, now);
    if (next === stored || !(await api.updateStatus(next).catch(unlessNotFound))) return;
    if (reservation || (awaitsChecks(stored) && admittedSince(next) !== undefined)) {
      const { type = '', message = '' } = conditionOf(next, isOnlyReserved(next) ? 'QuotaReserved' : 'Admitted') ?? {};
      recorder.event(stored, 'Normal', type, message);
    }
    if (eviction) recorder.event(stored, 'Normal', eviction.event ?? eviction.reason, eviction.message);
  }
}

/** Whether a dry run with these assignments has been asked for, or another one must end first. */
function hasTrialFor(workload: Workload, assignments: readonly PodSetAssignment[]): boolean {
  const status = trialOf(workload)?.status;
  return (
    status === 'Unknown' ||
    (status !== undefined && deepEqual(workload.status?.podTrial?.podSetAssignments, assignments))
  );
}

const hasController = (workload: Workload): boolean =>
  controllerOf(workload) !== undefined || Boolean(workload.metadata.annotations?.[SOURCE_ANNOTATION]);

/** An evicted Workload without a controller has no pods to wait for. */
const mayRelease = (workload: Workload): boolean => isStopping(workload) && !hasController(workload);

import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import type { Timer } from '../../../lib/async/clock.ts';
import { within } from '../../../lib/async/hedge.ts';
import { logFieldsOf } from '../../container-runtime/util/grpc.ts';
import { type AdmissionFailure, rejection } from '../allocation/admission.ts';
import { isEmptyPlan, planResize, type ResizePlan } from '../allocation/resize-plan.ts';
import type { PodLimits } from '../cgroups/pod-cgroups.ts';
import { computePodActions } from '../container/actions.ts';
import { hasControlChanged, isHeld } from '../container/control.ts';
import { hasStartupProbe, podDescription, podUid } from '../container/pod.ts';
import { planRestartAll, type RestartAllPlan } from '../container/restart-all.ts';
import { isStopped, type RuntimePod } from '../container/state.ts';
import {
  deadlineExceeded,
  gracePeriod,
  type Termination,
  terminationReason,
  untilDeadline,
} from '../container/termination.ts';
import { StartGate } from '../support/start-gate.ts';
import { applyResize } from './apply-resize.ts';
import { releaseResources, removeForRestart, removeRemains } from './clean-up.ts';
import { PodKiller } from './killer.ts';
import { notReady } from './not-ready.ts';
import { Retries } from './retries.ts';
import { SandboxEvents } from './sandbox-events.ts';
import { PodStarter } from './starter.ts';
import { podStatus } from './status.ts';
import { isStatusUpdate } from './status-update.ts';
import { stopWithRetries } from './stop-with-retries.ts';
import { traceSync } from './trace-sync.ts';
import type { WorkerContext } from './worker-context.ts';

const SANDBOX_LOST = {
  reason: 'SandboxLost',
  message: 'The pod sandbox ended before all containers had run, and the restart policy does not allow a new one',
};

/** How long `halt` waits for an aborted sync, which a postStart hook can block without limit. */
const LAST_SYNC_MS = 2_000;

/**
 * Reconciles one pod: runs it, terminates it and cleans up after it, one sync at a time.
 * Level-triggered: `update`, `remove` and `wake` only request a sync, which reads the current state.
 *
 *     running ---- deleted, done, failed, past deadline -> terminating ---- all stopped ---> terminated
 */
export class PodWorker {
  readonly #context: WorkerContext;
  readonly #uid: string;
  readonly #gate: StartGate;
  readonly #retries: Retries;
  readonly #sandboxEvents: SandboxEvents;
  readonly #killer: PodKiller;
  readonly #starter: PodStarter;
  #pod: Pod;
  #removed = false;
  #stage: 'running' | 'terminating' | 'terminated' = 'running';
  #failed: { reason: string; message: string } | undefined;
  #admitted = false;
  /** The pod failed node admission. */
  #rejected = false;
  /** The current limits of the pod's cgroup. */
  #limits: PodLimits | undefined;
  #dirty = false;
  /** Only the pod's status has changed since the last sync, usually by this worker's own write. */
  #hasNewStatus = false;
  /** The last sync succeeded and left nothing to retry. */
  #isSettled = false;
  #busy: Promise<void> | undefined;
  #timer: Timer | undefined;
  #stopped = false;
  #paused = false;
  #gone = false;
  #step = new AbortController();
  /** Set while containers are being stopped, since a later request may have a shorter grace period. */
  #interruptStop: (() => void) | undefined;
  #cleaned = false;
  /** Set once the node has decided to end the pod. */
  #evicted: Termination | undefined;

  constructor(context: WorkerContext, pod: Pod) {
    this.#context = context;
    this.#pod = pod;
    this.#uid = podUid(pod);
    this.#gate = new StartGate(context);
    this.#retries = new Retries(context.clock);
    this.#sandboxEvents = new SandboxEvents(context);
    this.#killer = new PodKiller(context, this.#retries, this.#sandboxEvents);
    this.#starter = new PodStarter(context, this.#retries);
  }

  get pod(): Pod {
    return this.#pod;
  }

  /** The pod uses node resources, or may soon. */
  get active(): boolean {
    return this.#stage !== 'terminated' && !this.#rejected && !isPodTerminal(this.#pod);
  }

  /** The scheduler gives away the resources of a pod that has left the API, so admission must not count them either. */
  get reservesResources(): boolean {
    return this.active && !this.#removed;
  }

  /** The pod is terminating, or about to. */
  get ending(): boolean {
    return this.#stage !== 'running' || this.#failed !== undefined;
  }

  /** The pod is running and not already terminating. */
  get evictable(): boolean {
    return this.active && this.#admitted && !this.ending;
  }

  /** Its containers have stopped and its volumes are unmounted. */
  get isCleanedUp(): boolean {
    return this.#cleaned;
  }

  /** Evicts the pod. A later call can only shorten the grace period. */
  terminate(why: Termination): void {
    this.#failed ??= { reason: why.reason, message: why.message };
    const first = this.#evicted ?? why;
    this.#evicted = { ...first, maxGraceSeconds: Math.min(first.maxGraceSeconds, why.maxGraceSeconds) };
    this.#step.abort(new Error('the pod is evicted'));
    this.wake();
  }

  update(pod: Pod): void {
    // A change of the spec may have removed the cause of a failure.
    if (pod.metadata.generation !== this.#pod.metadata.generation) this.#retries.reset();
    if (hasControlChanged(this.#pod, pod)) {
      this.#retries.reset();
      this.#interruptStop?.();
    }
    if (isStatusUpdate(this.#pod, pod)) this.#hasNewStatus = true;
    else this.#dirty = true;
    this.#pod = pod;
    if (pod.metadata.deletionTimestamp) this.#step.abort(new Error('the pod is being deleted'));
    this.#syncIfDue();
  }

  /** The pod does not exist in the API. */
  remove(): void {
    this.#removed = true;
    this.#step.abort(new Error('the pod has been removed'));
    this.wake();
  }

  wake(): void {
    this.#dirty = true;
    this.#syncIfDue();
  }

  /** Stops syncing. The pod keeps running. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#killer.stop();
    this.#timer?.stop();
    this.#step.abort(new Error('the kubelet is stopping'));
    await this.#busy;
  }

  /** Like `stop`, until `resume`. */
  pause(): void {
    this.#paused = true;
    this.#step.abort(new Error('the node is stopping'));
  }

  resume(): void {
    this.#paused = false;
    this.#retries.reset();
    this.wake();
  }

  /** Stops the containers of a paused pod within `seconds`, and takes it out of its Services. Its phase stays. */
  async halt(seconds: number): Promise<void> {
    const { cache, clock, probes, statuses } = this.#context;
    await within(clock, LAST_SYNC_MS, this.#busy?.catch(() => {}) ?? Promise.resolve());
    probes.remove(this.#uid);
    await stopWithRetries(seconds, clock, async (grace) => {
      const runtime = await cache.refresh(this.#uid);
      if (!runtime || isStopped(runtime)) return true;
      this.#retries.reset('terminate');
      const request = { grace, overridesGrace: true, why: 'the node is stopping', onSettled: () => {} };
      await this.#killer.terminate(this.#pod, runtime, request);
      await this.#killer.settled();
      return isStopped(await cache.refresh(this.#uid));
    });
    statuses.set(this.#pod, notReady(statuses.current(this.#pod).status, clock.now()));
  }

  get #isDue(): boolean {
    return (this.#dirty || this.#hasNewStatus) && !this.#stopped && !this.#paused && !this.#gone;
  }

  #syncIfDue(): void {
    if (!this.#isDue) return;
    this.#busy ??= this.#run().finally(() => {
      this.#busy = undefined;
      this.#syncIfDue();
    });
  }

  async #run(): Promise<void> {
    while (this.#isDue) {
      // A change in the runtime would have woken the worker.
      const isCacheCurrent = this.#isSettled && !this.#dirty;
      this.#dirty = false;
      this.#hasNewStatus = false;
      this.#isSettled = false;
      this.#timer?.stop();
      this.#step = new AbortController();
      let next: number | undefined;
      const startedAt = this.#context.clock.now();
      const wasAdmitted = this.#admitted;
      try {
        next = await this.#advance(isCacheCurrent);
        this.#isSettled = next === undefined && this.#stage === 'running';
        this.#retries.reset('sync');
      } catch (error) {
        if (!this.#step.signal.aborted) {
          this.#context.log.warn(
            { ...logFieldsOf(error), pod: podDescription(this.#pod) },
            'failed to sync pod, retrying',
          );
          next = this.#retries.backOff('sync');
        }
      }
      const operation = this.#stage !== 'running' ? 'kill' : wasAdmitted ? 'sync' : 'create';
      this.#context.metrics.podSynced(operation, startedAt);
      if (next !== undefined && !this.#gone) this.#timer = this.#context.clock.after(next, () => this.wake());
    }
  }

  /** One sync. Returns the milliseconds until the next one if that is due without any change. */
  async #advance(isCacheCurrent: boolean): Promise<number | undefined> {
    const { allocation, cache, cgroups, statuses } = this.#context;
    const runtime = (isCacheCurrent ? cache.get(this.#uid) : undefined) ?? (await cache.refresh(this.#uid));
    if (this.#stage === 'running' && !this.#mustEnd(statuses.current(this.#pod))) {
      await this.#admit((runtime?.containers.length ?? 0) > 0);
    }
    const pod = allocation.allocated(statuses.current(this.#pod));
    if (this.#stage === 'running') {
      if (runtime) this.#limits = await cgroups.current(pod);
      allocation.observe(pod, runtime, this.#context.volumeResizes(pod).length > 0);
    }
    if (this.#stage === 'running' && this.#mustEnd(pod)) this.#end();
    const isRunning = this.#stage === 'running';
    const sync = () => (isRunning ? this.#keepRunning(pod, runtime) : this.#terminate(pod, runtime));
    const { tracer } = this.#context;
    return tracer ? traceSync(tracer, { pod, runtime, isRunning }, sync) : sync();
  }

  async #admit(runs: boolean): Promise<void> {
    if (this.#admitted) return;
    const { admit } = this.#context;
    const refusal = (runs ? undefined : await this.#gate.rejection(this.#pod)) ?? (await admit(this.#pod, runs));
    this.#admitted = true;
    if (!refusal) return;
    this.#rejected = true;
    this.#reject(refusal);
  }

  #reject(refusal: AdmissionFailure): void {
    this.#failed = rejection(refusal);
    this.#context.recorder.event(this.#pod, 'Warning', refusal.reason, refusal.message);
  }

  #mustEnd(pod: Pod): boolean {
    if (!this.#failed && untilDeadline(pod, this.#context.clock.now()) === 0) {
      this.#failed = deadlineExceeded;
      this.#context.recorder.event(pod, 'Normal', deadlineExceeded.reason, deadlineExceeded.message);
    }
    return this.#removed || !!pod.metadata.deletionTimestamp || !!this.#failed || isPodTerminal(pod);
  }

  #end(): void {
    this.#stage = 'terminating';
    this.#starter.waiting.clear();
    this.#context.probes.terminating(this.#uid);
  }

  async #keepRunning(pod: Pod, runtime: RuntimePod | undefined): Promise<number | undefined> {
    const { allocation, cache, probes, terminator } = this.#context;
    this.#sandboxEvents.checkLost(pod, runtime);
    await this.#gate.update(this.#pod, runtime);
    if (this.#paused) return undefined;
    probes.update(pod, runtime, this.#podIPs(runtime));
    if (this.#report(pod, runtime)) return this.#terminate(this.#context.statuses.current(this.#pod), runtime);
    if (runtime) await terminator.releaseDeadSandboxes(runtime);
    const restart = planRestartAll(pod, runtime);
    if (restart) return this.#restartAll(pod, restart);
    const actuated = {
      container: (name: string) => allocation.actuated(this.#uid, name),
      pod: allocation.actuatedPod(this.#uid),
    };
    const plan = planResize(pod, runtime, actuated, this.#context.volumeResizes(pod));
    const needed = computePodActions(pod, runtime, probes, plan.restart);
    if (needed.killPod && !needed.createSandbox && isStopped(runtime)) {
      if (isHeld(pod, runtime)) return this.#untilDeadline(pod);
      // Nothing runs and nothing may start, yet the phase is not terminal.
      this.#failed ??= SANDBOX_LOST;
      this.#dirty = true;
      return undefined;
    }
    const actions = this.#gate.filter(needed, runtime);
    const { signal } = this.#step;
    const resizes = !isEmptyPlan(plan) && !actions.killPod;
    const idle = !actions.killPod && !actions.createSandbox && !actions.start.length && !actions.kill.length;
    if (idle && !resizes) return this.#untilDeadline(pod);

    let current = runtime;
    if (runtime && ((actions.killPod && !isStopped(runtime)) || actions.kill.length)) {
      // A container that exits with 0 would complete the pod while the new sandbox waits for its backoff.
      const backoff = actions.createSandbox ? this.#retries.remaining('sandbox') : 0;
      if (backoff > 0) return this.#untilDeadline(pod, backoff);
      // The stop of a sandbox cannot be called off, and a container that was started meanwhile would fail in it.
      if (!actions.killPod || runtime.containers.some(({ state }) => state === 'running'))
        this.#interruptStop = () => this.#step.abort(new Error('the control annotation has changed'));
      const wait = await this.#killer.kill(pod, runtime, actions, this.#podIPs(runtime), signal).finally(() => {
        this.#interruptStop = undefined;
        if (signal.aborted) this.#retries.reset();
      });
      if (wait > 0) return this.#untilDeadline(pod, wait);
      current = await cache.refresh(this.#uid);
      this.#dirty ||= !actions.createSandbox; // the next actions depend on what was stopped
    }
    const again = resizes ? await this.#resize(pod, plan) : undefined;
    if (!actions.createSandbox && !actions.start.length) return this.#untilDeadline(pod, again);

    const sandbox = await this.#starter.sandbox(pod, actions, {
      signal,
      onLimits: (limits) => {
        this.#limits = limits;
      },
      onWaiting: () => this.#report(pod, cache.get(this.#uid)),
      onRejected: (refusal) => {
        this.#reject(refusal);
        this.#dirty = true;
      },
    });
    if (typeof sandbox === 'number') return this.#untilDeadline(pod, sandbox);
    if (actions.createSandbox) {
      const hasKilled = current !== runtime;
      current = await cache.addSandbox(this.#uid, sandbox.id);
      // A container that was just stopped for the new sandbox may have exited with 0, which must not complete the pod.
      if (!hasKilled) this.#report(pod, current);
    }
    const waits: number[] = [];
    const started: string[] = [];
    const start = {
      pod,
      sandbox,
      signal,
      runtime: current,
      beforeKills: runtime,
      onStarted: (id: string) => started.push(id),
    };
    for (const container of actions.start) {
      if (signal.aborted) throw signal.reason;
      const wait = await this.#starter.container({
        ...start,
        container,
        latest: this.#pod,
        podIPs: this.#podIPs(current),
      });
      if (wait !== undefined) waits.push(wait);
    }
    // A failed start may have left a container that only a listing finds.
    current = await (waits.length > 0 ? cache.refresh(this.#uid) : cache.addContainers(this.#uid, sandbox.id, started));
    probes.update(pod, current, this.#podIPs(current));
    if (this.#report(pod, current)) this.#dirty = true;
    // A sidecar or init container that has started lets the next one start.
    if (waits.length < actions.start.length && (pod.spec.initContainers?.length ?? 0) > 0) this.#dirty = true;
    return this.#untilDeadline(pod, again, ...waits);
  }

  /** The next sync finds an empty sandbox. Returns the remaining backoff. */
  async #restartAll(pod: Pod, plan: RestartAllPlan): Promise<number | undefined> {
    const { cache, statuses } = this.#context;
    const left = await removeForRestart(this.#context, pod, plan);
    if (left > 0) return this.#untilDeadline(pod, left);
    this.#starter.waiting.clear();
    // Report now: the restarted containers take their lastState from this status.
    this.#report(statuses.current(pod), await cache.refresh(this.#uid));
    this.#dirty = true;
    return undefined;
  }

  /** Returns the retry delay on failure. */
  async #resize(pod: Pod, plan: ResizePlan): Promise<number | undefined> {
    const again = await applyResize(this.#context, this.#retries, pod, plan);
    // The resize is complete once the next sync sees it in the runtime.
    if (again === undefined) this.#dirty = true;
    const runtime = await this.#context.cache.refresh(this.#uid);
    this.#limits = await this.#context.cgroups.current(pod);
    this.#report(pod, runtime);
    return again;
  }

  async #terminate(pod: Pod, runtime: RuntimePod | undefined): Promise<number | undefined> {
    if (!runtime || isStopped(runtime)) return this.#killer.isTerminating ? undefined : this.#finish(pod, runtime);
    if (!this.#removed) this.#report(pod, runtime);
    const unasked = pod.metadata.deletionGracePeriodSeconds === undefined;
    return this.#killer.terminate(pod, runtime, {
      grace: gracePeriod(pod, runtime, this.#evicted),
      overridesGrace: this.#evicted !== undefined || (unasked && this.#removed),
      why: terminationReason(pod, this.#failed, this.#removed),
      onSettled: () => this.wake(),
    });
  }

  /** All containers have stopped: reports the final status and cleans up. */
  async #finish(pod: Pod, runtime: RuntimePod | undefined): Promise<number | undefined> {
    const { onGone, statuses } = this.#context;
    this.#stage = 'terminated';
    if (!this.#cleaned) {
      // A paused worker could not report the final status.
      if (this.#paused) return undefined;
      if (!this.#removed) this.#report(pod, runtime);
      await releaseResources(this.#context, pod, runtime);
      this.#cleaned = true;
    }
    if (this.#removed) {
      await removeRemains(this.#context, this.#uid, runtime);
      this.#gone = true;
      onGone(this.#uid);
      return undefined;
    }
    if (pod.metadata.deletionTimestamp) await statuses.deletePod(pod);
    return undefined;
  }

  /** Reports the pod's status. Returns true if the phase just became terminal. */
  #report(pod: Pod, runtime: RuntimePod | undefined): boolean {
    const { allocation, clock, hostIPs, networkPolicy, probes, statuses } = this.#context;
    if (this.#paused) return false;
    const sandbox = runtime?.sandboxes[0];
    if (!pod.spec.hostNetwork && this.#stage !== 'terminated')
      networkPolicy?.setSandbox(pod, sandbox?.ips.length ? sandbox : undefined);
    const { waiting } = this.#starter;
    const status = podStatus({
      minor: this.#context.support.version.minor,
      // A sync reports several times, and each report continues the one before, with its start and transition times.
      pod: { ...pod, status: statuses.current(this.#pod).status },
      runtime,
      waiting: this.#stage === 'running' ? new Map([...waiting, ...this.#gate.refused]) : waiting,
      started: (id) => (runtime && hasStartupProbe(pod, runtime, id) ? (probes.startup(id) ?? false) : undefined),
      ready: (id) => probes.readiness(id),
      hostIPs: hostIPs(),
      terminal: this.#stage === 'terminated',
      ...(this.#failed && { failed: this.#failed }),
      rejected: this.#rejected,
      ...(this.#evicted?.disruption && { disruption: this.#evicted.disruption }),
      ...(this.#limits && { limits: this.#limits }),
      resize: allocation.conditions(this.#uid),
      now: clock.now(),
    });
    this.#context.metrics.statusChanged(statuses.current(this.#pod), status);
    statuses.set(this.#pod, this.#context.devices.withHealth(pod, status));
    const ends = status.phase === 'Failed' || status.phase === 'Succeeded';
    if (ends && this.#stage === 'running') {
      this.#end();
      return true;
    }
    return false;
  }

  #podIPs(runtime: RuntimePod | undefined): readonly string[] {
    return this.#pod.spec.hostNetwork ? this.#context.hostIPs() : (runtime?.sandboxes[0]?.ips ?? []);
  }

  /** The shortest of `waits` and the time until activeDeadlineSeconds. */
  #untilDeadline(pod: Pod, ...waits: (number | undefined)[]): number | undefined {
    const { clock, statuses } = this.#context;
    const left = untilDeadline({ ...pod, status: statuses.current(this.#pod).status }, clock.now());
    const due = [...waits, left].filter((wait) => wait !== undefined);
    return due.length > 0 ? Math.min(...due) : undefined;
  }
}

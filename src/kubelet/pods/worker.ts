import type { Pod } from '../../api/core/v1.gen.ts';
import type { AnyContainer } from '../../api/pod-containers.ts';
import { isPodTerminal } from '../../api/pod-status.ts';
import { timeToMs } from '../../schema/time.ts';
import type { Timer } from '../../utils/clock.ts';
import { messageOf } from '../../utils/message-of.ts';
import { untilAborted } from '../../utils/until-aborted.ts';
import { amountsOf } from '../allocation/amounts.ts';
import { isEmptyPlan, planResize, type ResizePlan } from '../allocation/resize-plan.ts';
import type { PodLimits } from '../cgroups/pod-cgroups.ts';
import { computePodActions } from '../container/actions.ts';
import { containerSpec, podDescription, podUid } from '../container/pod.ts';
import { planRestartAll, type RestartAllPlan } from '../container/restart-all.ts';
import { findContainer, isStopped, type RuntimePod } from '../container/state.ts';
import type { Termination } from '../container/termination.ts';
import { ImageError } from '../images/manager.ts';
import { StartGate } from '../support/start-gate.ts';
import { RpcError } from '../util/grpc.ts';
import type { PodVolumes } from '../volumes/types.ts';
import { startContainer } from './start-container.ts';
import { podStatus } from './status.ts';
import type { WorkerContext } from './worker-context.ts';

const INITIAL_RETRY_MS = 1_000;
const MAX_RETRY_MS = 8_000;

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
  #pod: Pod;
  #removed = false;
  #stage: 'running' | 'terminating' | 'terminated' = 'running';
  #failed: { reason: string; message: string } | undefined;
  #admitted = false;
  /** The pod failed node admission. */
  #rejected = false;
  /** The current limits of the pod's cgroup. */
  #limits: PodLimits | undefined;
  #volumes: PodVolumes | undefined;
  readonly #waiting = new Map<string, { reason: string; message: string }>();
  #dirty = false;
  #busy: Promise<void> | undefined;
  #timer: Timer | undefined;
  #retry = INITIAL_RETRY_MS;
  #failing = false;
  #stopped = false;
  #gone = false;
  #step = new AbortController();
  /** The kill in progress and its grace period in seconds. */
  #killing: { readonly done: Promise<void>; grace: number } | undefined;
  #cleaned = false;
  /** Set once the node has decided to end the pod. */
  #evicted: Termination | undefined;

  constructor(context: WorkerContext, pod: Pod) {
    this.#context = context;
    this.#pod = pod;
    this.#uid = podUid(pod);
    this.#gate = new StartGate(context);
  }

  get pod(): Pod {
    return this.#pod;
  }

  /** The pod uses node resources, or may soon. */
  get active(): boolean {
    return this.#stage !== 'terminated' && !this.#rejected && !isPodTerminal(this.#pod);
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

  /** Ends the pod for the node's sake. A later call can only shorten the grace period. */
  terminate(why: Termination): void {
    this.#failed ??= { reason: why.reason, message: why.message };
    const first = this.#evicted ?? why;
    this.#evicted = { ...first, maxGraceSeconds: Math.min(first.maxGraceSeconds, why.maxGraceSeconds) };
    this.#step.abort(new Error('the pod is evicted'));
    this.wake();
  }

  update(pod: Pod): void {
    this.#pod = pod;
    if (pod.metadata.deletionTimestamp) this.#step.abort(new Error('the pod is being deleted'));
    this.wake();
  }

  /** The pod does not exist in the API. */
  remove(): void {
    this.#removed = true;
    this.#step.abort(new Error('the pod has been removed'));
    this.wake();
  }

  wake(): void {
    this.#dirty = true;
    if (this.#stopped || this.#gone) return;
    this.#busy ??= this.#run().finally(() => {
      this.#busy = undefined;
      if (this.#dirty && !this.#stopped) this.wake();
    });
  }

  /** Stops syncing. The pod keeps running. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.stop();
    this.#step.abort(new Error('the kubelet is stopping'));
    await this.#busy;
  }

  async #run(): Promise<void> {
    while (this.#dirty && !this.#stopped && !this.#gone) {
      this.#dirty = false;
      this.#timer?.stop();
      this.#step = new AbortController();
      let next: number | undefined;
      const startedAt = this.#context.clock.now();
      const wasAdmitted = this.#admitted;
      try {
        this.#failing = false;
        next = await this.#advance();
        if (!this.#failing) this.#retry = INITIAL_RETRY_MS;
      } catch (error) {
        if (!this.#step.signal.aborted) {
          this.#context.log.warn({ ...causeOf(error), pod: podDescription(this.#pod) }, 'failed to sync pod, retrying');
          next = this.#retry;
          this.#retry = Math.min(2 * this.#retry, MAX_RETRY_MS);
        }
      }
      const operation = this.#stage !== 'running' ? 'kill' : wasAdmitted ? 'sync' : 'create';
      this.#context.metrics.podSynced(operation, startedAt);
      if (next !== undefined && !this.#gone) this.#timer = this.#context.clock.after(next, () => this.wake());
    }
  }

  /** One sync. Returns the milliseconds until the next one if that is due without any change. */
  async #advance(): Promise<number | undefined> {
    const { allocation, cache, cgroups, statuses } = this.#context;
    const runtime = await cache.refresh(this.#uid);
    if (this.#stage === 'running' && !this.#mustEnd(statuses.current(this.#pod))) {
      await this.#admit((runtime?.containers.length ?? 0) > 0);
    }
    const pod = allocation.allocated(statuses.current(this.#pod));
    if (this.#stage === 'running') {
      if (runtime) this.#limits = await cgroups.current(pod);
      allocation.observe(pod, runtime);
    }
    if (this.#stage === 'running' && this.#mustEnd(pod)) this.#end();
    if (this.#stage === 'running') return this.#keepRunning(pod, runtime);
    return this.#terminate(pod, runtime);
  }

  async #admit(runs: boolean): Promise<void> {
    if (this.#admitted) return;
    const { admit, recorder } = this.#context;
    const refusal = (runs ? undefined : await this.#gate.rejection(this.#pod)) ?? (await admit(this.#pod, runs));
    this.#admitted = true;
    if (!refusal) return;
    this.#rejected = true;
    this.#failed = { reason: refusal.reason, message: `Pod was rejected: ${refusal.message}` };
    recorder.event(this.#pod, 'Warning', refusal.reason, refusal.message);
  }

  #mustEnd(pod: Pod): boolean {
    const { activeDeadlineSeconds } = pod.spec;
    const start = pod.status?.startTime;
    if (activeDeadlineSeconds !== undefined && start && !this.#failed) {
      if (this.#context.clock.now() - timeToMs(start) >= activeDeadlineSeconds * 1000) {
        const message = 'Pod was active on the node longer than the specified deadline';
        this.#failed = { reason: 'DeadlineExceeded', message };
        this.#context.recorder.event(pod, 'Normal', 'DeadlineExceeded', message);
      }
    }
    return this.#removed || !!pod.metadata.deletionTimestamp || !!this.#failed || isPodTerminal(pod);
  }

  #end(): void {
    this.#stage = 'terminating';
    this.#waiting.clear();
    this.#context.probes.terminating(this.#uid);
  }

  async #keepRunning(pod: Pod, runtime: RuntimePod | undefined): Promise<number | undefined> {
    const { allocation, cache, probes, recorder, terminator } = this.#context;
    await this.#gate.update(this.#pod, runtime);
    probes.update(pod, runtime, this.#podIPs(runtime));
    if (this.#report(pod, runtime)) return this.#terminate(this.#context.statuses.current(this.#pod), runtime);
    if (runtime) await terminator.releaseDeadSandboxes(runtime);
    const restart = planRestartAll(pod, runtime);
    if (restart) return this.#restartAll(pod, restart);
    const plan = planResize(pod, runtime, {
      container: (name) => allocation.actuated(this.#uid, name),
      pod: allocation.actuatedPod(this.#uid),
    });
    const actions = this.#gate.filter(computePodActions(pod, runtime, probes, plan.restart), runtime);
    const { signal } = this.#step;
    const resizes = !isEmptyPlan(plan) && !actions.killPod;
    const idle = !actions.killPod && !actions.createSandbox && !actions.start.length && !actions.kill.length;
    if (idle && !resizes) return this.#untilDeadline(pod);

    let current = runtime;
    const podIPs = this.#podIPs(runtime);
    if (actions.killPod && runtime && !isStopped(runtime)) {
      if (actions.createSandbox) {
        const message = 'Pod sandbox changed, it will be killed and re-created.';
        recorder.event(pod, 'Normal', 'SandboxChanged', message);
      }
      await untilAborted(terminator.killPod(pod, runtime), signal);
    }
    // A concurrent deletion may shorten the grace period, so the wait is abortable.
    await untilAborted(Promise.all(actions.kill.map((kill) => terminator.kill(pod, kill, podIPs))), signal);
    if (actions.killPod || actions.kill.length) {
      current = await cache.refresh(this.#uid);
      this.#dirty ||= !actions.createSandbox; // what was ended decides what comes next
    }
    const again = resizes ? await this.#resize(pod, plan) : undefined;
    if (!actions.createSandbox && !actions.start.length) return again ?? this.#untilDeadline(pod);

    const sandbox = await this.#sandbox(pod, actions.createSandbox ? undefined : actions.sandboxId, actions.attempt);
    if (!sandbox) return this.#retryLater();
    if (actions.createSandbox) {
      current = await cache.refresh(this.#uid);
      this.#report(pod, current);
    }
    const waits: number[] = [];
    for (const container of actions.start) {
      if (signal.aborted) throw signal.reason;
      const wait = await this.#start(pod, container, sandbox, current);
      if (wait !== undefined) waits.push(wait);
    }
    current = await cache.refresh(this.#uid);
    probes.update(pod, current, this.#podIPs(current));
    if (this.#report(pod, current)) this.#dirty = true;
    // A sidecar or init container that has started lets the next one start.
    if (waits.length < actions.start.length && (pod.spec.initContainers?.length ?? 0) > 0) this.#dirty = true;
    if (again !== undefined) waits.push(again);
    const deadline = this.#untilDeadline(pod);
    return waits.length || deadline !== undefined ? Math.min(...waits, deadline ?? Number.MAX_SAFE_INTEGER) : undefined;
  }

  /** Kills without grace or hooks, and removes; the next step finds an empty sandbox. Returns the remaining backoff. */
  async #restartAll(pod: Pod, { trigger, remove }: RestartAllPlan): Promise<number | undefined> {
    const { cache, crashes, executor, statuses, terminator } = this.#context;
    const running = remove.filter(({ state }) => state === 'running' || state === 'unknown');
    await Promise.all(
      running.map(({ id, name }) =>
        terminator.kill(pod, { container: containerSpec(pod, name), id, message: '', reason: '' }, [], 0),
      ),
    );
    // Removed containers have no backoff of their own, and a pod that always fails must not spin.
    const key = `${this.#uid}_*`;
    const left = crashes.remaining(key, trigger.finishedAt);
    if (left > 0) return Math.min(left, this.#untilDeadline(pod) ?? left);
    for (const instance of remove) await executor.removeContainer(pod, instance);
    crashes.next(key, trigger.finishedAt);
    this.#waiting.clear();
    // The instances that the next step starts take their last state from this status.
    this.#report(statuses.current(pod), await cache.refresh(this.#uid));
    this.#dirty = true;
    return undefined;
  }

  /** Applies the allocated resources to running containers. Returns the retry delay on failure. */
  async #resize(pod: Pod, plan: ResizePlan): Promise<number | undefined> {
    const { allocation, cgroups, resize } = this.#context;
    let again: number | undefined;
    try {
      await resize(pod, plan);
      if (pod.spec.resources) allocation.setActuatedPod(this.#uid, amountsOf(pod.spec.resources));
      // The resize is complete once the next sync sees it in the runtime.
      this.#dirty = true;
    } catch (error) {
      const why = messageOf(error);
      this.#context.log.warn({ why, pod: podDescription(pod) }, 'failed to resize pod, retrying');
      allocation.failed(pod, why);
      again = this.#retryLater();
    }
    const runtime = await this.#context.cache.refresh(this.#uid);
    this.#limits = await cgroups.current(pod);
    this.#report(pod, runtime);
    return again;
  }

  /** Ensures the cgroup, volumes, devices and sandbox. Returns undefined if one is not ready. */
  async #sandbox(
    pod: Pod,
    id: string | undefined,
    attempt: number,
  ): Promise<{ id: string; attempt: number } | undefined> {
    const { allocation, cgroups, executor, mountImage, networkError, recorder, volumes } = this.#context;
    const why = pod.spec.hostNetwork ? undefined : networkError();
    if (why) {
      recorder.event(pod, 'Warning', 'NetworkNotReady', `network is not ready: ${why}`);
      return undefined;
    }
    const noCgroup = (await this.#context.cgroupError()) ?? (await cgroups.create(pod).catch(messageOf));
    if (noCgroup) {
      recorder.event(pod, 'Warning', 'FailedToCreatePodContainer', `unable to create the pod cgroup: ${noCgroup}`);
      return undefined;
    }
    this.#limits = await cgroups.current(pod);
    if (pod.spec.resources && !allocation.actuatedPod(this.#uid)) {
      allocation.setActuatedPod(this.#uid, amountsOf(pod.spec.resources));
    }
    try {
      this.#volumes = await volumes.mount(pod, this.#step.signal, mountImage);
    } catch (error) {
      if (this.#step.signal.aborted) throw error;
      if (error instanceof ImageError) this.#reportWaiting(pod, error.reason, error.message);
      else recorder.event(pod, 'Warning', 'FailedMount', messageOf(error));
      return undefined;
    }
    if (await this.#context.devices.prepare(pod, this.#step.signal)) return undefined;
    if (id) return { id, attempt };
    try {
      const sandbox = { id: await executor.createSandbox(pod, attempt), attempt };
      this.#context.metrics.sandboxAttempted(pod, false);
      this.#waiting.clear();
      return sandbox;
    } catch (error) {
      this.#context.metrics.sandboxAttempted(pod, true);
      this.#context.log.warn({ ...causeOf(error), pod: podDescription(pod) }, 'cannot create a sandbox');
      if (pod.spec.runtimeClassName)
        this.#reportWaiting(
          pod,
          'CreatePodSandboxError',
          `no sandbox with RuntimeClass ${pod.spec.runtimeClassName}; see the FailedCreatePodSandBox event`,
        );
      return undefined;
    }
  }

  #reportWaiting(pod: Pod, reason: string, message: string): void {
    for (const { name } of pod.spec.containers) this.#waiting.set(name, { reason, message });
    this.#report(pod, this.#context.cache.get(this.#uid));
  }

  /** Returns the milliseconds until the next attempt if the container did not start. */
  async #start(
    pod: Pod,
    container: AnyContainer,
    sandbox: { id: string; attempt: number },
    runtime: RuntimePod | undefined,
  ): Promise<number | undefined> {
    if (!this.#volumes) return undefined; // #sandbox has mounted them
    const waiting = await startContainer(this.#context, {
      pod,
      latest: this.#pod,
      container,
      sandbox,
      runtime,
      podIPs: this.#podIPs(runtime),
      volumes: this.#volumes,
      previous: this.#waiting.get(container.name),
      signal: this.#step.signal,
    });
    if (!waiting) {
      this.#waiting.delete(container.name);
      return undefined;
    }
    const { reason, message, retryAfter } = waiting;
    this.#waiting.set(container.name, { reason, message });
    return retryAfter ?? this.#retryLater();
  }

  async #terminate(pod: Pod, runtime: RuntimePod | undefined): Promise<number | undefined> {
    const { log, terminator } = this.#context;
    if (runtime && !isStopped(runtime)) {
      if (!this.#removed) this.#report(pod, runtime);
      const grace = this.#grace(pod, runtime);
      if (!this.#killing) {
        // A kill takes up to the grace period, so the worker keeps syncing meanwhile.
        const unasked = pod.metadata.deletionGracePeriodSeconds === undefined;
        const override = this.#evicted || (unasked && this.#removed) ? grace : undefined;
        const done = terminator
          .killPod(pod, runtime, override)
          .catch((error: unknown) => {
            // A stopping kubelet closes the runtime's connection under the kill.
            if (this.#stopped) return;
            log.warn({ ...causeOf(error), pod: podDescription(pod) }, 'failed to stop pod, retrying');
            return this.#context.clock.sleep(INITIAL_RETRY_MS);
          })
          .finally(() => {
            this.#killing = undefined;
            this.wake();
          });
        this.#killing = { done, grace };
      } else if (grace < this.#killing.grace) {
        this.#killing.grace = grace;
        await terminator.shortenGracePeriod(runtime, grace);
      }
      return undefined;
    }
    if (this.#killing) return undefined;
    return this.#finish(pod, runtime);
  }

  #grace(pod: Pod, runtime: RuntimePod): number {
    const asked = pod.metadata.deletionGracePeriodSeconds ?? pod.spec.terminationGracePeriodSeconds;
    const own = asked ?? Math.max(2, ...runtime.containers.map((c) => c.graceSeconds ?? 0));
    return Math.min(own, this.#evicted?.maxGraceSeconds ?? own);
  }

  /** All containers have stopped: reports the final status and cleans up. */
  async #finish(pod: Pod, runtime: RuntimePod | undefined): Promise<number | undefined> {
    const { allocation, cgroups, crashes, executor, onGone, probes, statuses, terminator, unmount } = this.#context;
    this.#stage = 'terminated';
    if (!this.#cleaned) {
      if (!this.#removed) this.#report(pod, runtime);
      probes.remove(this.#uid);
      if (!pod.spec.hostNetwork) this.#context.networkPolicy?.setSandbox(pod, undefined);
      if (runtime) await terminator.releaseDeadSandboxes(runtime);
      await this.#context.devices.release(pod);
      await unmount(this.#uid);
      await cgroups.remove(this.#uid);
      allocation.ended(this.#uid);
      this.#volumes = undefined;
      this.#cleaned = true;
    }
    if (this.#removed) {
      if (runtime) await executor.removePod(runtime);
      await this.#context.cache.refresh(this.#uid);
      await this.#context.volumes.remove(this.#uid);
      terminator.forget(this.#uid);
      statuses.forget(this.#uid);
      allocation.forget(this.#uid);
      crashes.forget(`${this.#uid}_`);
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
    const sandbox = runtime?.sandboxes[0];
    if (!pod.spec.hostNetwork && this.#stage !== 'terminated')
      networkPolicy?.setSandbox(pod, sandbox?.ips.length ? sandbox : undefined);
    const status = podStatus({
      pod,
      runtime,
      waiting: this.#stage === 'running' ? new Map([...this.#waiting, ...this.#gate.refused]) : this.#waiting,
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

  #untilDeadline(pod: Pod): number | undefined {
    const { activeDeadlineSeconds } = pod.spec;
    const start = this.#context.statuses.current(this.#pod).status?.startTime;
    if (activeDeadlineSeconds === undefined || !start) return undefined;
    return Math.max(0, timeToMs(start) + activeDeadlineSeconds * 1000 - this.#context.clock.now());
  }

  #retryLater(): number {
    const wait = this.#retry;
    this.#failing = true;
    this.#retry = Math.min(2 * wait, MAX_RETRY_MS);
    return wait;
  }
}

/** Runtime errors are logged without a stack trace. */
const causeOf = (error: unknown) => (error instanceof RpcError ? { why: error.rpcMessage } : { err: error });

function hasStartupProbe(pod: Pod, runtime: RuntimePod, id: string): boolean {
  const name = runtime.containers.find((c) => c.id === id)?.name;
  const specs = [...(pod.spec.initContainers ?? []), ...pod.spec.containers];
  return specs.some((c) => c.name === name && c.startupProbe && findContainer(runtime, c.name)?.id === id);
}

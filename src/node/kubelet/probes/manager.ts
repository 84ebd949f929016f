import type { ContainerStatus, Pod, Probe } from '../../../kube/api/core/v1.gen.ts';
import { type AnyContainer, allContainers } from '../../../kube/api/helpers/pod-containers.ts';
import type { ClusterVersion } from '../../../kube/client/cluster-version.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { ProbeResults } from '../container/actions.ts';
import { containerReference, podUid } from '../container/pod.ts';
import type { RuntimePod } from '../container/state.ts';
import type { ProbeMetrics } from '../metrics/probe-metrics.ts';
import { expand } from '../util/expand.ts';
import { type ExecRuntime, probeExec } from './exec.ts';
import { type ProbeOutcome, probeGrpc, probeHttp, probeTcp } from './handlers.ts';
import { withProbeTimeout } from './timeout.ts';

export type ProbeType = 'startup' | 'liveness' | 'readiness';

/** One container instance that is probed. */
export interface ProbeTarget {
  readonly pod: Pod;
  readonly container: AnyContainer;
  readonly containerId: string;
  /** Changes with the node's address for pods on the host network. */
  podIP: string;
}

/** Runs one probe. A rejection counts as the result `unknown`. */
export type RunProbe = (probe: Probe, target: ProbeTarget) => Promise<ProbeOutcome>;

export interface ProbeManagerOptions {
  readonly run: RunProbe;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly random: () => number;
  readonly metrics?: ProbeMetrics;
  /** Whether a backup or snapshot has stopped the pod, or its writes. It is not probed meanwhile. */
  readonly isPaused?: (pod: Pod) => Promise<boolean>;
  /** Called when a probe's result changes. */
  readonly onChange: (uid: string) => void;
}

interface Probed {
  readonly uid: string;
  readonly target: ProbeTarget;
  readonly workers: Map<ProbeType, ProbeWorker>;
}

/**
 * Runs the probes of running containers.
 * https://kubernetes.io/docs/concepts/configuration/liveness-readiness-startup-probes/
 */
export class ProbeManager implements ProbeResults {
  readonly #options: ProbeManagerOptions;
  readonly #probed = new Map<string, Probed>();
  readonly #started: number;

  constructor(options: ProbeManagerOptions) {
    this.#options = options;
    this.#started = options.clock.now();
  }

  /** Starts probes for running containers and stops those of the others. */
  update(pod: Pod, runtime: RuntimePod | undefined, podIPs: readonly string[]): void {
    const uid = podUid(pod);
    const running = new Map(runtime?.containers.filter((c) => c.state === 'running').map((c) => [c.id, c]));
    for (const [id, probed] of this.#probed) if (probed.uid === uid && !running.has(id)) this.#end(id);
    const podIP = podIPs[0] ?? '';
    for (const container of allContainers(pod)) {
      const instance = runtime?.containers.find((c) => c.name === container.name);
      if (!instance || !running.has(instance.id)) continue;
      const probed = this.#probed.get(instance.id);
      if (probed) {
        probed.target.podIP = podIP;
        continue;
      }
      const target = { pod, container, containerId: instance.id, podIP };
      const workers = new Map<ProbeType, ProbeWorker>();
      this.#probed.set(instance.id, { uid, target, workers });
      const late = instance.startedAt < this.#started;
      // After an agent restart, keep the reported state until a probe changes it.
      const before = late ? lastReported(pod, instance.id) : undefined;
      const known: Record<ProbeType, true | undefined> = {
        startup: before?.started || undefined,
        liveness: undefined,
        readiness: before?.ready || undefined,
      };
      const add = (type: ProbeType, probe: Probe | undefined) => {
        if (!probe) return;
        const worker = new ProbeWorker(type, probe, target, instance.startedAt, this.#options, () => begin(type));
        worker.result = known[type];
        workers.set(type, worker);
      };
      // The others wait until the start-up probe has succeeded.
      const begin = (type: ProbeType) => {
        if (type === 'startup' && workers.get('startup')?.result === true) {
          // Kubernetes may have noticed the start up to one period of the startup probe later.
          workers.get('liveness')?.begin(0, workers.get('startup')?.period);
          workers.get('readiness')?.begin(0);
        }
        this.#options.onChange(uid);
      };
      add('startup', container.startupProbe);
      add('liveness', container.livenessProbe);
      add('readiness', container.readinessProbe);
      // After an agent restart, jitter spreads the first probes.
      const first = ['liveness', 'readiness'] as const;
      for (const type of known.startup || !workers.has('startup') ? first : (['startup'] as const)) {
        workers.get(type)?.begin(late ? this.#options.random() : 0);
      }
    }
  }

  /** Only the readiness probes of a terminating pod go on. The others keep their results, so that it can stay ready. */
  terminating(uid: string): void {
    for (const probed of this.#probed.values())
      if (probed.uid === uid) for (const type of ['startup', 'liveness'] as const) probed.workers.get(type)?.stop();
  }

  remove(uid: string): void {
    for (const [id, probed] of this.#probed) if (probed.uid === uid) this.#end(id);
  }

  stop(): void {
    for (const id of [...this.#probed.keys()]) this.#end(id);
  }

  liveness(containerId: string): boolean | undefined {
    return this.#probed.get(containerId)?.workers.get('liveness')?.result;
  }

  startup(containerId: string): boolean | undefined {
    return this.#probed.get(containerId)?.workers.get('startup')?.result;
  }

  readiness(containerId: string): boolean | undefined {
    const worker = this.#probed.get(containerId)?.workers.get('readiness');
    return worker && (worker.result ?? false);
  }

  #end(id: string): void {
    for (const worker of this.#probed.get(id)?.workers.values() ?? []) worker.stop();
    this.#probed.delete(id);
  }
}

/** An instance's status as last reported to the API server. */
function lastReported(pod: Pod, containerId: string): ContainerStatus | undefined {
  const reported = [...(pod.status?.containerStatuses ?? []), ...(pod.status?.initContainerStatuses ?? [])];
  return reported.find((status) => status.containerID?.endsWith(`://${containerId}`));
}

/** How long Kubernetes' kubelet may take to notice that a container runs. */
const RELIST_MS = 1000;
/** The first readiness probe comes before most servers listen. Kubernetes' comes after a relist, and again at status updates. */
const EARLY_RETRIES = 2;

/** Schedules one probe of one container instance, and applies its thresholds. */
class ProbeWorker {
  /** undefined: not known yet. */
  result: boolean | undefined;
  readonly #type: ProbeType;
  readonly #probe: Probe;
  readonly #target: ProbeTarget;
  readonly #startedAt: number;
  readonly #options: ProbeManagerOptions;
  readonly #changed: () => void;
  #timer: Timer | undefined;
  #stopped = false;
  #last: boolean | undefined;
  #run = 0;
  /** The time from the current probe until a failure may kill the container. Counted down, as the wall clock may step. */
  #allowanceMs = 0;
  #earlyRetries = 0;

  constructor(
    type: ProbeType,
    probe: Probe,
    target: ProbeTarget,
    startedAt: number,
    options: ProbeManagerOptions,
    changed: () => void,
  ) {
    this.#type = type;
    this.#probe = probe;
    this.#target = target;
    this.#startedAt = startedAt;
    this.#options = options;
    this.#changed = changed;
  }

  get period(): number {
    return (this.#probe.periodSeconds ?? 10) * 1000;
  }

  /**
   * Delays the first probe by `jitter`, in [0, 1), times the period. Kubernetes' timer runs independently of the
   * container, so its first probe comes up to a period later than this one. The container gets that time too: it is not
   * killed before failureThreshold periods and `extraMs` have passed.
   */
  begin(jitter: number, extraMs = 0): void {
    if (this.#stopped || this.#timer) return;
    const age = Math.max(0, this.#options.clock.now() - this.#startedAt);
    const first = (this.#probe.initialDelaySeconds ?? 0) * 1000 - age;
    this.#arm(Math.max(0, first) + jitter * this.period);
    if (this.#type !== 'readiness')
      this.#allowanceMs = (this.#probe.failureThreshold ?? 3) * this.period + RELIST_MS + extraMs;
    else if (first <= 0 && jitter === 0) this.#earlyRetries = EARLY_RETRIES;
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.stop();
  }

  #arm(ms: number): void {
    this.#timer = this.#options.clock.after(ms, () => void this.#ask());
  }

  async #ask(): Promise<void> {
    const { clock, metrics } = this.#options;
    const askedAt = clock.now();
    const outcome = await this.#runUnlessPaused();
    if (this.#stopped) return;
    if (!outcome) return this.#arm(this.period);
    const { pod, container } = this.#target;
    metrics?.observe(pod, container.name, this.#type, outcome.result, clock.now() - askedAt);
    this.#recordEvent(outcome);
    const good = outcome.result === 'success' || outcome.result === 'warning';
    // A probe that could not be run (the runtime is restarting) says nothing about the container.
    if (outcome.result !== 'unknown' && this.#count(good)) {
      this.result = good;
      this.#changed();
      // A liveness or startup probe stops after it fails, and a startup probe also after it succeeds.
      if (this.#stopped || (this.#type !== 'readiness' && !good) || (this.#type === 'startup' && good)) return;
    }
    // Limited, as the wall clock may step.
    const took = Math.min(Math.max(0, clock.now() - askedAt), (this.#probe.timeoutSeconds ?? 1) * 1000);
    const interval = Math.max(this.#nextInterval(good), took);
    this.#allowanceMs -= interval;
    this.#arm(interval - took);
  }

  async #runUnlessPaused(): Promise<ProbeOutcome | undefined> {
    const { run, isPaused } = this.#options;
    const { pod } = this.#target;
    if (isPaused && (await isPaused(pod))) return undefined;
    const outcome = await run(this.#probe, this.#target).catch(
      (error: unknown): ProbeOutcome => ({ result: 'unknown', message: messageOf(error) }),
    );
    // The pause may have begun during the probe.
    return outcome.result !== 'success' && (await isPaused?.(pod)) ? undefined : outcome;
  }

  /** From the start of one probe to the start of the next. */
  #nextInterval(good: boolean): number {
    if (good) this.#earlyRetries = 0;
    if (this.#earlyRetries > 0) {
      this.#earlyRetries--;
      return RELIST_MS;
    }
    const isLastChance = this.#allowanceMs > 0 && this.#allowanceMs <= this.period + RELIST_MS && this.#hasFailed;
    return isLastChance ? this.#allowanceMs : this.period;
  }

  /** Returns true if the outcome reaches the threshold and changes the result. */
  #count(good: boolean): boolean {
    this.#run = this.#last === good ? this.#run + 1 : 1;
    this.#last = good;
    const isDecided = good
      ? this.#run >= (this.#probe.successThreshold ?? 1)
      : this.#hasFailed && this.#allowanceMs <= 0;
    return isDecided && this.result !== good;
  }

  get #hasFailed(): boolean {
    return this.#last === false && this.#run >= (this.#probe.failureThreshold ?? 3);
  }

  #recordEvent({ result, message }: ProbeOutcome): void {
    if (result === 'success') return;
    const { pod, container } = this.#target;
    const name = `${this.#type[0]?.toUpperCase()}${this.#type.slice(1)}`;
    const [reason, text] =
      result === 'warning'
        ? ['ProbeWarning', `${name} probe warning: ${message}`]
        : result === 'failure'
          ? ['Unhealthy', `${name} probe failed: ${message}`]
          : ['Unhealthy', `${name} probe errored and resulted in unknown state: ${message}`];
    this.#options.recorder.event(containerReference(pod, container.name), 'Warning', reason, text);
  }
}

/** 23 days. Node's timers overflow at 2^31 ms, and then fire at once. */
const MAX_TIMEOUT_SECONDS = 2_000_000;

export function runProbe(cri: ExecRuntime, clock: Clock, version?: ClusterVersion): RunProbe {
  return async (probe, { container, containerId, podIP }) => {
    const timeoutMs = Math.min(probe.timeoutSeconds ?? 1, MAX_TIMEOUT_SECONDS) * 1000;
    if (probe.exec) {
      // As in Kubernetes, `valueFrom` is not resolved here.
      const env = new Map(container.env?.map(({ name, value = '' }) => [name, value]));
      const command = (probe.exec.command ?? []).map((word) => expand(word, env));
      return probeExec(cri, clock, containerId, command, timeoutMs);
    }
    return withProbeTimeout(clock, timeoutMs, async (timeout): Promise<ProbeOutcome> => {
      if (probe.httpGet) return probeHttp(probe.httpGet, podIP, container, timeout, version?.minor);
      if (probe.tcpSocket) return probeTcp(probe.tcpSocket, podIP, container, timeout);
      if (probe.grpc) return probeGrpc(probe.grpc, podIP, timeout, timeoutMs / 1000);
      return { result: 'unknown', message: `missing probe handler for ${container.name}` };
    });
  };
}

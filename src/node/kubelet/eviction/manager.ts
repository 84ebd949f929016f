import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { podQosClass } from '../../../kube/api/helpers/pod-qos.ts';
import { tolerated } from '../../../kube/api/helpers/tolerations.ts';
import type { ClusterVersion } from '../../../kube/client/cluster-version.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import type { AdmissionFailure } from '../allocation/admission.ts';
import { milliseconds } from '../config/setting.ts';
import type { KubeletConfig } from '../config/settings.ts';
import { isCritical, podDescription, podUid } from '../container/pod.ts';
import type { Termination } from '../container/termination.ts';
import type { KubeletMetrics } from '../metrics/kubelet-metrics.ts';
import {
  evictionMessage,
  exceededStorageLimit,
  freesDisk,
  hasStorageLimits,
  negligibleDisk,
  rank,
  storageLimitSignals,
} from './ranking.ts';
import {
  configuredThresholds,
  type MetThreshold,
  metThresholds,
  type NodeCondition,
  type Observation,
  type Observations,
  type Threshold,
} from './thresholds.ts';
import type { MeasuredPod } from './usage.ts';

export interface EvictionOptions {
  readonly config: KubeletConfig;
  readonly version?: ClusterVersion;
  readonly clock: Clock;
  readonly log: Logger;
  readonly recorder: EventRecorder;
  readonly metrics: Pick<KubeletMetrics, 'evicted'>;
  readonly node: { readonly kind: string; readonly name: string; readonly uid: string };
  readonly observe: () => Observations;
  /** Of all pods together; undefined unless they have a common limit. */
  readonly podsMemory: () => Promise<Observation | undefined>;
  readonly measure: (pods: readonly Pod[], disk: boolean) => Promise<ReadonlyMap<string, MeasuredPod>>;
  /** Running pods, with their allocated resources. */
  readonly pods: () => readonly Pod[];
  readonly evict: (pod: Pod, why: Termination) => void;
  /** Whether an evicted pod still holds resources. */
  readonly isPresent: (uid: string) => boolean;
  /** Removes unused containers and images. */
  readonly reclaimDisk: () => Promise<void>;
}

const POLL_INTERVAL_MS = 10_000;
/** How long after its grace period an evicted pod may hold up the next eviction. */
const CLEANUP_TIMEOUT_MS = 30_000;
const HARD_GRACE_SECONDS = 1;

/**
 * Node-pressure eviction: evicts one pod at a time when memory, disk or PIDs run low, and rejects new pods meanwhile.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/node-pressure-eviction/
 */
export class EvictionManager {
  readonly #options: EvictionOptions;
  readonly #lastSeen = new Map<NodeCondition, number>();
  readonly #thresholds: readonly Threshold[];
  #met: readonly MetThreshold[] = [];
  #podsMemory: Observation | undefined;
  /** The peak free disk space since disk pressure began, or since the last eviction. */
  #diskPeak: Pick<MetThreshold, 'signal' | 'available'> | undefined;
  #timer: Timer | undefined;
  #stopped = false;
  #evicted: { readonly uid: string; readonly waitUntil: number; readonly isSoft: boolean } | undefined;

  constructor(options: EvictionOptions) {
    this.#options = options;
    this.#thresholds = configuredThresholds(options.config);
    // rate() would miss an eviction that creates its series.
    for (const signal of [...this.#thresholds.map(({ signal }) => signal), ...storageLimitSignals])
      options.metrics.evicted(signal, 0);
  }

  start(): void {
    this.#timer = this.#options.clock.after(POLL_INTERVAL_MS, () => {
      this.synchronize()
        .catch((error: unknown) => this.#options.log.warn({ err: error }, 'eviction check failed'))
        .finally(() => {
          if (!this.#stopped) this.start();
        });
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.stop();
  }

  has(condition: NodeCondition): boolean {
    return this.#lastSeen.has(condition);
  }

  /** Rejects a pod because of node pressure. */
  refuses(pod: Pod): AdmissionFailure | undefined {
    if (this.#lastSeen.size === 0 || isCritical(pod)) return undefined;
    if (this.#lastSeen.size === 1 && this.has('MemoryPressure')) {
      if (podQosClass(pod) !== 'BestEffort') return undefined;
      const taint = { key: 'node.kubernetes.io/memory-pressure', effect: 'NoSchedule' } as const;
      if (tolerated(taint, pod.spec.tolerations)) return undefined;
    }
    return { reason: 'Evicted', message: `The node had condition: [${[...this.#lastSeen.keys()].join(' ')}]. ` };
  }

  /** Updates the node conditions. Returns the thresholds for which a pod is due to be evicted. */
  observe(): MetThreshold[] {
    const { clock, config, observe } = this.#options;
    const now = clock.now();
    const seen = { ...observe(), 'allocatableMemory.available': this.#podsMemory };
    this.#met = metThresholds(this.#thresholds, seen, this.#met, now);
    const transition = milliseconds(config.evictionPressureTransitionPeriod);
    for (const [condition, at] of this.#lastSeen) if (now - at >= transition) this.#lastSeen.delete(condition);
    for (const { condition } of this.#met) this.#lastSeen.set(condition, now);
    const due = this.#met.filter(({ kind, since, graceMs }) => kind !== 'condition' && now - since >= graceMs);
    return due.sort((a, b) => Number(a.kind === 'soft') - Number(b.kind === 'soft'));
  }

  /** One check, which evicts at most one pod for node pressure. */
  async synchronize(): Promise<void> {
    const { log, node, pods, podsMemory, recorder, reclaimDisk } = this.#options;
    this.#podsMemory = await podsMemory();
    const [first] = this.observe();
    if (first?.condition !== 'DiskPressure') this.#diskPeak = undefined;
    if ((await this.#enforceStorageLimits()) || !first || this.#awaitsLastVictim(first)) return;
    recorder.event(node, 'Warning', 'EvictionThresholdMet', `Attempting to reclaim ${first.resource}`);
    if (first.condition === 'DiskPressure') {
      await reclaimDisk();
      if (!this.observe().some(({ signal }) => signal === first.signal)) return;
    }
    const candidates = pods().filter((pod) => !isCritical(pod));
    const usage = await this.#options.measure(candidates, first.condition === 'DiskPressure');
    // Measuring can take minutes, in which the pressure may have passed.
    this.#podsMemory = await podsMemory();
    if (!this.observe().some(({ signal, kind }) => signal === first.signal && kind === first.kind)) return;
    // While the disk keeps filling, any pod may be the cause: volumes and deleted open files are not measured.
    const evictsAny = first.condition !== 'DiskPressure' || this.#isDiskFilling(first);
    const victim = rank(candidates, usage, first).find((pod) => evictsAny || freesDisk(usage.get(podUid(pod)), first));
    if (!victim) {
      log.warn({ resource: first.resource }, 'eviction threshold met, but no eviction would help');
      return;
    }
    this.#diskPeak = undefined;
    const message = evictionMessage(victim, usage.get(podUid(victim)), first);
    this.#evict(victim, first.signal, { message, disruption: message }, first.kind === 'soft');
  }

  #isDiskFilling(shortage: MetThreshold): boolean {
    if (this.#diskPeak?.signal !== shortage.signal || this.#diskPeak.available < shortage.available)
      this.#diskPeak = shortage;
    return this.#diskPeak.available - shortage.available >= negligibleDisk(shortage);
  }

  /** A hard threshold does not wait out the grace period of a soft eviction. */
  #awaitsLastVictim({ kind }: MetThreshold): boolean {
    const last = this.#evicted;
    if (!last || (last.isSoft && kind === 'hard')) return false;
    return this.#options.isPresent(last.uid) && this.#options.clock.now() < last.waitUntil;
  }

  /** Evicts pods that exceed their own ephemeral storage limits. */
  async #enforceStorageLimits(): Promise<boolean> {
    if (!this.#options.config.localStorageCapacityIsolation) return false;
    const limited = this.#options.pods().filter((pod) => hasStorageLimits(pod) && !isCritical(pod));
    if (limited.length === 0) return false;
    const usage = await this.#options.measure(limited, true);
    let evicted = false;
    for (const pod of limited) {
      const used = usage.get(podUid(pod));
      const why = used && exceededStorageLimit(pod, used, used.emptyDirs, this.#options.version?.minor);
      if (!why) continue;
      this.#evict(pod, why.signal, { message: why.message }, false);
      evicted = true;
    }
    return evicted;
  }

  #evict(pod: Pod, signal: string, why: Pick<Termination, 'message' | 'disruption'>, isSoft: boolean): void {
    const { clock, config, evict, log, metrics, recorder } = this.#options;
    const own = pod.spec.terminationGracePeriodSeconds ?? 0;
    const softGrace = config.evictionMaxPodGracePeriod < 0 ? own : Math.min(own, config.evictionMaxPodGracePeriod);
    const maxGraceSeconds = Math.max(HARD_GRACE_SECONDS, isSoft ? softGrace : 0);
    log.warn({ pod: podDescription(pod), message: why.message }, 'evicting a pod');
    recorder.event(pod, 'Warning', 'Evicted', why.message);
    this.#evicted = { uid: podUid(pod), isSoft, waitUntil: clock.now() + 1000 * maxGraceSeconds + CLEANUP_TIMEOUT_MS };
    metrics.evicted(signal);
    evict(pod, { ...why, reason: 'Evicted', maxGraceSeconds });
  }
}

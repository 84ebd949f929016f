import type { Node, Pod, PodCondition } from '../../../kube/api/core/v1.gen.ts';
import { podQosClass } from '../../../kube/api/helpers/pod-qos.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import { timeToMs } from '../../../kube/schema/scalars/time.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { podUid } from '../container/pod.ts';
import { findContainer, type RuntimePod } from '../container/state.ts';
import { type AdmissionFailure, checkNode, requestsMore } from './admission.ts';
import { allocationOf, isAllocated, withAllocation } from './allocation.ts';
import { type Amounts, amountsOf, sameAmounts } from './amounts.ts';
import type { Checkpoint, Checkpoints } from './checkpoints.ts';
import { ResizeConditions } from './conditions.ts';
import { resizeMessage } from './messages.ts';

export interface AllocationOptions {
  readonly clock: Clock;
  readonly recorder: EventRecorder;
  readonly checkpoints: Pick<Checkpoints, 'write' | 'remove'>;
  /** Checkpoints from before the agent's start. */
  readonly restored: ReadonlyMap<string, Checkpoint>;
  /** Pods that have neither terminated nor left the API, with their latest status. Those that were not admitted are ignored. */
  readonly activePods: () => readonly Pod[];
  readonly node: () => Node | undefined;
  /** Rejects a pod because of node pressure. */
  readonly pressure: (pod: Pod) => AdmissionFailure | undefined;
  /** Why a resize is infeasible, if it is. */
  readonly infeasible?: (pod: Pod, granted: Pod) => string | undefined;
  /** Called when a pod's allocation or resize conditions change. */
  readonly onChange: (uid: string) => void;
  /** Called each time a resize is deferred. */
  readonly onDeferred?: (uid: string) => void;
  /** Whether the scheduler preempts for deferred resizes. */
  readonly hasResizePreemption?: () => boolean;
}

/** Intervals of the periodic retry of deferred resizes. */
const DEFERRED_RETRY_MS = 30_000;
const RETRY_INTERVAL_MS = 180_000;

/**
 * Admits pods and in-place resizes, and tracks allocated resources. A resize that does not fit is deferred.
 * https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/ (KEP-1287)
 *
 *     desired (spec) -- admit, resize --> allocated (checkpoint) -- pod worker, through CRI --> actuated
 */
export class AllocationManager {
  readonly #options: AllocationOptions;
  readonly #pods: Map<string, Checkpoint>;
  readonly #conditions: ResizeConditions;
  /** Pods with a pending resize, in retry order. */
  #deferred: Pod[] = [];
  #timer: Timer | undefined;
  /** Pods that are being torn down, whose checkpoints must not be written again. */
  readonly #ended = new Set<string>();

  constructor(options: AllocationOptions) {
    this.#options = options;
    this.#pods = new Map(options.restored);
    this.#conditions = new ResizeConditions(options.clock);
    this.#schedule(DEFERRED_RETRY_MS);
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** Allocates a pod's resources, or returns why it is rejected. A restored allocation is always kept. */
  admit(pod: Pod, node = this.#options.node()): AdmissionFailure | undefined {
    const uid = podUid(pod);
    const known = this.#pods.get(uid);
    if (known) {
      this.#conditions.backfill(pod);
      if (!isAllocated(pod, known.allocated)) this.#push(pod);
      return undefined;
    }
    if (!node) return { reason: 'InvalidNodeInfo', message: 'Kubelet cannot get node info.' };
    const refusal = this.#check(pod, node);
    if (refusal) return refusal;
    this.#set(uid, newCheckpoint(pod));
    return undefined;
  }

  /** Allocates without admission, for a running pod that has no checkpoint. */
  adopt(pod: Pod): void {
    const uid = podUid(pod);
    if (!this.#pods.has(uid)) this.#set(uid, newCheckpoint(pod));
  }

  /** The pod with its allocated resources. */
  allocated(pod: Pod): Pod {
    const known = this.#pods.get(podUid(pod));
    return known ? withAllocation(pod, known.allocated) : pod;
  }

  /** The other admitted pods, with their allocated resources. */
  admittedBeside(pod: Pod): Pod[] {
    return this.#options
      .activePods()
      .filter((other) => podUid(other) !== podUid(pod) && this.#pods.has(podUid(other)))
      .map((other) => this.allocated(other));
  }

  /** Handles a spec update: allocates a resize if it fits. */
  update(pod: Pod): void {
    const uid = podUid(pod);
    const known = this.#pods.get(uid);
    if (!known || this.#ended.has(uid)) return;
    if (isAllocated(pod, known.allocated)) {
      this.#deferred = this.#deferred.filter((p) => podUid(p) !== uid);
      if (this.#conditions.pending(uid)) {
        this.#conditions.clearPending(uid);
        this.#options.onChange(uid);
      }
      return;
    }
    const before = this.#deferred.find((p) => podUid(p) === uid);
    // Ignore status-only updates.
    if (before?.metadata.generation !== pod.metadata.generation) this.#push(pod);
  }

  /** Retries deferred resizes. */
  retry(): void {
    this.#schedule(RETRY_INTERVAL_MS);
    const still: Pod[] = [];
    for (const pod of this.#sorted()) {
      const uid = podUid(pod);
      const before = this.#conditions.pending(uid);
      const granted = this.#grant(pod);
      const after = this.#conditions.pending(uid);
      const known = this.#pods.get(uid);
      if (known && !isAllocated(pod, known.allocated)) still.push(pod);
      if (granted || before?.reason !== after?.reason || before?.message !== after?.message)
        this.#options.onChange(uid);
    }
    this.#deferred = still;
  }

  /** Undefined if unknown. */
  actuated(uid: string, container: string): Amounts | undefined {
    return this.#pods.get(uid)?.actuated.containers.get(container);
  }

  actuatedPod(uid: string): Amounts | undefined {
    return this.#pods.get(uid)?.actuated.pod;
  }

  setActuated(uid: string, container: string, amounts: Amounts): void {
    const known = this.#pods.get(uid);
    const before = known?.actuated.containers.get(container);
    if (!known || (before && sameAmounts(before, amounts))) return;
    const containers = new Map(known.actuated.containers).set(container, amounts);
    this.#set(uid, { ...known, actuated: { ...known.actuated, containers } });
  }

  setActuatedPod(uid: string, amounts: Amounts): void {
    const known = this.#pods.get(uid);
    if (!known || (known.actuated.pod && sameAmounts(known.actuated.pod, amounts))) return;
    this.#set(uid, { ...known, actuated: { ...known.actuated, pod: amounts } });
  }

  /** Compares allocated with actuated resources, and reports a completed resize. `pod` has its allocated resources. */
  observe(pod: Pod, runtime: RuntimePod | undefined, resizesVolumes = false): void {
    const uid = podUid(pod);
    if (!this.#pods.has(uid)) return;
    if (resizesVolumes || this.#isInProgress(pod, runtime)) {
      this.#conditions.setInProgress(pod);
      return;
    }
    const generation = this.#conditions.clearInProgress(uid);
    if (generation === undefined) return;
    this.#options.recorder.event(
      pod,
      'Normal',
      'ResizeCompleted',
      resizeMessage('Pod resize completed', pod, generation),
    );
    if (this.#deferred.length > 0) this.retry();
  }

  /** Reports a failure to actuate an allocated resize. */
  failed(pod: Pod, why: string): void {
    const { generation, changed } = this.#conditions.setInProgress(pod, 'Error', why);
    if (!changed) return;
    const message = resizeMessage('Pod resize error', pod, generation, why);
    this.#options.recorder.event(pod, 'Warning', 'ResizeError', message);
  }

  conditions(uid: string): readonly PodCondition[] {
    return this.#conditions.list(uid);
  }

  /** Frees a terminated pod's resources. */
  ended(uid: string): void {
    this.#ended.add(uid);
    this.#conditions.forget(uid);
    this.#deferred = this.#deferred.filter((p) => podUid(p) !== uid);
    this.#options.checkpoints.remove(uid);
    if (this.#deferred.length > 0) this.retry();
  }

  /** Call when the pod is fully removed. */
  forget(uid: string): void {
    this.ended(uid);
    this.#pods.delete(uid);
    this.#ended.delete(uid);
  }

  #set(uid: string, checkpoint: Checkpoint): void {
    this.#pods.set(uid, checkpoint);
    this.#options.checkpoints.write(uid, checkpoint);
  }

  #push(pod: Pod): void {
    this.#deferred = [...this.#deferred.filter((p) => podUid(p) !== podUid(pod)), pod];
    this.retry();
  }

  #check(pod: Pod, node: Node): AdmissionFailure | undefined {
    return this.#options.pressure(pod) ?? checkNode(pod, this.admittedBeside(pod), node);
  }

  /** Returns whether the resize was allocated. If not, sets PodResizePending. */
  #grant(pod: Pod): boolean {
    const { node, recorder } = this.#options;
    const uid = podUid(pod);
    const known = this.#pods.get(uid);
    const on = node();
    if (!known || !on) return false;
    if (isAllocated(pod, known.allocated)) {
      this.#conditions.clearPending(uid);
      return false;
    }
    const infeasible = this.#options.infeasible?.(pod, this.allocated(pod));
    const refusal = infeasible ? { reason: 'Infeasible', message: infeasible } : this.#check(pod, on);
    if (refusal) {
      const state = infeasible ? 'Infeasible' : 'Deferred';
      if (this.#conditions.setPending(pod, state, refusal.message)) {
        const { generation = 0 } = pod.metadata;
        const message = resizeMessage(`Pod resize ${refusal.reason}`, pod, generation, refusal.message);
        recorder.event(pod, 'Warning', `Resize${state}`, message);
      }
      if (!infeasible) this.#options.onDeferred?.(uid);
      return false;
    }
    this.#set(uid, { ...known, allocated: allocationOf(pod) });
    this.#conditions.clearPending(uid);
    this.#conditions.clearInProgress(uid);
    const { generation } = this.#conditions.setInProgress(pod);
    recorder.event(pod, 'Normal', 'ResizeStarted', resizeMessage('Pod resize started', pod, generation));
    return true;
  }

  #isInProgress(pod: Pod, runtime: RuntimePod | undefined): boolean {
    const uid = podUid(pod);
    const whole = this.actuatedPod(uid);
    if (pod.spec.resources && whole && !sameAmounts(whole, amountsOf(pod.spec.resources))) return true;
    return [...(pod.spec.initContainers ?? []), ...pod.spec.containers].some((container) => {
      // A container that is not running gets its resources when it starts.
      if (findContainer(runtime, container.name)?.state !== 'running') return false;
      const done = this.actuated(uid, container.name);
      return done !== undefined && !sameAmounts(done, amountsOf(container.resources, pod.spec.resources));
    });
  }

  /** Resizes without an increase first, then by priority, QoS class and waiting time. */
  #sorted(): Pod[] {
    const waiting = (pod: Pod): number => {
      const since = this.#conditions.pending(podUid(pod))?.lastTransitionTime;
      return since ? timeToMs(since) : Number.MAX_SAFE_INTEGER;
    };
    const rank = (pod: Pod): readonly number[] => [
      requestsMore(pod, this.allocated(pod)) ? 1 : 0,
      -(pod.spec.priority ?? 0),
      // A pod that never preempts must not take the room for which another has preempted.
      pod.spec.preemptionPolicy === 'Never' && this.#options.hasResizePreemption?.() ? 1 : 0,
      podQosClass(pod) === 'Guaranteed' ? 0 : 1,
      waiting(pod),
    ];
    return this.#deferred
      .map((pod) => ({ pod, rank: rank(pod) }))
      .sort((a, b) => {
        const at = a.rank.findIndex((value, i) => value !== b.rank[i]);
        return at < 0 ? 0 : (a.rank[at] ?? 0) - (b.rank[at] ?? 0);
      })
      .map(({ pod }) => pod);
  }

  #schedule(after: number): void {
    this.#timer?.stop();
    this.#timer = this.#options.clock.after(after, () => this.retry());
  }
}

const newCheckpoint = (pod: Pod): Checkpoint => ({
  allocated: allocationOf(pod),
  actuated: { containers: new Map(), pod: undefined },
});

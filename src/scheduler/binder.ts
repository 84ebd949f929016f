import { type Pod, pods } from '../api/core/v1.gen.ts';
import { ApiError, isNotFound } from '../api/errors.ts';
import type { Client } from '../client/client.ts';
import type { Clock } from '../utils/clock.ts';
import type { Logger } from '../utils/log.ts';
import type { Cache } from './cache/cache.ts';
import type { PodGroups } from './cache/pod-groups.ts';
import type { FailureHandler } from './failure-handler.ts';
import type { SchedulerMetrics } from './framework/metrics.ts';
import { writeNomination } from './framework/nomination.ts';
import type { Status } from './framework/types.ts';
import type { WaitingPods } from './framework/waiting-pods.ts';
import type { SchedulingQueue } from './queue/scheduling-queue.ts';
import type { BindingCycle } from './runtime/binding-cycle.ts';
import type { Attempt } from './runtime/framework.ts';
import { singleNodeFailure } from './runtime/schedule-pod.ts';

export interface BinderOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: SchedulerMetrics | undefined;
  readonly cache: Cache;
  readonly queue: SchedulingQueue;
  readonly podGroups: PodGroups;
  readonly waitingPods: WaitingPods;
  readonly failures: FailureHandler;
  /** Takes bindings, which the scheduler waits for when it stops. */
  readonly track: (work: Promise<void>) => void;
  /** A pod gave up the node that it was assumed to be on, or nominated for. */
  readonly onFreed: (pod: Pod) => void;
  /** One more binding may be started. */
  readonly onCapacity: () => void;
}

/** Bindings on their way at a time; more would only wait for each other. */
const MAX_BINDINGS = 128;
/** Until a server that did not say what became of a binding is asked again. */
const askAgainMs = 500;

/** Runs binding cycles: assumes a pod on its node, binds it beside other work, and undoes all where that fails. */
export class Binder {
  readonly #options: BinderOptions;
  /** Pods that wait at Permit or PreBind, by uid. */
  readonly #preparing = new Map<string, AbortController>();
  #bindings = 0;
  readonly #stopped = new AbortController();

  constructor(options: BinderOptions) {
    this.#options = options;
  }

  get hasCapacity(): boolean {
    return this.#bindings < MAX_BINDINGS;
  }

  /** The pod is gone, so nothing has to be prepared for it. */
  abort(uid: string): void {
    this.#preparing.get(uid)?.abort();
  }

  stop(): void {
    this.#stopped.abort();
    for (const gone of this.#preparing.values()) gone.abort();
  }

  /** The pod has a node, if the plugins that are asked now agree; its binding goes on beside the choices for others. */
  begin(attempt: Attempt, cycle: BindingCycle): void {
    const refusal = this.take(cycle);
    if (refusal) this.#options.failures.refuse(attempt, singleNodeFailure(refusal));
    else this.start(attempt, cycle);
  }

  start(attempt: Attempt, cycle: BindingCycle): void {
    this.#bindings++;
    this.#options.track(this.#bind(attempt, cycle));
  }

  /** Nothing is left of it where it is refused, or something breaks. */
  take(cycle: BindingCycle): Status | undefined {
    const { pod, node } = cycle;
    const nominated = this.#options.cache.nominatedNode(pod.pod.metadata.uid);
    this.#options.cache.withdraw(pod.pod.metadata.uid);
    if (nominated && nominated !== node) this.#options.onFreed(pod.pod);
    this.#options.cache.assume(pod, node.name);
    if (pod.pod.spec.schedulingGroup) this.#options.podGroups.place(pod.pod);
    let refusal: Status | undefined;
    try {
      refusal = cycle.begin(this.#options.waitingPods);
    } catch (error) {
      this.giveUp(cycle);
      throw error;
    }
    if (refusal) this.giveUp(cycle);
    return refusal;
  }

  giveUp(cycle: BindingCycle): void {
    cycle.unreserve();
    this.#options.cache.forget(cycle.pod.pod);
    if (cycle.pod.pod.spec.schedulingGroup) this.#options.podGroups.unplace(cycle.pod.pod);
  }

  async #bind(attempt: Attempt, cycle: BindingCycle): Promise<void> {
    const { item, profile, began } = attempt;
    const { pod } = item;
    const { name, namespace = '', uid } = pod.metadata;
    let binding = performance.now();
    try {
      const refusal = cycle.isPrepared ? undefined : await this.#prepare(uid, cycle);
      if (refusal) {
        this.giveUp(cycle);
        this.#options.failures.refuse(attempt, singleNodeFailure(refusal));
        this.#options.onFreed(pod);
        return;
      }
      binding = performance.now();
      try {
        await cycle.bind();
      } catch (error) {
        if (!(await this.#isBoundAfterAll(cycle))) throw error;
      }
      this.#options.queue.done(uid);
      profile.metrics?.point('Bind', performance.now() - binding, 'Success');
      profile.metrics?.attempt('scheduled', performance.now() - began);
      this.#options.metrics?.bound(item, this.#options.clock.now());
      profile.recorder.event(
        pod,
        'Normal',
        'Scheduled',
        `Successfully assigned ${namespace}/${name} to ${cycle.node.name}`,
        { action: 'Binding' },
      );
      cycle.postBind();
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      this.giveUp(cycle);
      // Somebody bound or deleted it meanwhile; the informer says so, or will.
      if (error instanceof PodGoneError) this.#options.queue.done(uid);
      else {
        profile.metrics?.point('Bind', performance.now() - binding, 'Error');
        // Others of its group are placed already, so its place is kept.
        if (pod.spec.schedulingGroup && this.#options.podGroups.isUnplaced(pod)) {
          this.#options.cache.nominate(cycle.pod, cycle.node.name);
        }
        this.#options.failures.retry(attempt, error);
      }
      this.#options.onFreed(pod);
    } finally {
      this.#bindings--;
      this.#options.onCapacity();
    }
  }

  /**
   * The error of a binding does not tell what became of the pod: the answer may be all that was lost, and a webhook may
   * deny with 404 or 409. So the pod is read, and keeps its room until that succeeds. Throws PodGoneError.
   */
  async #isBoundAfterAll({ pod, node }: BindingCycle): Promise<boolean> {
    const { client, clock } = this.#options;
    const { namespace = '', name, uid } = pod.pod.metadata;
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      let now: Pod;
      try {
        now = await client.resource(pods).get(namespace, name);
      } catch (error) {
        if (isNotFound(error)) throw new PodGoneError();
        if (error instanceof ApiError && error.code < 500 && error.code !== 429) break;
        await clock.sleep(askAgainMs, signal);
        continue;
      }
      if (now.metadata.uid === uid && now.spec.nodeName === node.name) return true;
      if (now.metadata.uid !== uid || now.spec.nodeName || now.metadata.deletionTimestamp) throw new PodGoneError();
      break;
    }
    return false;
  }

  /** May take long, and keeps no other pod from being bound. */
  async #prepare(uid: string, cycle: BindingCycle): Promise<Status | undefined> {
    const gone = new AbortController();
    this.#preparing.set(uid, gone);
    this.#bindings--;
    this.#options.onCapacity();
    const {
      pod: { pod },
      node,
    } = cycle;
    // Autoscalers, and a scheduler that takes over, are to know where it is going (KEP-5278).
    const isNews = cycle.takesTime && pod.status.nominatedNodeName !== node.name;
    const nominating = isNews && writeNomination(this.#options, pod, node.name);
    try {
      const refusal = await cycle.prepare(gone.signal).finally(() => nominating);
      if (gone.signal.aborted) throw new PodGoneError();
      return refusal;
    } catch (error) {
      throw gone.signal.aborted ? new PodGoneError() : error;
    } finally {
      this.#bindings++;
      this.#preparing.delete(uid);
    }
  }
}

/** There is nothing to bind any more. */
class PodGoneError extends Error {}

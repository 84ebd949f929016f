import { isFederationTemplate } from '../../kube/api/contracts/federation-template.ts';
import type { Pod } from '../../kube/api/core/v1.gen.ts';
import { pods } from '../../kube/api/core/v1.gen.ts';
import { defaultGates, type FeatureGates, isOnByDefault } from '../../kube/api/feature-gates.ts';
import type { Client } from '../../kube/client/client.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';
import type { EventRecorder } from '../../kube/client/recorder.ts';
import { keyOf, splitKey } from '../../kube/client/store.ts';
import { GuardedWork, templateOf } from '../../kube/client/work-guard.ts';
import type { NodeLiveness } from '../../kube/component-base/node-tunnel.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { timeSlices } from '../../lib/async/time-slices.ts';
import { baselineMinor, type Minor } from '../../lib/kubernetes-version.ts';
import type { Logger } from '../../lib/log.ts';
import type { Registry } from '../../lib/metrics.ts';
import { Binder } from './binder.ts';
import { Cache } from './cache/cache.ts';
import { PodGroups } from './cache/pod-groups.ts';
import type { OnEvent } from './cache/volume-cache.ts';
import { defaultConfiguration, type SchedulerConfiguration } from './config/read.ts';
import { type Cycle, CycleRunner } from './cycle-runner.ts';
import { EventHandlers } from './event-handlers.ts';
import { ExtenderScheduling } from './extender-scheduling.ts';
import { Extenders } from './extenders/extenders.ts';
import { FailureHandler } from './failure-handler.ts';
import { SchedulerMetrics } from './framework/metrics.ts';
import type { QueuedPodInfo } from './framework/types.ts';
import { WaitingPods } from './framework/waiting-pods.ts';
import { createHandle, type SharedHandle } from './handle.ts';
import { PodGroupScheduling } from './pod-group-scheduling.ts';
import { createProfile } from './profile.ts';
import { SchedulingQueue } from './queue/scheduling-queue.ts';
import { ResizePreemption } from './resize-preemption.ts';
import { Framework } from './runtime/framework.ts';

export interface SchedulerOptions {
  readonly client: Client;
  readonly informers: InformerFactory;
  readonly clock: Clock;
  readonly log: Logger;
  readonly recorder: EventRecorder;
  /** In [0, 1). */
  readonly random?: () => number;
  readonly configuration?: SchedulerConfiguration;
  /** The feature gates that are on. Default: those of the version. */
  readonly gates?: FeatureGates;
  /** The cluster's version. Default: the baseline. */
  readonly minor?: Minor;
  /** If given, pods are kept off nodes that do not answer, as far as other nodes fit. */
  readonly liveness?: NodeLiveness;
  /** No metrics are recorded if absent. */
  readonly metrics?: Registry;
}

export interface RunningScheduler {
  stop(): Promise<void>;
}

/** Starts scheduling unassigned pods. May be called before or after the informers are started. */
export function startScheduler(options: SchedulerOptions): RunningScheduler {
  return new Scheduler(options);
}

/** Wires up the scheduler and runs a scheduling cycle for each pod in the queue. */
class Scheduler implements RunningScheduler {
  readonly #cache = new Cache();
  /** By scheduler name. */
  readonly #profiles: ReadonlyMap<string, Framework>;
  readonly #ofPlugins: SharedHandle;
  readonly #queue: SchedulingQueue;
  readonly #metrics: SchedulerMetrics | undefined;
  readonly #handlers: EventHandlers;
  readonly #binder: Binder;
  readonly #failures: FailureHandler;
  readonly #cycles = new CycleRunner(() => this.#wake());
  readonly #writes = new Set<Promise<void>>();
  /** Absent if pods are only scheduled individually. */
  readonly #groupScheduling: PodGroupScheduling | undefined;
  /** Absent without extenders. */
  readonly #extenderScheduling: ExtenderScheduling | undefined;
  readonly #resizes: ResizePreemption | undefined;
  readonly #guarded: GuardedWork | undefined;
  #scheduled = false;
  #ready = false;
  #stopped = false;

  constructor(options: SchedulerOptions) {
    const { client, informers, clock, log, random = Math.random, configuration = defaultConfiguration } = options;
    const { minor = baselineMinor, gates = defaultGates(minor) } = options;
    this.#metrics = options.metrics && new SchedulerMetrics(options.metrics, () => this.#queue.pending());
    this.#guarded = GuardedWork.create((key) => {
      const { namespace, name } = splitKey(key);
      const pod = informers.informer(pods).store.get(namespace, name);
      if (pod) this.#activate(pod, false);
    });
    const waitingPods = new WaitingPods(clock);
    const podGroups = new PodGroups();
    const given = {
      minor,
      client,
      clock,
      log,
      random,
      metrics: this.#metrics,
      cache: this.#cache,
      waitingPods,
      // Deferred because plugins may call it before the queue exists, or from within a queue operation.
      activate: (pod: Pod, { afterError = false } = {}) => queueMicrotask(() => this.#activate(pod, afterError)),
      cancelBinding: (uid: string, reason: string) => this.#binder.cancel(uid, reason),
      ...(gates.has('GangScheduling') && { podGroups }),
    };
    const onEvent: OnEvent = (event, concerns) => {
      // Running informers replay their objects synchronously, before the queue exists.
      if (this.#queue) this.#queue.onEvent(event, concerns);
    };
    this.#ofPlugins = createHandle(given, informers, onEvent);
    const rotation = { next: 0 };
    this.#profiles = new Map(
      configuration.profiles.map((profile) => {
        const { schedulerName } = profile;
        const recorder = options.recorder.as(schedulerName);
        const framework = new Framework({
          profile: createProfile(profile, { ...this.#ofPlugins.handle, schedulerName, recorder }),
          cache: this.#cache,
          random,
          rotation,
          liveness: options.liveness,
          recorder,
          metrics: this.#metrics?.of(schedulerName),
        });
        return [schedulerName, framework];
      }),
    );
    // All profiles share one queue sort order.
    const [first] = this.#profiles.values();
    const less = (a: QueuedPodInfo, b: QueuedPodInfo) => first?.less(a, b) ?? a.timestamp < b.timestamp;
    this.#queue = new SchedulingQueue({
      clock,
      initialBackoffMs: configuration.podInitialBackoffSeconds * 1000,
      longestBackoffMs: configuration.podMaxBackoffSeconds * 1000,
      less,
      gateOf: (pod) => this.#profileOf(pod)?.gateOf(pod),
      events: new Map([...this.#profiles.values()].flatMap(({ events }) => [...events])),
      onReady: () => this.#wake(),
      onIncoming: (queue, event) => this.#metrics?.incoming(queue, event),
    });
    const shared = {
      client,
      clock,
      log,
      metrics: this.#metrics,
      cache: this.#cache,
      queue: this.#queue,
      podGroups,
      waitingPods,
      profileOf: (pod: Pod) => this.#profileOf(pod),
      pending: (pod: Pod) => this.#handlers.pending(pod),
      withdraw: (pod: Pod) => this.#handlers.withdraw(pod),
      track: (work: Promise<void>) => this.#track(work),
    };
    this.#failures = new FailureHandler(shared);
    this.#binder = new Binder({
      ...shared,
      failures: this.#failures,
      liveness: options.liveness,
      onCapacity: () => {
        if (this.#queue.canPop) this.#wake();
      },
      onFreed: (pod) => this.#handlers.onPlaced('AssignedPod/Delete', pod, undefined),
    });
    const steps = { ...shared, binder: this.#binder, failures: this.#failures, cycles: this.#cycles };
    this.#extenderScheduling =
      configuration.extenders.length > 0
        ? new ExtenderScheduling({ ...steps, less, extenders: new Extenders(configuration.extenders, clock, log) })
        : undefined;
    const hasGroups = gates.has('GenericWorkload');
    this.#groupScheduling = hasGroups
      ? new PodGroupScheduling({ ...steps, extenderScheduling: this.#extenderScheduling })
      : undefined;
    this.#handlers = new EventHandlers({
      ...shared,
      informers,
      recorder: options.recorder.as('default-scheduler'),
      hasGroups,
      onGone: (pod) => this.#binder.abort(pod.metadata.uid),
      onNodeDeleted: (name) => this.#binder.onNodeDeleted(name),
    });
    this.#resizes = isOnByDefault('InPlacePodVerticalScalingSchedulerPreemption', minor)
      ? new ResizePreemption({ ...steps, informers })
      : undefined;
    // Before the informers sync, nodes would look empty or be missing.
    void Promise.all([this.#handlers.hasSynced, this.#ofPlugins.hasSynced()]).then(
      () => {
        if (this.#stopped) return;
        this.#ready = true;
        this.#groupScheduling?.completeInterrupted();
        this.#resizes?.start();
        this.#wake();
      },
      () => {},
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cycles.stop();
    this.#queue.close();
    this.#handlers.stop();
    this.#ofPlugins.stop();
    this.#binder.stop();
    this.#extenderScheduling?.stop();
    await Promise.all([...this.#writes, this.#resizes?.stop()]);
  }

  /** Undefined for pods of other schedulers. */
  #profileOf(pod: Pod): Framework | undefined {
    if (isFederationTemplate(pod)) return undefined;
    return this.#profiles.get(pod.spec.schedulerName || 'default-scheduler');
  }

  #activate(pod: Pod, afterError: boolean): void {
    const now = this.#ready && !this.#stopped && this.#handlers.pending(pod);
    if (!now || !this.#profileOf(now) || this.#cache.isAssumed(now.metadata.uid)) return;
    const failed = afterError && this.#queue.take(now.metadata.uid);
    if (failed) this.#queue.addAfterError(failed);
    else this.#queue.update(now, true);
  }

  #wake(): void {
    if (this.#scheduled || !this.#ready || this.#stopped) return;
    this.#scheduled = true;
    void timeSlices.scheduling.next().then(() => {
      this.#scheduled = false;
      this.#run();
    });
  }

  #run(): void {
    const slice = timeSlices.scheduling.begin();
    while (!this.#stopped && this.#binder.hasCapacity && !this.#cycles.isBusy) {
      // The process may be busy although the active queue is empty, so pop one backoff pod per event loop turn.
      const isEarly = this.#queue.active === 0;
      const item = this.#queue.pop();
      if (!item) return;
      this.#scheduleGuarded(item);
      if (isEarly || slice.over) {
        if (this.#queue.canPop) this.#wake();
        return;
      }
    }
  }

  #scheduleGuarded(item: QueuedPodInfo): void {
    if (!this.#guarded) {
      this.#cycles.start(this.#schedule(item));
      return;
    }
    const { pod } = item;
    const key = keyOf(pod);
    const work = { worker: 'the scheduler', key, object: { type: pods, key }, template: templateOf(pod) };
    if (this.#guarded.skips(work)) {
      this.#queue.done(pod.metadata.uid);
      return;
    }
    const { guard } = this.#guarded;
    this.#cycles.start(this.#schedule(item), () => guard.begin(work));
  }

  *#schedule(item: QueuedPodInfo): Cycle {
    const { pod, info } = item;
    const profile = this.#profileOf(pod);
    if (pod.metadata.deletionTimestamp || !profile) {
      this.#queue.done(pod.metadata.uid);
      return;
    }
    if (pod.spec.schedulingGroup && this.#groupScheduling) {
      // Rerun PreEnqueue: the group or other members may have been deleted since.
      if (profile.gateOf(pod) === undefined) yield* this.#groupScheduling.schedule(item, profile);
      else {
        this.#queue.done(pod.metadata.uid);
        this.#queue.add(pod);
      }
      return;
    }
    if (this.#extenderScheduling?.extenders.areInterested(pod)) {
      this.#extenderScheduling.schedule(item, profile);
      return;
    }
    const attempt = { item, profile, began: performance.now() };
    try {
      const decision = yield* profile.decide(info);
      this.#metrics?.chosen(performance.now() - attempt.began);
      // A pod that is bound or deleted during a pause leaves the queue.
      const isWaiting = () => this.#queue.isInFlight(pod.metadata.uid);
      if (decision.node) {
        if (isWaiting()) this.#binder.begin(attempt, decision.cycle);
        return;
      }
      const result = yield* profile.runPostFilter(info, decision);
      if (isWaiting()) this.#failures.handlePostFilter(attempt, decision.failure, result);
    } catch (error) {
      this.#failures.retry(attempt, error);
    }
  }

  #track(work: Promise<void>): void {
    this.#writes.add(work);
    void work.finally(() => this.#writes.delete(work));
  }
}

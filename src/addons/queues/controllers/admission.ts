import { unlessNotFound } from '../../../api/machinery/errors.ts';
import { controllerOf } from '../../../api/machinery/owner-references.ts';
import type { KubeObject } from '../../../api/machinery/resource.ts';
import { type ControllerOptions, runController } from '../../../client/controller.ts';
import { ObjectGuard } from '../../../client/object-guard.ts';
import { ExponentialLimiter } from '../../../client/rate-limiter.ts';
import { keyOf, splitKey } from '../../../client/store.ts';
import { WorkQueue } from '../../../client/work-queue.ts';
import { deepEqual } from '../../../schema/json/equal.ts';
import { turns } from '../../../utils/async/turns.ts';
import { Admitter } from '../admission/admitter.ts';
import type { Examine } from '../admission/pass.ts';
import type { Cause, Decision, PreemptionReason } from '../admission/types.ts';
import { SOURCE_ANNOTATION } from '../api/names.ts';
import { type Workload, workloads } from '../api/resources.ts';
import { conditionOf, isHolding, isStopping, pending, released } from '../api/workload-status.ts';
import { configOf } from '../model/config.ts';
import { admissionOf, entryOf, type Setup, whyEvict } from '../model/entries.ts';
import { whyWaiting } from '../model/waiting.ts';
import { type Context, watch } from './context.ts';
import { Intents } from './intents.ts';

const DECIDE = 'decide';
/** Concurrent writes share a commit of the store. */
const WRITERS = 64;
/** A slower pass is followed by a pause of twice its length, so that the server stays responsive. */
const QUICK_PASS_MS = 5;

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
  readonly #intents = new Intents();
  readonly #guard = new ObjectGuard('queues-admission', () => this.#onConfiguration());
  #admitter: Admitter;
  #reconfigure = true;

  constructor(context: Context) {
    const { informers, clock, log, manager } = context;
    this.#context = context;
    this.#setup = {
      resourceflavors: informers.resourceflavors.store,
      cohorts: informers.cohorts.store,
      clusterqueues: informers.clusterqueues.store,
      localqueues: informers.localqueues.store,
      namespaces: informers.namespaces.store,
      limitranges: informers.limitranges.store,
      runtimeclasses: informers.runtimeclasses.store,
    };
    this.#passes = new WorkQueue({ name: 'queues-admission', clock });
    this.#writes = new WorkQueue({ name: 'queues-workloads', clock, rateLimiter: new ExponentialLimiter(5, 10_000) });
    this.#admitter = new Admitter(configOf([], [], []));
    this.#watch();
    // Holds outlast a restart.
    for (const workload of informers.workloads.store.list().filter(isHolding))
      this.#admitter.history.blockedSince.set(keyOf(workload), 0);
    const run = (options: Omit<ControllerOptions, 'name' | 'log'>) =>
      manager.add(options.queue.name, runController({ ...options, name: options.queue.name, log }));
    const objectOf = (key: string) => ({ type: workloads, key });
    run({ queue: this.#writes, workers: WRITERS, reconcile: (key) => this.#write(key), objectOf });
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

  #watch(): void {
    const context = this.#context;
    const { informers } = context;
    const reconfigure = () => this.#onConfiguration();
    const edited = ({ metadata: a }: KubeObject, { metadata: b }: KubeObject) =>
      a.generation !== b.generation || !deepEqual(a.annotations, b.annotations);
    watch(context, informers.resourceflavors, reconfigure, edited);
    watch(context, informers.cohorts, reconfigure, edited);
    watch(context, informers.clusterqueues, reconfigure, edited);
    watch(context, informers.runtimeclasses, reconfigure);
    const observeAll = (namespace = '') => {
      for (const workload of informers.workloads.store.list(namespace)) this.#observe(keyOf(workload));
    };
    watch(context, informers.namespaces, ({ metadata }) => observeAll(metadata.name));
    watch(context, informers.limitranges, ({ metadata }) => observeAll(metadata.namespace));
    watch(context, informers.localqueues, ({ metadata }) => observeAll(metadata.namespace), edited);
    watch(context, informers.workloads, (workload) => this.#observe(keyOf(workload)));
  }

  readonly #examine: Examine = (key, work) => this.#guard.run(workloads, key, work);

  #onConfiguration(): void {
    this.#reconfigure = true;
    this.#passes.add(DECIDE);
  }

  /**
   * An admitted workload is never quarantined: that would free its quota, and its pod templates are not read anyway.
   */
  #entryOf(workload: Workload): ReturnType<typeof entryOf> {
    if (workload.status?.admission) return entryOf(workload, this.#setup);
    const key = keyOf(workload);
    if (this.#guard.skips(workloads, key)) return QUARANTINED;
    return this.#guard.run(workloads, key, () => entryOf(workload, this.#setup));
  }

  #stored(key: string): Workload | undefined {
    const { namespace, name } = splitKey(key);
    return this.#context.informers.workloads.store.get(namespace, name);
  }

  #observe(key: string): void {
    const stored = this.#stored(key);
    this.#intents.settle(key, stored);
    this.#passes.add(DECIDE);
    const now = this.#context.clock.now();
    let workload = stored && this.#intents.apply(stored, now);
    const eviction = workload && whyEvict(workload, this.#setup);
    if (stored && eviction) {
      this.#intents.add(stored, { eviction });
      workload = this.#intents.apply(stored, now);
    }
    const entry = workload && this.#entryOf(workload);
    if (entry && 'key' in entry) this.#examine(key, () => this.#admitter.set(entry));
    else this.#admitter.delete(key);
    if (entry && !('usage' in entry)) this.unreported.add(key);
    else this.unreported.delete(key);
    if (workload !== stored || (workload && mayRelease(workload))) this.#writes.add(key);
  }

  async #decide(): Promise<void> {
    // Lets the events of one commit arrive together.
    await turns.take();
    const { clock, informers } = this.#context;
    const started = clock.now();
    if (this.#reconfigure) {
      const { clusterqueues, cohorts, resourceflavors } = this.#setup;
      const config = configOf(clusterqueues.list(), cohorts.list(), resourceflavors.list());
      this.#admitter = new Admitter(config, this.#admitter.history);
      for (const workload of informers.workloads.store.list()) this.#observe(keyOf(workload));
      this.#reconfigure = false;
    }
    for (const decision of this.#admitter.decide(started, this.#examine)) this.#carryOut(decision);
    const now = clock.now();
    if (now - started > QUICK_PASS_MS) this.#passes.pause(DECIDE, Math.min(2 * (now - started), 1000));
    const { dueAt } = this.#admitter;
    // Longer delays overflow a timer.
    if (Number.isFinite(dueAt)) this.#passes.addAfter(DECIDE, Math.min(dueAt - now, 3_600_000));
    this.onChange();
  }

  #carryOut(decision: Decision): void {
    const stored = this.#stored(decision.key);
    if (!stored) return;
    if (decision.type === 'admit')
      this.#intents.add(stored, { admission: admissionOf(decision.queue, decision.podSets) });
    else {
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
    const cause = entry && 'reason' in entry ? entry : whyWaiting(this.#admitter, key);
    const { reason, message } = conditionOf(workload, 'QuotaReserved') ?? {};
    return deepEqual(cause, { reason, message }) ? undefined : cause;
  }

  /** Every write names the resourceVersion that it was decided on, so a stale decision cannot take effect. */
  async #write(key: string): Promise<void> {
    const { client, clock, recorder } = this.#context;
    const stored = this.#stored(key);
    if (!stored) return;
    const now = clock.now();
    const { admission, eviction } = this.#intents.get(key) ?? {};
    let next = this.#intents.apply(stored, now);
    if (!admission && mayRelease(next)) next = released(next, now);
    const cause = next === stored ? this.#newCause(stored) : undefined;
    if (cause) next = pending(stored, cause, now);
    if (next === stored || !(await client.resource(workloads).updateStatus(next).catch(unlessNotFound))) return;
    if (admission) recorder.event(stored, 'Normal', 'Admitted', `Admitted by ClusterQueue ${admission.clusterQueue}`);
    if (eviction) recorder.event(stored, 'Normal', eviction.reason, eviction.message);
  }
}

/** An evicted Workload without a controller has no pods to wait for. */
const mayRelease = (workload: Workload): boolean =>
  isStopping(workload) && !controllerOf(workload) && !workload.metadata.annotations?.[SOURCE_ANNOTATION];

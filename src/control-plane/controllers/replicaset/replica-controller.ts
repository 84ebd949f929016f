import type { ReplicaSet, ReplicaSetStatus } from '../../../kube/api/apps/v1.gen.ts';
import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodActive, isPodReady, untilNextAvailable } from '../../../kube/api/helpers/pod-status.ts';
import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import {
  claimOwnedObjects,
  controlledBy,
  countControlledBy,
  indexByController,
} from '../../../kube/client/controller-ref.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { TallyEntry } from '../../../kube/client/tally.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { EXPECTATION_TIMEOUT_MS, Expectations } from '../shared/expectations.ts';
import { ExpectedPods } from '../shared/expected-pods.ts';
import { observePods } from '../shared/observe-pods.ts';
import { PodControl, podFromTemplate } from '../shared/pod-control.ts';
import { hasSameTallyKey, orphanTallyOf, podTallyOf, tallyByController } from '../shared/pod-tally.ts';
import { podsToDelete } from '../shared/ranking.ts';
import { startReconciler } from '../shared/start.ts';
import { overloadSyncInterval, statusSyncInterval } from '../shared/sync-intervals.ts';
import { creatablePods } from '../shared/unready-limit.ts';
import { writeStatus } from '../shared/write-status.ts';
import { ReplicaSetMetrics } from './metrics.ts';
import { calculateStatus, countReplicas, sameStatus } from './status.ts';

const WORKERS = 5;
/** Maximum pods created or deleted per sync. */
const BURST = 500;

export type Replicas = Pick<ReplicaSet, 'metadata' | 'spec' | 'status'>;

/** Adapts ReplicaSets or ReplicationControllers to the shared controller. */
export interface ReplicaKind<T extends KubeObject> {
  /** The work queue's name. */
  readonly name: string;
  /** The source component of events. */
  readonly component: string;
  readonly type: ResourceType<T>;
  readonly replicas: (object: T) => Replicas;
  readonly withStatus: (object: T, status: ReplicaSetStatus) => T;
}

export function startReplicaController<T extends KubeObject>(
  context: ControllerContext,
  kind: ReplicaKind<T>,
): ControllerHandle {
  const controller = new ReplicaController(context, kind);
  return startReconciler(context, {
    name: kind.name,
    workers: WORKERS,
    waitFor: [controller.sets, controller.pods],
    observe: (queue) => controller.observe(queue),
    reconcile: (key, queue) => controller.reconcile(key, queue),
  });
}

interface Owned {
  readonly alike: readonly TallyEntry<Pod>[];
  readonly list: () => readonly Pod[];
}

class ReplicaController<T extends KubeObject> {
  readonly sets: Informer<T>;
  readonly pods: Informer<Pod>;
  readonly #kind: ReplicaKind<T>;
  readonly #context: ControllerContext;
  readonly #expectedPods: ExpectedPods;
  readonly #expectations: Expectations;
  readonly #metrics: ReplicaSetMetrics | undefined;

  constructor(context: ControllerContext, kind: ReplicaKind<T>) {
    this.#context = context;
    this.#kind = kind;
    this.sets = indexByController(context.informers.informer(kind.type));
    this.pods = tallyByController(indexByController(context.informers.informer(pods)));
    this.#expectations = new Expectations(context.clock);
    this.#metrics = context.metrics && new ReplicaSetMetrics(context.metrics);
    this.#expectedPods = new ExpectedPods(
      new PodControl(context.client, context.recorder.as(kind.component), context.clock),
      this.#expectations,
    );
  }

  observe(queue: WorkQueue): (() => void)[] {
    const selectorOf = (set: T) => this.#kind.replicas(set).spec.selector;
    const statusDelay = (set: T) => {
      const count = countControlledBy(this.pods, set);
      return Math.max(statusSyncInterval(count), this.#context.isOverloaded?.() ? overloadSyncInterval(count) : 0);
    };
    return [
      this.sets.addHandler({
        onAdd: (set) => queue.add(keyOf(set)),
        // Delay status-only updates, which are mostly this controller's own.
        onUpdate: (before, set) =>
          queue.addAfter(keyOf(set), before.metadata.generation === set.metadata.generation ? statusDelay(set) : 0),
        onDelete: (set) => {
          this.#expectations.forget(keyOf(set));
          queue.add(keyOf(set));
        },
      }),
      ...observePods({
        informers: this.#context.informers,
        pods: this.pods,
        owners: this.sets,
        queue,
        expectations: this.#expectations,
        selectorOf,
        isIrrelevantUpdate: hasSameTallyKey,
        progressDelay: (set) => (this.#isFullyReady(set) ? 0 : statusDelay(set)),
        isSettled: (set) =>
          countControlledBy(this.pods, set) === this.#kind.replicas(set).spec.replicas &&
          podTallyOf(this.pods, set).every(({ one }) => isPodReady(one)),
      }),
    ];
  }

  /** Ignores pods that have ended or are terminating. */
  #isFullyReady(set: T): boolean {
    const { replicas = 0 } = this.#kind.replicas(set).spec;
    // This runs for each change of a pod, and the tally has an entry for each second in which pods became ready.
    if (countControlledBy(this.pods, set) < replicas) return false;
    const active = podTallyOf(this.pods, set).filter(({ one }) => isPodActive(one));
    const count = active.reduce((sum, pods) => sum + pods.count, 0);
    return count === replicas && active.every(({ one }) => isPodReady(one));
  }

  async reconcile(key: string, queue: WorkQueue): Promise<void> {
    const { namespace, name } = splitKey(key);
    const set = this.sets.store.get(namespace, name);
    if (!set) {
      this.#expectations.forget(key);
      return;
    }
    const { clock } = this.#context;
    const wanted = this.#kind.replicas(set);
    const satisfied = this.#expectations.satisfied(key);
    const owned = await this.#owned(set);
    const now = clock.now();
    const seen = countReplicas(wanted, owned.alike, now);
    let error: unknown;
    if (satisfied && !set.metadata.deletionTimestamp) error = await this.#manage(key, set, seen.active, owned);
    if (!satisfied) queue.addAfter(key, EXPECTATION_TIMEOUT_MS + 1);
    await this.#writeStatus(set, calculateStatus(wanted, seen, error, now), !satisfied);
    if (error !== undefined) throw error;
    const active = owned.alike.map(({ one }) => one).filter(isPodActive);
    const wait = untilNextAvailable(active, wanted.spec.minReadySeconds ?? 0, now);
    if (wait !== undefined) queue.addAfter(key, wait);
  }

  /** The set's pods. Uses the tally if there is nothing to adopt or release, which is the usual case. */
  async #owned(set: T): Promise<Owned> {
    const selector = labelSelector(this.#kind.replicas(set).spec.selector);
    const matches = ({ one }: TallyEntry<Pod>) => selector.matches(one.metadata.labels);
    const own = podTallyOf(this.pods, set);
    const unmatched = own.filter((pods) => !matches(pods));
    const orphans = orphanTallyOf(this.pods, set.metadata.namespace).filter(matches);
    if (set.metadata.deletionTimestamp || ![...unmatched, ...orphans].some(({ one }) => isPodActive(one))) {
      const list = () => {
        const all = controlledBy(this.pods, set);
        return podTallyOf(this.pods, set).every(matches)
          ? all
          : all.filter(({ metadata }) => selector.matches(metadata.labels));
      };
      return { alike: own.filter(matches), list };
    }
    const claimed = await claimOwnedObjects({
      client: this.#context.client,
      objects: this.pods,
      owner: set,
      owners: this.#kind.type,
      selector,
      negotiable: isPodActive,
    });
    return { alike: claimed.map((one) => ({ one, count: 1 })), list: () => claimed };
  }

  /** Returns the error, if any, for the ReplicaFailure condition. */
  async #manage(key: string, set: T, count: number, owned: Owned): Promise<unknown> {
    const { replicas = 1 } = this.#kind.replicas(set).spec;
    if (count < replicas) return this.#create(key, set, Math.min(replicas - count, BURST), owned);
    if (count === replicas) return undefined;
    const active = owned.list().filter(isPodActive);
    return this.#delete(key, set, active, Math.min(active.length - replicas, BURST));
  }

  async #create(key: string, set: T, wanted: number, { alike }: Owned): Promise<unknown> {
    const { template } = this.#kind.replicas(set).spec;
    const unready = alike.reduce((sum, { one, count }) => sum + (isPodActive(one) && !isPodReady(one) ? count : 0), 0);
    const count = creatablePods(this.#context.recorder.as(this.#kind.component), set, template, { wanted, unready });
    this.#expectations.expect(key, count);
    const pod = podFromTemplate(template, set);
    return this.#expectedPods.create(key, set, this.#kind.replicas(set).spec.selector, count, () => pod);
  }

  async #delete(key: string, set: T, active: readonly Pod[], count: number): Promise<unknown> {
    const now = this.#context.clock.now();
    const { minReadySeconds } = this.#kind.replicas(set).spec;
    const toDelete = podsToDelete(active, this.#related(set), count, now, minReadySeconds);
    if (count < active.length) this.#metrics?.scaledDown(active, toDelete, now);
    this.#expectations.expect(key, 0, toDelete.map(keyOf));
    return this.#expectedPods.delete(key, set, toDelete);
  }

  /** Pods of all sets with the same controller, such as a Deployment's old and new ReplicaSets. */
  #related(set: T): Pod[] {
    const owner = controllerOf(set);
    if (!owner) return controlledBy(this.pods, set);
    const siblings = controlledBy(this.sets, { metadata: owner }).filter(
      ({ metadata }) => metadata.namespace === set.metadata.namespace,
    );
    // Not flatMap, which copies thousands of pods one by one.
    return siblings.reduce<Pod[]>((all, other) => all.concat(controlledBy(this.pods, other)), []);
  }

  /**
   * While the cache lacks the set's own writes, observedGeneration stays as it is. Its Deployment would otherwise take
   * deleted pods for available ones, or fill the room of pods that have been created.
   */
  async #writeStatus(set: T, status: ReplicaSetStatus, isCacheBehind: boolean): Promise<void> {
    const { type, replicas, withStatus } = this.#kind;
    const updated = (of: T) =>
      withStatus(
        of,
        isCacheBehind ? { ...status, observedGeneration: replicas(of).status.observedGeneration } : status,
      );
    if (sameStatus(replicas(set).status, replicas(updated(set)).status)) return;
    await writeStatus(this.#context.client, type, set, updated);
  }
}

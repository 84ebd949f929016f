import {
  type ControllerRevision,
  controllerrevisions,
  type StatefulSet,
  type StatefulSetStatus,
  statefulsets,
} from '../../../kube/api/apps/v1.gen.ts';
import { type PersistentVolumeClaim, type Pod, persistentvolumeclaims, pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodActive, isPodReady, untilNextAvailable } from '../../../kube/api/helpers/pod-status.ts';
import { isAlreadyExists, isNamespaceTerminating, isNotFound } from '../../../kube/api/machinery/errors.ts';
import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import {
  claimOwnedObjects,
  controlledBy,
  indexByController,
  resolveControllerRef,
} from '../../../kube/client/controller-ref.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { slowStart } from '../shared/batches.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { Expectations } from '../shared/expectations.ts';
import { observePods } from '../shared/observe-pods.ts';
import { observeRevisions } from '../shared/observe-revisions.ts';
import { reportUnselected } from '../shared/own-selector.ts';
import { hasSameTallyKey } from '../shared/pod-tally.ts';
import { templateOf } from '../shared/revisions.ts';
import { startReconciler } from '../shared/start.ts';
import { creatablePods } from '../shared/unready-limit.ts';
import { UNSEEN_WRITE_RETRY_MS, UnseenWrites } from '../shared/unseen-writes.ts';
import { writeStatus } from '../shared/write-status.ts';
import { WriteTracker } from '../shared/write-tracker.ts';
import { Claims } from './claims.ts';
import { Frontiers, narrowedTo } from './frontier.ts';
import { claimPrefixes, missingLabels, newPod, ordinalOf, podNameOf, usesCurrentRevision } from './identity.ts';
import { membersOf, plan } from './plan.ts';
import { deletesClaims } from './retention.ts';
import { cleanUpRevisions, type Revisions, syncRevisions } from './revisions.ts';
import { calculateStatus, sameStatus } from './status.ts';

const WORKERS = 5;
const BY_CLAIM_PREFIX = 'claim-prefix';
/** Caching scale-up progress checks all claims without yielding, so a set with more claims always gets a full sync. */
const MAX_CLAIMS_CHECKED_AT_ONCE = 20_000;

/**
 * Manages the pods of StatefulSets, each with a stable name, hostname and storage.
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/
 */
export function startStatefulSetController(context: ControllerContext): ControllerHandle {
  const controller = new StatefulSetController(context);
  return startReconciler(context, {
    name: 'statefulset',
    workers: WORKERS,
    waitFor: controller.informers,
    observe: (queue) => controller.observe(queue),
    reconcile: (key, queue) => controller.reconcile(key, queue),
  });
}

class StatefulSetController {
  readonly #context: ControllerContext;
  readonly #unseen: UnseenWrites<Pod>;
  readonly #sets: Informer<StatefulSet>;
  readonly #pods: Informer<Pod>;
  readonly #revisions: Informer<ControllerRevision>;
  readonly #claims: Claims;
  readonly #frontiers = new Frontiers();
  readonly #writes = new WriteTracker();
  readonly informers: readonly { readonly hasSynced: Promise<void> }[];

  constructor(context: ControllerContext) {
    const { client, informers } = context;
    this.#context = { ...context, recorder: context.recorder.as('statefulset-controller') };
    this.#sets = informers.informer(statefulsets).addIndex(BY_CLAIM_PREFIX, claimPrefixes);
    this.#pods = indexByController(informers.informer(pods));
    this.#revisions = indexByController(informers.informer(controllerrevisions));
    const claims = indexByController(informers.informer(persistentvolumeclaims));
    this.#unseen = new UnseenWrites(client.resource(pods), this.#pods.store);
    this.#claims = new Claims(client, claims, this.#context.recorder);
    this.informers = [this.#sets, this.#pods, this.#revisions, claims];
  }

  observe(queue: WorkQueue): (() => void)[] {
    const wake = (set: StatefulSet) => queue.add(keyOf(set));
    // No expectations are ever set: fixed pod names make a repeated write harmless.
    const { clock } = this.#context;
    const expectations = new Expectations(clock);
    const observe = (deleted: boolean) => (pod: Pod) => this.#frontiers.observe(pod, deleted, clock.now());
    const [changed, deleted] = [observe(false), observe(true)];
    const setsOf = (claim: PersistentVolumeClaim) => {
      const key = keyOf(claim);
      return this.#sets.store.byIndex(BY_CLAIM_PREFIX, key.slice(0, key.lastIndexOf('-')));
    };
    // A pending pod needs a deleted claim created again, and a new pod waits for its predecessor's claim to go.
    const onClaimDeleted = (claim: PersistentVolumeClaim) => setsOf(claim).forEach(wake);
    // The cached progress says that the claims of the pods before it have the right owners.
    const onOwnersChanged = (claim: PersistentVolumeClaim) => {
      for (const set of setsOf(claim)) {
        this.#frontiers.forget(keyOf(set));
        wake(set);
      }
    };
    // The policy may have changed since the claim was written.
    const onClaimWritten = (claim: PersistentVolumeClaim) => {
      const set = resolveControllerRef(this.#sets, claim.metadata.namespace ?? '', controllerOf(claim));
      if (set && !deletesClaims(set)) wake(set);
    };
    return [
      this.#context.informers.informer(persistentvolumeclaims).addHandler({
        onAdd: onClaimWritten,
        onUpdate: (before, claim) =>
          deepEqual(before.metadata.ownerReferences, claim.metadata.ownerReferences)
            ? onClaimWritten(claim)
            : onOwnersChanged(claim),
        onDelete: onClaimDeleted,
      }),
      this.#pods.addHandler({ onAdd: changed, onUpdate: (_, pod) => changed(pod), onDelete: deleted }),
      this.#sets.addHandler({ onAdd: wake, onUpdate: (_, set) => wake(set), onDelete: wake }),
      observeRevisions(this.#revisions, this.#sets, wake),
      ...observePods({
        informers: this.#context.informers,
        pods: this.#pods,
        owners: this.#sets,
        queue,
        expectations,
        selectorOf: (set) => set.spec.selector,
        isIrrelevantUpdate: (before, pod) => before.status.phase === pod.status.phase && hasSameTallyKey(before, pod),
        // A sync with cached scale-up progress is cheap, so events need no batching.
        isSettled: (set) => this.#frontiers.has(set),
      }),
    ];
  }

  async reconcile(key: string, queue: WorkQueue): Promise<void> {
    const { namespace, name } = splitKey(key);
    const set = this.#sets.store.get(namespace, name);
    if (!set) {
      this.#writes.forget(key);
      this.#unseen.forget(key);
      this.#frontiers.forget(key);
      return;
    }
    // Which revision a new pod gets depends on what the last pass wrote to the status.
    if (this.#writes.isStale(key, set)) return;
    if (set.metadata.deletionTimestamp) return this.#countRemaining(key, set);
    if (await this.#unseen.exist(key)) return queue.addAfter(key, UNSEEN_WRITE_RETRY_MS);
    const { client, clock, recorder, features = defaultFeatures } = this.#context;
    const revisions = await syncRevisions(client, this.#revisions, set, features.minor).catch((error: unknown) => {
      reportUnselected(recorder, set, error);
      throw error;
    });
    const revision = revisions.update.metadata.name;
    const frontier = this.#frontiers.advance(set, revision, (pod) => this.#pods.store.get(namespace, pod), clock.now());
    const mine = frontier ? [frontier.pod ?? []].flat() : await this.#claimPods(set, revision);
    let replaced: readonly Pod[] = [];
    let failure: unknown;
    try {
      replaced = await this.#act(set, frontier ? narrowedTo(set, frontier) : set, mine, revisions);
    } catch (error) {
      failure = error;
    }
    const now = clock.now();
    const [current, update] = [revisions.current.metadata.name, revision];
    const input = { pods: mine, settled: frontier?.settled, current, update, replaced, now, minor: features.minor };
    const status = calculateStatus(set, input);
    const delay = this.#frontiers.statusDelay(key, now);
    if (delay > 0) queue.addAfter(key, delay);
    else await this.#writeStatus(key, set, status);
    await cleanUpRevisions(client, set, revisions, mine);
    if (failure !== undefined) throw failure;
    const wait = untilNextAvailable(mine, set.spec.minReadySeconds ?? 0, now);
    if (wait !== undefined) queue.addAfter(key, wait);
  }

  /** The garbage collector deletes a terminating set's revisions, so its status keeps their names. */
  async #countRemaining(key: string, set: StatefulSet): Promise<void> {
    this.#frontiers.forget(key);
    const { currentRevision: current, updateRevision: update } = set.status;
    const input = {
      pods: controlledBy(this.#pods, set),
      current,
      update,
      replaced: [],
      now: this.#context.clock.now(),
      minor: (this.#context.features ?? defaultFeatures).minor,
    };
    await this.#writeStatus(key, set, calculateStatus(set, input));
  }

  async #writeStatus(key: string, set: StatefulSet, status: StatefulSetStatus): Promise<void> {
    if (sameStatus(set.status, status)) return;
    const written = await writeStatus(this.#context.client, statefulsets, set, (fresh) => ({ ...fresh, status }));
    if (written) this.#writes.wrote(key, written);
  }

  async #claimPods(set: StatefulSet, revision: string): Promise<readonly Pod[]> {
    const { client, clock } = this.#context;
    const mine = await claimOwnedObjects({
      client,
      objects: this.#pods,
      owner: set,
      owners: statefulsets,
      selector: labelSelector(set.spec.selector),
      matches: (pod) => ordinalOf(set, pod) >= 0,
    });
    // Adoption waits for the API server, so the cache may have moved on.
    const cached = controlledBy(this.#pods, set);
    if (
      cached.length === mine.length &&
      mine.length * (set.spec.volumeClaimTemplates?.length ?? 0) <= MAX_CLAIMS_CHECKED_AT_ONCE &&
      mine.every((pod, i) => pod === cached[i] && this.#claims.areRetained(set, pod))
    )
      this.#frontiers.remember(set, revision, mine, clock.now());
    return mine;
  }

  /** `scope` is the set, or the part of it that `mine` covers. Returns the pods that were deleted for an update. */
  async #act(
    set: StatefulSet,
    scope: StatefulSet,
    mine: readonly Pod[],
    revisions: Revisions,
  ): Promise<readonly Pod[]> {
    const { clock, recorder, features = defaultFeatures } = this.#context;
    const todo = plan(scope, membersOf(scope, mine), revisions.update.metadata.name, clock.now(), features);
    await this.#claims.release(set, mine, [...todo.pending, ...todo.members, ...todo.leaving]);
    // Each step costs in proportion to the volume claim templates, also where it writes nothing.
    for (const pod of todo.pending) {
      if (timeSlices.background.over) await timeSlices.background.next();
      await this.#claims.ensure(set, ordinalOf(set, pod));
      await this.#claims.retain(set, pod);
    }
    for (const pod of todo.members) {
      if (timeSlices.background.over) await timeSlices.background.next();
      await this.#repair(set, pod);
    }
    for (const pod of todo.leaving) {
      if (timeSlices.background.over) await timeSlices.background.next();
      if (!this.#claims.areRetained(set, pod)) await this.#claims.retain(set, pod);
    }
    const { create, remove, outdated } = todo;
    // From 1.38 surplus pods go first, so that a quota that they fill does not block the set for good.
    const [early, late] = features.minor >= 38 ? [remove, outdated] : [[], [...remove, ...outdated]];
    for (const pod of early) await this.#delete(set, pod);
    const unready = mine.filter((pod) => isPodActive(pod) && !isPodReady(pod)).length;
    const count = creatablePods(recorder, set, set.spec.template, {
      wanted: create.length,
      unready,
      claimTemplates: set.spec.volumeClaimTemplates,
    });
    const created = await slowStart(count, async (index) => this.#create(set, create[index] ?? 0, revisions));
    if (created.error !== undefined) throw created.error;
    for (const pod of late) await this.#delete(set, pod);
    return outdated;
  }

  /** Adds an adopted pod's identity labels, and updates the owners of its claims. */
  async #repair(set: StatefulSet, pod: Pod): Promise<void> {
    const { namespace = '', name } = pod.metadata;
    const labels = missingLabels(set, pod);
    const retained = this.#claims.areRetained(set, pod);
    if (!labels && retained) return;
    try {
      if (!retained) await this.#claims.retain(set, pod);
      if (labels) {
        const body = { metadata: { labels } };
        await this.#context.client.resource(pods).patch(namespace, name, { type: 'merge', body });
      }
    } catch (error) {
      this.#recordPodEvent(set, 'update', name, error);
      throw error;
    }
    this.#recordPodEvent(set, 'update', name);
  }

  async #create(set: StatefulSet, ordinal: number, { current, update }: Revisions): Promise<void> {
    if (this.#claims.isStale(set, ordinal)) return;
    const revision = usesCurrentRevision(set, ordinal) ? current : update;
    const name = podNameOf(set, ordinal);
    const resource = this.#context.client.resource(pods);
    let pod: Pod;
    try {
      const template = templateOf(revision, (this.#context.features ?? defaultFeatures).minor);
      if (!template) throw new Error(`ControllerRevision ${revision.metadata.name} holds no pod template; delete it`);
      await this.#claims.ensure(set, ordinal);
      const draft = newPod(set, template, revision, ordinal);
      pod = await this.#unseen.track(keyOf(set), name, resource.create(set.metadata.namespace ?? '', draft));
    } catch (error) {
      if (isNamespaceTerminating(error)) return;
      if (!isAlreadyExists(error)) this.#recordPodEvent(set, 'create', name, error);
      throw error;
    }
    this.#recordPodEvent(set, 'create', name);
    await this.#claims.retain(set, pod);
  }

  async #delete(set: StatefulSet, { metadata: { namespace = '', name, uid } }: Pod): Promise<void> {
    this.#unseen.touch(keyOf(set), name);
    try {
      await this.#context.client.resource(pods).delete(namespace, name, { preconditions: { uid } });
      this.#recordPodEvent(set, 'delete', name);
    } catch (error) {
      if (isNotFound(error)) return;
      this.#recordPodEvent(set, 'delete', name, error);
      throw error;
    }
  }

  #recordPodEvent(set: StatefulSet, verb: 'create' | 'update' | 'delete', pod: string, error?: unknown): void {
    const what = `${verb} Pod ${pod} in StatefulSet ${set.metadata.name}`;
    const done = `${verb[0]?.toUpperCase()}${verb.slice(1)}`;
    const { recorder } = this.#context;
    if (error === undefined) recorder.event(set, 'Normal', `Successful${done}`, `${what} successful`);
    else recorder.event(set, 'Warning', `Failed${done}`, `${what} failed error: ${messageOf(error)}`);
  }
}

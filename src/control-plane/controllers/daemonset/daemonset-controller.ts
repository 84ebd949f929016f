import {
  type ControllerRevision,
  controllerrevisions,
  type DaemonSet,
  daemonsets,
} from '../../../kube/api/apps/v1.gen.ts';
import { type Node, nodes, type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodActive, isPodReady, untilNextAvailable } from '../../../kube/api/helpers/pod-status.ts';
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
import { mapInSlices } from '../../../lib/async/sliced-work.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { EXPECTATION_TIMEOUT_MS, Expectations } from '../shared/expectations.ts';
import { ExpectedPods } from '../shared/expected-pods.ts';
import { observePods } from '../shared/observe-pods.ts';
import { observeRevisions } from '../shared/observe-revisions.ts';
import { reportUnselected, requireSelected } from '../shared/own-selector.ts';
import { PodControl } from '../shared/pod-control.ts';
import { startReconciler } from '../shared/start.ts';
import { creatablePods } from '../shared/unready-limit.ts';
import { writeStatus } from '../shared/write-status.ts';
import { FailedPodBackoff } from './failed-pods.ts';
import { cleanUpHistory, type History, hashOf, syncHistory } from './history.ts';
import { newDaemonPod, placement, targetNode } from './placement.ts';
import { type DaemonSetState, type Plan, planPlacement, planUpdate, podsByNode } from './plan.ts';
import { calculateStatus, sameStatus } from './status.ts';

const WORKERS = 2;
/** Maximum pods created or deleted per sync. */
const BURST = 250;

/** Keeps a pod of each DaemonSet on every node that it selects. */
export function startDaemonSetController(context: ControllerContext): ControllerHandle {
  const controller = new DaemonSetController(context);
  return startReconciler(context, {
    name: 'daemonset',
    workers: WORKERS,
    waitFor: [controller.sets, controller.pods, controller.nodes, controller.revisions],
    observe: (queue) => controller.observe(queue),
    reconcile: (key, queue) => controller.reconcile(key, queue),
  });
}

class DaemonSetController {
  readonly sets: Informer<DaemonSet>;
  readonly pods: Informer<Pod>;
  readonly nodes: Informer<Node>;
  readonly revisions: Informer<ControllerRevision>;
  readonly #context: ControllerContext;
  readonly #expectedPods: ExpectedPods;
  readonly #expectations: Expectations;
  readonly #failedPods: FailedPodBackoff;

  constructor(context: ControllerContext) {
    this.#context = { ...context, recorder: context.recorder.as('daemonset-controller') };
    this.sets = context.informers.informer(daemonsets);
    this.pods = indexByController(context.informers.informer(pods));
    this.nodes = context.informers.informer(nodes);
    this.revisions = indexByController(context.informers.informer(controllerrevisions));
    this.#expectations = new Expectations(context.clock);
    this.#expectedPods = new ExpectedPods(
      new PodControl(context.client, this.#context.recorder, context.clock),
      this.#expectations,
    );
    this.#failedPods = new FailedPodBackoff(context.clock);
  }

  observe(queue: WorkQueue): (() => void)[] {
    const wake = (set: DaemonSet) => queue.add(keyOf(set));
    const wakeAll = (wanted: (set: DaemonSet) => boolean) => {
      for (const set of this.sets.store.list()) if (wanted(set)) wake(set);
    };
    const wakeFor = (revision: ControllerRevision) => {
      const { namespace = '', labels } = revision.metadata;
      const reference = controllerOf(revision);
      const owner = resolveControllerRef(this.sets, namespace, reference);
      if (owner) wake(owner);
      if (reference) return;
      for (const set of this.sets.store.list(namespace))
        if (labelSelector(set.spec.selector).matches(labels)) wake(set);
    };
    return [
      this.sets.addHandler({ onAdd: wake, onUpdate: (_, set) => wake(set), onDelete: wake }),
      this.revisions.addHandler({
        onAdd: wakeFor,
        onUpdate: (before, revision) => [before, revision].forEach(wakeFor),
        onDelete: wakeFor,
      }),
      this.nodes.addHandler({
        onAdd: (node) => wakeAll((set) => placement(set, node).shouldRun),
        onUpdate: (before, node) => {
          // Ignore heartbeats: only labels and taints affect placement.
          if (
            deepEqual(before.metadata.labels, node.metadata.labels) &&
            deepEqual(before.spec.taints, node.spec.taints)
          ) {
            return;
          }
          wakeAll((set) => !deepEqual(placement(set, before), placement(set, node)));
        },
        onDelete: () => wakeAll(() => true),
      }),
      observeRevisions(this.revisions, this.sets, wake),
      ...observePods({
        informers: this.#context.informers,
        pods: this.pods,
        owners: this.sets,
        queue,
        expectations: this.#expectations,
        selectorOf: (set) => set.spec.selector,
      }),
    ];
  }

  async reconcile(key: string, queue: WorkQueue): Promise<void> {
    const { namespace, name } = splitKey(key);
    const set = this.sets.store.get(namespace, name);
    if (!set) {
      this.#expectations.forget(key);
      return;
    }
    const { client, clock, recorder } = this.#context;
    const selector = labelSelector(set.spec.selector);
    if (selector.everything) {
      const message = 'This daemon set is selecting all pods. A non-empty selector is required.';
      recorder.event(set, 'Warning', 'SelectingAll', message);
      return;
    }
    // The revisions of a terminating DaemonSet may be gone, and its status depends on them.
    if (set.metadata.deletionTimestamp) return;
    const owned = await claimOwnedObjects({ client, objects: this.pods, owner: set, owners: daemonsets, selector });
    const { current, old } = await this.#history(set, owned);
    const placements = await mapInSlices(this.nodes.store.list(), (node) => ({
      name: node.metadata.name,
      ...placement(set, node),
    }));
    const view = (): DaemonSetState => ({
      set,
      nodes: placements,
      pods: podsByNode(controlledBy(this.pods, set)),
      hash: hashOf(current),
      now: clock.now(),
    });
    if (!this.#expectations.satisfied(key)) {
      queue.addAfter(key, EXPECTATION_TIMEOUT_MS + 1);
      await this.#writeStatus(set, view(), false);
      return;
    }
    let failure: unknown;
    try {
      const before = view();
      await this.#apply(key, before, this.#place(key, before, queue));
      if (set.spec.updateStrategy.type !== 'OnDelete' && this.#expectations.satisfied(key)) {
        const placed = view();
        await this.#apply(key, placed, planUpdate(placed));
      }
      await cleanUpHistory(client, set, old, owned);
    } catch (error) {
      failure = error;
    }
    await this.#writeStatus(set, view(), true);
    if (failure !== undefined) throw failure;
    const wait = untilNextAvailable(owned, set.spec.minReadySeconds ?? 0, clock.now());
    if (wait !== undefined) queue.addAfter(key, wait);
  }

  /** Plans placement. Records events for failed pods, and delays their replacement by a per-node backoff. */
  #place(key: string, view: DaemonSetState, queue: WorkQueue): Plan {
    const { recorder } = this.#context;
    const { set } = view;
    const plan = planPlacement(view, (pod, node) => {
      const wait = this.#failedPods.check(`${set.metadata.uid}/${set.status.observedGeneration ?? 0}/${node}`);
      if (wait > 0) {
        queue.addAfter(key, wait);
        return false;
      }
      const message = `Found failed daemon pod ${keyOf(pod)} on node ${node}, will try to kill it`;
      recorder.event(set, 'Warning', 'FailedDaemonPod', message);
      return true;
    });
    for (const pod of plan.remove) {
      if (pod.status.phase !== 'Succeeded') continue;
      const message = `Found succeeded daemon pod ${keyOf(pod)} on node ${targetNode(pod)}, will try to delete it`;
      recorder.event(set, 'Normal', 'SucceededDaemonPod', message);
    }
    return plan;
  }

  async #apply(key: string, { set, hash }: DaemonSetState, plan: Plan): Promise<void> {
    const unready = controlledBy(this.pods, set).filter((pod) => isPodActive(pod) && !isPodReady(pod)).length;
    const wanted = Math.min(plan.create.length, BURST);
    const create = plan.create.slice(
      0,
      creatablePods(this.#context.recorder, set, set.spec.template, { wanted, unready }),
    );
    const remove = plan.remove.slice(0, BURST);
    if (create.length + remove.length === 0) return;
    this.#expectations.expect(key, create.length, remove.map(keyOf));
    const failed = await this.#expectedPods.create(key, set, set.spec.selector, create.length, (i) =>
      newDaemonPod(set, create[i] ?? '', hash),
    );
    const stuck = await this.#expectedPods.delete(key, set, remove);
    if (stuck !== undefined) throw stuck;
    if (failed !== undefined) throw failed;
  }

  async #writeStatus(set: DaemonSet, view: DaemonSetState, observed: boolean): Promise<void> {
    const status = calculateStatus(view, observed);
    if (sameStatus(set.status, status)) return;
    await writeStatus(this.#context.client, daemonsets, set, (fresh) => ({
      ...fresh,
      status: { ...fresh.status, ...status },
    }));
  }

  /** Throws before any pod is replaced if the set would not select the new ones. */
  async #history(set: DaemonSet, owned: readonly Pod[]): Promise<History> {
    const { client, recorder, features = defaultFeatures } = this.#context;
    try {
      const history = await syncHistory(client, this.revisions, set, owned, features.minor);
      requireSelected(set, newDaemonPod(set, '', hashOf(history.current)).metadata?.labels);
      return history;
    } catch (error) {
      reportUnselected(recorder, set, error);
      throw error;
    }
  }
}

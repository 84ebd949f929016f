import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isPodActive } from '../../../kube/api/helpers/pod-status.ts';
import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { LabelSelector } from '../../../kube/api/meta/v1.gen.ts';
import { countControlledBy, resolveControllerRef } from '../../../kube/client/controller-ref.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { keyOf } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { ControllerContext } from './context.ts';
import type { Expectations } from './expectations.ts';
import { observeRefusals } from './observe-refusals.ts';
import { statusSyncInterval } from './sync-intervals.ts';

/** Delay in milliseconds for an owner's non-urgent reconciles. */
export const reconcileInterval = (pods: Informer<Pod>, owner: KubeObject): number =>
  statusSyncInterval(countControlledBy(pods, owner));

export interface ObservePodsOptions<O extends KubeObject> {
  readonly informers: ControllerContext['informers'];
  readonly pods: Informer<Pod>;
  readonly owners: Informer<O>;
  readonly queue: WorkQueue;
  readonly expectations: Expectations;
  readonly selectorOf: (owner: O) => LabelSelector | undefined;
  /** Whether a pod update is irrelevant to its owner. Default: never. */
  readonly isIrrelevantUpdate?: (before: Pod, pod: Pod) => boolean;
  /** Whether the owner's pods are all in the desired state, so that batching events gains nothing. Default: never. */
  readonly isSettled?: (owner: O) => boolean;
  /** Called for each update of an active pod. Returns the delay of its owner's reconcile. Default: `reconcileInterval`. */
  readonly progressDelay?: (owner: O) => number;
}

/**
 * Handles pod events: queues owners and potential adopters of orphans, and updates expectations. Also retries owners
 * whose pods were refused. Returns functions that remove the handlers.
 */
export function observePods<O extends KubeObject>(options: ObservePodsOptions<O>): (() => void)[] {
  const { pods, owners, queue, expectations, selectorOf, isIrrelevantUpdate, isSettled, progressDelay } = options;

  const ownerOf = (pod: Pod) => resolveControllerRef(owners, pod.metadata.namespace ?? '', controllerOf(pod));

  const wakeAdopters = (pod: Pod) => {
    for (const owner of owners.store.list(pod.metadata.namespace)) {
      const selector = selectorOf(owner);
      if (labelSelector(selector).matches(pod.metadata.labels)) queue.add(keyOf(owner));
    }
  };

  const wake = (owner: O, delay = reconcileInterval(pods, owner)) =>
    queue.addAfter(keyOf(owner), isSettled?.(owner) ? 0 : delay);

  /** Queue the owner without delay once its expectations are fulfilled. */
  const observed = (owner: O, note: (key: string) => void) => {
    const key = keyOf(owner);
    const waited = !expectations.satisfied(key);
    note(key);
    if (waited && expectations.satisfied(key)) queue.add(key);
    else wake(owner);
  };

  const onPodGone = (pod: Pod) => {
    const owner = ownerOf(pod);
    if (owner) observed(owner, (key) => expectations.deletionObserved(key, keyOf(pod)));
  };

  const stop = pods.addHandler({
    onAdd: (pod) => {
      if (pod.metadata.deletionTimestamp) return onPodGone(pod);
      if (!controllerOf(pod)) return wakeAdopters(pod);
      const owner = ownerOf(pod);
      if (owner) observed(owner, (key) => expectations.creationObserved(key));
    },
    onUpdate: (before, pod) => {
      // Fast path: most clusters have no owners of most kinds.
      if (owners.store.size === 0 || isIrrelevantUpdate?.(before, pod)) return;
      const changedHands = controllerOf(before)?.uid !== controllerOf(pod)?.uid;
      if (changedHands) {
        const previous = ownerOf(before);
        if (previous) queue.add(keyOf(previous));
      }
      if (pod.metadata.deletionTimestamp) return onPodGone(pod);
      if (controllerOf(pod)) {
        const owner = ownerOf(pod);
        // A pod that has ended or was relabelled may need a replacement.
        const isProgress = isPodActive(pod) && deepEqual(before.metadata.labels, pod.metadata.labels);
        if (owner) wake(owner, isProgress ? progressDelay?.(owner) : undefined);
      } else if (changedHands || !deepEqual(before.metadata.labels, pod.metadata.labels)) {
        wakeAdopters(pod);
      }
    },
    onDelete: onPodGone,
  });
  return [stop, ...observeRefusals(options.informers, owners, queue)];
}

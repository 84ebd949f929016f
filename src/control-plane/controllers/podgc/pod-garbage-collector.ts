import { type Node, namespaces, nodes, type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { hasOutOfServiceTaint, isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import { indexByNode, podsOnNode } from '../../../kube/client/node-pods.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { Uptime } from '../../../lib/async/uptime.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { labelText } from '../../../lib/metrics.ts';
import { runAll } from '../shared/batches.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { byCreation } from '../shared/order.ts';
import { startReconciler } from '../shared/start.ts';

/** Finished pods that are kept, cluster-wide (--terminated-pod-gc-threshold). */
const TERMINATED_THRESHOLD = 12_500;
/** How often finished pods are counted. */
const PERIOD_MS = 20_000;
/** How long a node may be missing before its pods are orphans. */
const QUARANTINE_MS = 40_000;

/** A queue item. `about` is also the metrics' reason label. */
type Work =
  | { readonly about: 'orphaned' | 'out-of-service'; readonly node: string }
  | { readonly about: 'unscheduled'; readonly pod: string }
  | { readonly about: 'terminated' };

const keyFor = (work: Work): string => JSON.stringify(work);
// Only `keyFor` makes keys of this queue.
const workOf = (key: string): Work => jsonParse(key) as Work;

/**
 * Deletes pods on missing nodes, terminating pods that are unscheduled or on out-of-service nodes, and the oldest
 * terminated pods above a threshold.
 * https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-garbage-collection
 */
export function startPodGarbageCollector(
  context: ControllerContext,
  terminatedThreshold = TERMINATED_THRESHOLD,
): ControllerHandle {
  const { client, clock } = context;
  const allNodes = context.informers.informer(nodes);
  const allPods = indexByNode(context.informers.informer(pods));
  const allNamespaces = context.metrics && context.informers.informer(namespaces);
  const metrics = context.metrics?.child(({ namespace = '' }) => allNamespaces?.store.get('', namespace) !== undefined);
  const count = (name: string, help: string) => metrics?.counter(`pod_gc_collector_${name}`, `[ALPHA] ${help}`);
  const deletions = count('force_delete_pods_total', 'Number of force-deleted pods, by reason.');
  const failures = count('force_delete_pod_errors_total', 'Those that could not be.');
  const uptime = new Uptime(clock);
  /** When each node that has pods was first found missing. */
  const missingSince = new Map<string, number>();

  function observe(queue: WorkQueue): (() => void)[] {
    const quarantine = (node: string) => {
      if (!missingSince.has(node)) missingSince.set(node, clock.now());
      queue.addAfter(keyFor({ about: 'orphaned', node }), QUARANTINE_MS);
    };
    const enqueuePod = (pod: Pod) => {
      const { nodeName } = pod.spec;
      const node = nodeName ? allNodes.store.get('', nodeName) : undefined;
      if (nodeName && !node) quarantine(nodeName);
      if (pod.metadata.deletionTimestamp) {
        if (!nodeName) queue.add(keyFor({ about: 'unscheduled', pod: keyOf(pod) }));
        if (node && isOutOfService(node)) queue.add(keyFor({ about: 'out-of-service', node: node.metadata.name }));
      }
      if (terminatedThreshold > 0 && allPods.store.size > terminatedThreshold && isPodTerminal(pod)) {
        queue.addAfter(keyFor({ about: 'terminated' }), PERIOD_MS);
      }
    };
    const enqueueNode = (node: Node) => {
      missingSince.delete(node.metadata.name);
      if (isOutOfService(node)) queue.add(keyFor({ about: 'out-of-service', node: node.metadata.name }));
    };
    return [
      () => uptime.stop(),
      allPods.addHandler({ onAdd: enqueuePod, onUpdate: (_, pod) => enqueuePod(pod) }),
      allNodes.addHandler({
        onAdd: enqueueNode,
        onUpdate: (_, node) => enqueueNode(node),
        onDelete: ({ metadata: { name } }) => {
          if (podsOnNode(allPods, name).length > 0) quarantine(name);
        },
      }),
    ];
  }

  async function reconcile(key: string, queue: WorkQueue): Promise<void> {
    const work = workOf(key);
    switch (work.about) {
      case 'orphaned':
        return removeOrphans(work.node, queue);
      case 'out-of-service': {
        const node = allNodes.store.get('', work.node);
        if (!node || !isOutOfService(node)) return;
        const terminating = podsOnNode(allPods, work.node).filter((pod) => pod.metadata.deletionTimestamp);
        return runAll(terminating.sort(evictedFirst), (pod) => remove(pod, work.about));
      }
      case 'unscheduled': {
        const { namespace, name } = splitKey(work.pod);
        const pod = allPods.store.get(namespace, name);
        if (pod?.metadata.deletionTimestamp && !pod.spec.nodeName) await remove(pod, work.about);
        return;
      }
      case 'terminated': {
        const terminated = allPods.store.list().filter(isPodTerminal).sort(evictedFirst);
        const excess = terminated.slice(0, Math.max(0, terminated.length - terminatedThreshold));
        return runAll(excess, (pod) => remove(pod, work.about));
      }
    }
  }

  async function removeOrphans(node: string, queue: WorkQueue): Promise<void> {
    if (allNodes.store.get('', node) || podsOnNode(allPods, node).length === 0) return void missingSince.delete(node);
    const since = Math.min(missingSince.get(node) ?? clock.now(), clock.now());
    const key = keyFor({ about: 'orphaned', node });
    const left = uptime.countsFrom(since) + QUARANTINE_MS - clock.now();
    if (left > 0) {
      missingSince.set(node, since);
      return queue.addAfter(key, left);
    }
    if (!(await exists(node)))
      await runAll(podsOnNode(allPods, node), (pod) => remove(pod, 'orphaned', 'PodGC: node no longer exists'));
    missingSince.delete(node);
  }

  async function exists(node: string): Promise<boolean> {
    try {
      await client.resource(nodes).get('', node);
      return true;
    } catch (error) {
      if (isNotFound(error)) return false;
      throw error;
    }
  }

  /** Marks the pod Failed, since no kubelet will report its end, and force-deletes it. */
  async function remove(pod: Pod, reason: Work['about'], disruption?: string): Promise<void> {
    const { namespace = '', name, uid, generation } = pod.metadata;
    const observed = generation !== undefined && { observedGeneration: generation };
    const condition = disruption !== undefined && {
      type: 'DisruptionTarget',
      status: 'True',
      reason: 'DeletionByPodGC',
      message: disruption,
      lastTransitionTime: formatTime(clock.now()),
      ...observed,
    };
    const status = { phase: 'Failed', ...observed, ...(condition && { conditions: [condition] }) };
    const labels = labelText({ namespace, reason });
    deletions?.add(labels);
    try {
      if (!isPodTerminal(pod)) {
        const body = { metadata: { uid }, status };
        await client.resource(pods).patch(namespace, name, { type: 'strategic', body }, { subresource: 'status' });
      }
      await client.resource(pods).delete(namespace, name, { gracePeriodSeconds: 0, preconditions: { uid } });
    } catch (error) {
      if (isNotFound(error)) return;
      failures?.add(labels);
      throw error;
    }
  }

  return startReconciler(context, {
    name: 'orphaned_pods_nodes',
    workers: 1,
    waitFor: [allNodes, allPods],
    observe,
    reconcile,
  });
}

const isOutOfService = (node: Node): boolean => !isNodeReady(node) && hasOutOfServiceTaint(node);

function evictedFirst(a: Pod, b: Pod): number {
  const evicted = ({ status }: Pod) => status.phase === 'Failed' && status.reason === 'Evicted';
  return Number(evicted(b)) - Number(evicted(a)) || byCreation(a, b);
}

import { type Lease, leases } from '../../../kube/api/coordination/v1.gen.ts';
import { type Node, nodes, type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import {
  betaLabels,
  evictingTaint,
  isEvicting,
  isNodeReady,
  readyCondition,
  taintsOf,
  unknownConditions,
} from '../../../kube/api/helpers/node-conditions.ts';
import { isPodReady } from '../../../kube/api/helpers/pod-status.ts';
import { isNotFound, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { indexByNode, podsOnNode } from '../../../kube/client/node-pods.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { formatTime, timeToMs } from '../../../kube/schema/scalars/time.ts';
import type { JumpWatch } from '../../../lib/async/clock-jumps.ts';
import { runAll } from '../shared/batches.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import { NodeMetrics } from './metrics.ts';
import { Zones, zoneOf } from './zones.ts';

const WORKERS = 8;
const LEASES = 'kube-node-lease';
/** --node-monitor-grace-period: how long a node may miss heartbeats. */
const GRACE_MS = 50_000;
/** --node-startup-grace-period: the same for a node that has not reported its status yet. */
const STARTUP_GRACE_MS = 60_000;
const STALE_CACHE_RETRY_MS = 5000;

/**
 * Monitors node heartbeats (Lease and status updates). A node that stops sending them is marked Unknown and its pods
 * not ready. Taints expose node conditions to the scheduler and the taint eviction controller.
 * https://kubernetes.io/docs/concepts/architecture/nodes/#node-controller
 */
export function startNodeLifecycleController(context: ControllerContext): ControllerHandle {
  const controller = new NodeLifecycleController(context);
  return startReconciler(context, {
    name: 'node_lifecycle_controller',
    workers: WORKERS,
    waitFor: [controller.nodes, controller.leases, controller.pods],
    observe: (queue) => controller.observe(queue),
    reconcile: (name, queue) => controller.reconcile(name, queue),
  });
}

class NodeLifecycleController {
  readonly nodes: Informer<Node>;
  readonly leases: Informer<Lease>;
  readonly pods: Informer<Pod>;
  readonly #context: ControllerContext;
  readonly #recorder: EventRecorder;
  readonly #zones = new Zones();
  readonly #metrics: NodeMetrics | undefined;
  /** Each node's last heartbeat, on this process's clock. */
  readonly #heartbeats = new Map<string, number>();
  #isWorking = false;
  #jumps: JumpWatch | undefined;

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#recorder = context.recorder.as('node-controller');
    this.#metrics = context.metrics && new NodeMetrics(context.metrics, this.#zones);
    this.nodes = context.informers.informer(nodes);
    this.leases = context.informers.informer(leases, { namespace: LEASES });
    this.pods = indexByNode(context.informers.informer(pods));
  }

  observe(queue: WorkQueue): (() => void)[] {
    const { clock } = this.#context;
    const renewed = ({ metadata: { name } }: Lease) => {
      if (this.#heartbeats.has(name)) this.#heartbeats.set(name, clock.now());
    };
    const placed = (pod: Pod) => {
      if (!pod.spec.nodeName || !isPodReady(pod)) return;
      const node = this.nodes.store.get('', pod.spec.nodeName);
      if (node && readyCondition(node)?.status === 'Unknown') queue.add(node.metadata.name);
    };
    // The times of earlier heartbeats cannot be compared with the new clock.
    this.#jumps = clock.onJump?.(() => this.#restartGracePeriods());
    return [
      () => this.#jumps?.stop(),
      this.nodes.addHandler({
        onAdd: (node) => {
          const { name } = node.metadata;
          this.#heartbeats.set(name, readyCondition(node) ? clock.now() : timeToMs(node.metadata.creationTimestamp));
          this.#recordEvent(node, 'RegisteredNode', `Node ${name} event: Registered Node ${name} in Controller`);
          this.#count(node, false, queue);
          queue.add(name);
        },
        onUpdate: (before, node) => {
          const { name } = node.metadata;
          const ready = readyCondition(node);
          const heartbeat = ready && ready.lastHeartbeatTime !== readyCondition(before)?.lastHeartbeatTime;
          if (heartbeat) this.#heartbeats.set(name, clock.now());
          this.#count(node, false, queue);
          queue.add(name);
        },
        onDelete: (node) => {
          const { name } = node.metadata;
          this.#heartbeats.delete(name);
          this.#recordEvent(node, 'RemovingNode', `Node ${name} event: Removing Node ${name} from Controller`);
          this.#count(node, true, queue);
        },
      }),
      this.leases.addHandler({
        onAdd: renewed,
        onUpdate: (before, lease) => {
          if (before.spec.renewTime !== lease.spec.renewTime) renewed(lease);
        },
      }),
      this.pods.addHandler({ onAdd: placed, onUpdate: (_, pod) => placed(pod) }),
    ];
  }

  async reconcile(name: string, queue: WorkQueue): Promise<void> {
    // A large cluster's informers take long to sync, and a server that is not ready may get no heartbeats meanwhile.
    if (!this.#isWorking) this.#restartGracePeriods();
    this.#isWorking = true;
    // After a resume, this may run before the jump is noticed.
    this.#jumps?.check?.();
    const node = this.nodes.store.get('', name);
    const lastHeartbeat = this.#heartbeats.get(name);
    if (!node || lastHeartbeat === undefined) return;
    const ready = readyCondition(node);
    if (ready?.status !== 'Unknown') {
      const left = lastHeartbeat + (ready ? GRACE_MS : STARTUP_GRACE_MS) - this.#context.clock.now();
      if (left < 0) {
        if (await this.#isLeaseCacheBehind(name)) return queue.addAfter(name, STALE_CACHE_RETRY_MS);
        await this.#markUnreachable(node);
        return; // The update's event requeues the node.
      }
      queue.addAfter(name, left + 1);
    }
    await this.#adjust(node, queue);
    if (ready?.status === 'Unknown') await this.#markPodsNotReady(name);
  }

  #restartGracePeriods(): void {
    const now = this.#context.clock.now();
    for (const name of this.#heartbeats.keys()) this.#heartbeats.set(name, now);
  }

  /** From 1.37, a late watch event does not make a node unreachable. Rejects if the Lease cannot be read. */
  async #isLeaseCacheBehind(name: string): Promise<boolean> {
    const { client, features = defaultFeatures } = this.#context;
    if (!isOnByDefault('NodeControllerLeaseCircuitBreaker', features.minor)) return false;
    const cached = this.leases.store.get(LEASES, name);
    const live = await client.resource(leases).get(LEASES, name).catch(unlessNotFound);
    return !!live && live.spec.renewTime !== cached?.spec.renewTime;
  }

  async #markUnreachable(node: Node): Promise<void> {
    const { client, clock } = this.#context;
    const conditions = unknownConditions(node, clock.now());
    await client.resource(nodes).updateStatus({ ...node, status: { ...node.status, conditions } });
    if (isNodeReady(node)) {
      this.#recordEvent(node, 'NodeNotReady', `Node ${node.metadata.name} status is now: NodeNotReady`);
    }
  }

  /** Syncs taints and labels with the node's conditions. */
  async #adjust(node: Node, queue: WorkQueue): Promise<void> {
    const { client, clock } = this.#context;
    const now = clock.now();
    const { name, resourceVersion } = node.metadata;
    const evicting = this.#evicting(node, queue);
    const taints = taintsOf(node, evicting, now);
    const labels = betaLabels(node);
    if (!taints && !labels) return;
    const body = {
      // The patch replaces all taints, so the precondition protects those that others added.
      metadata: { resourceVersion, ...(labels && { labels }) },
      ...(taints && { spec: { taints: taints.length > 0 ? taints : null } }),
    };
    try {
      await client.resource(nodes).patch('', name, { type: 'strategic', body });
      if (evicting && !isEvicting(node, evicting)) this.#metrics?.evicted(zoneOf(node));
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  /** The node's NoExecute taint, subject to the zone's rate limit. */
  #evicting(node: Node, queue: WorkQueue): string | undefined {
    const wanted = evictingTaint(node);
    if (wanted === undefined || this.#zones.allDisrupted) return undefined;
    const evicts =
      isEvicting(node, 'node.kubernetes.io/not-ready') || isEvicting(node, 'node.kubernetes.io/unreachable');
    if (evicts) return wanted;
    const wait = this.#zones.reserve(node, this.#context.clock.now());
    if (wait === 0) return wanted;
    if (wait !== undefined) queue.addAfter(node.metadata.name, wait);
    return undefined;
  }

  /** Removes the pods from Service endpoints, since their state is unknown. */
  async #markPodsNotReady(node: string): Promise<void> {
    const { client, clock } = this.#context;
    const lastTransitionTime = formatTime(clock.now());
    const body = { status: { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime }] } };
    await runAll(podsOnNode(this.pods, node).filter(isPodReady), async (pod) => {
      const { namespace = '', name, uid } = pod.metadata;
      try {
        await client
          .resource(pods)
          .patch(
            namespace,
            name,
            { type: 'strategic', body: { metadata: { uid }, ...body } },
            { subresource: 'status' },
          );
        this.#recorder.event(pod, 'Warning', 'NodeNotReady', 'Node is not ready');
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
    });
  }

  /** Updates the zone counts. A change of zone state requeues the not-ready nodes, whose taints depend on it. */
  #count(node: Node, gone: boolean, queue: WorkQueue): void {
    const disrupted = this.#zones.allDisrupted;
    const changed = gone ? this.#zones.delete(node) : this.#zones.set(node);
    if (!changed) return;
    // After a full disruption, every node gets a new grace period.
    if (disrupted && !this.#zones.allDisrupted) this.#restartGracePeriods();
    for (const other of this.nodes.store.list()) if (!isNodeReady(other)) queue.add(other.metadata.name);
  }

  #recordEvent({ metadata: { name, uid } }: Node, reason: string, message: string): void {
    this.#recorder.event({ apiVersion: 'v1', kind: 'Node', name, uid }, 'Normal', reason, message);
  }
}

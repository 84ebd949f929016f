import { type Node, type NodeSpec, type NodeStatus, nodes } from '../../../kube/api/core/v1.gen.ts';
import { isConditionTrue } from '../../../kube/api/machinery/conditions.ts';
import { isReason, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { SyncLoop } from '../../../kube/client/sync-loop.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import { milliseconds } from '../config/setting.ts';
import type { KubeletConfig } from '../config/settings.ts';
import { nodeReference } from '../util/node-reference.ts';
import { periodicLoop } from '../util/sync-loop.ts';
import { conditionEvents } from './condition-events.ts';
import { renewLease } from './node-lease.ts';
import {
  missingMetadata,
  type NodeInput,
  type NodeObservation,
  newNode,
  nodeLabels,
  nodeStatus,
} from './node-status.ts';
import { statusChanged, statusPatch } from './status-patch.ts';

export interface NodeAgentOptions {
  readonly client: Client;
  /** May list all Nodes, which a kubelet may not. */
  readonly nodeReader: Client;
  /** Watches this node. */
  readonly informer: Informer<Node>;
  readonly recorder: Pick<EventRecorder, 'event'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly config: KubeletConfig;
  readonly node: () => NodeInput;
  /** Updates the version in `node` from the API server. Runs before the Node is written. */
  readonly readVersion?: () => Promise<void>;
  readonly observe: () => Promise<NodeObservation>;
}

/** A node that is not Ready is checked often at first: start-up waits for it, and CRI has no event for NetworkReady. */
const UNREADY_PHASES = [
  { untilCheck: 20, intervalMs: 40 },
  { untilCheck: 140, intervalMs: 250 },
];
const RENEWALS_PER_LEASE = 5;

/**
 * Keeps the Node and its Lease in the API server equal to the state of this machine, whoever changes or deletes them.
 * https://kubernetes.io/docs/reference/node/node-status/
 */
export class NodeAgent {
  readonly #options: NodeAgentOptions;
  readonly #status: SyncLoop;
  readonly #lease: SyncLoop;
  /** As last seen; outlives a deletion. */
  #node: Node | undefined;
  #reportedAt = Number.NEGATIVE_INFINITY;
  #unreadyChecks = 0;
  #isCordoned = false;

  constructor(options: NodeAgentOptions) {
    this.#options = options;
    const pauseMs = () => this.#unreadyIntervalMs();
    this.#status = periodicLoop(options, 'cannot update the node status', () => this.#syncStatus(), pauseMs);
    this.#lease = periodicLoop(options, 'cannot renew the node lease', async () => {
      const seconds = options.config.nodeLeaseDurationSeconds;
      if (this.#node) await renewLease(options.client, this.#node, options.clock.now(), seconds);
      return (1000 * seconds) / RENEWALS_PER_LEASE;
    });
  }

  start(): void {
    const { informer, node, recorder } = this.#options;
    informer.addHandler({
      onUpdate: () => this.#status.trigger(),
      onDelete: (last) => {
        this.#node = last;
        this.#status.trigger();
      },
    });
    recorder.event(nodeReference(node().nodeName), 'Normal', 'Starting', 'Starting kubelet.');
    this.#status.trigger();
  }

  /** Checks the status and renews the Lease now. */
  wake(): void {
    this.#status.trigger();
    this.#lease.trigger();
  }

  /** The Node as it would be registered, to admit static pods without an API server. */
  async unregisteredNode(): Promise<Node> {
    const seen = await this.#options.observe();
    const input = this.#options.node();
    const labels = nodeLabels(input);
    const metadata = { name: input.nodeName, labels, uid: '', resourceVersion: '', creationTimestamp: '' };
    return { apiVersion: 'v1', kind: 'Node', metadata, spec: {}, status: nodeStatus(input, seen, undefined) };
  }

  stop(): void {
    void this.#status.stop();
    void this.#lease.stop();
  }

  async #syncStatus(): Promise<number> {
    const { informer, node, observe } = this.#options;
    const seen = await observe();
    const input = node();
    const cached = informer.store.get('', input.nodeName);
    const status = nodeStatus(input, seen, undefined);
    const isCurrent = cached && !missingMetadata(input, cached) && !this.#isStale(cached, status);
    const uid = this.#node?.metadata.uid;
    this.#node = isCurrent ? cached : await this.#reconcile(seen);
    if (this.#node.metadata.uid !== uid) this.#lease.trigger();
    this.#reportCordon(this.#node);
    const isReady = isConditionTrue(status.conditions, 'Ready');
    this.#unreadyChecks = isReady ? 0 : this.#unreadyChecks + 1;
    return this.#unreadyIntervalMs() ?? milliseconds(this.#options.config.nodeStatusUpdateFrequency);
  }

  #unreadyIntervalMs(): number | undefined {
    if (this.#unreadyChecks === 0) return undefined;
    return UNREADY_PHASES.find(({ untilCheck }) => this.#unreadyChecks <= untilCheck)?.intervalMs;
  }

  #isStale(node: Node, status: NodeStatus): boolean {
    const { clock, config } = this.#options;
    const isDue = Math.abs(clock.now() - this.#reportedAt) >= milliseconds(config.nodeStatusReportFrequency);
    return isDue || statusChanged(status, node.status);
  }

  async #reconcile(seen: NodeObservation): Promise<Node> {
    await this.#options.readVersion?.();
    const input = this.#options.node();
    const api = this.#options.client.resource(nodes);
    const existing = await api.get('', input.nodeName).catch(unlessNotFound);
    if (!existing && !input.config.registerNode)
      throw new Error(`registerNode is false: waiting for Node ${input.nodeName} to be created`);
    if (!existing) return this.#register(input, nodeStatus(input, seen, undefined));
    const metadata = missingMetadata(input, existing);
    if (metadata) await api.patch('', input.nodeName, { type: 'merge', body: { metadata } });
    const { providerID } = input.config;
    if (providerID && !existing.spec.providerID)
      await api.patch('', input.nodeName, { type: 'merge', body: { spec: { providerID } } });
    const status = nodeStatus(input, seen, existing.status);
    if (!this.#isStale(existing, status)) return existing;
    const body = { status: statusPatch(status, existing.status) };
    return this.#reported(
      existing,
      await api.patch('', input.nodeName, { type: 'strategic', body }, { subresource: 'status' }),
    );
  }

  async #register(input: NodeInput, status: NodeStatus): Promise<Node> {
    const { client, log } = this.#options;
    const node = newNode(input, status);
    const spec = { ...node.spec, ...(await this.#keptSpec()) };
    const created = await client.resource(nodes).create('', { ...node, spec });
    log.info({ node: input.nodeName }, 'registered the node');
    return this.#reported(undefined, created);
  }

  /** A deleted node comes back cordoned if it was, and with the CIDR of its running pods unless that was reassigned. */
  async #keptSpec(): Promise<NodeSpec> {
    const { podCIDR, podCIDRs, unschedulable } = this.#node?.spec ?? {};
    if (!podCIDR) return { unschedulable };
    const others = await this.#options.nodeReader
      .resource(nodes)
      .list('')
      .catch((error: unknown) => {
        if (!isReason(error, 'Forbidden')) throw error;
      });
    const isFree = others?.items.every(({ spec }) => spec.podCIDR !== podCIDR);
    return { unschedulable, ...(isFree && { podCIDR, podCIDRs }) };
  }

  #reported(before: Node | undefined, node: Node): Node {
    const { clock, recorder } = this.#options;
    const { name } = node.metadata;
    this.#reportedAt = clock.now();
    const [bootBefore, boot] = [before?.status.nodeInfo?.bootID, node.status.nodeInfo?.bootID];
    if (bootBefore && bootBefore !== boot)
      recorder.event(nodeReference(name), 'Warning', 'Rebooted', `Node ${name} has been rebooted, boot id: ${boot}`);
    for (const reason of conditionEvents(before?.status.conditions ?? [], node.status.conditions ?? []))
      this.#statusEvent(name, reason);
    return node;
  }

  #reportCordon({ metadata, spec: { unschedulable = false } }: Node): void {
    if (unschedulable === this.#isCordoned) return;
    this.#isCordoned = unschedulable;
    this.#statusEvent(metadata.name, unschedulable ? 'NodeNotSchedulable' : 'NodeSchedulable');
  }

  #statusEvent(name: string, reason: string): void {
    this.#options.recorder.event(nodeReference(name), 'Normal', reason, `Node ${name} status is now: ${reason}`);
  }
}

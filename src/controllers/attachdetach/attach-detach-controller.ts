import {
  type AttachedVolume,
  type Node,
  nodes,
  type PersistentVolume,
  type Pod,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
} from '../../api/core/v1.gen.ts';
import { isAlreadyExists, isNotFound } from '../../api/errors.ts';
import { isNodeReady } from '../../api/node-conditions.ts';
import { claimNamesOf } from '../../api/persistent-volumes.ts';
import { csidrivers, type VolumeAttachment, volumeattachments } from '../../api/storage/v1.gen.ts';
import { attachmentName, uniqueVolumeName } from '../../api/volume-attachments.ts';
import { indexByNode, podsOnNode } from '../../client/node-pods.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import { deepEqual } from '../../schema/equal.ts';
import { quote } from '../../schema/quote.ts';
import { timeToMs } from '../../schema/time.ts';
import { labelText } from '../../utils/metrics.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { hasOutOfServiceTaint } from '../shared/nodes.ts';
import { indexByClaim, podsUsing } from '../shared/pods-by-claim.ts';
import { startReconciler } from '../shared/start.ts';
import { allowsMultiAttach, type DesiredVolume, desiredVolumes, hasReleasedVolumes } from './desired-volumes.ts';

/** How long a node that does not answer may keep a volume which its pods need no more. */
const MAX_UNMOUNT_WAIT_MS = 6 * 60_000;
/** After so long without an answer from its driver people are told that a volume is awaited. */
const ATTACH_TIMEOUT_MS = 2 * 60_000;
/** Nodes that leave attaching to the controller say so. */
const MANAGED = 'volumes.kubernetes.io/controller-managed-attach-detach';
const BY_NODE = 'node';
const BY_VOLUME = 'volume';

/**
 * Has CSI volumes attached to the nodes whose pods need them, and detached when no pod does: by VolumeAttachments, which
 * the driver's attacher makes come true. What is attached stands in the node's status, which its kubelet waits for.
 * https://kubernetes.io/docs/concepts/architecture/nodes/#volume-attachments
 */
export function startAttachDetachController(context: ControllerContext): ControllerHandle {
  return new AttachDetach(context).start();
}

class AttachDetach {
  readonly #context: ControllerContext;
  readonly #pods;
  readonly #nodes;
  readonly #claims;
  readonly #volumes;
  readonly #drivers;
  readonly #attachments;
  readonly #recorder;
  readonly #forced;
  /** Since when attachments have been in nobody's need, by name; milliseconds since the epoch. */
  readonly #unneeded = new Map<string, number>();
  /** What has been told of the volumes of each node that are not there yet, by volume and pod. */
  readonly #told = new Map<string, ReadonlyMap<string, string>>();

  constructor(context: ControllerContext) {
    const { informers, metrics } = context;
    this.#context = context;
    this.#recorder = context.recorder.as('attachdetach-controller');
    this.#pods = indexByClaim(indexByNode(informers.informer(pods)));
    this.#nodes = informers.informer(nodes);
    this.#claims = informers.informer(persistentvolumeclaims);
    this.#volumes = informers.informer(persistentvolumes);
    this.#drivers = informers.informer(csidrivers);
    this.#attachments = informers
      .informer(volumeattachments)
      .addIndex(BY_NODE, ({ spec }) => [spec.nodeName])
      .addIndex(BY_VOLUME, ({ spec }) => [spec.source.persistentVolumeName ?? '']);
    this.#forced = metrics?.counter(
      'attachdetach_controller_forced_detaches',
      '[ALPHA] Number of forced volume detaches.',
    );
  }

  start(): ControllerHandle {
    return startReconciler(this.#context, {
      name: 'attachdetach',
      workers: 4,
      waitFor: [this.#pods, this.#nodes, this.#claims, this.#volumes, this.#drivers, this.#attachments],
      observe: (queue) => this.#observe(queue),
      reconcile: (node, queue) => this.#reconcile(node, queue),
    });
  }

  #observe(queue: WorkQueue): (() => void)[] {
    const wake = (pod: Pod) => {
      if (pod.spec.nodeName && claimNamesOf(pod).length > 0) queue.add(pod.spec.nodeName);
    };
    const wakeUsers = (namespace: string | undefined, claim: string | undefined) => {
      podsUsing(this.#pods, namespace ?? '', claim ?? '').forEach(wake);
    };
    return [
      this.#pods.addHandler({
        onAdd: wake,
        onUpdate(before, pod) {
          if (before.spec.nodeName !== pod.spec.nodeName || hasReleasedVolumes(before) !== hasReleasedVolumes(pod))
            wake(pod);
        },
        onDelete: wake,
      }),
      this.#claims.addHandler({
        onUpdate(before, { metadata, status }) {
          if (before.status.phase !== status.phase) wakeUsers(metadata.namespace, metadata.name);
        },
      }),
      this.#attachments.addHandler({
        onAdd: ({ spec }) => queue.add(spec.nodeName),
        onUpdate: (_, { spec }) => queue.add(spec.nodeName),
        onDelete: ({ metadata, spec }) => {
          this.#unneeded.delete(metadata.name);
          queue.add(spec.nodeName);
          // Other nodes may have waited for it.
          const claim = this.#volumes.store.get('', spec.source.persistentVolumeName ?? '')?.spec.claimRef;
          if (claim) wakeUsers(claim.namespace, claim.name);
        },
      }),
      this.#nodes.addHandler({
        onAdd: ({ metadata }) => queue.add(metadata.name),
        onUpdate: (before, node) => {
          if (!isIrrelevantUpdate(before, node)) queue.add(node.metadata.name);
        },
        onDelete: ({ metadata }) => queue.add(metadata.name),
      }),
    ];
  }

  async #reconcile(nodeName: string, queue: WorkQueue): Promise<void> {
    const node = this.#nodes.store.get('', nodeName);
    if (node && node.metadata.annotations?.[MANAGED] !== 'true') return;
    const wanted = desiredVolumes(nodeName, podsOnNode(this.#pods, nodeName), {
      claim: (namespace, name) => this.#claims.store.get(namespace, name),
      volume: (name) => this.#volumes.store.get('', name),
      isAttachable: (driver) => this.#drivers.store.get('', driver)?.spec.attachRequired ?? true,
    });
    const there = this.#attachments.store.byIndex(BY_NODE, nodeName).filter((one) => this.#isOurs(one));
    const leaving = there.filter((one) => this.#mayLeave(one, wanted, node, queue));
    // The node must know that a volume is going before it goes.
    if (node) await this.#report(node, there, leaving, wanted);
    for (const { metadata } of leaving) if (!metadata.deletionTimestamp) await this.#detach(metadata.name);
    if (!node) return;
    const problems: Problem[] = [];
    const names = new Set(there.map(({ metadata }) => metadata.name));
    for (const [name, volume] of wanted)
      if (!names.has(name)) problems.push(...(await this.#attach(name, volume, nodeName)));
    for (const one of there) problems.push(...this.#problemsOf(one, wanted.get(one.metadata.name), queue));
    this.#recordProblems(nodeName, problems);
  }

  /** Whoever else makes VolumeAttachments, in tests or to keep a volume in its place, keeps them. */
  #isOurs({ metadata, spec }: VolumeAttachment): boolean {
    const csi = this.#volumes.store.get('', spec.source.persistentVolumeName ?? '')?.spec.csi;
    return csi !== undefined && metadata.name === attachmentName(csi.driver, csi.volumeHandle, spec.nodeName);
  }

  #mayLeave(
    { metadata, spec }: VolumeAttachment,
    wanted: ReadonlyMap<string, DesiredVolume>,
    node: Node | undefined,
    queue: WorkQueue,
  ): boolean {
    const { name } = metadata;
    if (metadata.deletionTimestamp) return true;
    if (wanted.has(name)) {
      this.#unneeded.delete(name);
      return false;
    }
    const now = this.#context.clock.now();
    const since = this.#unneeded.get(name) ?? now;
    this.#unneeded.set(name, since);
    const csi = this.#volumes.store.get('', spec.source.persistentVolumeName ?? '')?.spec.csi;
    const uniqueName = uniqueVolumeName(csi?.driver ?? '', csi?.volumeHandle ?? '');
    // A node that has been deleted may run on.
    if (node && !node.status.volumesInUse?.includes(uniqueName)) return true;
    const force = (reason: string) => {
      this.#forced?.add(labelText({ reason }));
      return true;
    };
    if (node && hasOutOfServiceTaint(node)) return force('out-of-service');
    if (node && isNodeReady(node)) return false;
    const left = since + MAX_UNMOUNT_WAIT_MS - now;
    if (left <= 0) return force('timeout');
    queue.addAfter(spec.nodeName, left);
    return false;
  }

  /** Writes into the node's status what is attached, and tells the pods that wait for it. */
  async #report(
    node: Node,
    there: readonly VolumeAttachment[],
    leaving: readonly VolumeAttachment[],
    wanted: ReadonlyMap<string, DesiredVolume>,
  ): Promise<void> {
    const before = new Set(node.status.volumesAttached?.map(({ name }) => name));
    const attached: AttachedVolume[] = [];
    const news: DesiredVolume[] = [];
    for (const one of there) {
      const csi = this.#volumes.store.get('', one.spec.source.persistentVolumeName ?? '')?.spec.csi;
      if (!csi || !one.status.attached || leaving.includes(one)) continue;
      const name = uniqueVolumeName(csi.driver, csi.volumeHandle);
      attached.push({ name, devicePath: '' });
      const awaited = wanted.get(one.metadata.name);
      if (awaited && !before.has(name)) news.push(awaited);
    }
    attached.sort((a, b) => (a.name < b.name ? -1 : 1));
    if (deepEqual(attached, node.status.volumesAttached ?? [])) return;
    const body = { metadata: { uid: node.metadata.uid }, status: { volumesAttached: attached } };
    await this.#context.client
      .resource(nodes)
      .patch('', node.metadata.name, { type: 'merge', body }, { subresource: 'status' });
    for (const { pods, volume } of news) {
      const message = `AttachVolume.Attach succeeded for volume ${quote(volume.metadata.name)} `;
      for (const pod of pods) this.#recorder.event(pod, 'Normal', 'SuccessfulAttachVolume', message);
    }
  }

  async #detach(name: string): Promise<void> {
    try {
      await this.#context.client.resource(volumeattachments).delete('', name);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  /** Resolves to why it cannot be. */
  async #attach(name: string, { volume, driver, pods }: DesiredVolume, nodeName: string): Promise<Problem[]> {
    const elsewhere = this.#attachments.store
      .byIndex(BY_VOLUME, volume.metadata.name)
      .filter((one) => one.spec.nodeName !== nodeName && this.#isOurs(one));
    if (elsewhere.length > 0 && !allowsMultiAttach(volume)) {
      const prefix = `Multi-Attach error for volume ${quote(volume.metadata.name)}`;
      return pods.map((pod) => ({
        name,
        pod,
        message: `${prefix} ${this.#multiAttachMessage(pod, elsewhere, volume)}`,
      }));
    }
    try {
      await this.#context.client.resource(volumeattachments).create('', {
        metadata: { name },
        spec: { attacher: driver, nodeName, source: { persistentVolumeName: volume.metadata.name } },
      });
    } catch (error) {
      if (!isAlreadyExists(error)) throw error;
    }
    return [];
  }

  #multiAttachMessage(pod: Pod, elsewhere: readonly VolumeAttachment[], { spec }: PersistentVolume): string {
    const taken = new Set(elsewhere.map(({ spec }) => spec.nodeName));
    const users = podsUsing(this.#pods, pod.metadata.namespace ?? '', spec.claimRef?.name ?? '')
      .filter((other) => taken.has(other.spec.nodeName ?? '') && !hasReleasedVolumes(other))
      .map(({ metadata }) => metadata.name)
      .sort();
    if (users.length > 0) return `Volume is already used by pod(s) ${users.join(', ')}`;
    return "Volume is already exclusively attached to one node and can't be attached to another";
  }

  /** What keeps a volume from those who wait for it. */
  #problemsOf(
    { metadata, spec, status }: VolumeAttachment,
    wanted: DesiredVolume | undefined,
    queue: WorkQueue,
  ): Problem[] {
    if (!wanted || metadata.deletionTimestamp || status.attached) return [];
    const { volume, driver, pods } = wanted;
    let why = status.attachError?.message;
    if (why === undefined) {
      const left = timeToMs(metadata.creationTimestamp) + ATTACH_TIMEOUT_MS - this.#context.clock.now();
      if (left > 0) {
        queue.addAfter(spec.nodeName, left);
        return [];
      }
      why = `timed out waiting for external-attacher of ${driver} CSI driver to attach volume ${volume.spec.csi?.volumeHandle}`;
    }
    const message = `AttachVolume.Attach failed for volume ${quote(volume.metadata.name)} : ${why}`;
    return pods.map((pod) => ({ name: metadata.name, pod, message }));
  }

  /** Each thing once, until it is over. */
  #recordProblems(nodeName: string, problems: readonly Problem[]): void {
    const before = this.#told.get(nodeName);
    const told = new Map<string, string>();
    for (const { name, pod, message } of problems) {
      const key = `${name} ${pod.metadata.uid}`;
      told.set(key, message);
      if (before?.get(key) !== message) this.#recorder.event(pod, 'Warning', 'FailedAttachVolume', message);
    }
    if (told.size > 0) this.#told.set(nodeName, told);
    else this.#told.delete(nodeName);
  }
}

/** Why a pod does not get a volume; `name` is that of the VolumeAttachment. */
interface Problem {
  readonly name: string;
  readonly pod: Pod;
  readonly message: string;
}

/** Heartbeats are most of a node's updates. */
function isIrrelevantUpdate(a: Node, b: Node): boolean {
  return (
    isNodeReady(a) === isNodeReady(b) &&
    hasOutOfServiceTaint(a) === hasOutOfServiceTaint(b) &&
    a.metadata.annotations?.[MANAGED] === b.metadata.annotations?.[MANAGED] &&
    deepEqual(a.status.volumesInUse, b.status.volumesInUse) &&
    deepEqual(a.status.volumesAttached, b.status.volumesAttached)
  );
}

import {
  type AttachedVolume,
  type Node,
  nodes,
  type PersistentVolume,
  type Pod,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
} from '../../../kube/api/core/v1.gen.ts';
import { hasOutOfServiceTaint, isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { claimNamesOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { attachmentName, uniqueVolumeName } from '../../../kube/api/helpers/volume-attachments.ts';
import { isAlreadyExists, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { csidrivers, type VolumeAttachment, volumeattachments } from '../../../kube/api/storage/v1.gen.ts';
import { indexByNode, podsOnNode } from '../../../kube/client/node-pods.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { timeToMs } from '../../../kube/schema/scalars/time.ts';
import { KeyedLock } from '../../../lib/async/keyed-lock.ts';
import { Uptime } from '../../../lib/async/uptime.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { labelText } from '../../../lib/metrics.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { indexByClaim, podsUsing } from '../shared/pods-by-claim.ts';
import { startReconciler } from '../shared/start.ts';
import { allowsMultiAttach, type DesiredVolume, desiredVolumes, hasReleasedVolumes } from './desired-volumes.ts';

/** An unused volume is force-detached from an unhealthy node after this long. */
const MAX_UNMOUNT_WAIT_MS = 6 * 60_000;
/** A FailedAttachVolume event is recorded after this long without a response from the attacher. */
const ATTACH_TIMEOUT_MS = 2 * 60_000;
/**
 * How long a pod's volume stays attached after its CSIDriver has stopped requiring that. Kubernetes takes up to this long
 * to notice, and a driver that has not been replaced yet cannot stage the volume without it.
 */
const OBSOLETE_ATTACHMENT_MS = 60_000;
/** Set on nodes that leave attach and detach to this controller. */
const MANAGED = 'volumes.kubernetes.io/controller-managed-attach-detach';
const BY_NODE = 'node';
const BY_VOLUME = 'volume';

/**
 * Creates and deletes VolumeAttachments for the CSI volumes that each node's pods need. The driver's external-attacher
 * acts on them. Attached volumes are listed in the node's status, which the kubelet waits for.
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
  readonly #uptime;
  /** When each attachment became unused, in milliseconds since the epoch. */
  readonly #unneeded = new Map<string, number>();
  /** By volume name, so that two nodes cannot both find a volume unattached. */
  readonly #attaching = new KeyedLock();
  /** By volume name: the last attachment of an exclusive volume that was requested, until the informer shows it. */
  readonly #requested = new Map<string, string>();
  /** The last event message per node, by attachment and pod. */
  readonly #reported = new Map<string, ReadonlyMap<string, string>>();
  /** The nodes whose last reconcile left a volume to attach or to detach. */
  readonly #unfinished = new Set<string>();

  constructor(context: ControllerContext) {
    const { informers, metrics } = context;
    this.#context = context;
    this.#uptime = new Uptime(context.clock);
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
      isUnfinished: (node) => this.#unfinished.delete(node),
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
    const wakeUsersOf = ({ spec: { claimRef } }: PersistentVolume) => wakeUsers(claimRef?.namespace, claimRef?.name);
    const driverChanged = () => {
      for (const { metadata } of this.#nodes.store.list()) queue.add(metadata.name);
    };
    return [
      () => this.#uptime.stop(),
      this.#pods.addHandler({
        onAdd: wake,
        onUpdate(before, pod) {
          if (before.spec.nodeName !== pod.spec.nodeName || hasReleasedVolumes(before) !== hasReleasedVolumes(pod))
            wake(pod);
        },
        onDelete: wake,
      }),
      this.#volumes.addHandler({ onAdd: wakeUsersOf, onUpdate: (_, volume) => wakeUsersOf(volume) }),
      this.#drivers.addHandler({ onAdd: driverChanged, onDelete: driverChanged }),
      this.#claims.addHandler({
        onAdd: ({ metadata }) => wakeUsers(metadata.namespace, metadata.name),
        onUpdate(before, { metadata, status }) {
          if (before.status.phase !== status.phase) wakeUsers(metadata.namespace, metadata.name);
        },
      }),
      this.#attachments.addHandler({
        onAdd: ({ metadata, spec }) => {
          const volume = spec.source.persistentVolumeName ?? '';
          if (this.#requested.get(volume) === metadata.name) this.#requested.delete(volume);
          queue.add(spec.nodeName);
        },
        onUpdate: (_, { spec }) => queue.add(spec.nodeName),
        onDelete: ({ metadata, spec }) => {
          this.#unneeded.delete(metadata.name);
          queue.add(spec.nodeName);
          // Pods on other nodes may be waiting for this volume.
          const volume = this.#volumes.store.get('', spec.source.persistentVolumeName ?? '');
          if (volume) wakeUsersOf(volume);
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
    const used = desiredVolumes(nodeName, podsOnNode(this.#pods, nodeName), {
      claim: (namespace, name) => this.#claims.store.get(namespace, name),
      volume: (name) => this.#volumes.store.get('', name),
      isAttachable: () => true,
    });
    const isAttachable = (driver: string) => this.#drivers.store.get('', driver)?.spec.attachRequired ?? true;
    const wanted = new Map([...used].filter(([, { driver }]) => isAttachable(driver)));
    const there = this.#attachments.store.byIndex(BY_NODE, nodeName).filter((one) => this.#isOurs(one));
    const isSettled = ({ metadata, status }: VolumeAttachment) => status.attached && wanted.has(metadata.name);
    if (there.length !== wanted.size || !there.every(isSettled)) this.#unfinished.add(nodeName);
    const leaving = there.filter((one) => this.#mayLeave(one, { used, wanted }, node, queue));
    // Remove a volume from the node's status before detaching it.
    if (node) await this.#report(node, there, leaving, wanted);
    for (const { metadata } of leaving) if (!metadata.deletionTimestamp) await this.#detach(metadata.name);
    if (!node) return;
    const problems: Problem[] = [];
    const names = new Set(there.map(({ metadata }) => metadata.name));
    for (const [name, volume] of wanted)
      if (!names.has(name))
        problems.push(
          ...(await this.#attaching.run(volume.volume.metadata.name, () => this.#attach(name, volume, nodeName))),
        );
    for (const one of there) problems.push(...this.#problemsOf(one, wanted.get(one.metadata.name), queue));
    this.#recordProblems(nodeName, problems);
  }

  /** VolumeAttachments that others create, in tests or to pin a volume, are left alone. */
  #isOurs({ metadata, spec }: VolumeAttachment): boolean {
    const csi = this.#volumes.store.get('', spec.source.persistentVolumeName ?? '')?.spec.csi;
    return csi !== undefined && metadata.name === attachmentName(csi.driver, csi.volumeHandle, spec.nodeName);
  }

  #mayLeave(
    { metadata, spec }: VolumeAttachment,
    { used, wanted }: Record<'used' | 'wanted', ReadonlyMap<string, DesiredVolume>>,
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
    if (node && used.has(name) && now < since + OBSOLETE_ATTACHMENT_MS) {
      queue.addAfter(spec.nodeName, since + OBSOLETE_ATTACHMENT_MS - now);
      return false;
    }
    const csi = this.#volumes.store.get('', spec.source.persistentVolumeName ?? '')?.spec.csi;
    const uniqueName = uniqueVolumeName(csi?.driver ?? '', csi?.volumeHandle ?? '');
    // A deleted node may still be running.
    if (node && !node.status.volumesInUse?.includes(uniqueName)) return true;
    const force = (reason: string) => {
      this.#forced?.add(labelText({ reason }));
      return true;
    };
    if (node && hasOutOfServiceTaint(node)) return force('out-of-service');
    if (node && isNodeReady(node)) return false;
    const left = this.#uptime.countsFrom(since) + MAX_UNMOUNT_WAIT_MS - now;
    if (left <= 0) return force('timeout');
    queue.addAfter(spec.nodeName, left);
    return false;
  }

  /** Updates `status.volumesAttached`, and records events on the pods that were waiting. */
  async #report(
    node: Node,
    there: readonly VolumeAttachment[],
    leaving: readonly VolumeAttachment[],
    wanted: ReadonlyMap<string, DesiredVolume>,
  ): Promise<void> {
    const before = new Set(node.status.volumesAttached?.map(({ name }) => name));
    const attached: AttachedVolume[] = [];
    const newVolumes: DesiredVolume[] = [];
    for (const one of there) {
      const csi = this.#volumes.store.get('', one.spec.source.persistentVolumeName ?? '')?.spec.csi;
      if (!csi || !one.status.attached || leaving.includes(one)) continue;
      const name = uniqueVolumeName(csi.driver, csi.volumeHandle);
      attached.push({ name, devicePath: '' });
      const awaited = wanted.get(one.metadata.name);
      if (awaited && !before.has(name)) newVolumes.push(awaited);
    }
    attached.sort((a, b) => (a.name < b.name ? -1 : 1));
    if (deepEqual(attached, node.status.volumesAttached ?? [])) return;
    const body = { metadata: { uid: node.metadata.uid }, status: { volumesAttached: attached } };
    await this.#context.client
      .resource(nodes)
      .patch('', node.metadata.name, { type: 'merge', body }, { subresource: 'status' });
    for (const { pods, volume } of newVolumes) {
      const message = `AttachVolume.Attach succeeded for volume ${quote(volume.metadata.name)} `;
      for (const pod of pods) this.#recorder.event(pod, 'Normal', 'SuccessfulAttachVolume', message);
    }
  }

  async #detach(name: string): Promise<void> {
    await this.#context.client.resource(volumeattachments).delete('', name).catch(unlessNotFound);
  }

  /** Returns the problems that prevent the attachment. */
  async #attach(name: string, { volume, driver, pods }: DesiredVolume, nodeName: string): Promise<Problem[]> {
    const elsewhere = allowsMultiAttach(volume) ? [] : await this.#attachedElsewhere(volume.metadata.name, nodeName);
    if (elsewhere.length > 0) {
      const prefix = `${this.#minor >= 37 ? 'Waiting for detach' : 'Multi-Attach error'} for volume ${quote(volume.metadata.name)}`;
      return pods.map((pod) => ({
        name,
        pod,
        message: `${prefix} ${this.#multiAttachMessage(pod, elsewhere, volume)}`,
      }));
    }
    if (!allowsMultiAttach(volume)) this.#requested.set(volume.metadata.name, name);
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

  async #attachedElsewhere(volume: string, nodeName: string): Promise<VolumeAttachment[]> {
    const requested = this.#requested.get(volume);
    const api = this.#context.client.resource(volumeattachments);
    const uncached = requested === undefined ? undefined : await api.get('', requested).catch(unlessNotFound);
    return [...this.#attachments.store.byIndex(BY_VOLUME, volume), ...(uncached ? [uncached] : [])].filter(
      (one) => one.spec.nodeName !== nodeName && this.#isOurs(one),
    );
  }

  #multiAttachMessage(pod: Pod, elsewhere: readonly VolumeAttachment[], { spec }: PersistentVolume): string {
    const taken = new Set(elsewhere.map(({ spec }) => spec.nodeName));
    const users = podsUsing(this.#pods, pod.metadata.namespace ?? '', spec.claimRef?.name ?? '')
      .filter((other) => taken.has(other.spec.nodeName ?? '') && !hasReleasedVolumes(other))
      .map(({ metadata }) => metadata.name)
      .sort();
    if (users.length > 0) return `Volume is already used by pod(s) ${users.join(', ')}`;
    const then =
      this.#minor >= 37
        ? ', waiting on detach before it can be attached to another node'
        : " and can't be attached to another";
    return `Volume is already exclusively attached to one node${then}`;
  }

  get #minor(): Minor {
    return (this.#context.features ?? defaultFeatures).minor;
  }

  /** Attach errors or a timeout, for each waiting pod. */
  #problemsOf(
    { metadata, spec, status }: VolumeAttachment,
    wanted: DesiredVolume | undefined,
    queue: WorkQueue,
  ): Problem[] {
    if (!wanted || metadata.deletionTimestamp || status.attached) return [];
    const { volume, driver, pods } = wanted;
    let why = status.attachError?.message;
    if (why === undefined) {
      const left =
        this.#uptime.countsFrom(timeToMs(metadata.creationTimestamp)) + ATTACH_TIMEOUT_MS - this.#context.clock.now();
      if (left > 0) {
        queue.addAfter(spec.nodeName, left);
        return [];
      }
      why = `timed out waiting for external-attacher of ${driver} CSI driver to attach volume ${volume.spec.csi?.volumeHandle}`;
    }
    const message = `AttachVolume.Attach failed for volume ${quote(volume.metadata.name)} : ${why}`;
    return pods.map((pod) => ({ name: metadata.name, pod, message }));
  }

  /** Records each problem once for as long as it lasts. */
  #recordProblems(nodeName: string, problems: readonly Problem[]): void {
    const before = this.#reported.get(nodeName);
    const reported = new Map<string, string>();
    for (const { name, pod, message } of problems) {
      const key = `${name} ${pod.metadata.uid}`;
      reported.set(key, message);
      if (before?.get(key) !== message) this.#recorder.event(pod, 'Warning', 'FailedAttachVolume', message);
    }
    if (reported.size > 0) this.#reported.set(nodeName, reported);
    else this.#reported.delete(nodeName);
  }
}

/** Why a pod's volume is not attached. `name` is the VolumeAttachment's. */
interface Problem {
  readonly name: string;
  readonly pod: Pod;
  readonly message: string;
}

/** Whether an update can be ignored, as heartbeats can. */
function isIrrelevantUpdate(a: Node, b: Node): boolean {
  return (
    isNodeReady(a) === isNodeReady(b) &&
    hasOutOfServiceTaint(a) === hasOutOfServiceTaint(b) &&
    a.metadata.annotations?.[MANAGED] === b.metadata.annotations?.[MANAGED] &&
    deepEqual(a.status.volumesInUse, b.status.volumesInUse) &&
    deepEqual(a.status.volumesAttached, b.status.volumesAttached)
  );
}

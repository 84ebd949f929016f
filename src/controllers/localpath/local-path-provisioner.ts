import {
  type Node,
  nodes,
  type PersistentVolume,
  type PersistentVolumeClaim,
  persistentvolumeclaims,
  persistentvolumes,
} from '../../api/core/v1.gen.ts';
import { isAlreadyExists, isNotFound } from '../../api/errors.ts';
import { type Order, orderAnnotation, ordersOf, PROVISIONER } from '../../api/local-path-orders.ts';
import { runsOtherKubelet } from '../../api/node-agent.ts';
import { isReachableFrom, storageOf, volumeAnnotations } from '../../api/persistent-volumes.ts';
import type { Draft } from '../../api/resource.ts';
import { type StorageClass, storageclasses } from '../../api/storage/v1.gen.ts';
import { storageClassOf } from '../../api/storage-class.ts';
import type { Informer } from '../../client/informer.ts';
import { referenceTo } from '../../client/recorder.ts';
import { quote } from '../../schema/quote.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import { nextStep, type VolumeState } from './next-step.ts';

/** Keeps a volume until its data is deleted, whoever deletes it; external-provisioner's name for it. */
const FINALIZER = 'external-provisioner.volume.kubernetes.io/finalizer';
const HOSTNAME = 'kubernetes.io/hostname';
const BY_VOLUME = 'volume name';
const ORDERS = 'local-path orders';

const volumeNameOf = (claim: PersistentVolumeClaim): string => `pvc-${claim.metadata.uid}`;

/**
 * Provisions volumes that are directories on the node where their first pod runs, for classes whose provisioner is
 * "skiff.dev/local-path". The agents of the nodes make and delete the directories (see `orders.ts`). What a claim asks
 * for in size is written down and not enforced, so that claims can grow.
 */
export function startLocalPathProvisioner(context: ControllerContext): ControllerHandle {
  return new LocalPathProvisioner(context).start();
}

class LocalPathProvisioner {
  readonly #context: ControllerContext;
  readonly #recorder;
  readonly #claims: Informer<PersistentVolumeClaim>;
  readonly #volumes: Informer<PersistentVolume>;
  readonly #nodes: Informer<Node>;
  readonly #classes: Informer<StorageClass>;

  constructor(context: ControllerContext) {
    const { informers, recorder } = context;
    this.#context = context;
    this.#recorder = recorder.as(PROVISIONER);
    this.#claims = informers.informer(persistentvolumeclaims).addIndex(BY_VOLUME, (claim) => [volumeNameOf(claim)]);
    this.#volumes = informers.informer(persistentvolumes);
    this.#nodes = informers.informer(nodes).addIndex(ORDERS, (node) => [...ordersOf(node).keys()]);
    this.#classes = informers.informer(storageclasses);
  }

  start(): ControllerHandle {
    return startReconciler(this.#context, {
      name: 'local-path-provisioner',
      workers: 4,
      waitFor: [this.#claims, this.#volumes, this.#nodes, this.#classes],
      observe: (queue) => {
        const onClaim = (claim: PersistentVolumeClaim) => {
          if (claim.metadata.annotations?.[volumeAnnotations.storageProvisioner] === PROVISIONER)
            queue.add(volumeNameOf(claim));
        };
        const onVolume = (volume: PersistentVolume) => {
          if (isOurs(volume)) queue.add(volume.metadata.name);
        };
        const onNode = (node: Node) => {
          for (const volume of ordersOf(node).keys()) queue.add(volume);
        };
        return [
          this.#claims.addHandler({ onAdd: onClaim, onUpdate: (_, claim) => onClaim(claim), onDelete: onClaim }),
          this.#volumes.addHandler({ onAdd: onVolume, onUpdate: (_, volume) => onVolume(volume), onDelete: onVolume }),
          this.#nodes.addHandler({
            onAdd: onNode,
            onUpdate: (_, node) => onNode(node),
            // What was there is gone, or will be there again.
            onDelete: () => this.#volumes.store.list().forEach(onVolume),
          }),
        ];
      },
      reconcile: (name) => this.#reconcile(name),
    });
  }

  async #reconcile(name: string): Promise<void> {
    const [claim] = this.#claims.store.byIndex(BY_VOLUME, name);
    const [asked] = this.#nodes.store.byIndex(ORDERS, name);
    const volume = this.#volumes.store.get('', name);
    const value = asked && ordersOf(asked).get(name);
    const order = asked && value !== undefined ? { node: asked.metadata.name, value } : undefined;
    const state: VolumeState = { name, claim, volume, order };
    switch (nextStep(state)) {
      case 'create directory':
        if (claim) await this.#requestDirectory(name, claim);
        return;
      case 'create volume':
        if (claim && asked && order) await this.#createVolume(name, claim, asked, order.value);
        return;
      case 'delete directory':
        await this.#deleteDirectory(state, asked);
        return;
      case 'delete volume':
        if (volume) await this.#deleteVolume(volume);
        return;
      case 'resize':
        if (claim && volume) await this.#resize(claim, volume);
        return;
      case 'clear order':
        if (order) await this.#ask(order.node, name, null);
        return;
      case 'let go':
        if (volume) await this.#removeFinalizer(volume);
        return;
      case 'wait':
    }
  }

  async #ask(node: string, volume: string, order: Order | null): Promise<void> {
    const body = { metadata: { annotations: { [orderAnnotation(volume)]: order } } };
    try {
      await this.#context.client.resource(nodes).patch('', node, { type: 'merge', body });
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  async #requestDirectory(name: string, claim: PersistentVolumeClaim): Promise<void> {
    const node = claim.metadata.annotations?.[volumeAnnotations.selectedNode] ?? '';
    const why = this.#whyNot(claim, node);
    if (why === undefined) {
      await this.#ask(node, name, 'create');
      return;
    }
    const message = `failed to provision volume with StorageClass ${quote(storageClassOf(claim) ?? '')}: ${why}`;
    this.#recorder.event(claim, 'Warning', 'ProvisioningFailed', message);
    // The scheduler looks for another node.
    const body = { metadata: { annotations: { [volumeAnnotations.selectedNode]: null } } };
    const { namespace = '' } = claim.metadata;
    await this.#context.client
      .resource(persistentvolumeclaims)
      .patch(namespace, claim.metadata.name, { type: 'merge', body });
  }

  #whyNot({ spec }: PersistentVolumeClaim, node: string): string | undefined {
    if (spec.volumeMode === 'Block') return 'local-path volumes do not support volumeMode Block';
    if (spec.selector) return 'claim.Spec.Selector is not supported';
    if (spec.dataSource ?? spec.dataSourceRef) return 'local-path volumes do not support dataSource';
    const selected = this.#nodes.store.get('', node);
    if (!selected) return `node ${quote(node)} not found`;
    return runsOtherKubelet(selected)
      ? `node ${quote(node)} does not run Skiff's agent; use another StorageClass, or a nodeSelector for the pod`
      : undefined;
  }

  async #createVolume(name: string, claim: PersistentVolumeClaim, node: Node, path: string): Promise<void> {
    const storageClassName = storageClassOf(claim) ?? '';
    const policy = this.#classes.store.get('', storageClassName)?.reclaimPolicy ?? 'Delete';
    const hostname = node.metadata.labels?.[HOSTNAME];
    const place = hostname
      ? { matchExpressions: [{ key: HOSTNAME, operator: 'In' as const, values: [hostname] }] }
      : { matchFields: [{ key: 'metadata.name', operator: 'In' as const, values: [node.metadata.name] }] };
    const volume: Draft<PersistentVolume> = {
      metadata: {
        name,
        annotations: { [volumeAnnotations.provisionedBy]: PROVISIONER },
        finalizers: [FINALIZER],
      },
      spec: {
        capacity: { storage: storageOf(claim.spec.resources.requests) },
        // All pods of the volume are on its node, where they may share it.
        accessModes: claim.spec.accessModes,
        volumeMode: 'Filesystem',
        persistentVolumeReclaimPolicy: policy,
        storageClassName,
        claimRef: referenceTo(claim),
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [place] } },
      },
    };
    try {
      await this.#context.client.resource(persistentvolumes).create('', volume);
      this.#recorder.event(claim, 'Normal', 'ProvisioningSucceeded', `Successfully provisioned volume ${name}`);
    } catch (error) {
      if (!isAlreadyExists(error)) throw error;
    }
  }

  /** Data is not deleted on what an informer shows, which may be old. */
  async #deleteDirectory({ name, claim, order }: VolumeState, asked: Node | undefined): Promise<void> {
    const volume = await this.#fetch(name);
    if (nextStep({ name, claim, volume, order }) !== 'delete directory') return;
    const node = asked ?? this.#nodes.store.list().find((one) => volume && isReachableFrom(volume, one));
    if (node) await this.#ask(node.metadata.name, name, 'delete');
    // The node is gone, and its disk with it.
    else if (volume) await this.#deleteVolume(volume);
  }

  async #deleteVolume(volume: PersistentVolume): Promise<void> {
    const { name, uid } = volume.metadata;
    try {
      await this.#context.client.resource(persistentvolumes).delete('', name, { preconditions: { uid } });
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
    await this.#removeFinalizer(volume);
  }

  async #removeFinalizer({ metadata }: PersistentVolume): Promise<void> {
    const fresh = await this.#fetch(metadata.name);
    const finalizers = fresh?.metadata.finalizers?.filter((finalizer) => finalizer !== FINALIZER);
    if (!fresh || finalizers?.length === fresh.metadata.finalizers?.length) return;
    await this.#context.client
      .resource(persistentvolumes)
      .update({ ...fresh, metadata: { ...fresh.metadata, finalizers } });
  }

  async #fetch(name: string): Promise<PersistentVolume | undefined> {
    try {
      return await this.#context.client.resource(persistentvolumes).get('', name);
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  async #resize(claim: PersistentVolumeClaim, volume: PersistentVolume): Promise<void> {
    const { client } = this.#context;
    const capacity = { storage: storageOf(claim.spec.resources.requests) };
    if (storageOf(volume.spec.capacity) !== capacity.storage)
      await client.resource(persistentvolumes).update({ ...volume, spec: { ...volume.spec, capacity } });
    const status = { ...claim.status, capacity, allocatedResources: capacity };
    await client.resource(persistentvolumeclaims).updateStatus({ ...claim, status });
    this.#recorder.event(claim, 'Normal', 'VolumeResizeSuccessful', 'Resize volume succeeded');
  }
}

const isOurs = ({ metadata }: PersistentVolume): boolean =>
  metadata.annotations?.[volumeAnnotations.provisionedBy] === PROVISIONER;

import { MIRROR_ANNOTATION } from '../../api/annotations.ts';
import type { PersistentVolume, Pod } from '../../api/core/v1.gen.ts';
import { visitReferences } from '../../api/pod-references.ts';
import { getOrCreate } from '../../utils/get-or-create.ts';

/** What pods name ("secrets/ns/name") is found out when their node asks, which a simulated one never does. */
interface PlacedPod {
  readonly pod: Pod;
  readonly node: string;
  uses: ReadonlySet<string> | undefined;
}

interface NodePods {
  readonly pods: Set<PlacedPod>;
  /** Of them all. */
  uses: ReadonlySet<string> | undefined;
}

interface PlacedVolume {
  /** The claim it says that it belongs to, as pods use it. */
  readonly claim: string;
  readonly secrets: readonly string[];
}

/** Kinds of objects that name their node themselves. */
export type NodeObject = 'volumeattachments' | 'resourceslices';

const key = (resource: string, namespace: string, name: string): string => `${resource}/${namespace}/${name}`;

/**
 * What is related to which node: pods to theirs, and through them what they name; volumes through the claims that pods
 * use; secrets of volumes; attachments and resource slices. A question takes a few look-ups, but for a node's first after
 * its pods have changed.
 */
export class NodeGraph {
  readonly #pods = new Map<string, PlacedPod>();
  readonly #nodes = new Map<string, NodePods>();
  readonly #volumes = new Map<string, PlacedVolume>();
  /** Volumes by the secrets that they name. */
  readonly #volumesBySecret = new Map<string, Set<string>>();
  readonly #objects: Readonly<Record<NodeObject, Map<string, string>>> = {
    volumeattachments: new Map(),
    resourceslices: new Map(),
  };

  /** `before`: the version of it that was set last. */
  setPod(pod: Pod, before?: Pod): void {
    const node = pod.spec?.nodeName;
    if (!node || (before && namesTheSame(before, pod))) return;
    const id = podKey(pod);
    this.#remove(id);
    const placed = { pod, node, uses: undefined };
    this.#pods.set(id, placed);
    const onNode = getOrCreate(this.#nodes, node, (): NodePods => ({ pods: new Set(), uses: undefined }));
    onNode.pods.add(placed);
    onNode.uses = undefined;
  }

  deletePod(pod: Pod): void {
    this.#remove(podKey(pod));
  }

  #remove(id: string): void {
    const old = this.#pods.get(id);
    if (!old) return;
    this.#pods.delete(id);
    const onNode = this.#nodes.get(old.node);
    if (!onNode) return;
    onNode.pods.delete(old);
    onNode.uses = undefined;
    if (onNode.pods.size === 0) this.#nodes.delete(old.node);
  }

  #uses(node: string, use: string): boolean {
    const onNode = this.#nodes.get(node);
    if (!onNode) return false;
    onNode.uses ??= new Set(
      onNode.pods.values().flatMap((placed) => {
        placed.uses ??= usesOf(placed.pod);
        return placed.uses;
      }),
    );
    return onNode.uses.has(use);
  }

  setVolume(volume: PersistentVolume): void {
    this.deleteVolume(volume);
    const { name } = volume.metadata;
    const claim = volume.spec?.claimRef;
    if (!claim) return;
    const secrets = [...secretsOf(volume)];
    this.#volumes.set(name, {
      claim: key('persistentvolumeclaims', claim.namespace ?? '', claim.name ?? ''),
      secrets,
    });
    for (const secret of secrets) {
      const volumes = this.#volumesBySecret.get(secret);
      if (volumes) volumes.add(name);
      else this.#volumesBySecret.set(secret, new Set([name]));
    }
  }

  deleteVolume({ metadata: { name } }: PersistentVolume): void {
    for (const secret of this.#volumes.get(name)?.secrets ?? []) {
      const volumes = this.#volumesBySecret.get(secret);
      volumes?.delete(name);
      if (volumes?.size === 0) this.#volumesBySecret.delete(secret);
    }
    this.#volumes.delete(name);
  }

  /** `node` is "" for an object of no node. */
  setObject(kind: NodeObject, name: string, node: string): void {
    if (node === '') this.#objects[kind].delete(name);
    else this.#objects[kind].set(name, node);
  }

  deleteObject(kind: NodeObject, name: string): void {
    this.#objects[kind].delete(name);
  }

  /** Whether there is a way from the object to the node. */
  related(node: string, resource: string, namespace: string, name: string): boolean {
    switch (resource) {
      case 'volumeattachments':
      case 'resourceslices':
        return namespace === '' && this.#objects[resource].get(name) === node;
      case 'pods':
        return this.#pods.get(`${namespace}/${name}`)?.node === node;
      case 'persistentvolumes':
        return namespace === '' && this.#volumeUsed(node, name);
      case 'secrets': {
        const secret = key(resource, namespace, name);
        if (this.#uses(node, secret)) return true;
        for (const volume of this.#volumesBySecret.get(secret) ?? []) if (this.#volumeUsed(node, volume)) return true;
        return false;
      }
      default:
        return this.#uses(node, key(resource, namespace, name));
    }
  }

  #volumeUsed(node: string, name: string): boolean {
    const volume = this.#volumes.get(name);
    return volume !== undefined && this.#uses(node, volume.claim);
  }
}

const podKey = (pod: Pod): string => `${pod.metadata.namespace ?? ''}/${pod.metadata.name ?? ''}`;

/** Most updates are of the status, where only claims are named. */
const namesTheSame = (a: Pod, b: Pod): boolean =>
  a.spec === b.spec &&
  a.status.resourceClaimStatuses === b.status.resourceClaimStatuses &&
  a.status.extendedResourceClaimStatus === b.status.extendedResourceClaimStatus;

/** Everything that a pod names and its node must read. */
function usesOf(pod: Pod): ReadonlySet<string> {
  const uses = new Set<string>();
  const { annotations, namespace = '' } = pod.metadata;
  // A mirror pod is made by the kubelet itself and must not widen what it may read.
  if (!pod.spec || annotations?.[MIRROR_ANNOTATION] !== undefined) return uses;
  visitReferences(pod, (resource, name) => {
    if (name) uses.add(key(resource, namespace, name));
  });
  return uses;
}

/** The secrets of a volume that its node needs; those for attaching and resizing are the controller's alone. */
function secretsOf({ spec }: PersistentVolume): ReadonlySet<string> {
  const secrets = new Set<string>();
  const home = spec?.claimRef?.namespace ?? '';
  const add = (namespace: string | undefined, name: string | undefined) => {
    if (name) secrets.add(key('secrets', namespace ?? '', name));
  };
  if (!spec) return secrets;
  const { azureFile, csi } = spec;
  add(azureFile?.secretNamespace || home, azureFile?.secretName);
  for (const source of [spec.cephfs, spec.flexVolume, spec.rbd, spec.scaleIO, spec.iscsi]) {
    add(source?.secretRef?.namespace || home, source?.secretRef?.name);
  }
  for (const source of [spec.cinder, spec.storageos]) add(source?.secretRef?.namespace, source?.secretRef?.name);
  for (const ref of [csi?.nodePublishSecretRef, csi?.nodeStageSecretRef, csi?.nodeExpandSecretRef]) {
    add(ref?.namespace, ref?.name);
  }
  return secrets;
}

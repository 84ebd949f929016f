/**
 * What controllers, scheduler and kubelet have to agree on about claims and the volumes behind them.
 * https://kubernetes.io/docs/concepts/storage/persistent-volumes/
 */
import { compareQuantities } from '../schema/quantity.ts';
import { hasAnnotation, withAnnotations } from './annotations.ts';
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod, Volume } from './core/v1.gen.ts';
import { labelSelector } from './labels.ts';
import { localPathNodeOf } from './local-path-orders.ts';
import { compileNodeSelector, type NodeMatcher } from './node-affinity.ts';
import { storageClassOf } from './storage-class.ts';

/** https://kubernetes.io/docs/reference/labels-annotations-taints/ */
export const volumeAnnotations = {
  /** On claims: the claim has been bound once, and must not be bound to anything else. */
  bindCompleted: 'pv.kubernetes.io/bind-completed',
  /** On claims and volumes: the binding is the controller's, not the user's, and may be undone. */
  boundByController: 'pv.kubernetes.io/bound-by-controller',
  /** On claims: the node whose pod waits for the volume. */
  selectedNode: 'volume.kubernetes.io/selected-node',
  /** On claims: who is to make a volume. */
  storageProvisioner: 'volume.kubernetes.io/storage-provisioner',
  betaStorageProvisioner: 'volume.beta.kubernetes.io/storage-provisioner',
  /** On volumes: who made it. */
  provisionedBy: 'pv.kubernetes.io/provisioned-by',
  /** On claims and volumes: the CSI driver that does the work of a provisioner that Kubernetes once had built in. */
  migratedTo: 'pv.kubernetes.io/migrated-to',
} as const;

/**
 * The name of the claim behind a pod's volume, its own or the one that is made for it; undefined where there is none.
 * https://kubernetes.io/docs/concepts/storage/ephemeral-volumes/#persistentvolumeclaim-naming
 */
export function claimNameOf(pod: Pod, volume: Volume): string | undefined {
  if (volume.persistentVolumeClaim) return volume.persistentVolumeClaim.claimName;
  return volume.ephemeral ? `${pod.metadata.name}-${volume.name}` : undefined;
}

/** The names of the claims that a pod uses, in its namespace. */
export function claimNamesOf(pod: Pod): string[] {
  return (pod.spec.volumes ?? []).map((volume) => claimNameOf(pod, volume)).filter((name) => name !== undefined);
}

/** Why a claim that an ephemeral volume needs cannot be used for it; undefined where it was made for this pod. */
export function ephemeralClaimProblem(pod: Pod, claim: PersistentVolumeClaim): string | undefined {
  if (claim.metadata.ownerReferences?.some(({ controller, uid }) => controller && uid === pod.metadata.uid))
    return undefined;
  const { namespace = '', name } = claim.metadata;
  return `PVC ${namespace}/${name} was not created for pod ${pod.metadata.namespace ?? ''}/${pod.metadata.name} (pod is not owner)`;
}

export const isFullyBound = (claim: PersistentVolumeClaim): boolean =>
  !!claim.spec.volumeName && hasAnnotation(claim, volumeAnnotations.bindCompleted);

/** Whether a volume is bound to or reserved for a claim: by its name, and by its uid where the volume knows that. */
export function isReservedFor({ spec }: PersistentVolume, { metadata }: PersistentVolumeClaim): boolean {
  const { claimRef } = spec;
  return (
    claimRef !== undefined &&
    claimRef.name === metadata.name &&
    claimRef.namespace === metadata.namespace &&
    (!claimRef.uid || claimRef.uid === metadata.uid)
  );
}

/** The volume, reserved for the claim; the same object where it is already. */
export function reserveFor(volume: PersistentVolume, claim: PersistentVolumeClaim): PersistentVolume {
  const reserved = isReservedFor(volume, claim);
  if (reserved && volume.spec.claimRef?.uid) return volume;
  const { namespace, name, uid, resourceVersion } = claim.metadata;
  const claimRef = { kind: 'PersistentVolumeClaim', namespace, name, uid, apiVersion: 'v1', resourceVersion };
  // What the user reserved stays the user's.
  const ours = reserved ? volume : withAnnotations(volume, { [volumeAnnotations.boundByController]: 'yes' });
  return { ...ours, spec: { ...volume.spec, claimRef } };
}

const matchers = new WeakMap<object, NodeMatcher>();

/** Whether a volume can be reached from a node (`spec.nodeAffinity`). A local-path volume goes by the node's name alone. */
export function isReachableFrom(volume: PersistentVolume, node: Node): boolean {
  const pinned = localPathNodeOf(volume);
  if (pinned !== undefined) return node.metadata.name === pinned;
  const required = volume.spec.nodeAffinity?.required;
  if (!required) return true;
  let matches = matchers.get(required);
  if (!matches) {
    matches = compileNodeSelector(required);
    matchers.set(required, matches);
  }
  return matches(node);
}

export const storageOf = (amounts: { readonly [resource: string]: string } | undefined): string =>
  amounts?.storage ?? '0';

/** Why a volume will not do for a claim, whoever has it; undefined where it will. */
export function volumeMismatch(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  const { spec, metadata } = volume;
  if (metadata.deletionTimestamp) return `the volume is marked for deletion "${metadata.name}"`;
  if (compareQuantities(storageOf(spec.capacity), storageOf(claim.spec.resources.requests)) < 0)
    return 'requested PV is too small';
  if ((storageClassOf(volume) ?? '') !== (storageClassOf(claim) ?? '')) return 'storageClassName does not match';
  if ((spec.volumeAttributesClassName ?? '') !== (claim.spec.volumeAttributesClassName ?? ''))
    return 'volumeAttributesClassName does not match';
  if (!isSameMode(volume, claim)) return 'incompatible volumeMode';
  if (!hasAccessModes(volume, claim)) return 'incompatible accessMode';
  return undefined;
}

export const isSameMode = (volume: PersistentVolume, claim: PersistentVolumeClaim): boolean =>
  (volume.spec.volumeMode ?? 'Filesystem') === (claim.spec.volumeMode ?? 'Filesystem');

const hasAccessModes = ({ spec }: PersistentVolume, claim: PersistentVolumeClaim): boolean =>
  claim.spec.accessModes?.every((mode) => spec.accessModes?.includes(mode)) ?? true;

/**
 * The best of some volumes for a claim: the one that is reserved for it, else the smallest that is large enough. With a
 * node (the scheduler asks) the volume is one that can be reached from there; without, volumes that can do little more
 * than was asked come first. `reservedOnly`: whoever schedules the claim's pod chooses among the others.
 */
export function findVolume(
  claim: PersistentVolumeClaim,
  volumes: Iterable<PersistentVolume>,
  { node, reservedOnly = false }: { readonly node?: Node; readonly reservedOnly?: boolean },
): PersistentVolume | undefined {
  const selector = claim.spec.selector && labelSelector(claim.spec.selector);
  const requested = storageOf(claim.spec.resources.requests);
  let best: PersistentVolume | undefined;
  for (const volume of volumes) {
    const { metadata, spec, status } = volume;
    if (spec.claimRef) {
      if (!isReservedFor(volume, claim) || !isSameMode(volume, claim) || metadata.deletionTimestamp) continue;
      if (!hasAccessModes(volume, claim) || compareQuantities(storageOf(spec.capacity), requested) < 0) continue;
      // It is meant for this claim, so that no node will do from where it cannot be reached.
      return node && !isReachableFrom(volume, node) ? undefined : volume;
    }
    // Others are about to change, and writing them would fail.
    if (reservedOnly || status.phase !== 'Available' || volumeMismatch(volume, claim)) continue;
    if (selector && !selector.matches(metadata.labels)) continue;
    if (node && !isReachableFrom(volume, node)) continue;
    if (!best || isBetter(volume, best, node !== undefined)) best = volume;
  }
  return best;
}

function isBetter({ spec: a }: PersistentVolume, { spec: b }: PersistentVolume, bySize: boolean): boolean {
  const modes = bySize ? 0 : (a.accessModes?.length ?? 0) - (b.accessModes?.length ?? 0);
  return modes < 0 || (modes === 0 && compareQuantities(storageOf(a.capacity), storageOf(b.capacity)) < 0);
}

import type { StatefulSet } from '../../api/apps/v1.gen.ts';
import type { PersistentVolumeClaim, Pod } from '../../api/core/v1.gen.ts';
import type { OwnerReference } from '../../api/meta/v1.gen.ts';
import { newControllerRef } from '../../api/owner-references.ts';
import { isInRange, ordinalOf } from './identity.ts';

export interface Ownership {
  /** What the claim's owners are to be; absent where they are so already, or are not to be touched. */
  readonly references?: readonly OwnerReference[];
  /** Somebody else looks after the claim, though the set's policy says that it is to go with the set or a pod. */
  readonly conflict: boolean;
}

/** Whether a reference means an object by that name; it may be about another one that had the name before. */
const isNamed = (reference: OwnerReference, { kind, apiVersion, metadata }: StatefulSet | Pod): boolean =>
  reference.kind === kind && reference.apiVersion === apiVersion && reference.name === metadata.name;

const isStale = (references: readonly OwnerReference[], object: StatefulSet | Pod): boolean =>
  references.some((reference) => isNamed(reference, object) && reference.uid !== object.metadata.uid);

/**
 * With whom a pod's claim goes: with the set, with the pod that is scaled away, or with nobody. A claim that belongs to
 * an earlier set or pod of the name is left as it is, and one that has a controller of its own gets no second one.
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#persistentvolumeclaim-retention
 */
export function ownershipOf(claim: PersistentVolumeClaim, set: StatefulSet, pod: Pod): Ownership {
  const present = claim.metadata.ownerReferences ?? [];
  if (isStale(present, set) || isStale(present, pod)) return { conflict: false };
  const ours = ({ uid }: OwnerReference) => uid === set.metadata.uid || uid === pod.metadata.uid;
  const others = present.filter((reference) => !ours(reference));
  const mine = present.filter(ours);
  const { whenDeleted, whenScaled } = set.spec.persistentVolumeClaimRetentionPolicy ?? {};
  const retained = whenDeleted !== 'Delete' && whenScaled !== 'Delete';
  const conflict = !retained && others.some(({ controller }) => controller === true);
  const owner = conflict ? undefined : ownerOf(set, pod);
  const settled = owner
    ? mine.length === 1 && mine[0]?.uid === owner.metadata.uid && mine[0].controller === true
    : mine.length === 0;
  if (settled) return { conflict };
  return { conflict, references: owner ? [...others, newControllerRef(owner)] : others };
}

function ownerOf(set: StatefulSet, pod: Pod): StatefulSet | Pod | undefined {
  const { whenScaled, whenDeleted } = set.spec.persistentVolumeClaimRetentionPolicy ?? {};
  const scaledAway = !isInRange(set, ordinalOf(set, pod));
  if (scaledAway && whenScaled === 'Delete') return pod;
  return whenDeleted === 'Delete' ? set : undefined;
}

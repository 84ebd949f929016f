import type { PersistentVolume, PersistentVolumeClaim } from '../api/core/v1.gen.ts';
import { storageClassOf } from '../api/helpers/storage-class.ts';
import type { AssumeCache } from './assume-cache.ts';
import type { Informer } from './informer.ts';

/** Indexes reserved volumes by claimRef, and the others by storage class. */
const INDEX = 'use';

const ofClaim = (namespace = '', name = ''): string => `claim ${namespace}/${name}`;
const ofClass = (object: PersistentVolume | PersistentVolumeClaim): string => `class ${storageClassOf(object) ?? ''}`;

/** Adds the index that `reservedVolumes` and `candidateVolumes` need. */
export function indexVolumes(volumes: Informer<PersistentVolume>): Informer<PersistentVolume> {
  return volumes.addIndex(INDEX, (volume) => {
    const { claimRef } = volume.spec;
    return [claimRef ? ofClaim(claimRef.namespace, claimRef.name) : ofClass(volume)];
  });
}

/** Volumes whose claimRef has this name, whether or not the claim exists. */
export const reservedVolumes = (
  volumes: Informer<PersistentVolume>,
  namespace: string | undefined,
  name: string | undefined,
): PersistentVolume[] => volumes.store.byIndex(INDEX, ofClaim(namespace, name));

/** Volumes reserved for the claim's name, and unreserved volumes of its storage class. */
export function candidateVolumes(
  volumes: AssumeCache<PersistentVolume>,
  claim: PersistentVolumeClaim,
): PersistentVolume[] {
  const { namespace, name } = claim.metadata;
  return [...volumes.byIndex(INDEX, ofClaim(namespace, name)), ...volumes.byIndex(INDEX, ofClass(claim))];
}

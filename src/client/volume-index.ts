import type { PersistentVolume, PersistentVolumeClaim } from '../api/core/v1.gen.ts';
import { storageClassOf } from '../api/storage-class.ts';
import type { AssumeCache } from './assume-cache.ts';
import type { Informer } from './informer.ts';

/** Volumes that are reserved by the claim they are for, the others by their class. */
const INDEX = 'use';

const ofClaim = (namespace = '', name = ''): string => `claim ${namespace}/${name}`;
const ofClass = (object: PersistentVolume | PersistentVolumeClaim): string => `class ${storageClassOf(object) ?? ''}`;

/** Lets `reservedVolumes` and `candidateVolumes` find volumes without looking at all of them. */
export function indexVolumes(volumes: Informer<PersistentVolume>): Informer<PersistentVolume> {
  return volumes.addIndex(INDEX, (volume) => {
    const { claimRef } = volume.spec;
    return [claimRef ? ofClaim(claimRef.namespace, claimRef.name) : ofClass(volume)];
  });
}

/** The volumes that are reserved for a claim of that name, be it there or not. */
export const reservedVolumes = (
  volumes: Informer<PersistentVolume>,
  namespace: string | undefined,
  name: string | undefined,
): PersistentVolume[] => volumes.store.byIndex(INDEX, ofClaim(namespace, name));

/** The volumes that may do for a claim: those reserved for its name, and the free ones of its class. */
export function candidateVolumes(
  volumes: AssumeCache<PersistentVolume>,
  claim: PersistentVolumeClaim,
): PersistentVolume[] {
  const { namespace, name } = claim.metadata;
  return [...volumes.byIndex(INDEX, ofClaim(namespace, name)), ...volumes.byIndex(INDEX, ofClass(claim))];
}

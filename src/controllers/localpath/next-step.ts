import type { PersistentVolume, PersistentVolumeClaim } from '../../api/core/v1.gen.ts';
import { type Order, PROVISIONER } from '../../api/local-path-orders.ts';
import { storageOf, volumeAnnotations } from '../../api/persistent-volumes.ts';
import { compareQuantities } from '../../schema/quantity.ts';

/** What is known of one volume, which is named after the uid of its claim. */
export interface VolumeState {
  readonly name: string;
  /** The claim that it is for, unless that is gone. */
  readonly claim: PersistentVolumeClaim | undefined;
  readonly volume: PersistentVolume | undefined;
  /** The node that has been asked for something, and what. */
  readonly order: { readonly node: string; readonly value: Order } | undefined;
}

export type Step =
  /** Ask the node that the claim's pod is to run on for a directory. */
  | 'create directory'
  | 'create volume'
  | 'delete directory'
  | 'delete volume'
  | 'resize'
  /** The volume is deleted, and its data stays. */
  | 'let go'
  /** Nothing is left to be said to the node. */
  | 'clear order'
  /** Somebody else has to do something first. */
  | 'wait';

/** What brings a volume nearer to what its claim, or the absence of one, asks for. */
export function nextStep({ name, claim, volume, order }: VolumeState): Step {
  if (volume) {
    if (shouldReclaim(volume)) {
      if (order?.value === 'deleted') return 'delete volume';
      return order?.value === 'delete' ? 'wait' : 'delete directory';
    }
    if (order) return 'clear order';
    // Whoever keeps the data may still delete the object.
    if (volume.metadata.deletionTimestamp && volume.spec.persistentVolumeReclaimPolicy !== 'Delete') return 'let go';
    return claim && isToGrow(claim) ? 'resize' : 'wait';
  }
  if (order?.value === 'delete') return 'wait';
  if (order?.value === 'deleted') return 'clear order';
  // Made already, and not to be seen yet.
  if (claim?.spec.volumeName === name) return 'wait';
  const wanted = claim && nodeFor(claim);
  if (!order) return wanted ? 'create directory' : 'wait';
  if (order.node !== wanted) return 'delete directory';
  return order.value === 'create' ? 'wait' : 'create volume';
}

/** The node on which a claim that waits for a volume of ours is to have it. */
function nodeFor({ metadata, spec }: PersistentVolumeClaim): string | undefined {
  if (metadata.deletionTimestamp || spec.volumeName) return undefined;
  if (metadata.annotations?.[volumeAnnotations.storageProvisioner] !== PROVISIONER) return undefined;
  return metadata.annotations[volumeAnnotations.selectedNode];
}

/** Nobody has a volume any more, and its data is to go with it. */
function shouldReclaim({ metadata, spec, status }: PersistentVolume): boolean {
  if (spec.persistentVolumeReclaimPolicy !== 'Delete') return false;
  return status.phase === 'Released' || (metadata.deletionTimestamp !== undefined && status.phase !== 'Bound');
}

const isToGrow = ({ spec, status }: PersistentVolumeClaim): boolean =>
  status.phase === 'Bound' && compareQuantities(storageOf(spec.resources.requests), storageOf(status.capacity)) > 0;

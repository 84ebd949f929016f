import type { Node, PersistentVolume, PersistentVolumeClaim } from './core/v1.gen.ts';
import type { StorageClass } from './storage/v1.gen.ts';

/** Where the class stood before it had a field; it still counts more than the field. */
const CLASS_ANNOTATION = 'volume.beta.kubernetes.io/storage-class';

/** The name of the StorageClass of a claim or volume; "" where it wants none, undefined where it does not say. */
export const storageClassOf = ({ metadata, spec }: PersistentVolume | PersistentVolumeClaim): string | undefined =>
  metadata.annotations?.[CLASS_ANNOTATION] ?? spec.storageClassName;

/** Whether a class may provision volumes for a node (`allowedTopologies`). */
export const allowsTopologyOf = ({ allowedTopologies = [] }: StorageClass, { metadata }: Node): boolean =>
  allowedTopologies.length === 0 ||
  allowedTopologies.some(({ matchLabelExpressions = [] }) =>
    matchLabelExpressions.every(({ key, values }) => values.includes(metadata.labels?.[key] ?? '')),
  );

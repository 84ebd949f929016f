// The records of PersistentVolumes and VolumeSnapshotContents, as a backup has them. No I/O.

import { SNAPSHOT_GROUP } from '../../../kube/api/contracts/volume-snapshots.ts';
import { isJsonObject, parseExactJson } from '../../../kube/schema/json/json.ts';

export const NODE_PREFIX = '/registry/minions/';
export const VOLUME_PREFIX = '/registry/persistentvolumes/';
export const CONTENT_PREFIX = `/registry/${SNAPSHOT_GROUP}/volumesnapshotcontents/`;

/** The API server has validated what it stored under a kind's prefix. */
const isStored = <T>(value: unknown): value is T => isJsonObject(value) && isJsonObject(value.metadata);

/** Undefined if the value is encrypted or protobuf. */
export function storedObject<T>(value: Buffer): T | undefined {
  const object = value.toString('latin1', 0, 1) === '{' ? parseExactJson(value.toString()) : undefined;
  return isStored<T>(object) ? object : undefined;
}

// The records of PersistentVolumes and VolumeSnapshotContents, as a backup has them. No I/O.

import type { SnapshotRecord } from '../../../control-plane/store/snapshot.ts';
import {
  SNAPSHOT_GROUP,
  snapshotImageOf,
  type VolumeSnapshotContent,
} from '../../../kube/api/contracts/volume-snapshots.ts';
import type { PersistentVolume } from '../../../kube/api/core/v1.gen.ts';
import {
  COPIED_TO_ANNOTATION,
  HOLD_ANNOTATION,
  HOLD_FOR_REPLICAS,
  HOLD_FOR_RESTORE,
  holdOf,
  MOVED_FROM_ANNOTATION,
  volumeDirectoryOf,
} from '../../../kube/api/helpers/local-volumes.ts';
import { isJsonObject, parseExactJson } from '../../../kube/schema/json/json.ts';
import { type ClusterVolume, clusterVolumesOf } from '../../../node/volumes/exports.ts';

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

export interface StoredVolumes {
  /** Those that Skiff provisioned. */
  readonly volumes: readonly Pick<ClusterVolume, 'directory' | 'node'>[];
  /** Of every `local` and `hostPath` PersistentVolume. */
  readonly paths: readonly string[];
  readonly nodes: ReadonlySet<string>;
  /** Some objects are encrypted or protobuf. */
  readonly hasUnreadable: boolean;
}

export async function readStoredVolumes(records: AsyncIterable<SnapshotRecord>): Promise<StoredVolumes> {
  const volumes: (PersistentVolume | undefined)[] = [];
  const contents: (VolumeSnapshotContent | undefined)[] = [];
  const nodes = new Set<string>();
  for await (const { key, value } of records) {
    if (key.startsWith(NODE_PREFIX)) nodes.add(key.slice(NODE_PREFIX.length));
    else if (key.startsWith(VOLUME_PREFIX)) volumes.push(storedObject(value));
    else if (key.startsWith(CONTENT_PREFIX)) contents.push(storedObject(value));
  }
  return {
    volumes: clusterVolumesOf(
      volumes.flatMap((one) => one ?? []),
      contents.flatMap((one) => one ?? []),
    ),
    paths: volumes.flatMap((one) => (one?.spec.local ?? one?.spec.hostPath)?.path ?? []),
    nodes,
    hasUnreadable: [...volumes, ...contents].includes(undefined),
  };
}

/**
 * Keeps pods off the volumes whose data is `pending`, and meanwhile off those that are restored `here`. Frees the others
 * from the holds of unfinished commands.
 */
export function withRestoreHold(
  { key, value }: SnapshotRecord,
  pending: ReadonlySet<string> | undefined,
  here?: ReadonlySet<string>,
): Buffer {
  if (!pending) return value;
  const volume = key.startsWith(VOLUME_PREFIX) ? storedObject<PersistentVolume>(value) : undefined;
  const content = key.startsWith(CONTENT_PREFIX) ? storedObject<VolumeSnapshotContent>(value) : undefined;
  const object = volume ?? content;
  const directory = volume ? volumeDirectoryOf(volume) : content && snapshotImageOf(content)?.image;
  const isHere = volume && clusterVolumesOf([volume], []).some((one) => here?.has(one.directory));
  const ownHold = isHere && pending.size > 0 ? HOLD_FOR_REPLICAS : undefined;
  const hold = pending.has(directory ?? '') ? HOLD_FOR_RESTORE : ownHold;
  // The node of an old or unfinished copy may have the newest data by now, which the next move would delete.
  const {
    [MOVED_FROM_ANNOTATION]: movedFrom,
    [COPIED_TO_ANNOTATION]: copiedTo,
    ...others
  } = object?.metadata.annotations ?? {};
  if (!object || (holdOf(object) === hold && (movedFrom ?? copiedTo) === undefined)) return value;
  const annotations = { ...others, [HOLD_ANNOTATION]: hold };
  return Buffer.from(JSON.stringify({ ...object, metadata: { ...object.metadata, annotations } }));
}

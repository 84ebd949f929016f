// What the store's records say about volumes and their users. It needs no running server.
import type { SnapshotRecord } from '../../../control-plane/store/snapshot.ts';
import type { VolumeSnapshotContent } from '../../../kube/api/contracts/volume-snapshots.ts';
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../../kube/api/core/v1.gen.ts';
import { clusterVolumesOf } from '../../../node/volumes/exports.ts';
import type { ClusterState } from '../capture/plan-volumes.ts';
import { CONTENT_PREFIX, NODE_PREFIX, storedObject, VOLUME_PREFIX } from './stored-volumes.ts';

const CLAIM_PREFIX = '/registry/persistentvolumeclaims/';
const POD_PREFIX = '/registry/pods/';
export const STATE_PREFIXES = [NODE_PREFIX, VOLUME_PREFIX, CONTENT_PREFIX, CLAIM_PREFIX, POD_PREFIX];

export interface StoredState extends ClusterState {
  /** Those that may have claims. */
  readonly pods: readonly Pod[];
  /** Also of the nodes that cannot be read. */
  readonly nodeNames: readonly string[];
  /** Some objects are encrypted or protobuf. */
  readonly hasUnreadable: boolean;
}

const isJson = (value: Buffer) => value.toString('latin1', 0, 1) === '{';

export async function readStoredState(ranges: readonly AsyncIterable<SnapshotRecord>[]): Promise<StoredState> {
  const kept: SnapshotRecord[] = [];
  for (const records of ranges)
    for await (const { key, value } of records) {
      const isPlainPod = key.startsWith(POD_PREFIX) && isJson(value) && !/volumeClaim/i.test(value.toString());
      if (!isPlainPod && STATE_PREFIXES.some((one) => key.startsWith(one)))
        kept.push({ key, value: Buffer.from(value) });
    }
  const under = (prefix: string) => kept.filter(({ key }) => key.startsWith(prefix));
  const objects = <T>(prefix: string) => under(prefix).flatMap(({ value }) => storedObject<T>(value) ?? []);
  const persistentVolumes = objects<PersistentVolume>(VOLUME_PREFIX);
  return {
    persistentVolumes,
    volumes: clusterVolumesOf(persistentVolumes, objects<VolumeSnapshotContent>(CONTENT_PREFIX)),
    claims: objects<PersistentVolumeClaim>(CLAIM_PREFIX),
    nodes: objects<Node>(NODE_PREFIX),
    pods: objects<Pod>(POD_PREFIX),
    nodeNames: under(NODE_PREFIX).map(({ key }) => key.slice(NODE_PREFIX.length)),
    hasUnreadable: kept.some(({ value }) => !isJson(value)),
  };
}

// Finds out, from the objects of the backup itself, which volumes are on other machines.

import type { Snapshot } from '../../../control-plane/store/snapshot.ts';
import { isSimulated } from '../../../kube/api/contracts/simulated-usage.ts';
import type { VolumeSnapshotContent } from '../../../kube/api/contracts/volume-snapshots.ts';
import type { Node, PersistentVolume } from '../../../kube/api/core/v1.gen.ts';
import { HOLD_FOR_RESTORE, holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type ClusterVolume, clusterVolumesOf, listClusterVolumes } from '../../../node/volumes/exports.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { workerDirNames } from '../../data-dir/worker-dirs.ts';
import { withAdminClient } from '../../pki/admin-client.ts';
import { findInstallation, nodeIdentity } from '../../supervisor/installation.ts';
import { listVolumes } from './pack-volumes.ts';
import { CONTENT_PREFIX, NODE_PREFIX, storedObject, VOLUME_PREFIX } from './stored-volumes.ts';

const API_TIMEOUT_MS = 30_000;

export interface RemoteVolumes {
  readonly volumes: readonly ClusterVolume[];
  /** Those whose Node has been deleted. */
  readonly orphaned: readonly ClusterVolume[];
  /** Those of this machine whose data is not there. */
  readonly missing: readonly ClusterVolume[];
  /** What their nodes have is the data from before the restore. They are also in one of the lists above. */
  readonly beingRestored: readonly ClusterVolume[];
  /** Why there may be others. */
  readonly unknown?: string;
}

/** By name. An object is undefined if it is encrypted or protobuf. */
async function storedObjects<T>(snapshot: Snapshot, prefix: string): Promise<Map<string, T | undefined>> {
  const objects = new Map<string, T | undefined>();
  for await (const { key, value } of snapshot.records(prefix))
    objects.set(key.slice(prefix.length), storedObject<T>(value));
  return objects;
}

export async function findRemoteVolumes(snapshot: Snapshot, paths: ClusterPaths): Promise<RemoteVolumes> {
  const installation = findInstallation(paths);
  const localNodes = new Set([installation && nodeIdentity(installation).name, ...workerDirNames(paths.dataDir)]);
  const nodes = await storedObjects<Node>(snapshot, NODE_PREFIX);
  const volumes = [...(await storedObjects<PersistentVolume>(snapshot, VOLUME_PREFIX)).values()];
  const contents = [...(await storedObjects<VolumeSnapshotContent>(snapshot, CONTENT_PREFIX)).values()];
  let all = clusterVolumesOf(
    volumes.flatMap((one) => one ?? []),
    contents.flatMap((one) => one ?? []),
  );
  let unknown: string | undefined;
  if ([...volumes, ...contents].includes(undefined) && [...nodes.keys()].some((name) => !localNodes.has(name))) {
    try {
      all = await withAdminClient(paths.adminKubeconfig, listClusterVolumes, API_TIMEOUT_MS);
    } catch (error) {
      unknown = `any volumes of other nodes, which cannot be listed: ${messageOf(error)}`;
    }
  }
  const here = new Set(await listVolumes(paths.localVolumes));
  const isHeld = ({ object }: ClusterVolume) => holdOf(object) === HOLD_FOR_RESTORE;
  const remote = all.filter((volume) => {
    const { node, directory } = volume;
    const object = nodes.get(node);
    // `skiff node remove` keeps a node's volumes here.
    const isHere = (localNodes.has(node) || !nodes.has(node)) && here.has(directory) && !isHeld(volume);
    return !isHere && !(object && isSimulated(object));
  });
  const isMissing = (volume: ClusterVolume) => localNodes.has(volume.node) && !isHeld(volume);
  const joined = remote.filter(({ node }) => nodes.has(node));
  return {
    volumes: joined.filter((one) => !isMissing(one)),
    missing: joined.filter(isMissing),
    orphaned: remote.filter(({ node }) => !nodes.has(node)),
    beingRestored: all.filter(isHeld),
    unknown,
  };
}

// `skiff backup --volumes`: the volumes and snapshots of every node.
import { HOLD_FOR_RESTORE, holdOf } from '../api/helpers/local-volumes.ts';
import { isImageName } from '../api/helpers/sized-volumes.ts';
import { loadKubeconfig } from '../client/http/kubeconfig.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import type { Snapshot } from '../store/snapshot.ts';
import type { Clock } from '../utils/async/clock.ts';
import { messageOf } from '../utils/errors/message-of.ts';
import { type ClusterVolume, titleOf } from '../volumes/cluster-volumes.ts';
import { VolumeDirectory } from '../volumes/images/volume-directory.ts';
import { inChunksOf } from '../volumes/transfer/byte-reader.ts';
import { NodeVolumes } from '../volumes/transfer/node-volumes.ts';
import { exportVolume } from '../volumes/transfer/volume-data.ts';
import { type AddEntry, fileEntry } from './archive.ts';
import { findRemoteVolumes } from './find-volumes.ts';
import { listVolumes, packVolumes } from './pack-volumes.ts';
import { LOCAL, streamEntryName } from './volume-streams.ts';
import type { VolumePlan } from './writer.ts';

const CHUNK_BYTES = 4 * 2 ** 20;
/** Of the disk, for the temporary copy of a volume in use: the default eviction threshold, and some headroom. */
const RESERVE = 0.07;

export interface VolumeBackupOptions {
  readonly paths: ClusterPaths;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly warn: (text: string) => void;
  /** Gets what cannot be read. Without it, that fails the backup. */
  readonly skip?: (text: string) => void;
}

const noData = (volume: ClusterVolume): string => `node ${volume.node} has no data for ${titleOf(volume)}`;

export async function planVolumes(snapshot: Snapshot, options: VolumeBackupOptions): Promise<VolumePlan> {
  const { paths, clock, signal, warn } = options;
  const skip =
    options.skip ??
    ((text: string) => {
      signal?.throwIfAborted();
      throw new Error(`${text}. No backup was written; to leave out what cannot be read, add --allow-partial`);
    });
  const remote = await findRemoteVolumes(snapshot, paths);
  const images = (await listVolumes(paths.localVolumes)).filter(isImageName);
  const local = new VolumeDirectory({ path: paths.localVolumes, owner: 'backup', reserve: (total) => total * RESERVE });

  async function pack(add: AddEntry): Promise<void> {
    /** What fails before its first chunk can still be left out. */
    const addStream = async (title: string, place: string, name: string, data: AsyncIterable<Buffer>) => {
      let index = 0;
      try {
        for await (const chunk of inChunksOf(CHUNK_BYTES, data))
          await add(fileEntry(streamEntryName(place, name, index++), chunk, clock.now()));
      } catch (error) {
        if (index > 0 || signal?.aborted) throw error;
        skip(`cannot read ${title}: ${messageOf(error)}`);
      }
    };
    if (remote.unknown) skip(remote.unknown);
    for (const volume of remote.orphaned)
      warn(`${titleOf(volume)} is not included: node ${volume.node} no longer exists`);
    // Earlier releases wrote a backup without a missing directory, and scripts rely on that.
    for (const volume of remote.missing) (isImageName(volume.directory) ? skip : warn)(noData(volume));
    // Before any data is copied, so that a node that is down fails the command at once.
    const reachable = await findReadable(remote.volumes, options, skip);
    for (const { volume, node } of reachable) {
      const data = node.export(volume.directory, (text) => warn(`${titleOf(volume)}: ${text}`));
      await addStream(titleOf(volume), volume.node, volume.directory, data);
    }
    // This directory may have an outdated copy of a volume that is elsewhere now.
    const isElsewhere = (name: string) => remote.volumes.some(({ directory }) => directory === name);
    for (const name of images.filter((one) => !isElsewhere(one)))
      if (local.has(name)) await addStream(local.pathOf(name), LOCAL, name, exportVolume(local, name, warn, signal));
    await packVolumes(paths.localVolumes, add, warn, (name) => !isImageName(name) && !isElsewhere(name));
  }
  return { hasStreams: images.length + remote.volumes.length > 0, pack };
}

async function findReadable(
  volumes: readonly ClusterVolume[],
  { paths, clock, signal }: VolumeBackupOptions,
  skip: (text: string) => void,
): Promise<{ volume: ClusterVolume; node: NodeVolumes }[]> {
  const readable: { volume: ClusterVolume; node: NodeVolumes }[] = [];
  for (const [name, some] of Map.groupBy(volumes, ({ node }) => node)) {
    const found: typeof readable = [];
    const missing: ClusterVolume[] = [];
    const waiting = some.filter(({ object }) => holdOf(object) === HOLD_FOR_RESTORE);
    for (const volume of waiting) skip(`${titleOf(volume)} is still ${HOLD_FOR_RESTORE}`);
    try {
      const node = new NodeVolumes({ config: loadKubeconfig(paths.adminKubeconfig), clock, signal }, name);
      for (const volume of some.filter((one) => !waiting.includes(one))) {
        if ((await node.stat(volume.directory)).exists) found.push({ volume, node });
        else missing.push(volume);
      }
      readable.push(...found);
    } catch (error) {
      signal?.throwIfAborted();
      skip(
        `cannot read the ${some.length} volume${some.length === 1 ? '' : 's'} of another machine (${messageOf(error)})`,
      );
    }
    for (const volume of missing) skip(noData(volume));
  }
  return readable;
}

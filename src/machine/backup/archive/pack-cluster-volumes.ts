// `skiff backup --volumes`: the volumes and snapshots of every node.

import type { Snapshot } from '../../../control-plane/store/snapshot.ts';
import { HOLD_FOR_RESTORE, holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { loadKubeconfig } from '../../../kube/client/http/kubeconfig.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import {
  type ClusterVolume,
  defaultReserve,
  exportVolume,
  inChunksOf,
  NodeVolumes,
  titleOf,
  VolumeDirectory,
} from '../../../node/volumes/exports.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { type AddEntry, fileEntry } from './archive.ts';
import { findRemoteVolumes } from './find-volumes.ts';
import type { Gaps } from './format.ts';
import { listVolumes, packVolumes } from './pack-volumes.ts';
import { LOCAL, streamEntryName } from './volume-streams.ts';
import type { VolumePlan } from './writer.ts';

const CHUNK_BYTES = 4 * 2 ** 20;
const MAX_GAPS = 100;
const MAX_GAP_LENGTH = 1000;

export interface VolumeBackupOptions {
  readonly paths: ClusterPaths;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly warn: (text: string) => void;
  /** What cannot be read fails with this text. Otherwise it is left out: scripts for earlier releases rely on a backup. */
  readonly strict?: string | undefined;
}

const noData = (volume: ClusterVolume): string => `${titleOf(volume)}: node ${volume.node} has no data for it`;

export async function planVolumes(snapshot: Snapshot, options: VolumeBackupOptions): Promise<VolumePlan> {
  const { paths, clock, signal, warn } = options;
  const gaps: string[] = [];
  const truncated: string[] = [];
  let gapCount = 0;
  const omit = (text: string) => {
    signal?.throwIfAborted();
    if (options.strict) throw new Error(`${options.strict}; it would lack ${text}`);
    if (gapCount++ < MAX_GAPS) gaps.push(text.slice(0, MAX_GAP_LENGTH));
  };
  const remote = await findRemoteVolumes(snapshot, paths);
  if (remote.unknown) omit(remote.unknown);
  for (const volume of remote.orphaned) omit(`${titleOf(volume)}: node ${volume.node} no longer exists`);
  for (const volume of remote.missing) omit(noData(volume));
  // Before the manifest: a backup that gets nothing from other machines has a format that earlier releases read.
  const byNode = [...Map.groupBy(remote.volumes, ({ node }) => node)];
  const answers = await Promise.all(byNode.map(([name, volumes]) => findReadable(name, volumes, options)));
  for (const text of answers.flatMap(({ problems }) => problems)) omit(text);
  const readable = answers.flatMap((answer) => answer.readable);
  // This directory may have an outdated copy of a volume that is elsewhere now, or that a restore is replacing.
  const outdated = new Set(
    [...readable.map(({ volume }) => volume), ...remote.beingRestored].map(({ directory }) => directory),
  );
  const images = (await listVolumes(paths.localVolumes)).filter((name) => isImageName(name) && !outdated.has(name));
  const local = new VolumeDirectory({ path: paths.localVolumes, owner: 'backup', reserve: defaultReserve });

  /** Ends early if the source fails. A failure to write the backup is not caught here. */
  async function* readOrOmit(title: string, name: string, data: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
    try {
      yield* inChunksOf(CHUNK_BYTES, data);
    } catch (error) {
      omit(`${title}: ${messageOf(error)}`);
      truncated.push(name);
    }
  }

  async function pack(add: AddEntry): Promise<Gaps> {
    const addStream = async (title: string, place: string, name: string, data: AsyncIterable<Buffer>) => {
      let index = 0;
      for await (const chunk of readOrOmit(title, name, data))
        await add(fileEntry(streamEntryName(place, name, index++), chunk, clock.now()));
    };
    for (const { volume, node } of readable) {
      const [title, omitted]: [string, string[]] = [titleOf(volume), []];
      const data = node.export(
        volume.directory,
        (text) => warn(`${title}: ${text}`),
        (text) => omitted.push(text),
      );
      await addStream(title, volume.node, volume.directory, data);
      for (const text of omitted) omit(`part of ${title}: ${text}`);
    }
    for (const name of images)
      if (local.has(name)) await addStream(local.pathOf(name), LOCAL, name, exportVolume(local, name, warn, signal));
    await packVolumes(paths.localVolumes, add, warn, (name) => !isImageName(name) && !outdated.has(name), omit);
    return { gaps: gapCount > MAX_GAPS ? [...gaps, `${gapCount - MAX_GAPS} more`] : gaps, truncated };
  }
  return { hasStreams: images.length + readable.length > 0, pack };
}

async function findReadable(name: string, volumes: readonly ClusterVolume[], options: VolumeBackupOptions) {
  const { paths, clock, signal } = options;
  const readable: { volume: ClusterVolume; node: NodeVolumes }[] = [];
  const problems: string[] = [];
  /** A node that has failed is not asked again: each attempt may take until its timeout. */
  let failure: string | undefined;
  for (const volume of volumes) {
    const problem = holdOf(volume.object) === HOLD_FOR_RESTORE ? `it is still ${HOLD_FOR_RESTORE}` : failure;
    if (problem) {
      problems.push(`${titleOf(volume)}: ${problem}`);
      continue;
    }
    try {
      const node = new NodeVolumes({ config: loadKubeconfig(paths.adminKubeconfig), clock, signal }, name);
      if ((await node.stat(volume.directory)).exists) readable.push({ volume, node });
      else problems.push(noData(volume));
    } catch (error) {
      failure = messageOf(error);
      problems.push(`${titleOf(volume)}: ${failure}`);
    }
  }
  return { readable, problems };
}

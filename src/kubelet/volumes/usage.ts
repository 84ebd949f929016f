import { stat } from 'node:fs/promises';
import type { Pod, Volume } from '../../api/core/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import { inlineSource, persistentSource } from './csi/source.ts';
import type { CsiVolumes } from './csi/volumes.ts';
import { boundVolume } from './persistent.ts';
import { volumeDir } from './pod-mounts.ts';
import { filesystemUsage, type VolumeUsage } from './util/volume-usage.ts';

/** The usage of a CSI volume, or of the filesystem behind a local or hostPath claim. Undefined for other volumes. */
export async function volumeUsage(
  { client, csi, podsDir }: { readonly client: Client; readonly csi: CsiVolumes | undefined; readonly podsDir: string },
  pod: Pod,
  volume: Volume,
): Promise<VolumeUsage | undefined> {
  const inline = inlineSource(pod, volume);
  if (inline) return csi?.usage(pod, inline);
  if (!volume.persistentVolumeClaim && !volume.ephemeral) return undefined;
  const { claim, persistent } = await boundVolume(client, pod, volume, true);
  const source = persistentSource(persistent, claim, false);
  if (source) return csi?.usage(pod, source);
  const { local, hostPath, volumeMode } = persistent.spec;
  const path = volumeMode === 'Block' ? undefined : (local ?? hostPath)?.path;
  if (path === undefined) return undefined;
  const isDevice = (await stat(path)).isBlockDevice();
  return filesystemUsage(isDevice ? volumeDir(podsDir, pod, 'local-volume', persistent.metadata.name) : path);
}

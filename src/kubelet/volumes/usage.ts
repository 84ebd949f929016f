import type { Pod, Volume } from '../../api/core/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import { inlineSource, persistentSource } from './csi/source.ts';
import type { CsiVolumes } from './csi/volumes.ts';
import { boundVolume } from './persistent.ts';
import { filesystemUsage, type VolumeUsage } from './util/volume-usage.ts';

/** The usage of a CSI volume, or of the filesystem behind a local or hostPath claim. Undefined for other volumes. */
export async function volumeUsage(
  client: Client,
  csi: CsiVolumes | undefined,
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
  return path === undefined ? undefined : filesystemUsage(path);
}

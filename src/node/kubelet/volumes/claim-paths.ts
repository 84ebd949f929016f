// Puts a pod's claims where Kubernetes' kubelet has them in the pod's directory. Backup agents look for them there.
import { existsSync, readdirSync } from 'node:fs';
import { mkdir, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { PersistentVolume } from '../../../kube/api/core/v1.gen.ts';
import { sizedHandleOf } from '../../../kube/api/helpers/sized-volumes.ts';
import { podUid } from '../container/pod.ts';
import { rebase, STANDARD_ROOT } from '../plugins/standard-root.ts';
import type { HostVolumeRequest } from './host-volumes.ts';
import { ensureMounted, volumeDir } from './pod-mounts.ts';

/** Beside the "mount" of a sized volume, where a CSI driver's volume has its record. */
const SIZED_MARKER = 'skiff.dev~sized';

type ClaimRequest = Pick<HostVolumeRequest, 'mounter' | 'podsDir' | 'pod' | 'readOnly'>;

/** `path` is the volume's directory or device, which is set up already. Idempotent. */
export async function showInPodDirectory(request: ClaimRequest, volume: PersistentVolume, path: string): Promise<void> {
  const { mounter, podsDir, pod, readOnly } = request;
  const { csi, local, volumeMode } = volume.spec;
  // A hostPath has no such place, and NFS is mounted there.
  if (!csi && !local) return;
  const kind = csi ? 'csi' : 'local-volume';
  const { name } = volume.metadata;
  if (volumeMode === 'Block') {
    const link = join(podsDir, podUid(pod), 'volumeDevices', `kubernetes.io~${kind}`, name);
    await mkdir(dirname(link), { recursive: true, mode: 0o750 });
    await rm(link, { force: true });
    // The link is for pods, which have the kubelet's directory at the standard path.
    return symlink(rebase(path, dirname(podsDir), STANDARD_ROOT), link);
  }
  const dir = volumeDir(podsDir, pod, kind, name);
  const target = csi ? join(dir, 'mount') : dir;
  if (target === path || !(await stat(path)).isDirectory()) return;
  if (sizedHandleOf(volume) !== undefined) {
    await mkdir(dir, { recursive: true, mode: 0o750 });
    await writeFile(join(dir, SIZED_MARKER), '');
  }
  // Private, so that unmounting something in it can never reach a mount in the volume itself.
  const options = ['private', ...(readOnly ? ['ro'] : [])];
  await ensureMounted(mounter, target, () => mounter.bindDirectory(path, target, options));
}

const csiDirOf = (podDir: string) => join(podDir, 'volumes', 'kubernetes.io~csi');

function csiVolumeDirs(podDir: string): string[] {
  const dir = csiDirOf(podDir);
  return existsSync(dir) ? readdirSync(dir).map((name) => join(dir, name)) : [];
}

const isSized = (dir: string) => existsSync(join(dir, SIZED_MARKER));

/** Whether the pod's directory has a volume of a CSI driver. */
export const hasDriverVolumes = (podDir: string): boolean => !csiVolumeDirs(podDir).every(isSized);

/** The second mounts of the pod's sized volumes. They keep the loop devices attached. */
export const sizedClaimDirs = (podDir: string): string[] => csiVolumeDirs(podDir).filter(isSized);

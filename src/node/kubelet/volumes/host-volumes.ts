import { stat } from 'node:fs/promises';
import type { LocalVolumeSource, NFSVolumeSource, PersistentVolume, Pod } from '../../../kube/api/core/v1.gen.ts';
import { checkHostPath } from './host-path.ts';
import { nfsFileSystem } from './nfs.ts';
import { ensureMounted, volumeDir } from './pod-mounts.ts';
import type { Mounter } from './util/mounter.ts';
import { applyFsGroup } from './util/ownership.ts';

export interface HostVolumeRequest {
  readonly mounter: Mounter;
  readonly podsDir: string;
  readonly pod: Pod;
  /** The name of the PersistentVolume, or of the pod's volume. */
  readonly name: string;
  readonly mountOptions: readonly string[];
  readonly readOnly: boolean;
  readonly signal: AbortSignal;
}

/** These need no mount of their own: `ro` is applied to the containers' mounts. */
export const isTrivialOption = (option: string): boolean => /^(ro|rw|defaults)$/.test(option);
/** A bind mount ignores all others. */
const BIND_OPTION = /^((no)?(exec|suid|dev|atime|diratime|relatime|strictatime|symfollow))$/;

/** The options that a raw device or a directory does not get. Kubernetes ignores them too. */
export async function ignoredOptions({ hostPath, local, mountOptions = [], volumeMode }: PersistentVolume['spec']) {
  const options = mountOptions.flatMap((list) => list.split(',')).filter((option) => !isTrivialOption(option));
  if (options.length === 0 || volumeMode === 'Block') return options;
  const isDirectory = local ? !(await stat(local.path)).isBlockDevice() : hostPath !== undefined;
  return isDirectory ? options.filter((option) => !BIND_OPTION.test(option)) : [];
}

/** Sets up a PersistentVolume that is not a CSI volume, and returns its path. Undefined for unsupported types. */
export async function setUpHostVolume(
  request: HostVolumeRequest,
  { hostPath, local, nfs, volumeMode }: PersistentVolume['spec'],
  shownPath?: string,
): Promise<string | undefined> {
  if (volumeMode === 'Block' && nfs) throw new Error('volumeMode: Block cannot be combined with nfs');
  if (nfs) return setUpNfs(request, nfs);
  if (local) return volumeMode === 'Block' ? local.path : setUpLocal(request, local);
  if (!hostPath) return undefined;
  await checkHostPath(hostPath, shownPath);
  return withMountOptions(request, 'host-path', hostPath.path);
}

export async function setUpNfs(request: HostVolumeRequest, source: NFSVolumeSource): Promise<string> {
  const { mounter, podsDir, pod, name, mountOptions, readOnly, signal } = request;
  const dir = volumeDir(podsDir, pod, 'nfs', name);
  await ensureMounted(mounter, dir, () => mounter.mount(nfsFileSystem(source, mountOptions, readOnly), dir, signal));
  return dir;
}

async function setUpLocal(request: HostVolumeRequest, source: LocalVolumeSource): Promise<string> {
  const path = (await stat(source.path)).isBlockDevice()
    ? await mountDevice(request, source)
    : await withMountOptions(request, 'local-volume', source.path);
  if (!request.readOnly) await applyFsGroup(request.pod, path);
  return path;
}

async function mountDevice(request: HostVolumeRequest, { path, fsType = '' }: LocalVolumeSource): Promise<string> {
  const { mounter, podsDir, pod, name, mountOptions: options, readOnly, signal } = request;
  const dir = volumeDir(podsDir, pod, 'local-volume', name);
  await ensureMounted(mounter, dir, async () => {
    const type = await mounter.format(path, fsType, readOnly);
    await mounter.mount({ type, source: path, options }, dir, signal);
  });
  return dir;
}

async function withMountOptions(request: HostVolumeRequest, kind: string, source: string): Promise<string> {
  const { mounter, podsDir, pod, name, mountOptions } = request;
  const options = mountOptions.flatMap((list) => list.split(',')).filter((option) => BIND_OPTION.test(option));
  if (options.length === 0) return source;
  const dir = volumeDir(podsDir, pod, kind, name);
  await ensureMounted(mounter, dir, () => mounter.bindDirectory(source, dir, options));
  return dir;
}

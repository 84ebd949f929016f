// What a node can tell a restore about a volume's data.
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { findImage } from '../images/image.ts';
import { isGeneratedName, type VolumeDirectory } from '../images/volume-directory.ts';

/** An agent of 0.3.0 tells only `exists`. */
export interface VolumeDetails {
  /** Whether the directory exists, or for a sized volume its image. */
  readonly exists: boolean;
  /** It has nothing but directories, which the kubelet also creates for a subPath. */
  readonly isEmpty: boolean;
  /** Stays the same when the data is set aside, so it can be recorded before that. */
  readonly id?: string;
  /** The path of the data with the ID that was asked for. */
  readonly found?: string;
  /** The bytes that new data may take on the node. */
  readonly room?: number;
}

async function idOf(dir: string): Promise<string | undefined> {
  const stats = await stat(dir, { bigint: true }).catch(ignoreErrno('ENOENT', 'ENOTDIR'));
  return stats && `${stats.ino}-${stats.birthtimeNs}`;
}

async function findData(volumes: VolumeDirectory, name: string, id: string): Promise<string | undefined> {
  const kept = join(volumes.path, '.rollback');
  const labels = (await readdir(kept).catch(ignoreErrno('ENOENT'))) ?? [];
  for (const dir of [volumes.pathOf(name), ...labels.map((label) => join(kept, label, name))])
    if ((await idOf(dir)) === id) return dir;
  return undefined;
}

const hasData = async (volumes: VolumeDirectory, name: string) =>
  isImageName(name) ? !!(await findImage(volumes, name)) : volumes.has(name);

export async function listVolumes(volumes: VolumeDirectory): Promise<string[]> {
  const names: string[] = [];
  for (const name of (await readdir(volumes.path).catch(ignoreErrno('ENOENT'))) ?? [])
    if (isGeneratedName(name) && (await hasData(volumes, name))) names.push(name);
  return names;
}

/** find fails on files that a pod deletes meanwhile. */
export const hasNoFiles = async (dir: string): Promise<boolean> =>
  (await runStorageTool('find', [dir, '!', '-type', 'd', '-print', '-quit']).catch(() => undefined)) === '';

export async function inspectVolume(volumes: VolumeDirectory, name: string, wanted: string): Promise<VolumeDetails> {
  const dir = volumes.pathOf(name);
  const exists = await hasData(volumes, name);
  return {
    exists,
    isEmpty: exists && (await hasNoFiles(dir)),
    id: exists ? await idOf(dir) : undefined,
    found: wanted ? await findData(volumes, name, wanted) : undefined,
    room: await volumes.room(),
  };
}

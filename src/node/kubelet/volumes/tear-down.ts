import { readdir, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeTree, StillMountedError } from '../../../lib/fs/remove-tree.ts';
import type { Mounter } from './util/mounter.ts';

/**
 * Unmounts everything in a pod's directory, then deletes its contents. Deletes nothing while a mount remains, because
 * that may hold the data of the node or of other pods.
 */
export async function tearDown(mounter: Mounter, podDir: string, everything: boolean): Promise<void> {
  await mounter.unmount(podDir);
  const left = await mounter.mountsBelow(podDir);
  if (left.length > 0) throw new StillMountedError(podDir, left);
  const parts = everything ? [''] : ['volumes', 'volumeDevices', 'volume-subpaths', 'plugins'];
  for (const part of parts) await removeTree(join(podDir, part));
  await rmdir(podDir).catch((error: NodeJS.ErrnoException) => {
    // Termination message files remain until the containers are removed.
    if (error.code !== 'ENOENT' && error.code !== 'ENOTEMPTY') throw error;
  });
}

/** The pods that have a directory. */
export async function podsOnDisk(podsDir: string): Promise<string[]> {
  const entries = await readdir(podsDir, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  return entries.filter((entry) => entry.isDirectory()).map((entry) => entry.name);
}

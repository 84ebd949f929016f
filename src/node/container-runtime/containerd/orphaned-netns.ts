import { readdir, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { detachWithoutFollowing } from '../../../lib/fs/mount.ts';
import { allProcesses } from '../../../lib/process/process-view.ts';
import type { CriClient } from '../cri/client.ts';
import type { Leak } from './leak-collector.ts';

/** As containerd names them. A pod that mounts /run/netns may add others. */
const NAME = /^cni-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/**
 * Network namespaces in `dir` with neither a sandbox nor a process. containerd mounts a namespace before it records the
 * path, and a kill in between leaves the mount.
 */
export async function orphanedNetns(
  dir: string,
  cri: Pick<CriClient, 'listPodSandbox' | 'sandboxInfo' | 'isCreatingSandbox'>,
): Promise<Leak[]> {
  const names = ((await readdir(dir).catch(ignoreErrno('ENOENT'))) ?? []).filter((name) => NAME.test(name));
  // In this order: a sandbox has its namespace before the runtime lists it.
  if (names.length === 0 || cri.isCreatingSandbox) return [];
  const inUse = new Set(await Promise.all(allProcesses().map((pid) => inodeOf(`/proc/${pid}/ns/net`))));
  const unused = new Set<string>();
  for (const name of names) if (!inUse.has(await inodeOf(join(dir, name)))) unused.add(name);
  if (unused.size === 0) return [];
  for (const { id } of await cri.listPodSandbox()) unused.delete(basename((await cri.sandboxInfo(id)).netns ?? ''));
  return [...unused].map((name) => ({
    name: `network namespace ${name}`,
    async remove() {
      await detachWithoutFollowing(join(dir, name));
      // This fails if the mount has stayed.
      await rm(join(dir, name), { force: true });
    },
  }));
}

async function inodeOf(path: string): Promise<string | undefined> {
  const stats = await stat(path).catch(ignoreErrno('ENOENT', 'ESRCH', 'EACCES', 'EPERM'));
  return stats && `${stats.dev}:${stats.ino}`;
}

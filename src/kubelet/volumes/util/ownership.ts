import { chmod, chown, lchown, realpath, stat } from 'node:fs/promises';
import type { Pod } from '../../../api/core/v1.gen.ts';
import { ignoreErrno } from '../../../utils/errno.ts';
import { childNames, childPath, type PinnedFile, withPinned } from '../../../utils/pinned-file.ts';

const READ_WRITE = 0o660;
const READ_ONLY = 0o440;
const SET_GID = 0o2000;
const SEARCH = 0o110;

/**
 * Gives everything in a directory to a group, so that processes of the pod's fsGroup can read (and write) it, and
 * what they make there is the group's too. Other pods may be writing: no symlink is followed and no mount entered.
 * https://kubernetes.io/docs/tasks/configure-pod-container/security-context/#set-the-security-context-for-a-pod
 */
export async function setGroup(path: string, group: number, readOnly: boolean): Promise<void> {
  const visit = async (file: PinnedFile): Promise<void> => {
    const isDirectory = file.stats.isDirectory();
    const mask = (readOnly ? READ_ONLY : READ_WRITE) | (isDirectory ? SET_GID | SEARCH : 0);
    await chown(file.path, -1, group);
    await chmod(file.path, (file.stats.mode & 0o7777) | mask);
    for (const name of isDirectory ? await childNames(file) : []) {
      const at = childPath(file, name);
      await withPinned(at, async (child) => {
        if (child.stats.isSymbolicLink()) await lchown(at, -1, group);
        else if (child.mountId === file.mountId) await visit(child);
      }).catch(ignoreErrno('ENOENT'));
    }
  };
  await withPinned(await realpath(path), visit);
}

/** Whether the top of a volume is as `setGroup` leaves it: enough to know for fsGroupChangePolicy OnRootMismatch. */
export async function hasGroup(path: string, group: number, readOnly: boolean): Promise<boolean> {
  const { gid, mode } = await stat(path);
  const mask = (readOnly ? READ_ONLY : READ_WRITE) | SET_GID | SEARCH;
  return gid === group && (mode & mask) === mask;
}

/** Gives a volume to the pod's fsGroup, where it has one and the volume is not the group's yet. */
export async function applyFsGroup(pod: Pod, path: string): Promise<void> {
  const { fsGroup, fsGroupChangePolicy } = pod.spec.securityContext ?? {};
  if (fsGroup === undefined) return;
  if (fsGroupChangePolicy === 'OnRootMismatch' && (await hasGroup(path, fsGroup, false))) return;
  await setGroup(path, fsGroup, false);
}

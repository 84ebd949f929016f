// Decides what a pod gets for a path of the node that is in a project directory.

import { join, relative, resolve } from 'node:path';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { canonicalPath, isWithin } from '../../../lib/fs/mount-table.ts';
import type { HostPathHooks } from '../../../node/kubelet/exports.ts';
import { COVERED_DIR, type DriverShares } from '../../data-dir/driver-shares.ts';
import { shellQuote } from '../../data-dir/invocation.ts';
import { systemDataDir } from '../../data-dir/paths.ts';
import { type Grant, grantFor, readGrants } from './grants.ts';
import { HIDDEN_DIR, hiddenShares, stagePath } from './mounts.ts';

/** The project directory that keeps `path` from pods, if any. */
export const projectDirOf = ({ projectDirs, mounts }: DriverShares, path: string): string | undefined =>
  mounts.some((dir) => isWithin(dir, path)) ? undefined : projectDirs.find((dir) => isWithin(dir, path));

/** The granted directory or file that holds `path`, and the path within it. Throws with the remedy if there is none. */
export function locateGranted(grants: readonly Grant[], path: string, projectDir: string) {
  const found = grantFor(grants, path);
  if (found) return { root: found.grant.target, rest: relative(found.name, path) };
  throw new Error(
    `${path} is in ${projectDir} of the cluster's host, where pods get only what their Compose project names. Run "skiff compose up" for the project, or stop the cluster and add to "skiff up": --mount ${shellQuote(path)}`,
  );
}

/** The mounts in `hidden` are those of all projects. Only a path in `own`, which the pod was given, may lead there. */
export async function refuseOthersPaths(path: string, own: string | undefined, hidden = HIDDEN_DIR): Promise<void> {
  const canonical = await canonicalPath(path);
  const isOwn = own !== undefined && isWithin(hidden, own) && isWithin(own, canonical);
  if (isWithin(hidden, canonical) && !isOwn)
    throw new Error(
      'the path leads to the mounts of Compose projects, which only their own pods get: name another one',
    );
}

/** Empty unless the node is in a container with project directories. */
export function projectDirHooks(): Pick<HostPathHooks, 'reach' | 'checkSubPath'> {
  const shares = hiddenShares();
  if (!shares) return {};
  const reach: HostPathHooks['reach'] = async (given, namespace, create) => {
    await refuseOthersPaths(given, undefined);
    // Through a symlink or /proc/PID/root, even creating a directory could reach the user's files.
    const canonical = await canonicalPath(given);
    if (canonical !== COVERED_DIR && isWithin(COVERED_DIR, canonical)) throw new Error(`${given} cannot be mounted`);
    const path = [resolve(given), canonical].find((one) => projectDirOf(shares, one));
    const projectDir = path && projectDirOf(shares, path);
    if (!path || !projectDir) return given;
    const { root, rest } = locateGranted(readGrants(systemDataDir, namespace), path, projectDir);
    const targetDir = projectDirOf(shares, root);
    if (!targetDir) {
      await refuseOthersPaths(join(root, rest), undefined);
      return join(root, rest);
    }
    const staged = await stagePath(targetDir, root, create).catch((error: unknown) => {
      throw new Error(`cannot mount ${root}: ${messageOf(error)}`);
    });
    await refuseOthersPaths(join(staged, rest), staged);
    return join(staged, rest);
  };
  return { reach, checkSubPath: (root, subPath) => refuseOthersPaths(join(root, subPath), root) };
}

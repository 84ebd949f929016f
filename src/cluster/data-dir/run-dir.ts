import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { slicePath, TransientUnits } from '../../dataplane/systemd.ts';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import { replaceFile } from '../../utils/replace-file.ts';
import { CNI_CACHE_DIR } from './cni-cache.ts';
import { readIfPresent, readStateFile, removeIfEmpty, resolveSymlinks, stateFileText, unlessErrno } from './files.ts';
import { missingPaths } from './ownership.ts';
import type { ClusterPaths } from './paths.ts';

type RunPaths = Pick<ClusterPaths, 'dataDir' | 'runDir' | 'instance'>;

const CGROUP_MOUNT = '/sys/fs/cgroup';

/** containerd creates these whatever its configuration says. */
const runtimeDirs = [CNI_CACHE_DIR, '/run/containerd/s'];

const ownerFile = (paths: Pick<RunPaths, 'runDir'>) => join(paths.runDir, 'owner.json');

/** Lives in /run because it describes kernel state, which a reboot clears too. */
const readOwner = (paths: Pick<RunPaths, 'runDir'>) =>
  readStateFile(
    ownerFile(paths),
    (fields) => ({
      dataDir: fields.string('dataDir'),
      preexistingCgroups: fields.strings('preexistingCgroups'),
      createdDirs: fields.strings('createdDirs'),
      netns: fields.has('netns') ? fields.number('netns') : undefined,
    }),
    'delete it',
  );

const subdirectories = (dir: string) =>
  (unlessErrno(['ENOENT'], () => readdirSync(dir, { withFileTypes: true })) ?? [])
    .filter((entry) => entry.isDirectory())
    .map((entry) => join(dir, entry.name));

/** The instance's top cgroup: one with cgroup v2, one per hierarchy with v1. */
function instanceCgroups({ instance }: RunPaths, mount: string): string[] {
  const hierarchies = existsSync(join(mount, 'cgroup.controllers')) ? [mount] : subdirectories(mount);
  return hierarchies.map((hierarchy) => join(hierarchy, instance)).filter((dir) => existsSync(dir));
}

/** Throws if another data directory runs under this instance name, as after /var/lib/skiff was pointed elsewhere. */
export function requireOwnInstance(paths: RunPaths): void {
  const owner = readOwner(paths)?.dataDir;
  if (owner === undefined || resolveSymlinks(owner) === paths.dataDir || !existsSync(owner)) return;
  throw new ConfigurationError(
    `The cluster in ${owner} is running under the same name, "${paths.instance}". Stop that one first.`,
  );
}

/** Reserves the instance name until `skiff down`, and records cgroups of that name that are not Skiff's. */
export function claimRunDir(paths: RunPaths, cgroupMount = CGROUP_MOUNT): void {
  requireOwnInstance(paths);
  const preexistingCgroups =
    readOwner(paths)?.preexistingCgroups ??
    instanceCgroups(paths, cgroupMount).filter((dir) => !existsSync(join(dir, 'kubepods')));
  const createdDirs = readOwner(paths)?.createdDirs ?? runtimeDirs.flatMap(missingPaths);
  const netns = statSync('/proc/self/ns/net').ino;
  replaceFile(ownerFile(paths), stateFileText({ dataDir: paths.dataDir, preexistingCgroups, createdDirs, netns }));
}

/** The data directories that have claimed a run directory, with the inode of their network namespace. */
export function startedDataDirs(): { readonly dataDir: string; readonly netns: number | undefined }[] {
  return subdirectories('/run')
    .filter((dir) => /^\/run\/skiff(-[0-9a-f]{6})?$/.test(dir))
    .flatMap((runDir) => {
      try {
        return readOwner({ runDir }) ?? [];
      } catch {
        return []; // damaged; its own commands report that
      }
    });
}

/** Removes containerd's host-wide directories, if they are empty and were missing when the cluster started. */
export function removeRuntimeDirs(paths: RunPaths): void {
  readOwner(paths)?.createdDirs.forEach(removeIfEmpty);
}

/** Removes the pods' cgroups, and the instance's if Skiff created it. Returns those that still hold processes. */
export function removeCgroups(paths: RunPaths, cgroupMount = CGROUP_MOUNT): string[] {
  const preexisting = readOwner(paths)?.preexistingCgroups;
  const removeBottomUp = (dir: string) => {
    subdirectories(dir).forEach(removeBottomUp);
    removeIfEmpty(dir);
  };
  return instanceCgroups(paths, cgroupMount).flatMap((dir) => {
    const pods = join(dir, 'kubepods');
    const created = preexisting ? !preexisting.includes(dir) : existsSync(pods);
    removeBottomUp(pods);
    if (created) removeIfEmpty(dir);
    return existsSync(pods) ? pods : [];
  });
}

/** The pods' cgroup with the systemd driver. */
const podsSliceDir = ({ instance }: RunPaths) => join(CGROUP_MOUNT, slicePath(`/${instance}/kubepods`));

/** Stops the pods' slices, and their parent unless something else is in it. */
export async function stopSlices(paths: RunPaths): Promise<void> {
  const pods = podsSliceDir(paths);
  const units = new TransientUnits();
  if (existsSync(pods)) await units.stop(basename(pods));
  if (existsSync(dirname(pods)) && subdirectories(dirname(pods)).length === 0)
    await units.stop(basename(dirname(pods)));
}

/** Processes in the pods' cgroups. */
export function podProcesses(paths: RunPaths): number[] {
  const below = (dir: string): string[] => [
    ...(unlessErrno(['ENODEV', 'ENOTSUP'], () => readIfPresent(join(dir, 'cgroup.procs'))) ?? '').split('\n'),
    ...subdirectories(dir).flatMap(below),
  ];
  const dirs = instanceCgroups(paths, CGROUP_MOUNT).map((dir) => join(dir, 'kubepods'));
  const pids = [...dirs, podsSliceDir(paths)].flatMap(below);
  // Processes of another pid namespace are listed as 0.
  return [...new Set(pids.map(Number))].filter((pid) => pid > 1);
}

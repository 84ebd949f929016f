// Hides the project directories, and brings single paths of them into the node's mount namespace.
import { createHash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { isWithin } from '../../../lib/fs/mount-table.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { runProgram } from '../../../lib/process/run.ts';
import { COVERED_DIR, type DriverShares, parseShares } from '../../data-dir/driver-shares.ts';
import { readIfPresent } from '../../data-dir/files.ts';
import { MOUNTS } from './shell-scripts.ts';

const RUN_DIR = '/run/project-dirs';
const SHARES_FILE = join(RUN_DIR, 'shares.json');
/** Unbindable, so that a mount of / or /run leaves it out. */
export const HIDDEN_DIR = join(RUN_DIR, 'hidden');
/** Shared, so that a mount made in another namespace arrives here. */
const PATHS_DIR = join(HIDDEN_DIR, 'paths');

async function runScript(
  prefix: readonly string[],
  action: 'hide' | 'stage' | 'show',
  args: readonly string[],
): Promise<void> {
  // The nodes of a cluster share these mounts.
  const { code, stderr } = await runProgram('flock', [RUN_DIR, ...prefix, 'sh', '-c', MOUNTS, 'sh', action, ...args]);
  if (code !== 0) throw new Error(stderr);
}

/** Call it before a node starts. Idempotent. */
export async function hideProjectDirs(shares: DriverShares): Promise<void> {
  mkdirSync(RUN_DIR, { recursive: true });
  await runScript([], 'hide', [COVERED_DIR, HIDDEN_DIR, PATHS_DIR, ...shares.projectDirs]);
  replaceFile(SHARES_FILE, JSON.stringify(shares));
}

/** Undefined unless this is a container with project directories. */
export function hiddenShares(): DriverShares | undefined {
  const text = readIfPresent(SHARES_FILE);
  return text === undefined ? undefined : parseShares(text);
}

/** The unbindable mount that holds the paths for pods. Undefined unless `hiddenShares` has any. */
export const hiddenMount = (): string | undefined => hiddenShares() && HIDDEN_DIR;

/** Mounts `path`, which is in `projectDir` and has no symlinks, and returns the mount point. */
export async function stagePath(projectDir: string, path: string, create: boolean): Promise<string> {
  const target = join(PATHS_DIR, createHash('sha256').update(path).digest('hex').slice(0, 32));
  const unshare = ['unshare', '--mount', '--propagation=unchanged'];
  await runScript(unshare, 'stage', [COVERED_DIR, projectDir, path, target, create ? 'create' : '']);
  return target;
}

/** Shows `path` under its own name to Skiff's processes. `mounts` are those of `--mount`. */
export async function showPath(projectDir: string, path: string, create: boolean, mounts: readonly string[]) {
  const inside = mounts.filter((dir) => isWithin(path, dir));
  await runScript([], 'show', [await stagePath(projectDir, path, create), path, ...inside]);
}

import { randomInt } from 'node:crypto';
import {
  chmod,
  chown,
  lstat,
  mkdir,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isErrno } from '../../../lib/errors/errno.ts';
import { namesOf } from '../../../lib/fs/in-root.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { makeDirectories } from '../util/make-directories.ts';
import { DATA, linkItems } from './item-links.ts';

/** One file of a volume. */
export interface FileProjection {
  readonly data: Uint8Array;
  /** Permission bits. */
  readonly mode: number;
  /** The owner's UID. Default: root. */
  readonly owner?: number;
}

/** Files by path within the volume. */
export type Payload = ReadonlyMap<string, FileProjection>;

const NEW_DATA = '..data_tmp';
const MAX_PATH_LENGTH = 4096;
/** fsGroup adds these to a file's mode. */
const FS_GROUP_BITS = 0o460;

/**
 * Replaces a volume's files with the payload. They are written to a new directory and the `..data` symlink is swapped
 * atomically, so a reader never sees a partial update.
 *
 *     DIR/..2026_01_02_03_04_05.123/KEY     the files
 *     DIR/..data -> ..2026_01_02_03_04_05.123
 *     DIR/KEY -> ..data/KEY                 what containers open
 *
 * `prepare` runs on the new directory before the swap. Returns whether anything changed. Calls for one directory must
 * not overlap.
 */
export async function writeAtomically(
  dir: string,
  files: Payload,
  now: Date,
  prepare: (directory: string) => Promise<void> = async () => {},
): Promise<boolean> {
  const payload = new Map([...files].map(([path, file]) => [cleanPath(path), file]));
  const current = await readlink(join(dir, DATA)).catch(() => undefined);
  if (current !== undefined && (await holds(join(dir, current), payload))) {
    await linkItems(dir);
    return false;
  }
  const name = `..${timestamp(now)}.${randomInt(1_000_000_000, 10_000_000_000)}`;
  const fresh = join(dir, name);
  await mkdir(fresh);
  try {
    await chmod(fresh, 0o755);
    for (const [path, file] of payload) {
      const target = join(fresh, path);
      if (path.includes('/')) await makeDirectories(dirname(target), 0o755);
      await writeFile(target, file.data, { mode: 0o600, flag: 'wx' });
      await chmod(target, file.mode);
      if (file.owner !== undefined) await chown(target, file.owner, -1);
    }
    await prepare(fresh);
    await replaceLink(name, join(dir, NEW_DATA));
    await rename(join(dir, NEW_DATA), join(dir, DATA));
  } catch (error) {
    await removeTree(fresh);
    throw error;
  }
  await linkItems(dir);
  await removeOthers(dir, name);
  return true;
}

/** An interrupted write may have left a link. */
async function replaceLink(target: string, link: string): Promise<void> {
  try {
    await symlink(target, link);
  } catch (error) {
    if (!isErrno(error, 'EEXIST')) throw error;
    await rm(link, { force: true });
    await symlink(target, link);
  }
}

/** Checks a path, and spells it as a directory listing does. */
function cleanPath(path: string): string {
  const parts = namesOf(path);
  if (parts.length === 0 || path.startsWith('/')) throw new Error(`invalid path: must be relative path: ${path}`);
  if (path.length > MAX_PATH_LENGTH)
    throw new Error(`invalid path: must be less than or equal to ${MAX_PATH_LENGTH} characters`);
  if (parts.includes('..')) throw new Error(`invalid path: must not contain '..': ${path}`);
  if (parts[0]?.startsWith('..')) throw new Error(`invalid path: must not start with '..': ${path}`);
  return parts.join('/');
}

/** Go's layout "2006_01_02_15_04_05". */
function timestamp(now: Date): string {
  return now.toISOString().slice(0, 19).replaceAll(/[-T:]/g, '_');
}

/** Whether a directory contains exactly the payload. */
async function holds(dir: string, payload: Payload): Promise<boolean> {
  const found = await filesIn(dir).catch(() => undefined);
  if (!found || found.length !== payload.size) return false;
  for (const path of found) {
    const file = payload.get(path);
    if (!file) return false;
    const data = await readFile(join(dir, path)).catch(() => undefined);
    if (!data?.equals(file.data)) return false;
    const { mode } = await lstat(join(dir, path));
    if (((mode ^ file.mode) & 0o777 & ~FS_GROUP_BITS) !== 0) return false;
  }
  return true;
}

async function filesIn(dir: string): Promise<string[]> {
  const entries = await readdir(dir, { withFileTypes: true, recursive: true });
  return entries.filter((e) => !e.isDirectory()).map((e) => join(e.parentPath, e.name).slice(dir.length + 1));
}

/** Removes obsolete data directories. */
async function removeOthers(dir: string, current: string): Promise<void> {
  for (const name of await readdir(dir))
    if (name.startsWith('..') && name !== DATA && name !== current) await removeTree(join(dir, name));
}

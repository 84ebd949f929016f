// The names that containers open in a volume of the atomic writer: symlinks into `..data`, and mount points.
import { chmod, chown, lstat, open, readdir, readFile, readlink, rename, symlink, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { makeDirectories } from '../util/make-directories.ts';

export const DATA = '..data';
const NEW_FILE = '..file_tmp';

const tryLstat = (path: string) => lstat(path).catch(ignoreErrno('ENOENT', 'ENOTDIR'));

/**
 * Links the items of the current data directory, and removes obsolete links. A mount point is never replaced, which
 * would detach what is mounted on it. So that other containers still see the items at its path, a directory gets
 * links of its own and a file a copy.
 */
export async function linkItems(volume: string, parents: readonly string[] = []): Promise<void> {
  const dir = join(volume, ...parents);
  const items = new Set(await readdir(join(volume, DATA, ...parents)).catch(ignoreErrno('ENOENT', 'ENOTDIR')));
  const targetOf = (name: string) => join(...parents.map(() => '..'), DATA, ...parents, name);
  const entries = await readdir(dir, { withFileTypes: true });
  const present = new Set(entries.map((entry) => entry.name));
  for (const name of items) if (!present.has(name)) await symlink(targetOf(name), join(dir, name));
  for (const entry of entries) {
    const { name } = entry;
    if (parents.length === 0 && name.startsWith('..')) continue;
    if (entry.isDirectory()) await linkItems(volume, [...parents, name]);
    else if (entry.isFile()) await copyItem(join(volume, DATA, ...parents, name), join(dir, name));
    else if (entry.isSymbolicLink() && !items.has(name) && (await readlink(join(dir, name))) === targetOf(name))
      await unlink(join(dir, name));
  }
}

/** Creates a mount point in the volume. It takes the place of the links on its path. */
export async function makeMountPoint(volume: string, names: readonly string[], isDirectory: boolean): Promise<void> {
  // The writer's own names.
  if (names[0]?.startsWith('..')) return;
  for (let depth = 1; depth <= names.length; depth++) {
    const parts = names.slice(0, depth);
    const path = join(volume, ...parts);
    const found = await tryLstat(path);
    if (found && !found.isSymbolicLink()) continue;
    if (depth === names.length && !isDirectory) {
      await copyItem(join(volume, DATA, ...parts), join(volume, NEW_FILE));
      return rename(join(volume, NEW_FILE), path);
    }
    if (found) await unlink(path);
    // With an fsGroup, every directory of the volume is setgid.
    await makeDirectories(path, 0o755 | ((await lstat(volume)).mode & 0o2000));
    await linkItems(volume, parts);
  }
}

/** Where a subPath's files are. The name itself may be a mount point that holds only links. */
export const itemPath = async (volume: string, path: string): Promise<string> =>
  (await tryLstat(join(volume, DATA, path))) ? join(DATA, path) : path;

/** Writes in place. Without an item, the file becomes empty. */
async function copyItem(item: string, file: string): Promise<void> {
  const found = await tryLstat(item);
  const data = found?.isFile() ? await readFile(item) : Buffer.alloc(0);
  const before = await readFile(file).catch(ignoreErrno('ENOENT'));
  if (before?.equals(data)) return;
  await using handle = await open(file, before ? 'r+' : 'w', 0o600);
  if (found?.isFile()) {
    await chown(file, found.uid, found.gid);
    await chmod(file, found.mode);
  }
  await handle.writeFile(data);
  await handle.truncate(data.length);
}

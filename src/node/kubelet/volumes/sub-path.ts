import { constants, createReadStream } from 'node:fs';
import { chmod, type FileHandle, mkdir, open, realpath, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative, sep } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { isWithin } from '../../../lib/fs/mount-table.ts';
import { O_PATH } from '../../../lib/fs/pinned-file.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { decodeText } from '../env/decode-text.ts';
import type { Mounter } from './util/mounter.ts';

/** Throws to refuse `path`, which is about to be opened without following any symlink. */
export type InsideCheck = (volume: string, path: string) => void;

/**
 * Creates the directory `path` in a volume if it is missing. The pod controls the volume's contents, so symlinks are
 * followed only inside it, and no path component can be swapped for a symlink meanwhile.
 */
export async function makeDirectoryWithin(
  volume: string,
  path: string,
  mode: number,
  check?: InsideCheck,
): Promise<void> {
  const base = await realpath(volume);
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  let existing = parts.length;
  let real: string | undefined;
  for (; existing >= 0; existing--) {
    real = await realpath(join(base, ...parts.slice(0, existing))).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw error;
    });
    if (real !== undefined) break;
  }
  if (real === undefined || !isWithin(base, real))
    throw new Error(`path ${real ?? path} is outside of allowed base ${base}`);
  check?.(base, real);
  if (existing === parts.length) return;
  let handle = await openWithin(base, relative(base, real));
  try {
    for (const part of parts.slice(existing)) {
      const child = `/proc/self/fd/${handle.fd}/${part}`;
      await mkdir(child, { mode });
      const next = await openNoLink(child);
      await handle.close();
      handle = next;
      await chmod(`/proc/self/fd/${handle.fd}`, mode); // regardless of the umask
    }
  } finally {
    await handle.close();
  }
}

/** Creates an empty file in a volume, with the same care. */
export async function makeFileWithin(volume: string, path: string): Promise<void> {
  await makeDirectoryWithin(volume, dirname(path), 0o755);
  await using parent = await pinWithin(volume, dirname(path));
  if (!parent) throw new Error(`${dirname(path)} is not a directory`);
  await writeFile(`/proc/self/fd/${parent.fd}/${basename(path)}`, '', { mode: 0o644, flag: 'wx' });
}

/** Creates `target` and bind-mounts a volume's `path` on it. Symlinks are followed only inside the volume. */
export async function bindWithin(
  mounter: Mounter,
  volume: string,
  path: string,
  target: string,
  check?: InsideCheck,
): Promise<void> {
  const base = await realpath(volume);
  const real = await realpath(join(base, path));
  if (!isWithin(base, real)) throw new Error(`path ${real} is outside of allowed base ${base}`);
  check?.(base, real);
  const handle = await openWithin(base, relative(base, real));
  try {
    // After a container restart the old target is still mounted, and deleting it would delete the volume's data.
    await mounter.unmount(target);
    await removeTree(target);
    const isDirectory = (await handle.stat()).isDirectory();
    await mkdir(isDirectory ? target : dirname(target), { recursive: true, mode: 0o750 });
    if (!isDirectory) await writeFile(target, '', { mode: 0o640, flag: 'wx' });
    await mounter.bind(`/proc/${process.pid}/fd/${handle.fd}`, target);
  } finally {
    await handle.close();
  }
}

/** Opens `path` of a directory with O_PATH, following links inside the directory only. Undefined if it is missing. */
export async function pinWithin(dir: string, path: string, check?: InsideCheck): Promise<FileHandle | undefined> {
  const base = await realpath(dir);
  const real = await realpath(join(base, path)).catch(ignoreErrno('ENOENT', 'ENOTDIR'));
  if (real === undefined) return undefined;
  if (!isWithin(base, real)) throw new Error('the path leads out of its directory');
  check?.(base, real);
  return openWithin(base, relative(base, real));
}

/** Reads a regular file of a volume. Undefined if there is no such file. */
export async function readFileWithin(volume: string, path: string, maxBytes: number): Promise<string | undefined> {
  const handle = await pinWithin(volume, path);
  if (!handle) return undefined;
  try {
    if (!(await handle.stat()).isFile()) throw new Error('it is not a regular file');
    const content = await buffer(createReadStream(`/proc/self/fd/${handle.fd}`, { end: maxBytes }));
    if (content.length > maxBytes) throw new Error(`it is larger than ${maxBytes} bytes`);
    return decodeText(content);
  } finally {
    await handle.close();
  }
}

/** Opens a path one component at a time, rejecting symlinks. */
async function openWithin(base: string, path: string): Promise<FileHandle> {
  let handle = await open(base, O_PATH | constants.O_NOFOLLOW);
  for (const part of path.split(sep).filter((p) => p !== '')) {
    try {
      const next = await openNoLink(`/proc/self/fd/${handle.fd}/${part}`);
      await handle.close();
      handle = next;
    } catch (error) {
      await handle.close();
      throw error;
    }
  }
  return handle;
}

async function openNoLink(path: string): Promise<FileHandle> {
  const handle = await open(path, O_PATH | constants.O_NOFOLLOW);
  if (!(await handle.stat()).isSymbolicLink()) return handle;
  await handle.close();
  throw new Error(`unexpected symlink found ${path}`);
}

import { open, readdir, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { childNames, childPath, type PinnedFile, withPinned } from '../../../lib/fs/pinned-file.ts';
import { type AddEntry, type Entry, exactChunks, quotedName } from './archive.ts';
import { isVolumeName, MAX_NAME_BYTES } from './volume-tree.ts';

/** Per volume. Once the names take this much, further hard links are stored as copies. */
const MAX_LINK_NAME_BYTES = 32 * 2 ** 20;

export const listVolumes = async (dir: string): Promise<string[]> =>
  ((await readdir(dir).catch(ignoreErrno('ENOENT'))) ?? []).filter(isVolumeName).sort();

/** Archives the volumes in `dir` while pods may be changing them. Never follows a symlink. `omit` gets left-out files. */
export async function packVolumes(
  dir: string,
  add: AddEntry,
  warn: (text: string) => void,
  isWanted: (volume: string) => boolean = () => true,
  omit = warn,
): Promise<void> {
  for (const volume of (await listVolumes(dir)).filter(isWanted)) {
    const path = join(dir, volume);
    await withPinned(path, async (root) => {
      if (!root.stats.isDirectory()) return warn(`${path} is not a directory and was skipped`);
      const [packer, name] = [new VolumePacker(add, warn), `volumes/${volume}`];
      await packer.pack(root, Buffer.from(path), name);
      if (packer.longPath === undefined) return;
      const [limit, shown] = [MAX_NAME_BYTES - name.length - 1, quotedName(packer.longPath.slice(0, 150))];
      omit(`paths longer than ${limit} bytes, such as ${shown}...`);
    }).catch(ignoreErrno('ENOENT'));
  }
}

class VolumePacker {
  /** The first entry that was left out because a restore would refuse its name. */
  longPath: string | undefined;
  readonly #add: AddEntry;
  readonly #warn: (text: string) => void;
  /** The first name of each file that has several. */
  readonly #linked = new Map<string, string>();
  #linkedBytes = 0;

  constructor(add: AddEntry, warn: (text: string) => void) {
    this.#add = add;
    this.#warn = warn;
  }

  async pack(file: PinnedFile, path: Buffer, name: string): Promise<void> {
    const { stats } = file;
    const { uid, gid } = stats;
    const entry: Entry = {
      name,
      type: 'file',
      target: '',
      size: 0,
      mode: stats.mode & 0o7777,
      uid,
      gid,
      mtime: Math.floor(stats.mtimeMs / 1000),
      body: [],
    };
    if (stats.isFile()) return this.#packFile(file, entry);
    if (stats.isSymbolicLink()) return this.#add({ ...entry, type: 'symlink', target: await readlink(path, 'latin1') });
    if (!stats.isDirectory()) return this.#warn(`${quotedName(name)} is a socket, pipe or device and was skipped`);
    await this.#add({ ...entry, type: 'directory' });
    for (const childName of await childNames(file)) {
      const at = childPath(file, childName);
      const inner = `${name}/${childName.toString('latin1')}`;
      if (inner.length > MAX_NAME_BYTES) {
        this.longPath ??= inner;
        continue;
      }
      await withPinned(at, async (child) => {
        if (child.mountId === file.mountId) await this.pack(child, at, inner);
        else this.#warn(`${quotedName(inner)} is a mount point and was skipped`);
      }).catch(ignoreErrno('ENOENT'));
    }
  }

  async #packFile({ path, stats }: PinnedFile, entry: Entry): Promise<void> {
    // The times tell a reused inode number from the file that had it before.
    const identity = `${stats.dev}:${stats.ino}:${stats.birthtimeMs}:${stats.mtimeMs}`;
    const first = this.#linked.get(identity);
    if (first) return this.#add({ ...entry, type: 'link', target: first });
    await using file = await open(path);
    await this.#add({ ...entry, size: stats.size, body: exactChunks(file, stats.size) });
    const after = await file.stat();
    if (after.mtimeMs !== stats.mtimeMs || after.size !== stats.size)
      this.#warn(`${quotedName(entry.name)} changed while it was read`);
    if (stats.nlink < 2 || this.#linkedBytes > MAX_LINK_NAME_BYTES) return;
    this.#linked.set(identity, entry.name);
    this.#linkedBytes += identity.length + entry.name.length;
  }
}

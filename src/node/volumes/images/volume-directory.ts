import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rename, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { formatSize, imageFormats, SIZED_NAME } from '../../../kube/api/helpers/sized-volumes.ts';
import { KeyedLock } from '../../../lib/async/keyed-lock.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { fsyncPath } from '../../../lib/fs/fsync.ts';
import { makeDirectory } from '../../../lib/fs/make-directory.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';

const NAME = /^(pvc|sized|snapshot)-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** Kept free on top of the reserve: for logs, the store and file system metadata. */
const MARGIN_BYTES = 64 * 2 ** 20;

/** Stands for several volumes in a pause or a request. It has the form of a volume's name, and is none. */
export const ALL_VOLUMES = 'pvc-00000000-0000-0000-0000-000000000000';
/** In the server's directory: restored volumes that are still to be sent to their nodes. */
export const PENDING_DIR = '.pending';
/** In that directory: the ID of the restore that filled it. */
export const PENDING_ID_FILE = '.restore';
/** In that directory, after a volume's name: the file has the ID of data that the node itself has kept. */
export const KEPT_SUFFIX = '.kept';

/** Whether Skiff generates such names for volumes and snapshots. An agent accepts no others. */
export const isGeneratedName = (name: string): boolean => NAME.test(name);

/** Also a directory of the user's. Hidden names are Skiff's own work directories. */
export const isVolumeName = (name: string): boolean => /^\w[\w.-]*$/.test(name);

/** For a command, which does not know the kubelet's settings: the default eviction threshold, and some headroom. */
export const defaultReserve = (totalBytes: number): number => totalBytes * 0.07;

export class NoRoomError extends Error {}

export interface VolumeDirectoryOptions {
  /** DATA_DIR/volumes. The nodes of one machine share it. */
  readonly path: string;
  /** The node's name. Its unfinished work is kept apart from the other nodes'. */
  readonly owner: string;
  /** The bytes that must stay free on a file system of this size. */
  readonly reserve?: (totalBytes: number) => number;
}

/** A node's directory of volumes. A volume appears and disappears by one rename, so it is never seen incomplete. */
export class VolumeDirectory {
  readonly path: string;
  /** By volume name. */
  readonly lock = new KeyedLock();
  readonly #options: VolumeDirectoryOptions;
  #isName = isGeneratedName;

  constructor(options: VolumeDirectoryOptions) {
    this.#options = options;
    this.path = options.path;
  }

  /** For a backup, which also reads the user's own directories. */
  withAnyNames(): VolumeDirectory {
    const volumes = new VolumeDirectory(this.#options);
    volumes.#isName = isVolumeName;
    return volumes;
  }

  pathOf(name: string): string {
    if (!this.#isName(name)) throw new Error(`${JSON.stringify(name)} is not the name of a volume that Skiff created`);
    return join(this.path, name);
  }

  has(name: string): boolean {
    return existsSync(this.pathOf(name));
  }

  /** For markers and unfinished work. */
  workPath(...names: readonly string[]): string {
    return join(this.path, '.work', ...names);
  }

  async makeWorkDirectory(...names: readonly string[]): Promise<string> {
    await makeDirectory(this.path);
    await makeDirectory(this.workPath(...names), 0o700);
    return this.workPath(...names);
  }

  /** Runs `work` with an empty private directory, and deletes what it leaves there. */
  async withScratch<T>(work: (dir: string) => Promise<T>): Promise<T> {
    const dir = await this.makeWorkDirectory('nodes', this.#options.owner, randomUUID());
    try {
      return await work(dir);
    } finally {
      await removeTree(dir);
    }
  }

  /** A directory that `withScratch` of that node holds open, by its base name. */
  workspace(id: string, node = this.#options.owner): string {
    const dir = this.workPath('nodes', node, id);
    if (!/^[0-9a-f-]{36}$/.test(id) || !existsSync(dir))
      throw new Error("the command's working directory is gone, as after a restart of the agent");
    return dir;
  }

  /** Deletes what a killed agent was working on. */
  async removeScratch(): Promise<void> {
    await removeTree(this.workPath('nodes', this.#options.owner));
  }

  /** Makes a complete, synced directory the volume. */
  async install(dir: string, name: string): Promise<void> {
    fsyncPath(dir);
    await rename(dir, this.pathOf(name));
    fsyncPath(this.path);
  }

  async remove(name: string): Promise<void> {
    if (!this.has(name)) return;
    await this.withScratch(async (scratch) => {
      await rename(this.pathOf(name), join(scratch, name));
      fsyncPath(this.path);
    });
  }

  /** The images of volumes that lack part of their space, as after fstrim or a restore, with the missing bytes. */
  async underAllocated(): Promise<{ readonly name: string; readonly missing: number }[]> {
    const names = (await readdir(this.path).catch(ignoreErrno('ENOENT'))) ?? [];
    const found: { name: string; missing: number }[] = [];
    for (const name of names.filter((one) => SIZED_NAME.test(one))) {
      for (const format of imageFormats) {
        const stats = await stat(join(this.path, name, `${format}.img`)).catch(ignoreErrno('ENOENT', 'ENOTDIR'));
        if (stats && stats.blocks * 512 < stats.size) found.push({ name, missing: stats.size - stats.blocks * 512 });
      }
    }
    return found;
  }

  /** The bytes that new data may take. Negative if the disk is already fuller than it should be. */
  async room(): Promise<number> {
    const { bavail, blocks, bsize } = await statfs(existsSync(this.path) ? this.path : dirname(this.path));
    const promised = (await this.underAllocated()).reduce((sum, { missing }) => sum + missing, 0);
    return bavail * bsize - promised - (this.#options.reserve?.(blocks * bsize) ?? 0) - MARGIN_BYTES;
  }

  async requireRoom(bytes: number): Promise<void> {
    const room = await this.room();
    if (room >= bytes) return;
    const needed = formatSize(bytes + 2 ** 20 - 1);
    throw new NoRoomError(
      `not enough space in ${this.path}: it needs ${needed} more and has room for ${formatSize(room)}`,
    );
  }

  /** Passes data on while the disk has room for it. For what is written without being allocated first. */
  async *whileThereIsRoom<T>(items: AsyncIterable<T>, sizeOf: (item: T) => number): AsyncIterable<T> {
    let allowed = 0;
    for await (const item of items) {
      if (sizeOf(item) > allowed) {
        allowed = sizeOf(item) + MARGIN_BYTES / 2;
        await this.requireRoom(sizeOf(item));
      }
      allowed -= sizeOf(item);
      yield item;
    }
  }
}

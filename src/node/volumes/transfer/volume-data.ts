// Exports, imports and compares the data of a volume or snapshot of either kind.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename } from 'node:fs/promises';
import { basename, join, relative } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { fsyncPath } from '../../../lib/fs/fsync.ts';
import { makeDirectory } from '../../../lib/fs/make-directory.ts';
import { isWithin, mountOf, mountsBelow, parseMountTable } from '../../../lib/fs/mount-table.ts';
import { unchangedExtents } from '../images/consistent-read.ts';
import { findImage, type Image, requireImage } from '../images/image.ts';
import { loopDevicesOf } from '../images/loop-devices.ts';
import type { VolumeDirectory } from '../images/volume-directory.ts';
import { decodeImage, encodeImage } from './image-stream.ts';
import { findLongPath } from './long-paths.ts';
import { digestTree } from './tree-digest.ts';
import { packTree, unpackTree } from './tree-stream.ts';

export async function* exportVolume(
  volumes: VolumeDirectory,
  name: string,
  warn: (text: string) => void,
  signal?: AbortSignal,
  readList?: string,
): AsyncIterable<Buffer> {
  if (isImageName(name)) return yield* encodeImage(volumes, await requireImage(volumes, name), signal);
  const dir = volumes.pathOf(name);
  for (const { point } of await mountsBelow(dir)) if (point !== dir) warn(`${point} is a mount point and was skipped`);
  yield* packTree(dir, warn, readList);
}

/** What an export lacks of the volume's files. */
export const omittedFrom = async (volumes: VolumeDirectory, name: string, signal?: AbortSignal) =>
  isImageName(name) ? undefined : findLongPath(volumes.pathOf(name), signal);

/** Rejects if an export would be incomplete, so that a move never deletes what it has not copied. */
export async function digestVolume(volumes: VolumeDirectory, name: string, signal?: AbortSignal): Promise<string> {
  const omitted = await omittedFrom(volumes, name, signal);
  if (omitted)
    throw new Error(
      `${volumes.pathOf(name)} has ${omitted}; they cannot be copied: shorten them, or move them out of the volume`,
    );
  if (!isImageName(name)) return digestTree(volumes.pathOf(name), signal);
  return digestOf(encodeImage(volumes, await requireImage(volumes, name), signal));
}

/** Of every block, since a node of an earlier release also sends those that are not in use. */
const digestReceived = (volumes: VolumeDirectory, image: Image, signal?: AbortSignal): Promise<string> =>
  digestOf(encodeImage(volumes, image, signal, unchangedExtents(image, signal)));

async function digestOf(chunks: AsyncIterable<Buffer>): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex');
}

export interface InstallOptions {
  /** The directory in `.rollback` that takes a volume which is replaced. */
  readonly label: string;
  /** Stages the data in this directory, for `installStaged`, and leaves the volume as it is. */
  readonly workspace?: string;
  readonly signal?: AbortSignal;
}

export interface ImportOptions extends InstallOptions {
  /** What `digestVolume` gave for the source. The copy is read back and compared. */
  readonly digest?: string;
}

export const rollbackLabel = (now: number): string => `replaced-${new Date(now).toISOString().replace(/[-:]/g, '')}`;

/** Makes the exported data the volume. Returns where the data that it replaced is kept, if any. */
export function importVolume(
  volumes: VolumeDirectory,
  name: string,
  chunks: AsyncIterable<Buffer>,
  options: ImportOptions,
): Promise<string | undefined> {
  const { digest, signal } = options;
  const fill = async (scratch: string) => {
    const dir = join(scratch, name);
    await mkdir(dir, 0o700);
    const image = isImageName(name) ? await decodeImage(volumes, name, dir, chunks) : undefined;
    if (!image)
      await unpackTree(
        dir,
        volumes.whileThereIsRoom(chunks, ({ length }) => length),
      );
    if (digest && digest !== (await (image ? digestReceived(volumes, image, signal) : digestTree(dir, signal))))
      throw new Error('the copy differs from its source');
  };
  return installVolume(volumes, name, fill, options);
}

/** The same for the directory `name` that `fill` creates and syncs in an empty one. */
export function installVolume(
  volumes: VolumeDirectory,
  name: string,
  fill: (scratch: string) => Promise<void>,
  { label, workspace, signal }: InstallOptions,
): Promise<string | undefined> {
  const checkedName = basename(volumes.pathOf(name));
  return volumes.withScratch(async (scratch) => {
    const dir = join(scratch, checkedName);
    await fill(scratch);
    if (workspace) return void (await rename(dir, join(workspace, name)));
    return installStaged(volumes, name, dir, { label, signal });
  });
}

/** Makes the directory `staged` the volume. After a failure it is still where it was. */
export function installStaged(
  volumes: VolumeDirectory,
  name: string,
  staged: string,
  { label, signal }: InstallOptions,
): Promise<string | undefined> {
  return volumes.lock.run(name, async () => {
    signal?.throwIfAborted();
    if (!existsSync(staged)) throw new Error(`it no longer has ${staged}`);
    if (staged === volumes.pathOf(name)) return undefined;
    const kept = volumes.has(name) ? join(volumes.path, '.rollback', label) : undefined;
    if (kept) {
      await requireUnused(volumes, name);
      await makeDirectory(kept, 0o700);
      await rename(volumes.pathOf(name), join(kept, name));
      fsyncPath(kept);
    }
    await volumes.install(staged, name);
    return kept && join(kept, name);
  });
}

/** What has the volume open on this machine. The API may not know: a pod can be deleted by force. */
export async function userOf(volumes: VolumeDirectory, name: string): Promise<string | undefined> {
  const dir = volumes.pathOf(name);
  if (isImageName(name)) {
    const image = await findImage(volumes, name);
    return image && (await loopDevicesOf(image.file))[0];
  }
  const [inner] = await mountsBelow(dir);
  if (inner) return `the mount at ${inner.point}`;
  const host = await mountOf(dir);
  if (!host) return undefined;
  const root = join(host.root, relative(host.point, dir));
  for (const pid of (await readdir('/proc')).filter((one) => /^\d+$/.test(one))) {
    const table = await readFile(`/proc/${pid}/mountinfo`, 'utf8').catch(() => ''); // it has exited
    if (!table.includes(name)) continue;
    const mount = parseMountTable(table).find((one) => one.source === host.source && isWithin(root, one.root));
    if (mount) return `the mount at ${mount.point} (seen by process ${pid})`;
  }
  return undefined;
}

export async function requireUnused(volumes: VolumeDirectory, name: string): Promise<void> {
  const user = await userOf(volumes, name);
  if (user) throw new Error(`${volumes.pathOf(name)} is in use by ${user}`);
}

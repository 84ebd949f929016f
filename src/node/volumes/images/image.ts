import { existsSync } from 'node:fs';
import { open, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type ImageFormat, imageFormats } from '../../../kube/api/helpers/sized-volumes.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { turnOffCopyOnWrite } from '../../../lib/fs/copy-on-write.ts';
import { fsyncPath } from '../../../lib/fs/fsync.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import type { VolumeDirectory } from './volume-directory.ts';

/** For tools whose time grows with the volume. */
export const SLOW_TOOL = { timeoutMs: 3_600_000 };

/** A volume or snapshot: the file FORMAT.img in its directory. The format is in the name, so it is never guessed from the data. */
export interface Image {
  readonly name: string;
  readonly dir: string;
  readonly file: string;
  readonly format: ImageFormat;
  readonly bytes: number;
}

/** Empty files beside the image. "unused": no pod has had it. "grow": its file system may be smaller than the image. */
type Marker = 'unused' | 'grow';

export const imageIn = (dir: string, name: string, format: ImageFormat, bytes: number): Image => ({
  name,
  dir,
  file: join(dir, `${format}.img`),
  format,
  bytes,
});

export async function findImage(
  volumes: VolumeDirectory,
  name: string,
  dir = volumes.pathOf(name),
): Promise<Image | undefined> {
  for (const format of imageFormats) {
    const image = imageIn(dir, name, format, 0);
    const stats = await stat(image.file).catch(ignoreErrno('ENOENT'));
    if (stats) return { ...image, bytes: stats.size };
  }
  return undefined;
}

export async function requireImage(volumes: VolumeDirectory, name: string): Promise<Image> {
  const image = await findImage(volumes, name);
  if (image) return image;
  throw new Error(`there is no image in ${volumes.pathOf(name)}; mount the disk that has it, or restore a backup`);
}

export const hasMarker = ({ dir }: Image, marker: Marker): boolean => existsSync(join(dir, marker));

export async function setMarker(image: Image, marker: Marker, isSet: boolean): Promise<void> {
  if (hasMarker(image, marker) === isSet) return;
  await (isSet ? writeFile(join(image.dir, marker), '') : rm(join(image.dir, marker)));
  fsyncPath(image.dir);
}

/** Creates the file without taking any space. */
export async function createImageFile({ dir, file, bytes }: Image): Promise<void> {
  // With copy-on-write, overwriting allocated blocks would need free space.
  await turnOffCopyOnWrite(dir, undefined);
  await writeFile(file, '', { flag: 'wx', mode: 0o600 });
  await truncate(file, bytes);
}

/** Allocates every block up to `image.bytes`, so that no write can fail for lack of space. Data is not changed. */
export async function allocate({ file, bytes }: Image): Promise<void> {
  const { size } = await stat(file);
  try {
    await runStorageTool('fallocate', ['--keep-size', '--length', String(bytes), file], SLOW_TOOL);
  } catch (error) {
    // Frees what was allocated past the end.
    if (bytes > size) await truncate(file, size);
    throw error;
  }
  if (bytes > size) await truncate(file, bytes);
}

/** `allocate` for `added` bytes that the volume did not have before. */
export const allocateNew = (volumes: VolumeDirectory, image: Image, added = image.bytes): Promise<void> =>
  volumes.lock.run('room', async () => {
    await volumes.requireRoom(added);
    await allocate(image);
  });

/** Asynchronous, because there may be gigabytes to write. */
export async function syncImage({ file }: Image): Promise<void> {
  await using handle = await open(file);
  await handle.sync();
}

export async function isAllocated({ file }: Image): Promise<boolean> {
  const { blocks, size } = await stat(file);
  return blocks * 512 >= size;
}

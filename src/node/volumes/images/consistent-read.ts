// Reads an image as it was at one instant, whether or not pods are writing to it.

import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { copyFile, type FileHandle, open, rm, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { turnOffCopyOnWrite } from '../../../lib/fs/copy-on-write.ts';
import { areFrozen, freezersOf, untilFrozen } from './block-users.ts';
import { ifItFits } from './copy-room.ts';
import { type Extent, extentBytes, readExtents, writeExtents } from './extents.ts';
import { type FreeBlocks, freeBlocksAtRest, freeBlocksWhileFrozen } from './free-blocks.ts';
import { whileFrozen } from './freeze.ts';
import type { Image } from './image.ts';
import { flushDevice, loopDevicesOf, mountPointOf } from './loop-devices.ts';
import type { VolumeDirectory } from './volume-directory.ts';

/** Longer than a tick of the clock that stamps files. */
export const TIMESTAMP_TICK_MS = 20;

/** Returns a function that rejects once the file has been written. */
async function watchForWrites({ bytes }: Image, handle: FileHandle): Promise<() => Promise<void>> {
  const before = await handle.stat({ bigint: true });
  await sleep(TIMESTAMP_TICK_MS);
  return async () => {
    if ((await handle.stat({ bigint: true })).mtimeNs === before.mtimeNs && before.size === BigInt(bytes)) return;
    throw new Error('the volume was written during the copy; try again');
  };
}

/** Fails at the end if the file was written meanwhile. Without `findFree` it has every block. */
export async function* unchangedExtents(
  image: Image,
  signal?: AbortSignal,
  findFree?: () => Promise<FreeBlocks | undefined>,
): AsyncIterable<Extent> {
  await using handle = await open(image.file);
  const requireUnchanged = await watchForWrites(image, handle);
  for await (const extent of readExtents(handle, image.bytes, signal, await findFree?.())) {
    await requireUnchanged();
    yield extent;
  }
  await requireUnchanged();
}

const idleExtents = (image: Image, signal?: AbortSignal) =>
  unchangedExtents(image, signal, () => freeBlocksAtRest(image));

/** Opens a file that has no name, so that no crash leaves it behind. */
async function openUnlinked(volumes: VolumeDirectory, create: (path: string) => Promise<FileHandle>) {
  await turnOffCopyOnWrite(await volumes.makeWorkDirectory(), undefined);
  const path = volumes.workPath(randomUUID());
  return create(path).finally(() => rm(path, { force: true }));
}

/** An instant, atomic copy; undefined unless the node's file system can share blocks, and has room to unshare them all. */
async function reflink(volumes: VolumeDirectory, { file, bytes }: Image): Promise<FileHandle | undefined> {
  if ((await volumes.room()) < bytes) return undefined;
  return openUnlinked(volumes, async (path) => {
    await copyFile(file, path, constants.COPYFILE_FICLONE_FORCE);
    return open(path);
  }).catch(() => undefined);
}

/** Passes the image's blocks that are in use to `write`. The volume may stay frozen until that is done. */
export async function copyConsistently(
  volumes: VolumeDirectory,
  image: Image,
  write: (extents: AsyncIterable<Extent>) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  const [device] = await loopDevicesOf(image.file);
  if (!device) return write(idleExtents(image, signal));
  const mountPoint = image.format === 'block' ? undefined : await mountPointOf(device);
  if (mountPoint === undefined) {
    const copy = async () => void (await write(unchangedExtents(image, signal)));
    await using clone = await captureDevice(volumes, image, device, copy);
    return clone && (await write(readExtents(clone, image.bytes, signal)));
  }
  const findFree = () => freeBlocksWhileFrozen(image, mountPoint);
  await using clone = await whileFrozen(volumes, image, [mountPoint], async () => {
    const captured = await reflinkWithMap(volumes, image, findFree);
    if (!captured) await write(unchangedExtents(image, signal, findFree));
    return captured;
  });
  // Blocks that stayed shared would need free space for every later write to the volume.
  if (clone) await write(readExtents(clone.file, image.bytes, signal, clone.free));
}

/** A reflink of a frozen file system, with the blocks that were free at that instant. */
async function reflinkWithMap(volumes: VolumeDirectory, image: Image, findFree: () => Promise<FreeBlocks | undefined>) {
  await using source = await open(image.file);
  const requireUnchanged = await watchForWrites(image, source);
  const file = await reflink(volumes, image);
  if (!file) return undefined;
  try {
    const free = await findFree();
    await requireUnchanged();
    return { file, free, [Symbol.asyncDispose]: () => file.close() };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Returns a reflink, or runs `copy` while the pods of the device are paused. */
async function captureDevice(volumes: VolumeDirectory, image: Image, device: string, copy: () => Promise<undefined>) {
  await flushDevice(device);
  const clone = await reflink(volumes, image);
  if (clone) return clone;
  const freezers = await freezersOf(volumes, image.name);
  // A pause for all of a pod's volumes must not end with this one.
  if (await areFrozen(freezers)) return copy();
  return whileFrozen(volumes, image, freezers, async () => {
    for (const freezer of freezers) await untilFrozen(freezer);
    await flushDevice(device);
    return copy();
  });
}

/** Copies the image into a file that takes space only for the data. */
export async function copySparse(
  volumes: VolumeDirectory,
  image: Image,
  target: FileHandle,
  signal?: AbortSignal,
): Promise<void> {
  await target.truncate(image.bytes);
  const write = (extents: AsyncIterable<Extent>) =>
    writeExtents(target, volumes.whileThereIsRoom(extents, extentBytes));
  await ifItFits(volumes, image, target, () => copyConsistently(volumes, image, write, signal), signal);
}

/** For a reader that may be slow: an image in use is copied first, so that its pods do not wait for the reader. */
export async function* readConsistently(
  volumes: VolumeDirectory,
  image: Image,
  signal?: AbortSignal,
): AsyncIterable<Extent> {
  if ((await loopDevicesOf(image.file)).length === 0) return yield* idleExtents(image, signal);
  await using copy = await openUnlinked(volumes, (path) => open(path, 'wx+', 0o600));
  await volumes.lock.run(image.name, async () => {
    if ((await stat(image.file)).size !== image.bytes) throw new Error('the volume was expanded meanwhile; try again');
    await copySparse(volumes, image, copy, signal);
  });
  yield* readExtents(copy, image.bytes, signal);
}

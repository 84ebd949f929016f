// Volumes that a backup stores as exported streams: images, and everything from other machines.
// The entries are streams/PLACE/NAME/NUMBER. A stream's size is not known in advance, so it is cut into chunks.

import { mkdir, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { fsyncPath } from '../../../lib/fs/fsync.ts';
import { decodeImage, isGeneratedName, VolumeDirectory } from '../../../node/volumes/exports.ts';
import { type Entry, quotedName } from './archive.ts';

export const STREAM_PREFIX = 'streams/';
/** The place of the volumes that were in the server's own data directory. No node can have this name. */
export const LOCAL = '_local';
const STREAM_ENTRY = /^streams\/(_local|[a-z0-9][a-z0-9.-]{0,252})\/([\w-]+)\/(\d+)$/;

export const streamEntryName = (place: string, name: string, index: number): string =>
  `${STREAM_PREFIX}${place}/${name}/${String(index).padStart(9, '0')}`;

function parse({ name: entryName, type }: Entry) {
  const [, place = '', name = '', index] = STREAM_ENTRY.exec(entryName) ?? [];
  if (type !== 'file' || !isGeneratedName(name) || (place === LOCAL && !isImageName(name)))
    throw new Error(`entry ${quotedName(entryName)} is unexpected`);
  return { place, name, index: Number(index) };
}

export interface StreamTargets {
  /** Returns the empty directory for the volumes of this machine. */
  readonly local: () => string;
  /** Returns the one for those that the server will send to their nodes. */
  readonly pending: () => string;
  readonly isPending: (name: string) => boolean;
}

/** Extracts verified stream entries, except those of the `skipped` volumes, and syncs them. */
export async function unpackStreams(
  entries: AsyncIterable<Entry>,
  skipped: readonly string[],
  targets: StreamTargets,
  onVolume: (name: string) => void,
): Promise<void> {
  const iterator = entries[Symbol.asyncIterator]();
  let step = await iterator.next();
  async function* chunksOf(name: string): AsyncIterable<Buffer> {
    for (; !step.done && parse(step.value).name === name; step = await iterator.next()) yield* step.value.body;
  }
  try {
    while (!step.done) {
      const { name } = parse(step.value);
      if (skipped.includes(name)) {
        step = await iterator.next();
        continue;
      }
      onVolume(name);
      if (!targets.isPending(name)) {
        const volumes = new VolumeDirectory({ path: targets.local(), owner: 'restore' });
        await mkdir(volumes.pathOf(name), 0o700);
        await decodeImage(volumes, name, volumes.pathOf(name), chunksOf(name));
        fsyncPath(volumes.pathOf(name));
      } else {
        await using file = await open(join(targets.pending(), name), 'wx', 0o600);
        await writeFile(file, chunksOf(name));
        await file.sync();
        fsyncPath(targets.pending());
      }
    }
  } finally {
    await iterator.return?.();
  }
}

// Captures the volumes of a pod at one instant. The destination reads the directories between `beginCapture` and
// `finishCapture`, while the pods run. They are paused only for a local copy of what has changed since, and of the images.
import { createReadStream } from 'node:fs';
import { mkdir, open, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { copySparse, TIMESTAMP_TICK_MS } from '../images/consistent-read.ts';
import { readExtents } from '../images/extents.ts';
import { withPodsPaused } from '../images/freeze.ts';
import { requireImage, SLOW_TOOL } from '../images/image.ts';
import type { VolumeDirectory } from '../images/volume-directory.ts';
import { encodeImage } from '../transfer/image-stream.ts';
import { userOf } from '../transfer/volume-data.ts';
import { hasChanged, packChanges, type TrackedTree, trackChanges } from './changes.ts';

export interface CaptureWork {
  readonly volumes: VolumeDirectory;
  /** A scratch directory that lasts until the destination has everything. */
  readonly workspace: string;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

export interface CaptureRequest {
  readonly names: readonly string[];
  /** The UIDs of the pods that use them. */
  readonly pods: readonly string[];
  /** How long the pods may wait for the changes of directories. With 0 they are not paused. */
  readonly pauseMs: number;
}

export interface CaptureResult {
  /** The volumes for which the destination also needs `readCaptured`. */
  readonly captured: readonly string[];
  /** Why the volumes are not of one instant. */
  readonly problem?: string;
}

export const PAUSE_EXPIRED = 'the pause was too short';
const NOT_PAUSED = 'its pods could not be paused, or something else writes to it';

const treesOf = (work: CaptureWork, names: readonly string[]): TrackedTree[] =>
  names
    .filter((name) => !isImageName(name))
    .map((name) => ({ ...work, name, state: join(work.workspace, `${name}.lists`) }));

/** Where the reader of a directory lists its files, each as a line "./PATH". */
export const readListIn = (workspace: string | undefined, name: string): string | undefined =>
  workspace ? join(workspace, `${name}.lists.read`) : undefined;

export async function beginCapture(work: CaptureWork, names: readonly string[]): Promise<void> {
  const { volumes, clock, signal } = work;
  // The destination reports one that is missing.
  const trees = treesOf(work, names).filter(({ name }) => volumes.has(name));
  for (const tree of trees) {
    await mkdir(tree.state);
    await trackChanges(tree);
  }
  await clock.sleep(TIMESTAMP_TICK_MS);
  // A write through mmap changes a file's times only if the page was clean.
  for (const { name } of trees)
    await runStorageTool('sync', ['--file-system', volumes.pathOf(name)], { ...SLOW_TOOL, signal });
}

async function anyChanged(trees: readonly TrackedTree[]): Promise<boolean> {
  for (const tree of trees) if (await hasChanged(tree)) return true;
  return false;
}

export async function finishCapture(work: CaptureWork, request: CaptureRequest): Promise<CaptureResult> {
  const { volumes, workspace, signal } = work;
  const { names, pods, pauseMs } = request;
  const images = names.filter(isImageName);
  try {
    if (images.length === 0 && !(await anyChanged(treesOf(work, names)))) return { captured: [] };
    if (pauseMs === 0) throw new Error(PAUSE_EXPIRED);
    await withPodsPaused(volumes, pods, async (isPaused) => {
      await copyChanges(work, request);
      for (const name of images) {
        await using copy = await open(join(workspace, name), 'wx', 0o600);
        await volumes.lock.run(name, async () => copySparse(volumes, await requireImage(volumes, name), copy, signal));
        if (!(await isPaused()) && (await userOf(volumes, name))) throw new Error(NOT_PAUSED);
      }
    });
    return { captured: names };
  } catch (error) {
    signal?.throwIfAborted();
    // The destination now reads each image by itself, which needs this room.
    for (const name of names) await rm(join(workspace, name), { force: true });
    return { captured: [], problem: messageOf(error) };
  }
}

async function copyChanges(work: CaptureWork, { names, pauseMs }: CaptureRequest): Promise<void> {
  const { volumes, workspace, clock } = work;
  const expired = new AbortController();
  const timer = clock.after(pauseMs, () => expired.abort(new Error(PAUSE_EXPIRED)));
  const signal = AbortSignal.any([expired.signal, ...(work.signal ? [work.signal] : [])]);
  const trees = treesOf({ ...work, signal }, names);
  try {
    for (const tree of trees) {
      const changes = volumes.whileThereIsRoom(packChanges(tree), ({ length }) => length);
      await writeFile(join(workspace, tree.name), changes, { mode: 0o600, signal });
    }
    if (await anyChanged(trees)) throw new Error(NOT_PAUSED);
  } catch (error) {
    expired.signal.throwIfAborted();
    throw error;
  } finally {
    timer.stop();
  }
}

/** The changes of a directory, or a whole image as it is exported. */
export async function* readCaptured({ volumes, workspace, signal }: CaptureWork, name: string): AsyncIterable<Buffer> {
  if (!isImageName(name)) return yield* createReadStream(join(workspace, name));
  await using copy = await open(join(workspace, name));
  const { size: bytes } = await copy.stat();
  yield* encodeImage(
    volumes,
    { ...(await requireImage(volumes, name)), bytes },
    signal,
    readExtents(copy, bytes, signal),
  );
}

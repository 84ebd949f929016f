// Saves a volume, or any stream, as a restic snapshot.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { mountsBelow } from '../../../lib/fs/mount-table.ts';
import { Fields } from '../../../lib/json-fields.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { freezersOfPods, untilFrozen } from '../images/block-users.ts';
import { TIMESTAMP_TICK_MS } from '../images/consistent-read.ts';
import { whilePaused } from '../images/freeze.ts';
import { requireImage, SLOW_TOOL } from '../images/image.ts';
import type { VolumeDirectory } from '../images/volume-directory.ts';
import { encodeImage } from '../transfer/image-stream.ts';
import { type Repository, type ResticOptions, runRestic } from './run.ts';

/** The name of an image's stream in its snapshot. */
export const IMAGE_FILE = 'image';
/** restic finds the previous snapshot by host and path, and a volume may move. */
const BACKUP = ['backup', '--json', '--quiet', '--host=skiff'];

export interface Saved {
  readonly snapshot: string;
  /** The size of the data. */
  readonly bytes: number;
  /** What the repository did not have yet, before compression. */
  readonly addedBytes: number;
}

export interface SaveRequest {
  /** The UIDs of the pods that use a directory. */
  readonly pods: readonly string[];
  /** Pauses them, and gives up after this time. 0 reads the files while they run. */
  readonly pauseMs: number;
}

export interface SaveResult {
  /** Undefined if the pause ended first. */
  readonly saved: Saved | undefined;
  /** Whether the snapshot may mix several instants. */
  readonly hasChanged: boolean;
  readonly warning?: string;
}

export interface VolumeWork {
  readonly volumes: VolumeDirectory;
  readonly name: string;
  readonly repository: Repository;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

function summaryIn(output: string): Saved {
  const fields = new Fields(jsonParse(output.split('\n').findLast((line) => line.includes('"summary"')) ?? '{}'));
  const [bytes, addedBytes] = [fields.number('total_bytes_processed'), fields.number('data_added')];
  return { snapshot: fields.string('snapshot_id'), bytes, addedBytes };
}

export async function saveStream(
  repository: Repository,
  { file, tags = [] }: { readonly file: string; readonly tags?: readonly string[] },
  options: ResticOptions & Required<Pick<ResticOptions, 'input'>>,
): Promise<Saved> {
  const args = [...BACKUP, '--stdin', `--stdin-filename=${file}`, ...tags.map((tag) => `--tag=${tag}`)];
  return summaryIn(await runRestic(repository, args, options));
}

export async function saveVolume(work: VolumeWork, request: SaveRequest): Promise<SaveResult> {
  const { volumes, name, repository, clock, signal } = work;
  if (!volumes.has(name)) throw new Error(`${volumes.pathOf(name)} does not exist`);
  if (isImageName(name)) {
    const input = encodeImage(volumes, await requireImage(volumes, name), signal);
    return { saved: await saveStream(repository, { file: IMAGE_FILE }, { clock, signal, input }), hasChanged: false };
  }
  if (request.pauseMs === 0) return saveTree(work, request);
  // Before the pause, to keep it short.
  await flush(work);
  const freezers = await freezersOfPods(request.pods);
  if (freezers.length === 0) return saveTree(work, request);
  return whilePaused(volumes, name, freezers, async () => {
    const limit = new AbortController();
    const timer = clock.after(request.pauseMs, () => limit.abort());
    try {
      for (const freezer of freezers) await untilFrozen(freezer);
      return await saveTree({ ...work, signal: AbortSignal.any([limit.signal, ...(signal ? [signal] : [])]) }, request);
    } catch (error) {
      if (!limit.signal.aborted) throw error;
      return { saved: undefined, hasChanged: true };
    } finally {
      timer.stop();
    }
  });
}

/** A write through mmap changes a file's times only if the page was clean. */
const flush = ({ volumes, name, signal }: VolumeWork) =>
  runStorageTool('sync', ['--file-system', volumes.pathOf(name)], { ...SLOW_TOOL, signal });

function saveTree(work: VolumeWork, { pods, pauseMs }: SaveRequest): Promise<SaveResult> {
  const { volumes, name, repository, clock, signal } = work;
  const dir = volumes.pathOf(name);
  return volumes.withScratch(async (scratch) => {
    const marker = join(scratch, 'started');
    await writeFile(marker, '');
    await clock.sleep(TIMESTAMP_TICK_MS);
    if (pods.length > 0 && pauseMs === 0) await flush(work);
    const cacheDir = await volumes.makeWorkDirectory('restic-cache');
    let unread: string | undefined;
    const onIncomplete = (message: string) => {
      unread = message;
    };
    const options = { clock, signal, cwd: volumes.path, cacheDir, confined: dir, onIncomplete };
    const saved = summaryIn(await runRestic(repository, [...BACKUP, name], options));
    const find = [dir, '-xdev', '-ignore_readdir_race', '-cnewer', marker, '-print', '-quit'];
    const hasChanged = (await runStorageTool('find', find, { ...SLOW_TOOL, signal })) !== '';
    // In a volume that changes, files vanish while they are read.
    if (unread && !hasChanged) throw new Error(unread);
    const mount = (await mountsBelow(dir)).find(({ point }) => point !== dir);
    return { saved, hasChanged, warning: mount ? `${mount.point} is a mount point and was skipped` : unread };
  });
}

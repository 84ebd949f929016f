// Saves a volume, or any stream, as a restic snapshot.

import { appendFile, lstat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import * as v from 'valibot';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { mountsBelow } from '../../../lib/fs/mount-table.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { validateJson } from '../../../lib/validate.ts';
import { readCaptured, readListIn } from '../capture/capture.ts';
import { TIMESTAMP_TICK_MS } from '../images/consistent-read.ts';
import { requireImage, SLOW_TOOL } from '../images/image.ts';
import type { VolumeDirectory } from '../images/volume-directory.ts';
import { encodeImage } from '../transfer/image-stream.ts';
import { holesIn } from './holes.ts';
import { type Repository, type ResticOptions, runRestic, streamRestic } from './run.ts';

/** The name of an image's stream in its snapshot. */
export const IMAGE_FILE = 'image';
export const CHANGES_FILE = 'changes.tar';
/** Of the paths that restic could not read. With more, the volume is not saved. */
const MAX_UNREAD_BYTES = 16 * 2 ** 20;
/** restic finds the previous snapshot by host and path, and a volume may move. */
const BACKUP = ['backup', '--json', '--host=skiff'];

export interface Saved {
  readonly snapshot: string;
  /** The size of the data, without the `holes` of sparse files. */
  readonly bytes: number;
  readonly holes?: number;
  /** What the repository did not have yet, before compression. */
  readonly addedBytes: number;
}

export interface SaveResult {
  readonly saved: Saved;
  /** Whether the directory changed while it was read. */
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

const summarySchema = v.object({ snapshot_id: v.string(), total_bytes_processed: v.number(), data_added: v.number() });

function summaryIn(output: string): Saved {
  const summary = validateJson(
    summarySchema,
    output.split('\n').findLast((line) => line.includes('"summary"')) ?? '{}',
  );
  return { snapshot: summary.snapshot_id, bytes: summary.total_bytes_processed, addedBytes: summary.data_added };
}

export async function saveStream(
  repository: Repository,
  { file, tags = [] }: { readonly file: string; readonly tags?: readonly string[] },
  options: ResticOptions & Required<Pick<ResticOptions, 'input'>>,
): Promise<Saved> {
  const args = [...BACKUP, '--quiet', '--stdin', `--stdin-filename=${file}`, ...tags.map((tag) => `--tag=${tag}`)];
  return summaryIn(await runRestic(repository, args, options));
}

/** Saves the volume as it is now, or what a capture has left of it in `workspace`. */
export async function saveVolume(
  work: VolumeWork & { readonly workspace?: string },
  part: 'live' | 'captured',
): Promise<SaveResult> {
  const { volumes, name, repository, clock, signal, workspace = '' } = work;
  if (!volumes.has(name)) throw new Error(`${volumes.pathOf(name)} does not exist`);
  if (part === 'live' && !isImageName(name))
    return volumes.withScratch((scratch) => saveTree(work, scratch, readListIn(workspace, name)));
  const input =
    part === 'captured'
      ? readCaptured({ ...work, workspace }, name)
      : encodeImage(volumes, await requireImage(volumes, name), signal);
  const file = isImageName(name) ? IMAGE_FILE : CHANGES_FILE;
  return { saved: await saveStream(repository, { file }, { clock, signal, input }), hasChanged: false };
}

async function saveTree(
  { volumes, name, repository, clock, signal }: VolumeWork,
  scratch: string,
  readList: string | undefined,
): Promise<SaveResult> {
  const [dir, marker] = [volumes.pathOf(name), join(scratch, 'started')];
  await writeFile(marker, '');
  await clock.sleep(TIMESTAMP_TICK_MS);
  const cacheDir = await volumes.makeWorkDirectory('restic-cache');
  const unread: string[] = [];
  let unreadBytes = 0;
  let failure: string | undefined;
  const onMessage = (line: string) => {
    unreadBytes += line.length;
    const [, item] = /"during":"archival","item":("(?:[^"\\]|\\.)*")/.exec(line) ?? [];
    if (item && unreadBytes <= MAX_UNREAD_BYTES) unread.push(item);
  };
  const onIncomplete = (message: string) => {
    failure = message;
  };
  const options = { clock, signal, cwd: volumes.path, cacheDir, confined: dir, onMessage, onIncomplete };
  const saved = summaryIn(await listFiles(streamRestic(repository, [...BACKUP, '-vv', name], options), name, readList));
  const holes = Math.min(await holesIn(dir, signal), saved.bytes);
  const find = [dir, '-xdev', '-ignore_readdir_race', '-cnewer', marker, '-print', '-quit'];
  const hasChanged = (await runStorageTool('find', find, { ...SLOW_TOOL, signal })) !== '';
  if (failure && (!hasChanged || unreadBytes > MAX_UNREAD_BYTES)) throw new Error(failure);
  // Files vanish while they are read, and the capture has those that changed. It counts on this snapshot for the others.
  const started = await lstat(marker);
  for (const item of unread) {
    const stats = await lstat(resolve(volumes.path, String(jsonParse(item)))).catch(ignoreErrno('ENOENT', 'ENOTDIR'));
    if (stats && stats.ctimeMs <= started.mtimeMs) throw new Error(`restic cannot read ${item}`);
  }
  const mount = (await mountsBelow(dir)).find(({ point }) => point !== dir);
  return {
    saved: { ...saved, ...(holes > 0 && { bytes: saved.bytes - holes, holes }) },
    hasChanged,
    warning: mount && `${mount.point} is a mount point and was skipped`,
  };
}

/** Writes the files that restic reports to `readList`, and returns its summary. */
async function listFiles(output: AsyncIterable<Buffer>, name: string, readList = '/dev/null'): Promise<string> {
  let [rest, summary] = ['', ''];
  const decoder = new TextDecoder();
  for await (const chunk of output) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    summary = lines.find((line) => line.includes('"message_type":"summary"')) ?? summary;
    const items = lines.flatMap((line) => /"verbose_status".*?"item":("(?:[^"\\]|\\.)*")/.exec(line)?.[1] ?? []);
    const paths = items.map((item) => `.${String(jsonParse(item)).slice(name.length + 1)}\n`);
    // The capture copies a file that the list lacks.
    await appendFile(readList, paths.join('')).catch(ignoreErrno('ENOSPC', 'EDQUOT'));
  }
  return summary;
}

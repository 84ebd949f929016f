// Reads a volume back from a restic snapshot.

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { isOlderThan } from '../../../lib/process/program-versions.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { addChanges, takeDirectory } from '../capture/changes.ts';
import { isGeneratedName } from '../images/volume-directory.ts';
import { decodeImage } from '../transfer/image-stream.ts';
import { type InstallOptions, installVolume } from '../transfer/volume-data.ts';
import { digHoles } from './holes.ts';
import { runRestic, streamRestic } from './run.ts';
import { CHANGES_FILE, IMAGE_FILE, type VolumeWork } from './save.ts';

export interface LoadRequest {
  readonly snapshot: string;
  /** The snapshot of what changed in a directory while `snapshot` was made. */
  readonly changes?: string;
  /** The name that the volume had in the backup. */
  readonly source: string;
  readonly bytes: number;
  readonly holes?: number;
}

export const isSnapshotId = (text: string): boolean => /^[0-9a-f]{8,64}$/.test(text);

/** Without a lock, a read-only target works, and so does one that a dead machine has locked. */
export const dumpArguments = (snapshot: string, file: string): string[] => ['dump', '--no-lock', snapshot, `/${file}`];

function checkRequest({ snapshot, changes = snapshot, source }: LoadRequest, name: string): void {
  if (![snapshot, changes].every(isSnapshotId) || !isGeneratedName(source) || isImageName(source) !== isImageName(name))
    throw new Error(`${source} of the backup cannot become ${name}`);
}

/** Fills `scratch`/NAME, and syncs it. */
export async function loadVolume(work: VolumeWork, request: LoadRequest, scratch: string): Promise<void> {
  const { volumes, name, repository, clock, signal } = work;
  const { snapshot, changes, source, bytes, holes = 0 } = request;
  checkRequest(request, name);
  const dir = join(scratch, name);
  if (isImageName(name)) {
    await mkdir(dir, 0o700);
    await decodeImage(volumes, name, dir, streamRestic(repository, dumpArguments(snapshot, IMAGE_FILE), work));
    return;
  }
  const isSparse = !isOlderThan(await runStorageTool('restic', ['version']), '0.15');
  await volumes.requireRoom(bytes);
  if (!isSparse && holes > 0)
    await volumes.requireRoom(bytes + holes).catch((error: unknown) => {
      throw new Error(`${messageOf(error)}. restic 0.15 or later needs no room for the holes of sparse files`);
    });
  const target = join(scratch, 'restic');
  await mkdir(target, 0o700);
  const args = ['restore', '--no-lock', '--quiet', ...(isSparse ? ['--sparse'] : []), `--target=${target}`, snapshot];
  await runRestic(repository, args, { clock, signal, confined: target, cacheDir: join(scratch, 'cache') });
  if (!isSparse && holes > 0) await digHoles(target, signal);
  await takeDirectory(join(target, source), dir);
  if (changes) await loadChanges(work, { ...request, changes }, scratch);
}

/** Brings `scratch`/NAME, which has `request.snapshot`, to the instant of the capture. */
export async function loadChanges(
  work: VolumeWork,
  request: LoadRequest & { readonly changes: string },
  scratch: string,
): Promise<void> {
  const { volumes, name, repository } = work;
  checkRequest(request, name);
  const changes = streamRestic(repository, dumpArguments(request.changes, CHANGES_FILE), work);
  await addChanges(volumes, join(scratch, name), request.source, changes);
}

/** Makes the snapshot the volume, as `installVolume` does. */
export const restoreVolume = (
  work: VolumeWork,
  request: LoadRequest,
  options: InstallOptions,
): Promise<string | undefined> =>
  installVolume(work.volumes, work.name, (scratch) => loadVolume(work, request, scratch), {
    ...options,
    signal: work.signal,
  });

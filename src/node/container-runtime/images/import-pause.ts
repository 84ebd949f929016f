import { randomUUID } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import type { Logger } from '../../../lib/log.ts';
import { imagesWithDamagedManifest } from '../containerd/damaged-manifests.ts';
import { configuredSnapshotter } from '../containerd/snapshotter.ts';
import type { CriClient } from '../cri/client.ts';
import { hostMachine, packPauseImage } from '../pause/image.ts';
import { pauseProgram } from '../pause/program.ts';
import { isUnanswered, RpcError } from '../util/rpc-error.ts';

const VIEW = 'skiff-pause-check';

async function load(cri: CriClient, dataDir: string, copy?: string): Promise<void> {
  const { importArchive } = await import('../images/load.ts');
  const archive = await packPauseImage(hostMachine(), copy);
  await importArchive({ socket: cri.endpoint, dataDir }, () => Readable.from(archive));
}

/** containerd trusts the blobs and snapshots that it has, and running pods use them. So a repair brings other digests. */
const loadCopy = (cri: CriClient, dataDir: string) => load(cri, dataDir, randomUUID());

/** Imports Skiff's pause image if it is missing: no registry has it. */
export async function importPauseImage(cri: CriClient, dataDir: string): Promise<void> {
  if (!(await cri.imageStatus(pauseImage))) await load(cri, dataDir).catch(() => loadCopy(cri, dataDir));
}

/**
 * Returns a function to call before each sandbox. It replaces a pause image that is missing or damaged, with which a pod
 * that never restarts would fail for good. Concurrent calls share their work.
 */
export function pauseImageKeeper(cri: CriClient, dataDir: string, log: Logger): () => Promise<void> {
  let pending: Promise<void> | undefined;
  /** Where the program was last found intact. Comparing that file takes no call to containerd. */
  let known: string | undefined;
  let hasRepairFailed = false;
  const verify = async () => {
    if (hasRepairFailed || (known && (await isPauseProgram(known)) && !hasDamagedManifest(dataDir))) return;
    const found = await inspect(cri, dataDir);
    known = found.file;
    if (found.isIntact) return;
    log.warn('the pause image is damaged, replacing it');
    const damaged = await cri.imageStatus(pauseImage);
    await loadCopy(cri, dataDir);
    if (damaged) await cri.removeImage(damaged.id);
    // The cause then lies elsewhere, and a copy for each pod would not help.
    hasRepairFailed = !(await inspect(cri, dataDir)).isIntact;
  };
  return () => {
    pending ??= importPauseImage(cri, dataDir)
      .then(() => verify().catch((error: unknown) => log.warn({ err: error }, 'cannot verify the pause image')))
      .finally(() => {
        pending = undefined;
      });
    return pending;
  };
}

const hasDamagedManifest = (dataDir: string) =>
  imagesWithDamagedManifest(dataDir, (name) => name === pauseImage).length > 0;

async function isPauseProgram(file: string): Promise<boolean> {
  const program = pauseProgram(hostMachine());
  const found = await stat(file).catch(ignoreErrno('ENOENT'));
  return found?.size === program.length && (found.mode & 0o555) === 0o555 && (await readFile(file)).equals(program);
}

async function inspect(cri: CriClient, dataDir: string): Promise<{ isIntact: boolean; file?: string }> {
  if (hasDamagedManifest(dataDir)) return { isIntact: false };
  const snapshotter = await configuredSnapshotter(dataDir);
  try {
    // The view of a single layer is a directory, except with a snapshotter that a drop-in has chosen.
    const [mount] = await cri.viewSnapshot(snapshotter, VIEW, await cri.imageChain(pauseImage));
    if (mount?.type !== 'bind') return { isIntact: true };
    const file = join(mount.source, 'pause');
    return (await isPauseProgram(file)) ? { isIntact: true, file } : { isIntact: false };
  } catch (error) {
    if (error instanceof RpcError && !isUnanswered(error)) return { isIntact: false };
    throw error;
  } finally {
    await cri.removeSnapshot(snapshotter, VIEW);
  }
}

// CRI cannot start an exited container again. So its successor gets its writable layer and its log before it starts.
import { link, mkdir, readdir, rename, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreErrno, isErrno } from '../../../lib/errors/errno.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { outputOf, systemEnv } from '../../../lib/process/run.ts';
import type { RootMount } from '../../container-runtime/containerd/tasks.ts';
import type { RuntimeContainer } from '../container/state.ts';

/** Logs are rotated only while their container runs, so a crash loop could otherwise grow one without limit. */
const MAX_CARRIED_LOG_BYTES = 32 << 20;

/** The overlayfs snapshotter's upper directory, or the native snapshotter's copy of the image. */
export function writableDirectory(mount: RootMount | undefined): string | undefined {
  if (mount?.type === 'bind') return mount.source;
  const option = mount?.type === 'overlay' ? mount.options.find((one) => one.startsWith('upperdir=')) : undefined;
  return option?.slice('upperdir='.length);
}

export async function layerOf(socket: string, id: string): Promise<string | undefined> {
  const { Task } = await import('../../container-runtime/containerd/tasks.ts');
  return writableDirectory(await Task.use(socket, id, (task) => task.rootMount()));
}

export type LayerOf = (id: string) => Promise<string | undefined>;
type Instance = Pick<RuntimeContainer, 'id' | 'state'>;

/**
 * The writable layer of the newest of `instances` that has it: the agent may have been killed between creating an
 * instance and moving the layer there.
 */
export async function findLayer(instances: readonly Instance[], directoryOf: LayerOf): Promise<string | undefined> {
  for (const { id } of instances.toSorted((a, b) => Number(a.state === 'created') - Number(b.state === 'created'))) {
    const directory = await directoryOf(id);
    if (directory && (await readdir(directory).catch(ignoreErrno('ENOENT')))?.length) return directory;
  }
  return undefined;
}

/** `target` must not exist, and appears only with the whole layer. */
export async function moveLayer(source: string, target: string): Promise<void> {
  try {
    await rename(source, target);
  } catch (error) {
    if (!isErrno(error, 'EXDEV')) throw error;
    const [copy, old] = [join(dirname(target), 'incomplete'), join(dirname(source), 'copied')];
    await removeTree(copy);
    // overlayfs keeps deletions in device files and extended attributes.
    await outputOf('cp', ['--archive', '--preserve=xattr', '--', source, copy], { env: systemEnv() });
    await outputOf('sync', ['--file-system', '--', copy], { env: systemEnv() });
    await rename(copy, target);
    await rename(source, old);
    await removeTree(old);
  }
}

/**
 * Gives the instance `id` the layer in `kept`, or else that of an earlier instance. False if the snapshotter's layers
 * are not directories.
 */
export async function carryLayer(
  earlier: readonly Instance[],
  id: string,
  directoryOf: LayerOf,
  kept?: string,
): Promise<boolean> {
  const target = await directoryOf(id);
  if (!target) return false;
  const source = kept ?? (await findLayer(earlier, directoryOf));
  if (!source) return true;
  await removeTree(target);
  await moveLayer(source, target);
  // containerd measures the directory until the instance is removed.
  if (!kept) await mkdir(source);
  return true;
}

/** The runtime appends to a log file that exists. */
export async function carryLog(directory: string, restartCount: number): Promise<void> {
  const previous = join(directory, `${restartCount - 1}.log`);
  const stats = await stat(previous).catch(ignoreErrno('ENOENT'));
  if (stats && stats.size <= MAX_CARRIED_LOG_BYTES)
    await link(previous, join(directory, `${restartCount}.log`)).catch(ignoreErrno('EEXIST'));
}

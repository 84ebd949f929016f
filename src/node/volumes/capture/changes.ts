// The changes of a directory since a backup began to read it. They are a tar archive with all its directories and the
// changed files under NAME/, and a file "unchanged" with the other paths, each ended by a NUL.

import { createReadStream } from 'node:fs';
import { lstat, mkdir, realpath, rename, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCapability } from '../../../lib/process/capabilities.ts';
import { outputOf, systemEnv } from '../../../lib/process/run.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { SLOW_TOOL } from '../images/image.ts';
import type { VolumeDirectory } from '../images/volume-directory.ts';
import { confinedTo } from '../transfer/confine.ts';
import { MAX_PATH_BYTES } from '../transfer/long-paths.ts';
import { packEntries, unpackTree } from '../transfer/tree-stream.ts';
import { LIST_CHANGES } from './shell-scripts.ts';

const UNCHANGED = 'unchanged';

export interface TrackedTree {
  readonly volumes: VolumeDirectory;
  readonly name: string;
  /** A private directory for the lists. */
  readonly state: string;
  readonly signal?: AbortSignal;
}

function list(action: 'begin' | 'compare' | 'confirm', { volumes, name, state, signal }: TrackedTree): Promise<string> {
  const script = ['/bin/sh', '-c', LIST_CHANGES, 'sh', action, volumes.path, name, state];
  // find follows no link by itself, so this only hides mounts. Root in a plain container can make none.
  const confinement = hasCapability('SYS_ADMIN') ? confinedTo(volumes.pathOf(name)) : [];
  const [program = '', ...args] = [...confinement, ...script];
  return outputOf(program, args, { ...SLOW_TOOL, env: systemEnv(), signal });
}

export async function trackChanges(tree: TrackedTree): Promise<void> {
  await list('begin', tree);
}

/** Since `trackChanges` or `packChanges`, whichever was last. */
export const hasChanged = async (tree: TrackedTree): Promise<boolean> =>
  (await list('confirm', tree)).trim() !== 'same';

/** The result is of one instant only if `hasChanged` is false afterwards. */
export async function* packChanges(tree: TrackedTree): AsyncIterable<Buffer> {
  const { volumes, state } = tree;
  await list('compare', tree);
  const changed = ['-C', volumes.path, '--no-recursion', '--null', `--files-from=${join(state, 'changed')}`];
  yield* packEntries(['-C', state, UNCHANGED, ...changed], () => {});
}

/** Brings `dir`, a copy of the volume `source`, to the instant of the capture, and syncs it. */
export function addChanges(
  volumes: VolumeDirectory,
  dir: string,
  source: string,
  changes: AsyncIterable<Buffer>,
): Promise<void> {
  return volumes.withScratch(async (scratch) => {
    const [base, target] = [join(scratch, 'a'), join(scratch, 'b')];
    for (const one of [base, target]) await mkdir(one, 0o700);
    await rename(dir, join(base, source));
    await applyChanges(
      base,
      volumes.whileThereIsRoom(changes, ({ length }) => length),
      target,
    );
    await takeDirectory(join(target, source), dir);
  });
}

export async function takeDirectory(from: string, to: string): Promise<void> {
  // The node that wrote the backup could have put a link there.
  if (!(await lstat(from)).isDirectory()) throw new Error('the backup has no directory for the volume');
  await rename(from, to);
  await runStorageTool('sync', ['--file-system', to], SLOW_TOOL);
}

/**
 * Makes `target`/NAME from the changes and from the unchanged files of `base`/NAME, which it takes away. `target` is
 * empty. Another node wrote both inputs, so no path may lead through a link.
 */
export async function applyChanges(base: string, changes: AsyncIterable<Buffer>, target: string): Promise<void> {
  await unpackTree(target, changes);
  if (!(await lstat(join(target, UNCHANGED))).isFile()) throw new Error('the backup has no list of unchanged files');
  const [from, to] = [await realpath(base, 'latin1'), await realpath(target, 'latin1')];
  const pathIn = (root: string, path: string) => Buffer.from(`${root}/${path}`, 'latin1');
  const enter = async (dir: string) => {
    for (const path of [pathIn(from, dir), pathIn(to, dir)])
      if (!path.equals(await realpath(path, 'buffer'))) throw new Error('a path in the backup leaves its volume');
    const { atimeMs, mtimeMs } = await lstat(pathIn(to, dir));
    return { dir, restoreTimes: () => utimes(pathIn(to, dir), atimeMs / 1000, mtimeMs / 1000) };
  };
  let parent: Awaited<ReturnType<typeof enter>> | undefined;
  for await (const path of pathsIn(join(target, UNCHANGED))) {
    if (dirname(path) !== parent?.dir) {
      await parent?.restoreTimes();
      parent = await enter(dirname(path));
    }
    await rename(pathIn(from, path), pathIn(to, path));
  }
  await parent?.restoreTimes();
}

async function* pathsIn(file: string): AsyncIterable<string> {
  let rest = '';
  for await (const text of createReadStream(file, 'latin1')) {
    const paths = `${rest}${text}`.split('\0');
    rest = paths.pop() ?? '';
    if (rest.length > MAX_PATH_BYTES) throw new Error(`a path in the backup is longer than ${MAX_PATH_BYTES} bytes`);
    yield* paths;
  }
}

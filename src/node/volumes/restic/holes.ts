// restic counts the holes of sparse files as data, and before 0.15 it restores them as zeros.
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { SLOW_TOOL } from '../images/image.ts';
import { DIG_HOLES } from './shell-scripts.ts';

/** Less than a block is data that the file system keeps in the inode. */
const MEASURE = `find "$1" -xdev -ignore_readdir_race -type f -printf '%s %b\\n' |
  awk '$1 - $2 * 512 >= 4096 { sum += $1 - $2 * 512 } END { printf "%.0f", sum }'`;

/** In bytes. */
export const holesIn = async (dir: string, signal?: AbortSignal): Promise<number> =>
  Number(await runStorageTool('sh', ['-c', MEASURE, 'sh', dir], { ...SLOW_TOOL, signal }));

/** Turns the zeros of files into holes. Nothing else may use `dir`. */
export async function digHoles(dir: string, signal?: AbortSignal): Promise<void> {
  const dig = ['-exec', 'sh', '-c', DIG_HOLES, 'sh', `${dir}.time`, '{}', '+'];
  await runStorageTool('find', [dir, '-type', 'f', '-size', '+64k', ...dig], { ...SLOW_TOOL, signal });
}

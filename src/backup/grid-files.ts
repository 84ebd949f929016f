// The files of the grid add-on. Each is replaced atomically or only appended to, so a running server need not pause.
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { GRID_FILE } from '../addons/grid/api/names.ts';
import { ignoreErrno, isErrno } from '../utils/errors/errno.ts';
import { type AddEntry, type Entry, exactChunks, fileEntry } from './archive.ts';
import { writeSparse } from './unpack-volumes.ts';

export const GRID_ENTRY = new RegExp(`^grid/(${GRID_FILE.source})$`);

/** A journal comes before its data file, so the copy of the data holds all that the copy of the journal refers to. */
export async function listGridFiles(dir: string): Promise<string[]> {
  const names = (await readdir(dir).catch(ignoreErrno('ENOENT', 'ENOTDIR'))) ?? [];
  return names
    .filter((name) => GRID_ENTRY.test(`grid/${name}`))
    .sort()
    .reverse();
}

export async function packGridFiles(dir: string, names: readonly string[], add: AddEntry, now: number): Promise<void> {
  for (const name of names) {
    // Its batch may have been deleted meanwhile.
    await using file = await open(join(dir, name)).catch(ignoreErrno('ENOENT'));
    if (!file) continue;
    const { size } = await file.stat();
    await add({ ...fileEntry(`grid/${name}`, Buffer.alloc(0), now), size, body: exactChunks(file, size) });
  }
}

/** `entries` have names that match GRID_ENTRY. */
export async function unpackGridFiles(entries: AsyncIterable<Entry>, dir: string): Promise<void> {
  try {
    for await (const entry of entries) {
      await using file = await open(join(dir, entry.name.slice('grid/'.length)), 'wx', 0o600);
      await writeSparse(file, entry);
      await file.sync();
    }
  } catch (error) {
    if (!isErrno(error, 'ENOSPC', 'EDQUOT')) throw error;
    throw new Error(`no space left in ${dir}: a restore needs room for the grid's files beside the current ones`);
  }
}

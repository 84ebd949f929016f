// restic must write a lock and an index in order to delete, so a repository on a disk keeps some room for that.
import { randomBytes } from 'node:crypto';
import { mkdir, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';

/** In pieces, so that a nearly full disk takes as many as it can. */
const [PIECES, PIECE_BYTES] = [64, 64 * 1024];

export const isFull = (error: unknown): boolean =>
  /no space left|quota|insufficient storage|storage ?full|minimum free (disk|drive)/i.test(messageOf(error));

const piecesOf = (target: string) =>
  target.startsWith('/') ? Array.from({ length: PIECES }, (_, i) => join(target, '.skiff-reserve', String(i))) : [];

export async function fillReserve(target: string): Promise<void> {
  for (const piece of piecesOf(target)) {
    if ((await stat(piece).catch(ignoreErrno('ENOENT')))?.size === PIECE_BYTES) continue;
    await mkdir(join(piece, '..'), 0o700).catch(ignoreErrno('EEXIST', 'ENOSPC', 'EDQUOT'));
    // Random, because the file system may compress.
    await writeFile(piece, randomBytes(PIECE_BYTES)).catch(ignoreErrno('ENOENT', 'ENOSPC', 'EDQUOT'));
  }
}

/** Runs `work`, in the reserve's room if the disk has less than that. */
export async function withReserve(target: string, work: () => Promise<void>): Promise<void> {
  const disk = target.startsWith('/') ? await statfs(target) : undefined;
  if (disk && disk.bavail * disk.bsize < PIECES * PIECE_BYTES)
    for (const piece of piecesOf(target)) await rm(piece, { force: true });
  await work();
  await fillReserve(target);
}

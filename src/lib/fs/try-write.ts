import { constants, existsSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';

const { O_CREAT, O_NOFOLLOW, O_WRONLY } = constants;

/** Writes a block to the disk of `dir`, and keeps nothing. A directory that is yet to be created is tried in its parent. */
export async function tryWrite(dir: string): Promise<void> {
  if (!existsSync(dir)) return tryWrite(dirname(dir));
  const path = join(dir, '.skiff-check');
  const file = await open(path, O_CREAT | O_NOFOLLOW | O_WRONLY, 0o600);
  try {
    await rm(path, { force: true });
    await file.writeFile(Buffer.alloc(4096, 1));
    await file.datasync();
  } finally {
    await file.close();
  }
}

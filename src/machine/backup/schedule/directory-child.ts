// Does one job in the directory of scheduled backups: see directory.ts. Each line of its output is a sign of progress.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir, rename, rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { makeDirectory } from '../../../lib/fs/make-directory.ts';
import { withPartialFile } from '../archive/partial-file.ts';

/** Keeps each sync short, so that a slow disk is not taken for a hung one. */
const SYNC_BYTES = 4 * 2 ** 20;
const DIGEST_BYTES = 32;

const [job, dir = '', ...names] = process.argv.slice(2);
const say = (line = '') => process.stdout.write(`${line}\n`);

async function list(prefix: string): Promise<void> {
  if ((await makeDirectory(dir, 0o700)).length > 0) say('created');
  for (const name of await readdir(dir)) if (name.startsWith(prefix) && !name.includes('\n')) say(`file ${name}`);
}

async function probe(): Promise<void> {
  const created = await makeDirectory(dir, 0o700);
  await readdir(dir);
  await withPartialFile(join(dir, 'probe'), async () => {});
  for (const path of created.reverse()) await rmdir(path);
}

/** The input ends with its own SHA-256, so the backup of a killed server never gets its name. */
function write(path: string): Promise<void> {
  return withPartialFile(path, async (file, partial) => {
    let tail = Buffer.alloc(0);
    let unsynced = 0;
    for await (const chunk of process.stdin) {
      const bytes = Buffer.concat([tail, chunk]);
      tail = bytes.subarray(-DIGEST_BYTES);
      await file.writeFile(bytes.subarray(0, -DIGEST_BYTES));
      unsynced += chunk.length;
      if (unsynced >= SYNC_BYTES) await file.datasync();
      unsynced %= SYNC_BYTES;
      say();
    }
    await file.sync();
    const hash = createHash('sha256');
    for await (const chunk of createReadStream(partial)) {
      hash.update(chunk);
      say();
    }
    if (!hash.digest().equals(tail)) throw new Error('the file is incomplete, or differs from what was written');
    await rename(partial, path);
  });
}

async function remove(): Promise<void> {
  for (const name of names) {
    await rm(join(dir, name), { force: true });
    say();
  }
}

// Without its server, it still removes its unfinished file.
process.stdout.on('error', () => {});
try {
  const [name = ''] = names;
  if (job === 'list') await list(name);
  else if (job === 'probe') await probe();
  else if (job === 'write') await write(join(dir, name));
  else if (job === 'remove') await remove();
  else throw new Error(`unknown job ${job}`);
} catch (error) {
  say(`error ${messageOf(error)}`);
  process.exitCode = 1;
  process.stdin.destroy();
}

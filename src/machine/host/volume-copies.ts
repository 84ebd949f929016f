// Replaces the files of a local volume with those of an archive. The volume's directory stays, since pods have it mounted.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, chown, mkdir, readdir, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { removeTree } from '../../lib/fs/remove-tree.ts';
import { outputOf, systemEnv } from '../../lib/process/run.ts';

/** For GNU tar, on both ends. The labels of SELinux belong to the place, not to the files. */
export const TAR_FLAGS = [
  '--numeric-owner',
  '--acls',
  '--xattrs',
  '--xattrs-include=*',
  '--xattrs-exclude=security.selinux',
];

const SYNC_TIMEOUT_MS = 3_600_000;

/** On the volume's file system, and out of the containers' reach. */
const copyOf = (directory: string) => `${directory}.import`;

async function moveContent(from: string, to: string): Promise<void> {
  const { uid, gid, mode } = await stat(from);
  await chown(to, uid, gid);
  await chmod(to, mode);
  for (const entry of await readdir(from)) await rename(join(from, entry), join(to, entry));
}

export const volumeCopies = {
  /** Unpacks beside the volume, which stays as it is. */
  async unpack(directory: string, archive: Readable): Promise<void> {
    if (!existsSync(directory)) throw new Error(`${directory} is not on this machine: run this on the volume's node`);
    const copy = copyOf(directory);
    await removeTree(copy);
    await mkdir(copy, 0o700);
    const args = ['--extract', '--file=-', `--directory=${copy}`, '--same-permissions', ...TAR_FLAGS];
    const tar = spawn('tar', args, { stdio: ['pipe', 'ignore', 'inherit'], env: systemEnv() });
    // tar reports why it has stopped reading.
    const [[code]] = await Promise.all([once(tar, 'close'), pipeline(archive, tar.stdin).catch(() => {})]);
    if (code !== 0) throw new Error(`cannot unpack into ${copy}: see the message of tar above`);
    await outputOf('sync', ['-f', copy], { env: systemEnv(), timeoutMs: SYNC_TIMEOUT_MS });
  },
  hasFiles: async (directory: string): Promise<boolean> => (await readdir(directory)).length > 0,
  /** Deletes nothing: the files that the volume has go to `aside`, an empty directory. */
  async install(directory: string, aside: string | null): Promise<void> {
    if (aside) await moveContent(directory, aside);
    if (await volumeCopies.hasFiles(directory))
      throw new Error(`${directory} has got new files: stop the pods that use it, and try again`);
    await moveContent(copyOf(directory), directory);
  },
  discard: (directory: string): Promise<void> => removeTree(copyOf(directory)),
};

export type VolumeCopies = typeof volumeCopies;

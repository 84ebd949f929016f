// libcni and host-local do not fsync their files, so a power cut can leave them empty.

import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { unlessErrno } from '../../lib/errors/errno.ts';

const filesIn = (dir: string) => unlessErrno(['ENOENT'], () => readdirSync(dir)) ?? [];

/** Some file systems keep the size of a lost write, and return zeros. */
function removeIfBlank(file: string): void {
  if (unlessErrno(['ENOENT'], () => readFileSync(file))?.every((byte) => byte === 0)) rmSync(file, { force: true });
}

/**
 * With a blank cache entry CNI DEL fails for ever, so the sandbox is never replaced. A missing entry is accepted.
 * Other runtimes share the cache: only the sandboxes of the containerd in `containerdDir` count, on any network.
 */
export function removeBlankCacheEntries(containerdDir: string, cacheDir: string): void {
  for (const file of filesIn(cacheDir)) {
    const sandbox = /-([0-9a-f]{64})-[^-]+$/.exec(file)?.[1];
    if (sandbox && existsSync(join(containerdDir, 'root/io.containerd.grpc.v1.cri/sandboxes', sandbox)))
      removeIfBlank(join(cacheDir, file));
  }
}

/** A blank lease names no sandbox, so nothing would release its address. Call it only while no CNI ADD can run. */
export function removeBlankLeases(networkDir: string): void {
  for (const file of filesIn(networkDir)) if (isIP(file)) removeIfBlank(join(networkDir, file));
}

// Of the nodes that need an image at the same time, one downloads it.
import { createHash } from 'node:crypto';
import { mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../lib/async/clock.ts';
import { flock } from '../../../lib/fs/flock.ts';

/** For a node that is frozen. One whose pull stalls ends its turn by itself. */
const MAX_WAIT_MS = 600_000;
/** Short, so that no flock outlives its agent for long. */
const ATTEMPT_SECONDS = '1';

/**
 * Returns the function that ends the turn. If another process has the turn, this waits for its end and takes none, so
 * that pulls which fail do not queue up.
 */
export async function takeTurn(cacheDir: string, image: string, clock: Clock, onWait: () => void): Promise<() => void> {
  const dir = join(cacheDir, 'locks');
  await mkdir(dir, { recursive: true, mode: 0o700 });
  // A lock file cannot be deleted safely, so their number is bounded instead.
  const file = await open(join(dir, createHash('sha256').update(image).digest('hex').slice(0, 3)), 'a+', 0o600);
  const close = () => void file.close().catch(() => {});
  try {
    if (await flock(file.fd, ['--exclusive', '--nonblock'])) return close;
    onWait();
    const deadline = clock.now() + MAX_WAIT_MS;
    while (clock.now() < deadline) {
      const started = performance.now();
      if (await flock(file.fd, ['--shared', '--timeout', ATTEMPT_SECONDS])) break;
      if (performance.now() - started < 500) throw new Error(`cannot lock a file in ${dir}`);
    }
  } catch (error) {
    close();
    throw error;
  }
  close();
  return () => {};
}

import { messageOf } from '../errors/message-of.ts';
import { asyncLibcFunction } from '../memory/libc.ts';
import { CommandError } from '../process/run.ts';
import { runStorageTool } from '../process/storage-tool.ts';
import { canonicalPath, isWithin, mountsBelow } from './mount-table.ts';

const UNMOUNT_TIMEOUT_MS = 30_000;

/** mount(8). Paths go to the kernel as they are, so that /proc/PID/fd/N is not resolved twice. */
export const mount = (...args: readonly string[]): Promise<void> => run('mount', args);

let mountCall: ReturnType<typeof asyncLibcFunction> | undefined;

/**
 * Nearly every pod has a tmpfs, and a fork of the agent costs far more than the system call. mount(8) takes over if
 * that fails, because it names the cause, and also runs without glibc. The first of `alternatives` that the kernel
 * accepts applies. They may have only the options of tmpfs(5).
 */
export async function mountTmpfs(target: string, alternatives: readonly string[]): Promise<void> {
  const call = async (options: string) => {
    mountCall ??= asyncLibcFunction('int mount(const char *, const char *, const char *, unsigned long, const char *)');
    return mountCall('tmpfs', target, 'tmpfs', 0, options);
  };
  for (const options of alternatives) if ((await call(options).catch(() => -1)) === 0) return;
  let failure: unknown;
  for (const options of alternatives) {
    try {
      return await mount('-t', 'tmpfs', '-o', options, 'tmpfs', target);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/**
 * Unmounts everything below `dir`, and `dir` itself unless `keepSelf`. Symlinks in `dir` are resolved. Busy mounts, and
 * those of a file server that does not respond, are detached lazily. Rejects if a mount stays.
 */
export async function unmountBelow(dir: string, { keepSelf = false } = {}): Promise<void> {
  const base = await canonicalPath(dir);
  let failure: unknown;
  // A round takes one layer: mounts may be stacked, or cover others.
  for (let before = Number.POSITIVE_INFINITY; ; ) {
    const points = (await mountsBelow(base)).map((m) => m.point).filter((point) => !keepSelf || point !== base);
    if (points.length === 0) return;
    if (points.length >= before) throw failure ?? new Error(`cannot unmount ${points.join(', ')}`);
    before = points.length;
    for (const point of new Set(points)) {
      const others = points.filter((other) => other !== point);
      if (others.some((other) => isWithin(other, point))) continue;
      try {
        await (others.some((other) => isWithin(point, other)) ? detachTree(point) : unmount(point));
      } catch (error) {
        failure = error;
      }
    }
  }
}

const [MNT_DETACH, UMOUNT_NOFOLLOW] = [2, 8];

/** For a path that a pod can replace with a link, which is not followed. Resolves with whether it was unmounted. */
export const detachWithoutFollowing = async (point: string): Promise<boolean> =>
  (await asyncLibcFunction('int umount2(const char *, int)')(point, MNT_DETACH | UMOUNT_NOFOLLOW)) === 0;

/** Mounts inside a bind mount may be propagated copies of the host's: unmounting a shared copy unmounts the original. */
async function detachTree(point: string): Promise<void> {
  await mount('--make-rprivate', point);
  await run('umount', ['--lazy', point]);
}

async function unmount(point: string): Promise<void> {
  try {
    // umount.nfs contacts the server, and would outlive the timeout.
    await run('umount', ['--internal-only', point], UNMOUNT_TIMEOUT_MS);
  } catch (error) {
    if (error instanceof CommandError && error.reason === 'timeout')
      return run('umount', ['--internal-only', '--lazy', point]);
    if (!messageOf(error).includes('is busy')) throw error;
    await detachTree(point);
  }
}

async function run(program: string, args: readonly string[], timeoutMs?: number): Promise<void> {
  await runStorageTool(program, ['--no-canonicalize', ...args], { timeoutMs });
}

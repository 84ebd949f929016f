// A container's file system, with its volumes, as the kubelet can open it.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, statfs } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { resolveInRoot } from '../../../utils/fs/in-root.ts';
import { type PinnedFile, withPinned } from '../../../utils/fs/pinned-file.ts';
import { run, systemEnv } from '../../../utils/process/run.ts';
import { spawnProgram } from '../../../utils/process/spawn-piped.ts';
import type { Task } from '../../containerd/tasks.ts';

type UseRoot<T> = (root: PinnedFile) => Promise<T>;

/** Magic numbers of proc, sysfs, cgroup, cgroup2, debugfs, tracefs, securityfs and bpf. */
const KERNEL_FILE_SYSTEMS = [0x9fa0, 0x62656572, 0x27e0eb, 0x63677270, 0x64626720, 0x74726163, 0x73636673, 0xcafe4a11];

/** The kubelet has capabilities that the container lacks, and on these file systems they matter. */
export async function refuseKernelFiles({ path }: PinnedFile): Promise<void> {
  if (KERNEL_FILE_SYSTEMS.includes((await statfs(path)).type))
    throw new Error('files of /proc and /sys cannot be copied');
}

export async function withRunningRoot<T>(task: Task, use: UseRoot<T>): Promise<T> {
  const pid = await task.pid();
  if (pid === undefined) throw new Error('the container is not running');
  return withPinned(`/proc/${pid}/root/.`, async (root) => {
    // The PID could have been reused.
    if ((await task.pid()) !== pid) throw new Error('the container is not running');
    return use(root);
  });
}

const overlaps = (a: string, b: string) =>
  [posix.relative(a, b), posix.relative(b, a)].some((path) => !/^\.\.(\/|$)/.test(path));

/**
 * Mounts a stopped container's layers, and its volumes that overlap `path`. The mounts are in the namespace of a process
 * that ends with its input, so even a killed kubelet leaves none behind.
 */
export async function withStoppedRoot<T>(task: Task, podDirectory: string, path: string, use: UseRoot<T>): Promise<T> {
  const [spec, layers] = await Promise.all([task.spec(), task.rootMount()]);
  if (!layers) throw new Error('the snapshotter does not allow access to a stopped container: start it');
  const target = join(podDirectory, 'rootfs');
  await mkdir(target, { recursive: true, mode: 0o700 });
  const { child } = spawnProgram('unshare', ['--mount', 'sh', '-c', 'echo; read _'], { env: systemEnv() });
  const exited = once(child, 'close');
  const mount = (...args: string[]) => run('nsenter', [`--mount=/proc/${child.pid}/ns/mnt`, 'mount', ...args]);
  try {
    const isReady = await Promise.race([once(child.stdout, 'data').then(() => true), exited.then(() => false)]);
    if (!isReady) throw new Error('cannot create a mount namespace');
    const options = [...layers.options, ...(spec.root.readonly ? ['ro'] : [])].join();
    await mount('-t', layers.type === 'bind' ? 'none' : layers.type, '-o', options, '--', layers.source, target);
    return await withPinned(`/proc/${child.pid}/root${target}`, async (root) => {
      const resolved = async (inside: string) => `/${(await resolveInRoot(root, inside)).join('/')}`;
      for (const { type, source, destination, options = [] } of spec.mounts) {
        if (type !== 'bind' || /^\/(dev|proc|sys)\//.test(`${destination}/`)) continue;
        const point = await resolved(destination).catch(() => destination);
        if (!existsSync(source)) {
          const wanted = await resolved(path).catch(() => posix.resolve('/', path));
          if (overlaps(point, wanted)) throw new Error(`${destination} is not mounted now: start the container`);
        } else if (existsSync(`${root.path}${point}`)) {
          await mount('--rbind', '-o', options.includes('ro') ? 'ro' : 'rw', '--', source, join(target, point));
        }
      }
      return use(root);
    });
  } finally {
    child.stdin.on('error', () => {}).end();
    await exited.catch(() => {});
  }
}

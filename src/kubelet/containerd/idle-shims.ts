import { createHash } from 'node:crypto';
import { readdir, readFile, readlink, rm } from 'node:fs/promises';
import type { Leak } from './leak-collector.ts';
import { killAll, runtimeProcesses } from './processes.ts';

/**
 * Shims without a bundle and without a child. containerd starts a shim before it records it, so one that is killed in
 * between never shuts it down. A shim whose sandbox has died has no bundle either, but is the parent of its containers.
 */
export async function idleShims(socket: string): Promise<Leak[]> {
  const leaks: Leak[] = [];
  for (const pid of runtimeProcesses(socket)) {
    const bundle = await readlink(`/proc/${pid}/cwd`).catch(() => '');
    const id = /\/\.?([0-9a-f]{64}) \(deleted\)$/.exec(bundle)?.[1];
    if (!id || (await hasChildren(pid))) continue;
    const remove = async () => {
      killAll([pid]);
      // containerd's fixed place for shim sockets, and its way of naming them.
      const name = createHash('sha256').update(`${socket}/k8s.io/${id}`).digest('hex');
      await rm(`/run/containerd/s/${name}`, { force: true });
    };
    leaks.push({ name: `shim ${pid} of sandbox ${id}`, remove });
  }
  return leaks;
}

/** /proc/PID/task/TID/children is an optional feature of the kernel. */
async function hasChildren(parent: number): Promise<boolean> {
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '');
    if (Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]) === parent) return true;
  }
  return false;
}

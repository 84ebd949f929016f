import { lstat, opendir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';
import { labels } from '../../container-runtime/cri/labels.ts';
import { podUid } from '../container/pod.ts';
import { podLogDir } from '../runtime/sandbox-config.ts';
import type { ContainerUsage, PodUsage } from './ranking.ts';

export interface UsageOptions {
  readonly cri: Pick<CriClient, 'listContainerStats'> & {
    listContainers(...filter: Parameters<CriClient['listContainers']>): Promise<readonly { readonly id: string }[]>;
  };
  readonly processes: (pod: Pod) => Promise<number>;
  readonly writableFiles: (pod: Pod) => readonly string[];
  readonly podsDir: string;
  readonly logDir: string;
}

export interface MeasuredPod extends PodUsage {
  /** Bytes on disk of each emptyDir, by name of the volume. */
  readonly emptyDirs: ReadonlyMap<string, number>;
}

/** As in Kubernetes, only running containers count. Directories are walked only if `disk` is set. */
export async function measurePods(
  { cri, processes, writableFiles, podsDir, logDir }: UsageOptions,
  pods: readonly Pod[],
  disk: boolean,
): Promise<Map<string, MeasuredPod>> {
  const stats = await cri.listContainerStats();
  const running = new Set((await cri.listContainers({ state: { state: 'CONTAINER_RUNNING' } })).map(({ id }) => id));
  const found = new Map<string, MeasuredPod>();
  for (const pod of pods) {
    const uid = podUid(pod);
    const containers: ContainerUsage[] = [];
    let inodes = 0;
    const instances = stats.filter(({ attributes }) => attributes.labels[labels.podUid] === uid);
    if (instances.length === 0) continue;
    for (const { attributes, memory, writableLayer } of instances) {
      if (!running.has(attributes.id)) continue;
      const { name } = attributes.metadata;
      const logs = disk ? await diskUsage(join(podLogDir(logDir, pod), name)) : none;
      inodes += Number(writableLayer?.inodesUsed?.value ?? 0) + logs.inodes;
      containers.push({
        name,
        memory: Number(memory?.workingSetBytes?.value ?? 0),
        disk: Number(writableLayer?.usedBytes?.value ?? 0) + logs.bytes,
      });
    }
    const emptyDirs = new Map<string, number>();
    let shared = 0;
    for (const path of disk ? writableFiles(pod) : []) {
      const used = await diskUsage(path);
      shared += used.bytes;
      inodes += used.inodes;
    }
    for (const { name, emptyDir } of disk ? (pod.spec.volumes ?? []) : []) {
      if (!emptyDir || emptyDir.medium) continue;
      const used = await diskUsage(join(podsDir, uid, 'volumes', 'kubernetes.io~empty-dir', name));
      emptyDirs.set(name, used.bytes);
      shared += used.bytes;
      inodes += used.inodes;
    }
    const total = (of: (c: ContainerUsage) => number) => containers.reduce((sum, c) => sum + of(c), 0);
    found.set(uid, {
      containers,
      memory: total((c) => c.memory),
      disk: total((c) => c.disk) + shared,
      inodes,
      processes: await processes(pod),
      emptyDirs,
    });
  }
  return found;
}

const none = { bytes: 0, inodes: 0 };
/** Further hard-linked files count once per name. */
const MAX_HARD_LINKS = 1_000_000;

/** Like `du -x`: no symlinks, no other file systems, hard links once. What vanishes meanwhile does not count. */
export async function diskUsage(path: string): Promise<{ readonly bytes: number; readonly inodes: number }> {
  const usage = { ...none };
  const hardLinks = new Set<number>();
  async function add(file: string, device?: number): Promise<void> {
    const stat = await lstat(file).catch(() => undefined);
    // On overlayfs, files may have another device number than their directory.
    if (!stat || (stat.isDirectory() ? stat.dev !== (device ?? stat.dev) : hardLinks.has(stat.ino))) return;
    usage.bytes += stat.blocks * 512;
    usage.inodes++;
    if (stat.isDirectory()) {
      for await (const { name } of (await opendir(file).catch(() => undefined)) ?? [])
        await add(join(file, name), stat.dev);
    } else if (stat.nlink > 1 && hardLinks.size < MAX_HARD_LINKS) hardLinks.add(stat.ino);
  }
  await add(path);
  return usage;
}

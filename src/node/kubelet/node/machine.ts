import { readFileSync, type StatsFs, statfsSync } from 'node:fs';
import { availableParallelism, release, totalmem } from 'node:os';
import type { NodeSystemInfo } from '../../../kube/api/core/v1.gen.ts';
import { quantityNumber } from '../../../kube/schema/scalars/quantity.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { gitVersion, type Minor } from '../../../lib/kubernetes-version.ts';
import { type HugePagePool, hugePagePools } from '../cgroups/huge-pages.ts';
import type { Observation, Observations } from '../eviction/thresholds.ts';

/** The node's capacity. */
export interface MachineResources {
  readonly cpu: string;
  readonly memory: string;
  readonly ephemeralStorage: string;
  readonly memoryBytes: number;
  readonly milliCpu: number;
  /** Part of `memory`. */
  readonly hugePages: readonly HugePagePool[];
  readonly swapBytes: number;
}

/** Trimmed; empty if the file cannot be read. */
export const readHostFile = (file: string): string => {
  try {
    return readFileSync(file, 'utf8').trim();
  } catch {
    return '';
  }
};

/** `dataDir` is on the file system that pods' data is on. */
export function machineResources(dataDir: string): MachineResources {
  const cpus = availableParallelism();
  const kibibytes = Math.floor((nodeMemory()?.capacity ?? totalmem()) / 1024);
  const disk = statfsSync(dataDir);
  return {
    cpu: String(cpus),
    memory: `${kibibytes}Ki`,
    ephemeralStorage: `${Math.floor((disk.blocks * disk.bsize) / 1024)}Ki`,
    memoryBytes: kibibytes * 1024,
    milliCpu: cpus * 1000,
    hugePages: hugePagePools(),
    swapBytes: Number(/^SwapTotal:\s+(\d+)/m.exec(readHostFile('/proc/meminfo'))?.[1] ?? 0) * 1024,
  };
}

/** Each pod's start asks for the resources, and a reading opens about ten files. */
const MAX_READING_AGE_MS = 1000;

/** Follows CPU, memory and disk resizes. Disk changes under 1 % are ignored, because ZFS changes its size all the time. */
export function followMachineResources(dataDir: string, clock: Clock): () => MachineResources {
  let last = machineResources(dataDir);
  let readAt = clock.now();
  return () => {
    if (Math.abs(clock.now() - readAt) < MAX_READING_AGE_MS) return last;
    const now = machineResources(dataDir);
    readAt = clock.now();
    const growth = quantityNumber(now.ephemeralStorage) / quantityNumber(last.ephemeralStorage);
    last = Math.abs(growth - 1) < 0.01 ? { ...now, ephemeralStorage: last.ephemeralStorage } : now;
    return last;
  };
}

/** The host's memory in bytes or, in a container with a lower limit, that of the root cgroup, which holds the pods. */
export function nodeMemory(readFile = readHostFile): Observation | undefined {
  const field = (text: string, name: string) => Number(new RegExp(`^${name}:?\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
  const cgroup = (file: string) => readFile(`/sys/fs/cgroup/${file}`);
  const info = readFile('/proc/meminfo');
  if (!info) return undefined;
  const host = { capacity: field(info, 'MemTotal') * 1024, available: field(info, 'MemAvailable') * 1024 };
  const v1 = cgroup('memory/memory.stat');
  const limit = v1 ? field(v1, 'hierarchical_memory_limit') : Number(cgroup('memory.max'));
  if (!limit || limit >= host.capacity) return host;
  const workingSet = v1
    ? Number(cgroup('memory/memory.usage_in_bytes')) - field(v1, 'total_inactive_file')
    : Number(cgroup('memory.current')) - field(cgroup('memory.stat'), 'inactive_file');
  return { capacity: limit, available: Math.max(0, Math.min(host.available, limit - workingSet)) };
}

const architectures: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386' };

/** Go's name of this machine's architecture. */
export const architecture = (): string => architectures[process.arch] ?? process.arch;

/** `runtime` is as in "containerd://1.6.20". */
export function nodeInfo(runtime: string, minor: Minor): NodeSystemInfo {
  const machineId = readHostFile('/etc/machine-id') || readHostFile('/var/lib/dbus/machine-id');
  const pretty = /^PRETTY_NAME="?([^"\n]*)"?/m.exec(
    readHostFile('/etc/os-release') || readHostFile('/usr/lib/os-release'),
  )?.[1];
  return {
    machineID: machineId,
    systemUUID: readHostFile('/sys/class/dmi/id/product_uuid') || machineId,
    bootID: readHostFile('/proc/sys/kernel/random/boot_id'),
    kernelVersion: release(),
    osImage: pretty ?? 'Unknown',
    // Debian's suffix, as in 1.6.20~ds1, makes it no semantic version.
    containerRuntimeVersion: runtime.replace(/~.*/, ''),
    kubeletVersion: gitVersion(minor),
    kubeProxyVersion: '',
    operatingSystem: 'linux',
    architecture: architecture(),
  };
}

/** How many processes and threads the kernel allows. */
export function pidCapacity(): number {
  const limit = (name: string) => Number(readHostFile(`/proc/sys/kernel/${name}`)) || Number.POSITIVE_INFINITY;
  return Math.min(limit('pid_max'), limit('threads-max'));
}

/** The available memory, disk and PIDs. `dataDir` is on the pods' file system, `imageDir` on the images'. */
export function observations(dataDir: string, imageDir: string): Observations {
  const memory = nodeMemory();
  const [node, images] = [statfsSync(dataDir), statfsSync(imageDir)];
  const space = (disk: StatsFs) => ({ available: disk.bavail * disk.bsize, capacity: disk.blocks * disk.bsize });
  const inodes = (disk: StatsFs) => (disk.files > 0 ? { available: disk.ffree, capacity: disk.files } : undefined);
  const most = pidCapacity();
  const running = Number(/\/(\d+)/.exec(readHostFile('/proc/loadavg'))?.[1] ?? 0);
  const [nodeInodes, imageInodes] = [inodes(node), inodes(images)];
  return {
    ...(memory && { 'memory.available': memory }),
    'nodefs.available': space(node),
    'imagefs.available': space(images),
    'containerfs.available': space(images),
    ...(nodeInodes && { 'nodefs.inodesFree': nodeInodes }),
    ...(imageInodes && { 'imagefs.inodesFree': imageInodes, 'containerfs.inodesFree': imageInodes }),
    ...(Number.isFinite(most) && { 'pid.available': { available: most - running, capacity: most } }),
  };
}

import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { availableParallelism, release, totalmem } from 'node:os';
import { parseMountTable } from '../../src/lib/fs/mount-table.ts';

/** What a container gets from its machine, with either kubelet. */
export interface Machine {
  /** The versions of the kernel, containerd and the OCI runtime. */
  readonly versions: string;
  readonly cpus: number;
  /** In bytes. */
  readonly memory: number;
  /** The file system of the kubelet's directory. */
  readonly disk: { readonly type: string; readonly options: string };
  /** Those of `OPTIONAL_PATHS` that exist. */
  readonly paths: readonly string[];
  /** By name, such as "Max open files". */
  readonly hardLimits: Readonly<Record<string, string>>;
  readonly oomScore: number;
  readonly hasSeccompFilter: boolean;
}

/** The nodes' eviction threshold is 100 MiB. */
export const allocatableMemory = ({ memory }: Machine): number => memory - (100 << 20);

const OPTIONAL_PATHS = [
  '/proc/{acpi,asound,bus,fs,interrupts,irq,kcore,keys,latency_stats,sched_debug,scsi,sysrq-trigger,timer_list,timer_stats}',
  '/sys/{firmware,devices/virtual/powercap,devices/system/cpu/cpu*/thermal_throttle,fs/selinux/enforce}',
  '/sys/fs/cgroup/{cgroup.controllers,*/cgroup.procs,memory/memory.memsw.limit_in_bytes}',
];

/** `pid` is a process of the private host. */
export function readMachine(pid: number | string, ociRuntime: string): Machine {
  const read = (file: string) => readFileSync(`/proc/${pid}/${file}`, 'utf8');
  const versionOf = (program: string) => execFileSync(program, ['--version'], { encoding: 'utf8' }).split('\n')[0];
  const disk = parseMountTable(read('mountinfo')).findLast(({ point }) => point === '/var/lib');
  const limits = read('limits').matchAll(/^(Max (?:open|proc|locked).*?) {2,}\w+ +(\w+)/gm);
  return {
    versions: [release(), versionOf('containerd'), versionOf(ociRuntime)].join(', '),
    cpus: availableParallelism(),
    memory: totalmem(),
    disk: { type: disk?.type ?? '', options: String(disk?.options.filter((one) => !one.includes('='))) },
    paths: globSync(OPTIONAL_PATHS).sort(),
    hardLimits: Object.fromEntries(limits.map(([, name, hard]) => [name, hard])),
    oomScore: Number(read('oom_score_adj')),
    hasSeccompFilter: /^Seccomp:\s*2/m.test(read('status')),
  };
}

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

/** What the kernel has counted of a control group and all below it. */
export interface GroupUsage {
  /** Milliseconds since the epoch. */
  readonly time: number;
  readonly cpuNanoseconds: number;
  readonly memory: {
    readonly usageBytes: number;
    /** Without what could be had again at once. */
    readonly workingSetBytes: number;
    readonly rssBytes: number;
    readonly pageFaults: number;
    readonly majorPageFaults: number;
    /** Undefined: as much as there is. */
    readonly limitBytes: number | undefined;
  };
  /** Undefined where swap is not counted. */
  readonly swap: { readonly usageBytes: number; readonly limitBytes: number | undefined } | undefined;
  readonly processes: number;
  /** Time that was lost waiting; only cgroups v2 know. */
  readonly pressure: Partial<Readonly<Record<'cpu' | 'memory' | 'io', Pressure>>>;
}

export interface Pressure {
  readonly full: PressureShares;
  readonly some: PressureShares;
}

interface PressureShares {
  /** Nanoseconds. */
  readonly total: number;
  /** Percent of the last so many seconds. */
  readonly avg10: number;
  readonly avg60: number;
  readonly avg300: number;
}

/** Limits that are none are about this much in cgroups v1, less a page. */
const UNLIMITED = 2 ** 62;

type Read = (controller: string, file: string) => Promise<string>;

/**
 * Reads a group of cgroups v1 or v2 (`unified`). `path` is below `mount`. Undefined where there is no such group.
 * https://docs.kernel.org/admin-guide/cgroup-v2.html
 */
export async function readGroupUsage(
  mount: string,
  path: string,
  unified: boolean,
  now: () => number,
): Promise<GroupUsage | undefined> {
  const read: Read = async (controller, file) =>
    (await readFile(join(mount, unified ? '' : controller, path, file), 'utf8')).trim();
  try {
    return await (unified ? readUnified(read, now) : readSplit(read, now));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // ENODEV: it went while it was read.
    if (code === 'ENOENT' || code === 'ENODEV') return undefined;
    throw error;
  }
}

async function readUnified(read: Read, now: () => number): Promise<GroupUsage> {
  const [cpu, usage, stat, limit, processes] = await Promise.all([
    read('', 'cpu.stat'),
    read('', 'memory.current'),
    read('', 'memory.stat'),
    read('', 'memory.max'),
    read('', 'pids.current'),
  ]);
  const time = now();
  const maybe = (file: string) => read('', file).catch(() => '');
  const [swap, swapLimit, ...pressure] = await Promise.all([
    maybe('memory.swap.current'),
    maybe('memory.swap.max'),
    maybe('cpu.pressure'),
    maybe('memory.pressure'),
    maybe('io.pressure'),
  ]);
  const [onCpu, onMemory, onIo] = pressure.map(pressureOf);
  const of = fieldsOf(stat);
  return {
    time,
    cpuNanoseconds: fieldsOf(cpu)('usage_usec') * 1000,
    memory: {
      usageBytes: Number(usage),
      workingSetBytes: Math.max(0, Number(usage) - of('inactive_file')),
      rssBytes: of('anon'),
      pageFaults: of('pgfault'),
      majorPageFaults: of('pgmajfault'),
      limitBytes: limitOf(limit),
    },
    swap: swap === '' ? undefined : { usageBytes: Number(swap), limitBytes: limitOf(swapLimit) },
    processes: Number(processes),
    pressure: { ...(onCpu && { cpu: onCpu }), ...(onMemory && { memory: onMemory }), ...(onIo && { io: onIo }) },
  };
}

async function readSplit(read: Read, now: () => number): Promise<GroupUsage> {
  const [cpu, usage, stat, limit, processes] = await Promise.all([
    read('cpuacct', 'cpuacct.usage'),
    read('memory', 'memory.usage_in_bytes'),
    read('memory', 'memory.stat'),
    read('memory', 'memory.limit_in_bytes'),
    read('pids', 'pids.current').catch(() => '0'),
  ]);
  const time = now();
  const both = await read('memory', 'memory.memsw.limit_in_bytes').catch(() => '');
  const of = fieldsOf(stat);
  const limitBytes = limitOf(limit);
  const withSwap = limitOf(both);
  const swapLimit = limitBytes === undefined || withSwap === undefined ? undefined : withSwap - limitBytes;
  return {
    time,
    cpuNanoseconds: Number(cpu),
    memory: {
      usageBytes: Number(usage),
      workingSetBytes: Math.max(0, Number(usage) - of('total_inactive_file')),
      rssBytes: of('total_rss'),
      pageFaults: of('total_pgfault'),
      majorPageFaults: of('total_pgmajfault'),
      limitBytes,
    },
    swap: both === '' ? undefined : { usageBytes: of('total_swap'), limitBytes: swapLimit },
    processes: Number(processes),
    pressure: {},
  };
}

/** Of lines "name number". */
function fieldsOf(text: string): (name: string) => number {
  const fields = new Map(text.split('\n').map((line) => line.split(' ') as [string, string]));
  return (name) => Number(fields.get(name) ?? 0);
}

const limitOf = (text: string): number | undefined => {
  const limit = text === 'max' || text === '' ? Number.POSITIVE_INFINITY : Number(text);
  return limit > UNLIMITED ? undefined : limit;
};

/** Of "some avg10=0.00 avg60=0.00 avg300=0.00 total=0" and the same of "full". */
function pressureOf(text: string): Pressure | undefined {
  const shares = (kind: string): PressureShares => {
    const line = text.split('\n').find((one) => one.startsWith(kind)) ?? '';
    const of = (name: string) => Number(new RegExp(`${name}=([\\d.]+)`).exec(line)?.[1] ?? 0);
    return { total: of('total') * 1000, avg10: of('avg10'), avg60: of('avg60'), avg300: of('avg300') };
  };
  return text === '' ? undefined : { full: shares('full'), some: shares('some') };
}

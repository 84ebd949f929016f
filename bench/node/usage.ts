import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { unlessErrno } from '../../src/lib/errors/errno.ts';
import { childrenOf } from '../server.ts';

/** The processes and their helpers, such as `nft monitor`, but not containerd, which is shared. */
export const withHelpers = (pids: readonly number[], containerd: number): number[] =>
  pids.flatMap((pid) => (pid === containerd ? [] : [pid, ...withHelpers(childrenOf(pid), containerd)]));

/** Of all threads, to the nanosecond, and of children that have exited, in clock ticks. */
export const cpuSecondsOf = (pids: readonly number[]): number =>
  pids.reduce((sum, pid) => sum + whileAlive(() => cpuSecondsOfProcess(pid)), 0);

/** The time of a helper that has exited is in its parent's. */
const whileAlive = (read: () => number): number => unlessErrno(['ENOENT', 'ESRCH'], read) ?? 0;

function cpuSecondsOfProcess(pid: number): number {
  let seconds = 0;
  for (const task of readdirSync(`/proc/${pid}/task`))
    seconds += whileAlive(() => Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), 10) / 1e9);
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return seconds + (Number(fields[13]) + Number(fields[14])) / 100;
}

/** A process's share of physical memory (PSS) in bytes, and the part of it that no file backs. */
export function proportionalBytes(pid: number): { readonly total: number; readonly anonymous: number } {
  const rollup = unlessErrno(['ENOENT', 'ESRCH'], () => readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8')) ?? '';
  const field = (name: string) => Number(new RegExp(`^${name}: +(\\d+) kB`, 'm').exec(rollup)?.[1] ?? 0) * 1024;
  return { total: field('Pss'), anonymous: field('Pss_Anon') };
}

/** The percentage of a core that each group of processes uses during the next `seconds`. */
export async function percentOfCore(groups: readonly (readonly number[])[], seconds: number): Promise<number[]> {
  const before = groups.map(cpuSecondsOf);
  await sleep(seconds * 1000);
  return groups.map((pids, i) => (100 * (cpuSecondsOf(pids) - (before[i] ?? 0))) / seconds);
}

import { readdirSync, readFileSync } from 'node:fs';

export const DAEMONS = ['server', 'agent', 'containerd'] as const;

/** `anonymousMb` leaves out mapped files, such as the store, which the kernel can reclaim. */
export function sampleProcess(pid: number) {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const megabytes = (field: string) => Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024;
  return { rssMb: megabytes('VmRSS'), anonymousMb: megabytes('RssAnon'), fds: readdirSync(`/proc/${pid}/fd`).length };
}

/** Compares the medians of the last two quarters of a run. Memory is level if it grew by at most 3 MB or 5 %. */
export function memoryTrend(samplesMb: readonly number[]): { readonly quarters: number[]; readonly level: boolean } {
  const quarters = [0, 1, 2, 3].map((i) => {
    const part = samplesMb.slice((samplesMb.length * i) / 4, (samplesMb.length * (i + 1)) / 4);
    return part.sort((a, b) => a - b)[part.length >> 1] ?? Number.NaN;
  });
  const [, , third = Number.NaN, fourth = Number.NaN] = quarters;
  return { quarters, level: fourth - third <= Math.max(3, third * 0.05) };
}

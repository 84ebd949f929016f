import { ANY_PLATFORM, hasShell } from '../api/platforms.ts';

/** What a host says about itself. Sizes are bytes. */
export interface Host {
  /** In order of preference. */
  readonly platforms: readonly string[];
  readonly cpus: number;
  readonly memory: number;
  readonly disk: number;
}

export interface Needs extends Host {
  readonly estimatedSeconds: number;
  readonly deadlineSeconds: number;
}

/** `platform` is the host's, and `program` the batch's platform that runs on it. */
export type Match = { readonly platform: string; readonly program: string } | { readonly problem: string };

const MAX_QUEUE_PER_CPU = 8;

const mebibytes = (bytes: number) => `${Math.ceil(bytes / 2 ** 20)}Mi`;

export function matchHost(needs: Needs, host: Host): Match {
  const native = host.platforms.find((platform) => needs.platforms.includes(platform));
  const platform = native ?? (needs.platforms.includes(ANY_PLATFORM) ? host.platforms.find(hasShell) : undefined);
  if (!platform) return { problem: `there is no program for ${host.platforms[0] ?? "the host's platform"}` };
  if (host.cpus < needs.cpus) return { problem: `a task needs ${needs.cpus} CPUs and the host has ${host.cpus}` };
  for (const kind of ['memory', 'disk'] as const) {
    if (host[kind] < needs[kind])
      return { problem: `a task needs ${mebibytes(needs[kind])} of ${kind} and the host has ${mebibytes(host[kind])}` };
  }
  return { platform, program: native ?? ANY_PLATFORM };
}

export const parallelTasks = (needs: Needs, host: Host): number =>
  Math.floor(Math.min(host.cpus / needs.cpus, host.memory / needs.memory));

/** How many tasks a host may hold: no more than it can finish in half the deadline. */
export function hostLimit(needs: Needs, host: Host): number {
  const rounds = Math.floor(needs.deadlineSeconds / 2 / needs.estimatedSeconds);
  return parallelTasks(needs, host) * Math.min(Math.max(rounds, 1), MAX_QUEUE_PER_CPU);
}

/** The part `idle` of release.ts: two clusters with an Ingress and two pods run side by side, and then take turns at `skiff status`. */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { machineParts } from '../test/support/hosts/machine-parts.ts';
import { busyboxImageName } from '../test/support/hosts/workloads/busybox-image.ts';
import type { IngressCluster } from './ingress-cluster.ts';
import { childrenOf, cpuSeconds } from './server.ts';
import { median, printTable } from './table.ts';

const SETTLE_MS = 120_000;
/** One round of the agent's health checks falls into this time. */
const IDLE_MINUTES = 30;
const STATUS_TURNS = 9;

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);

/** Of a process and its descendants. Mapped files are left out, because the two clusters share them. */
function anonymousMb(pid: number): number {
  try {
    const own = Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024;
    return own + sum(childrenOf(pid).map(anonymousMb));
  } catch {
    return 0;
  }
}

async function rest({ cluster, client }: IngressCluster) {
  await client('create', '0', '1');
  await cluster.kubectl(`create deployment idle --replicas=2 --image=${busyboxImageName} -- sleep 99999`);
  await cluster.kubectl('rollout status deployment/idle');
  await sleep(SETTLE_MS);
  const { supervisors, shims } = machineParts(cluster);
  const total = (of: (pid: number) => number) => sum([...supervisors, ...shims].map(of));
  const [before, memory] = [total(cpuSeconds), [] as number[]];
  while (memory.length < IDLE_MINUTES) memory.push(await sleep(60_000).then(() => total(anonymousMb)));
  return { cpu: total(cpuSeconds) - before, memory: median(memory) };
}

export async function printIdle(own: IngressCluster, old: IngressCluster): Promise<void> {
  const [ours, theirs] = await Promise.all([rest(own), rest(old)]);
  const time = async ({ cluster }: IngressCluster) => {
    const startedAt = performance.now();
    await cluster.skiffOutput('status');
    return performance.now() - startedAt;
  };
  const pairs: [own: number, old: number][] = [];
  while (pairs.length < STATUS_TURNS) pairs.push([await time(own), await time(old)]);
  const row = (title: string, a: number, b: number) => [title, a.toFixed(1), b.toFixed(1), (a / b).toFixed(2)];
  printTable([
    ['An idle node', 'This build', 'Baseline', 'Ratio'],
    row(`CPU seconds in ${IDLE_MINUTES} minutes`, ours.cpu, theirs.cpu),
    row('Anonymous memory, median MB', ours.memory, theirs.memory),
    row('skiff status, median ms', median(pairs.map(([a]) => a)), median(pairs.map(([, b]) => b))),
  ]);
}

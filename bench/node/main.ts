/** Skiff's agent beside Kubernetes' kubelet and kube-proxy, on one containerd. See ../README.md. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { residentBytes } from '../server.ts';
import { Pods } from './pods.ts';
import { onPrivateHost, type RunningNode, type Testbed } from './testbed.ts';
import { cpuSecondsOf, percentOfCore, withHelpers } from './usage.ts';

const { values: flags } = parseArgs({
  options: {
    kubernetes: { type: 'string' },
    turns: { type: 'string', default: '2' },
    burst: { type: 'string', default: '50' },
    'idle-pods': { type: 'string', default: '100' },
    'idle-seconds': { type: 'string', default: '60' },
  },
});
function positive(name: 'turns' | 'burst' | 'idle-pods' | 'idle-seconds'): number {
  const value = Number(flags[name]);
  if (!Number.isInteger(value) || value < 1) throw new Error(`--${name} must be a positive integer`);
  return value;
}
const [turns, burst, idlePods, idleSeconds] = [
  positive('turns'),
  positive('burst'),
  positive('idle-pods'),
  positive('idle-seconds'),
];
const SINGLE_STARTS = 8;
if (SINGLE_STARTS + 1 + burst > 110 || idlePods > 110) throw new Error('a node runs at most 110 pods');
const bin = flags.kubernetes;
if (bin !== undefined && !['kubelet', 'kube-proxy'].every((name) => existsSync(join(bin, name))))
  throw new Error(`--kubernetes ${bin}: expected a directory with kubelet and kube-proxy`);

const rows = {
  single: 'pod start, median (ms)',
  burst: `${burst} pods at once, until all are Ready (s)`,
  burstCpu: 'CPU for them (s)',
  idleCpu: `CPU with ${idlePods} idle pods, without kube-proxy (% of a core)`,
  containerdCpu: 'CPU of containerd meanwhile (% of a core)',
  memory: 'resident memory then (MB)',
};
type Results = Record<keyof typeof rows, number[]>;
const noResults = (): Results => ({ single: [], burst: [], burstCpu: [], idleCpu: [], containerdCpu: [], memory: [] });

async function measureStarts(testbed: Testbed, pods: Pods, node: RunningNode, results: Results): Promise<void> {
  // The first pod waits for the node to finish starting.
  await pods.start(1);
  for (let i = 0; i < SINGLE_STARTS; i++) {
    // The kubelet polls the runtime once a second, so the creates are spread evenly over that cycle.
    await sleep((1000 * (i + 0.5)) / SINGLE_STARTS);
    results.single.push(1000 * (await pods.start(1)));
  }
  const processes = withHelpers(node.pids, testbed.containerdPid);
  const before = cpuSecondsOf(processes);
  results.burst.push(await pods.start(burst));
  results.burstCpu.push(cpuSecondsOf(processes) - before);
}

async function measureIdle(testbed: Testbed, pods: Pods, node: RunningNode, results: Results): Promise<void> {
  if (pods.count < idlePods) await pods.start(idlePods - pods.count);
  await sleep((1000 * idleSeconds) / 4);
  const containerd = testbed.containerdPid;
  const kubelet = withHelpers(node.pids.slice(0, 1), containerd);
  const [own = 0, runtime = 0] = await percentOfCore([kubelet, [containerd]], idleSeconds);
  results.idleCpu.push(own);
  results.containerdCpu.push(runtime);
  results.memory.push(withHelpers(node.pids, containerd).reduce((sum, pid) => sum + residentBytes(pid), 0) / 2 ** 20);
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

function print(skiff: Results, peer: Results): void {
  if (bin) console.log(execFileSync(join(bin, 'kubelet'), ['--version'], { encoding: 'utf8' }).trim());
  const round = (value: number) => Number(value.toPrecision(3));
  const row = (key: keyof Results) => {
    const [ours, theirs] = [median(skiff[key]), median(peer[key])];
    return [rows[key], { Skiff: round(ours), ...(bin && { Kubernetes: round(theirs), ratio: round(ours / theirs) }) }];
  };
  console.table(
    Object.fromEntries((['single', 'burst', 'burstCpu', 'idleCpu', 'containerdCpu', 'memory'] as const).map(row)),
  );
}

await onPrivateHost(async (testbed) => {
  const pods = await Pods.watch(testbed.server.url);
  const [skiff, peer] = [noResults(), noResults()];
  const contenders = [
    { name: 'Skiff', results: skiff, start: () => testbed.startAgent() },
    ...(bin ? [{ name: 'Kubernetes', results: peer, start: () => testbed.startKubernetes(bin) }] : []),
  ];
  let node: RunningNode | undefined;
  for (let turn = 1; turn <= turns; turn++) {
    for (const { name, results, start } of contenders) {
      if (node) await pods.deleteAll();
      await node?.stop();
      node = await start();
      await measureStarts(testbed, pods, node, results);
      if (turn === turns) await measureIdle(testbed, pods, node, results);
      console.error(
        `${Math.round(performance.now() / 1000)} s: ${name}, turn ${turn}: ${burst} pods in ${results.burst.at(-1)?.toFixed(1)} s`,
      );
    }
  }
  print(skiff, peer);
});

import { setTimeout as sleep } from 'node:timers/promises';
import type { Service } from '../../src/kube/api/core/v1.gen.ts';
import { seededRandom } from '../../src/lib/seeded-random.ts';
import { PODS, required } from '../node-faults/api.ts';
import type { FaultRun } from '../node-faults/fault-run.ts';
import { eventually } from '../support/eventually.ts';
import { machineParts } from '../support/hosts/machine-parts.ts';
import { activities, DEPLOYMENTS, NAMESPACE } from './activities.ts';
import { startAgeing } from './ageing.ts';
import type { limitCpu } from './cpu-quota.ts';
import type { wrapPrograms } from './delays.ts';
import { hostState, remainingLeaks } from './leaks.ts';
import { DAEMONS, memoryTrend, sampleProcess } from './memory.ts';
import type { PodMonitor } from './pod-monitor.ts';
import type { Report } from './report.ts';
import { startTraffic } from './traffic.ts';
import { brokenPods, clientPod, NODE_PORT, webServices } from './workloads.ts';

export interface Settings {
  readonly seed: number;
  readonly minutes: number;
  /** The daemons' CPU quota varies between this and four times as much. */
  readonly cores: number;
  readonly maxDelayMs: number;
  readonly preStopSeconds: number;
  readonly churners: number;
  /** The pause after each churned pod. Rollouts pause three times as long. */
  readonly pauseMs: number;
  readonly requestIntervalMs: number;
  readonly isSoak: boolean;
}

interface Faults {
  readonly cpu: ReturnType<typeof limitCpu>;
  readonly programs: ReturnType<typeof wrapPrograms>;
}

/** Runs the workloads under the faults, then removes them and looks for leaks. */
export async function stress(
  run: FaultRun,
  { cpu, programs }: Faults,
  pods: PodMonitor,
  settings: Settings,
  report: Report,
) {
  const { node } = run;
  const { send } = node.api;
  const steps = activities(run, pods, settings.preStopSeconds);
  await send('POST', PODS, clientPod);
  await steps.ready('client');
  // The first volume and host port create directories and rules that stay.
  await steps.churn(() => 0.5);
  const baseline = await eventually(() => hostState(node));
  const daemons = machineParts(node.cluster);

  const [service] = await Promise.all(webServices.map((one) => send<Service>('POST', `${NAMESPACE}/services`, one)));
  const clusterIP = required(service?.spec.clusterIP);
  await steps.rollOut();
  for (const host of [clusterIP, `${node.cluster.namespace.address}:${NODE_PORT}`]) {
    await eventually(() => node.cluster.fetch(`http://${host}/`));
  }
  for (const pod of brokenPods) await send('POST', PODS, pod);
  const traffic = startTraffic(node, clusterIP, settings.requestIntervalMs, pods, report);
  const ageing = settings.isSoak ? await startAgeing(node, report) : undefined;

  const end = Date.now() + settings.minutes * 60_000;
  let streams = 0;
  /** Each loop has its own random stream, so that timing does not change its choices. */
  async function repeat(pauseMs: number, step: (random: () => number) => unknown): Promise<void> {
    const random = seededRandom(settings.seed + 7919 * streams++);
    while (Date.now() < end) {
      try {
        await step(random);
      } catch (error) {
        report.fail('workload', String(error));
        await sleep(1000);
      }
      await sleep(Math.max(0, Math.min(pauseMs, end - Date.now())));
    }
  }
  let rollouts = 0;
  const series = new Map<string, number[]>();
  const record = (name: string, value: number) => series.set(name, [...(series.get(name) ?? []), value]);
  async function sample(): Promise<void> {
    const usage = DAEMONS.map((name) => {
      const { rssMb, anonymousMb, fds } = sampleProcess(daemons[name]);
      record(`${name}: anonymous MB`, anonymousMb);
      record(`${name}: descriptors`, fds);
      return `${name} rss=${rssMb.toFixed(1)} anon=${anonymousMb.toFixed(1)} fds=${fds}`;
    });
    const diskMb = Number.parseInt((await node.cluster.namespace.run('du', ['-sxm', node.paths.dataDir])).stdout, 10);
    record('data directory: MB', diskMb);
    const list = await send<{ metadata: { remainingItemCount?: number } }>('GET', '/api/v1/events?limit=1');
    const events = 1 + (list?.metadata.remainingItemCount ?? 0);
    const counts = Object.entries({ diskMb, events, rollouts, ...ageing?.counts, ...pods.counts, ...traffic.counts });
    const load = `${counts.map((pair) => pair.join('=')).join(' ')} throttled=${Math.round(cpu.throttled() * 100)}%`;
    report.log(`sample ${usage.join(' | ')} | ${load}`);
  }
  await Promise.all([
    repeat(5000, (random) => cpu.set(settings.cores * 4 ** random(), random() < 0.3 ? 1000 : 100)),
    repeat(1000, (random) => programs.shuffle(random, settings.maxDelayMs)),
    repeat(3 * settings.pauseMs, () => steps.rollOut().then(() => rollouts++)),
    ...Array.from({ length: settings.churners }, () => repeat(settings.pauseMs, steps.churn)),
    ...(ageing?.steps ?? []).map((step) => repeat(settings.pauseMs, step)),
    repeat(Math.min(60_000, settings.minutes * 3000), sample),
    // The last draw must not slow down the steps that are still running.
    sleep(end - Date.now()).then(() => {
      cpu.lift();
      programs.shuffle(Math.random, 0);
    }),
  ]);
  await traffic.stop();
  await ageing?.stop();
  await sample().catch((error) => report.fail('daemon', String(error)));

  for (const [name, samples] of settings.isSoak ? series : []) {
    const { quarters, level } = memoryTrend(samples);
    const line = `${name}, median by quarter ${quarters.map((mb) => mb.toFixed(1)).join(', ')}`;
    if (level) report.log(`level, ${line}`);
    else report.fail('growth', line);
  }
  report.log(`failed probes of the client pod: ${await node.api.eventCount('client', 'Unhealthy')}`);
  const now = machineParts(node.cluster);
  for (const name of DAEMONS) if (now[name] !== daemons[name]) report.fail('daemon', `the ${name} was restarted`);

  await send('DELETE', `${DEPLOYMENTS}/web`);
  for (const { metadata } of webServices) await send('DELETE', `${NAMESPACE}/services/${metadata.name}`);
  await Promise.all(brokenPods.map(({ metadata }) => steps.remove(metadata.name)));
  await steps.until('web', 'gone', () => pods.ofApp('web').length === 0);
  for (const leak of await remainingLeaks(node, baseline)) report.fail('leak', leak);
}

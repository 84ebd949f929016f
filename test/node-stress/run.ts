// npm run node-stress [-- OPTIONS]: see README.md. Exits 1 if a check fails.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { startFaultRun } from '../node-faults/fault-run.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { limitCpu, whyNoCpuQuota } from './cpu-quota.ts';
import { wrapPrograms } from './delays.ts';
import { monitorPods } from './pod-monitor.ts';
import { Report } from './report.ts';
import { type Settings, stress } from './stress.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const { values } = parseArgs({
  options: {
    ...{ soak: flag, unshared: flag, seed: text, minutes: text, cores: text },
    ...{ 'max-delay-ms': text, 'pre-stop-seconds': text, 'pause-ms': text },
  },
});

function refuse(reason: string): never {
  console.error(reason);
  process.exit(2);
}

function number(name: keyof typeof values, fallback: number, least = 0): number {
  const value = Number(values[name] ?? fallback);
  return Number.isFinite(value) && value >= least ? value : refuse(`--${name} must be a number of at least ${least}`);
}

const { soak = false } = values;
const settings: Settings = {
  seed: number('seed', Math.floor(Math.random() * 2 ** 32)),
  minutes: number('minutes', soak ? 120 : 5, 0.1),
  cores: number('cores', soak ? 0.25 : 0.1, 0.01),
  maxDelayMs: number('max-delay-ms', soak ? 1000 : 2000),
  preStopSeconds: number('pre-stop-seconds', 10),
  pauseMs: number('pause-ms', soak ? 30_000 : 0),
  churners: soak ? 1 : 2,
  requestIntervalMs: soak ? 1000 : 100,
  isSoak: soak,
};
const obstacle = whyNoContainers() ?? whyNoKubectl() ?? whyNoCpuQuota();
if (obstacle) refuse(obstacle);
if (!values.unshared) {
  // The wrappers of the CNI plugins must not be visible to the host.
  const command = ['env', 'unshare', '--mount', process.execPath, ...process.argv.slice(1), '--unshared'];
  (process.execve ?? refuse('process.execve is not available'))('/usr/bin/env', command, process.env);
}

const report = new Report();
const cleanups: (() => unknown)[] = [];
async function finish(): Promise<never> {
  for (let cleanup = cleanups.pop(); cleanup; cleanup = cleanups.pop()) {
    await Promise.resolve()
      .then(cleanup)
      .catch((error) => report.fail('harness', `cleanup failed: ${error}`));
  }
  report.log(`${report.verdict()} (seed ${settings.seed})`);
  process.exit(report.failures.size > 0 ? 1 : 0);
}
const interrupted = new Promise((_, reject) => {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => reject(new Error(`stopped by ${signal}`)));
});
interrupted.catch(() => {});

report.log(`settings ${JSON.stringify(settings)}`);
try {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-stress-'));
  const programs = wrapPrograms(dir);
  cleanups.push(() => {
    programs.remove();
    rmSync(dir, { recursive: true });
  });
  const run = await startFaultRun(programs.bin);
  cleanups.push(run.node.remove);
  const cpu = limitCpu(run.node);
  cleanups.unshift(cpu.remove);
  cleanups.push(cpu.lift, () => report.failures.size > 0 && console.log(run.node.logTails()));
  report.log(`data directory ${run.node.paths.dataDir}`);
  const pods = monitorPods(run.node, report);
  cleanups.push(pods.stop);
  await Promise.race([stress(run, { cpu, programs }, pods, settings, report), interrupted]);
} catch (error) {
  report.fail('harness', String(error));
}
await finish();

// node bench/simulate.ts [FLAG...]: measures the idle cost of `skiff simulate` with these flags (default --nodes 5000)
// and of its server.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeFlags } from '../src/supervisor/process.ts';
import { PROGRAM, residentBytes, Server } from './server.ts';

/** One round of heartbeats. The first is a warm-up and the second is measured. */
const SECONDS = 40;

/** User and system time, which Linux counts in hundredths of a second. */
function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

const flags = process.argv.length > 2 ? process.argv.slice(2) : ['--nodes', '5000'];
const server = await Server.start();
const began = performance.now();
const simulator = spawn(process.execPath, [...nodeFlags, PROGRAM, 'simulate', '--data-dir', server.dataDir, ...flags], {
  stdio: ['ignore', 'pipe', 'inherit'],
});
try {
  await Promise.race([once(simulator.stdout, 'data'), once(simulator, 'exit')]);
  if (simulator.exitCode !== null) throw new Error('skiff simulate exited');
  console.log(`registered in ${((performance.now() - began) / 1000).toFixed(1)} s`);
  await sleep(SECONDS * 1000);
  const processes = Object.entries({ simulator: simulator.pid ?? 0, server: server.pid }).map(([name, pid]) => ({
    name,
    pid,
    before: cpuSeconds(pid),
  }));
  await sleep(SECONDS * 1000);
  for (const { name, pid, before } of processes) {
    const percent = (100 * (cpuSeconds(pid) - before)) / SECONDS;
    console.log(
      `${name}: ${percent.toFixed(1)} % of a core, ${Math.round(residentBytes(pid) / 1e6)} MB; ${before} s of CPU before`,
    );
  }
} finally {
  simulator.kill();
  await server.stop();
}

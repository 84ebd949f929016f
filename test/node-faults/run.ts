// npm run node-faults [-- KILLS [SEED [PATTERN]]]: see README.md. Exits 1 if a check fails.
import { CHECKPOINTS, corrupt, type DAMAGE } from './corruption.ts';
import { type FaultRun, startFaultRun } from './fault-run.ts';
import { hangPlugin, hangPulls } from './hangs.ts';
import { describeKill, lifeWithKill, seededKills } from './kills.ts';
import { PLUGIN_CALLS } from './plugins.ts';

const count = Number(process.argv[2] ?? 100);
const seed = Number(process.argv[3] ?? Math.floor(Math.random() * 2 ** 32));
if (!Number.isSafeInteger(count) || !Number.isSafeInteger(seed)) {
  console.error('usage: npm run node-faults [-- KILLS [SEED [PATTERN]]]');
  process.exit(2);
}
const only = new RegExp(process.argv[4] ?? '');
const damages = ['emptied', 'truncated', 'zeroed', 'replaced'] satisfies (keyof typeof DAMAGE)[];

type Fault = readonly [string, (run: FaultRun) => Promise<void>];
const faults: Fault[] = [
  ...seededKills(seed, count).map(
    (kill, i): Fault => [`kill ${i + 1}: ${describeKill(kill)}`, (run) => lifeWithKill(run, kill, 3)],
  ),
  ...damages.map((damage): Fault => [`corrupt: all ${damage}`, (run) => corrupt(run, CHECKPOINTS, damage)]),
  ...CHECKPOINTS.map((file): Fault => [`corrupt: ${file}`, (run) => corrupt(run, [file], 'truncated')]),
  ...PLUGIN_CALLS.map((call): Fault => [`hang: ${call}`, (run) => hangPlugin(run, call)]),
  ...PLUGIN_CALLS.filter((call) => !call.startsWith('un')).map(
    (call): Fault => [`hang: ${call}, pod deleted meanwhile`, (run) => hangPlugin(run, call, true)],
  ),
  ['hang: pulls', hangPulls],
];

console.log(`seed ${seed}`);
let failures = 0;
let run: FaultRun | undefined;
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void Promise.resolve(run?.node.remove()).finally(() => process.exit(1)));
const chosen = faults.filter(([name]) => only.test(name));
for (const [name, fault] of chosen) {
  run ??= await startFaultRun();
  const started = performance.now();
  try {
    await fault(run);
    console.log(`ok   ${name} (${((performance.now() - started) / 1000).toFixed(1)} s)`);
  } catch (error) {
    failures++;
    console.error(`FAIL ${name}\n${error}\n${run.node.logTails()}`);
    // What has leaked would fail every later check.
    await run.node.remove();
    run = undefined;
  }
}
await run?.node.remove();
console.log(`seed ${seed}: ${chosen.length} faults, ${failures} failed`);
process.exit(failures > 0 ? 1 : 0);

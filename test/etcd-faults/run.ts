import { parseArgs } from 'node:util';
import { check } from './checker.ts';
import { type Recovery, runFaults } from './faults.ts';
import { plantedBugs } from './workload.ts';

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    faults: { type: 'string', default: '48' },
    plant: { type: 'boolean' },
  },
});
if (!/^\d+$/.test(values.seed) || !/^[1-9]\d*$/.test(values.faults))
  throw new Error('--seed and --faults take whole numbers');

const targets = [
  ['requests', 5_000],
  ['controllers', 12_000],
  ['agents', 10_000],
] as const;
const seconds = (ms = 0) => `${(ms / 1000).toFixed(1)} s`;
const row = (title: string, cells: readonly string[]) =>
  console.log(title.padEnd(28) + cells.map((cell) => cell.padStart(13)).join(''));

const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    interrupted.abort();
    setTimeout(() => process.exit(1), 500);
  });
}

row(
  `seed ${values.seed}`,
  targets.map(([name]) => name),
);
const recoveries: Recovery[] = [];
const histories = await runFaults({
  seed: Number(values.seed),
  faults: Number(values.faults),
  waitForControllers: true,
  workloads: [values.plant ? plantedBugs : []],
  signal: interrupted.signal,
  onRecovery(recovery) {
    recoveries.push(recovery);
    row(
      recovery.fault,
      targets.map(([name]) => seconds(recovery[name])),
    );
  },
});

const results = targets.map(([name, target]) => ({ target, times: recoveries.map((one) => one[name] ?? 0) }));
row(
  'slowest',
  results.map(({ times }) => seconds(Math.max(...times))),
);
row(
  'target',
  results.map(({ target }) => seconds(target)),
);
row(
  'faults over target',
  results.map(({ times, target }) => String(times.filter((ms) => ms > target).length)),
);
for (const history of histories) {
  const { reads, writes, log } = history;
  const count = (outcome: string) => writes.filter((write) => write.outcome === outcome).length;
  const violations = check(history);
  console.log(
    `${reads.length} reads, ${writes.length} writes (${log.length} committed, ${count('conflict')} conflicts, ${count('unknown')} with unknown outcome): ${violations.length} violations`,
  );
  for (const ofKind of Map.groupBy(violations, (line) => line.split(':')[0]).values())
    console.log(ofKind.slice(0, 3).join('\n'));
  if (violations.length > 0) process.exitCode = 1;
}

/** `npm run bench -- saved [RUNS]`: a copy of a saved cluster, beside setting it up from a registry on loopback. */
import { prepare, REGISTRY, startRegistry, use } from '../test/long/prepared-cluster.ts';
import { Lan } from '../test/support/hosts/machines.ts';
import { printTable } from './table.ts';

const runs = Number(process.argv[2] ?? 3);
if (!Number.isInteger(runs) || runs < 1) throw new Error('usage: npm run bench -- saved [RUNS]');
const SCALE = 10;

await using lan = await Lan.create();
const machine = await lan.add('laptop');
await startRegistry(machine);

async function timed(script: string): Promise<number> {
  await machine.sh('sync');
  const start = performance.now();
  await machine.sh(script);
  return (performance.now() - start) / 1000;
}

const rows = [['Run', 'From the registry', 'skiff save', 'skiff up --from', 'Times as fast']];
for (let run = 1; run <= runs; run++) {
  const fresh = await timed(`skiff up --insecure-registry ${REGISTRY}\n${prepare(SCALE)}\n${use('first')}`);
  const saving = await timed('skiff save prepared.skiff');
  await machine.sh('skiff reset --yes');
  const copy = await timed(`skiff up --from prepared.skiff\n${use('second')}`);
  await machine.sh('skiff reset --yes');
  rows.push([String(run), ...[fresh, saving, copy].map((time) => `${time.toFixed(1)} s`), (fresh / copy).toFixed(2)]);
}
printTable(rows);

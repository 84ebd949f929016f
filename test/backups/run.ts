// npm run backup-incidents -- [--first SEED] [--seeds COUNT] [--clusters COUNT] [--verbose] [SEED...]: see README.md.
import { parseArgs } from 'node:util';
import { directoryRepository, fileDestination } from './destination.ts';
import { Incident } from './incident.ts';
import { describeScenario, scenarioOf } from './scenario.ts';
import { NativeSite } from './site.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    first: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 31)) },
    seeds: { type: 'string', default: '100' },
    clusters: { type: 'string', default: '2' },
    verbose: { type: 'boolean' },
  },
});
if (![values.first, values.seeds, values.clusters, ...positionals].every((text) => /^\d+$/.test(text))) {
  console.error('seeds and counts are whole numbers');
  process.exit(2);
}
const range = Array.from({ length: Number(values.seeds) }, (_, i) => Number(values.first) + i);
const waiting = positionals.length > 0 ? positionals.map(Number) : range;
const counts = new Map<string, number>();
const count = (name: string) => counts.set(name, (counts.get(name) ?? 0) + 1);
// The first signal lets the running incidents end, so that their machines are removed.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => waiting.splice(0));

/** Plays seeds on one cluster until one fails, whose remains would fail the next. */
async function playOnNewCluster(): Promise<void> {
  await using site = await NativeSite.start({ hasAgent: true });
  const { operator, target } = site;
  const destinations = { file: fileDestination(site), repository: await directoryRepository(site) };
  for (const { id } of await destinations.repository.list()) await operator.sh(`skiff backup delete ${id}`);
  await operator.sh(`cp -a ${target.path}/backups empty-repository`);
  for (let seed = waiting.shift(); seed !== undefined; seed = waiting.shift()) {
    const [scenario, started] = [scenarioOf(seed), performance.now()];
    const incident = new Incident(site, destinations[scenario.destination], scenario);
    const title = `${seed} ${describeScenario(scenario)}`;
    try {
      await incident.play();
    } catch (error) {
      count('seeds failed');
      return console.log([`FAIL ${title}`, ...incident.transcript, error, site.logs()].join('\n'));
    }
    for (const name of ['seeds passed', ...incident.counted]) count(name);
    console.log(
      `ok   ${title} (${Math.round((performance.now() - started) / 1000)} s: ${incident.counted.join(', ')})`,
    );
    if (values.verbose) console.log(incident.transcript.join('\n'));
    await operator.sh(`find ${target.path} -mindepth 1 -delete; cp -a empty-repository ${target.path}/backups`);
    for (const node of [site.server, site.agent]) await node?.machine.sh(`rm -rf ${node.disk.path}/.rollback/*`);
  }
}

await Promise.all(
  Array.from({ length: Math.min(Number(values.clusters), waiting.length) }, async () => {
    try {
      while (waiting.length > 0) await playOnNewCluster();
    } catch (error) {
      count('clusters failed');
      console.log(`FAIL outside an incident: ${error}`);
    }
  }),
);
for (const [name, times] of [...counts].sort()) console.log(`${String(times).padStart(5)}  ${name}`);
process.exit(counts.has('seeds passed') && !counts.has('seeds failed') && !counts.has('clusters failed') ? 0 : 1);

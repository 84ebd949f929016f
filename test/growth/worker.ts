/** Runs cases until they are done or its heap is large. `supervisor.ts` starts it, and survives its crashes. */
import { once } from 'node:events';
import { Chance } from '../fuzz/chance.ts';
import { countingMeter, cpuMeter } from './meter.ts';
import type { Options, Progress } from './results.ts';

/** The store keeps history, and a large heap slows the collector. */
const MAX_RSS = 1200e6;

const [options]: Options[] = await once(process, 'message');
if (!options) throw new Error('no options');
const tell = (progress: Progress) => new Promise((resolve) => process.send?.(progress, resolve));
const meter = options.counts ? await countingMeter() : cpuMeter(options.idleMs);
// Coverage counts blocks only in code that is loaded after it has started.
const { startGrowthCluster } = await import('./cluster.ts');
const { largestSize, runScenario } = await import('./scenario.ts');
const { siteName, sitesOf } = await import('./sites.ts');

const { send, kinds } = await startGrowthCluster(options.addons);
const only = new RegExp(options.only);
const chance = new Chance(options.seed);
const [shard, shards] = options.shard;
const done = new Set(options.done);
const matching = kinds
  .flatMap((kind) => sitesOf(kind.kind, kind.schema, kind.sample).map((site) => ({ kind, site })))
  .map((one) => ({ ...one, id: one.kind.id + siteName(one.site), rank: chance.below(2 ** 30) }))
  .filter(({ id }) => only.test(id));
const chosen = options.sample > 0 ? matching.toSorted((a, b) => a.rank - b.rank).slice(0, options.sample) : matching;

const bench = { send, meter, verbs: options.verbs };
for (const { id, kind, site } of chosen.filter(({ id }, i) => i % shards === shard && !done.has(id))) {
  await tell({ started: id });
  const size = largestSize(kind, site, options.items);
  const small = await runScenario(bench, kind, site, Math.floor(size / 10));
  const large = await runScenario(bench, kind, site, size);
  await tell({ result: { id, size, small, large } });
  if (process.memoryUsage.rss() > MAX_RSS) process.exit(0);
}
await tell({ finished: true });
process.exit(0);

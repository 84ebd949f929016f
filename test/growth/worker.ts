/** Runs cases until they are done or one would disturb the next. `supervisor.ts` starts it, and survives its crashes. */
import { once } from 'node:events';
import { timeSlices } from '../../src/lib/async/time-slices.ts';
import { Chance } from '../fuzz/chance.ts';
import { countingMeter, cpuMeter, MAX_BACKGROUND_MS } from './meter.ts';
import { findingsOf, lowerOf, type Options, type Progress } from './results.ts';

/** The store keeps history, and a large heap slows the collector. */
const MAX_RSS = 1200e6;

const [options]: Options[] = await once(process, 'message');
if (!options) throw new Error('no options');
const tell = (progress: Progress) => new Promise((resolve) => process.send?.(progress, resolve));
const meter = options.counts ? await countingMeter() : cpuMeter(options.idleMs);
// A request that yields would be charged with the controllers' work.
if (options.counts) timeSlices.stopTiming();
// Coverage counts blocks only in code that is loaded after it has started.
const { startGrowthCluster } = await import('./cluster.ts');
const { largestSize, runCombination, runScenario } = await import('./scenario.ts');
const { combinations } = await import('./combinations.ts');
const { addonCombinationsFor } = await import('./addon-combinations.ts');
const { siteName, sitesOf } = await import('./sites.ts');

const { send, kinds } = await startGrowthCluster(options.addons);
const only = new RegExp(options.only);
const chance = new Chance(options.seed);
const [shard, shards] = options.shard;
const done = new Set(options.done);
const bench = { send, meter, verbs: options.verbs };
const generated = kinds.flatMap((kind) =>
  sitesOf(kind.kind, kind.schema, kind.sample).map((site) => ({
    id: kind.id + siteName(site),
    largest: () => largestSize(send, kind, site, options.items),
    run: (size: number) => runScenario(bench, kind, site, size),
  })),
);
const written = Object.entries({ ...combinations, ...addonCombinationsFor(options.addons) }).map(
  ([name, combination]) => ({
    id: `${name}:combination`,
    largest: () => Math.min(combination.size, options.items),
    run: (size: number) => runCombination(bench, combination, size),
  }),
);
const all = [...written, ...generated].map((one) => ({ ...one, rank: chance.below(2 ** 30) }));
const matching = all.filter(({ id }) => only.test(id));
const sample = options.sample > 0 ? matching.toSorted((a, b) => a.rank - b.rank).slice(0, options.sample) : matching;
const chosen = [...new Set([...all.filter(({ id }) => options.also && id.match(options.also)), ...sample])];

for (const { id, largest, run } of chosen.filter(({ id }, i) => i % shards === shard && !done.has(id))) {
  await tell({ started: id });
  const size = await largest();
  const measure = async () => ({ id, size, small: await run(Math.floor(size / 10)), large: await run(size) });
  const first = await measure();
  const repeat = !options.counts && findingsOf(first, 'cpu').length > 0;
  // Each measurement has the supervisor's time limit.
  if (repeat) await tell({ started: id });
  await tell({ result: repeat ? lowerOf(first, await measure()) : first });
  // Unfinished work, such as deleting thousands of pods, would be charged to the next cases.
  const leavesWork = first.large.some(({ background }) => background >= MAX_BACKGROUND_MS);
  if (leavesWork || process.memoryUsage.rss() > MAX_RSS) process.exit(0);
}
await tell({ finished: true });
process.exit(0);

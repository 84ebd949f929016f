import { afterAll, beforeAll, expect, test } from 'vitest';
import { FederationModel } from '../support/federation-model.ts';
import { Site } from '../support/federation-site.ts';

const { SEED, SEEDS } = process.env;
// Seed 2 catches a pinned workload that moves, and seed 4 a hub that deletes what it does not know.
const seeds = SEED || SEEDS ? Array.from({ length: Number(SEEDS ?? 1) }, (_, i) => Number(SEED ?? 1) + i) : [2, 4];

const sites: Site[] = [];
beforeAll(async () => {
  for (const name of ['a', 'b', 'c']) sites.push(await Site.start(name));
});
afterAll(async () => {
  for (const site of sites) await site.stop();
});

test.for(seeds)(
  'random operations lose no volume, move no pinned workload and repeat no Job (seed %i)',
  async (seed) => {
    const { violations, log } = await FederationModel.run(sites, seed, 30);
    expect(violations, log.join('\n')).toEqual([]);
  },
);

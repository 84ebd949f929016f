import { afterAll, beforeAll, expect, test } from 'vitest';
import { FederationModel } from '../support/federation-model.ts';
import { Site } from '../support/federation-site.ts';

const first = Number(process.env.SEED ?? 1);
const seeds = Array.from({ length: Number(process.env.SEEDS ?? 2) }, (_, i) => first + i);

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

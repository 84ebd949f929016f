import { describe, expect, test } from 'vitest';
import { testSeed, testSeeds } from '../support/seed.ts';
import { violations } from './checker.ts';
import { type Fault, run } from './run.ts';

const count = Number(process.env.SKIFF_FAULT_SEEDS);
const seeds = count ? testSeeds(count, 1) : [testSeed(13)];
const all: readonly Fault[] = [
  'node vanishes',
  'refused',
  'answer lost',
  'server restarts',
  'scheduler is killed',
  'scheduler is cut off',
];

describe.each(seeds)('seed %i', (seed) => {
  test.each([...all, 'all faults' as const])('one scheduler, %s', async (fault) => {
    const faults = fault === 'all faults' ? all : [fault];
    const { history, struck } = await run({ faults, schedulers: ['a'] }, seed);
    expect(violations(history, 'bound')).toEqual([]);
    expect(new Set(struck)).toEqual(new Set(faults));
  });

  test('the standby takes over from a partitioned leader', async () => {
    const { history, binders } = await run({ faults: ['scheduler is cut off'], schedulers: ['a', 'a'] }, seed);
    expect(violations(history, 'bound')).toEqual([]);
    expect(binders).toBe(2);
  });

  test('leader and standby, all faults', async () => {
    const { history } = await run({ faults: all, schedulers: ['a', 'a'] }, seed);
    expect(violations(history, 'bound')).toEqual([]);
  });

  test('two schedulers with different names overcommit, as in Kubernetes, and nodes reject the excess', async () => {
    const { history } = await run({ faults: [], schedulers: ['a', 'b'] }, seed);
    expect(violations(history, 'running')).toEqual([]);
    expect(violations(history, 'bound')).toContainEqual(expect.stringContaining('overcommitted'));
  });

  test('two schedulers with different names, all faults', async () => {
    const { history } = await run({ faults: all, schedulers: ['a', 'b'] }, seed);
    expect(violations(history, 'running')).toEqual([]);
  });
});

// Property and fault tests draw the same cases in every run. SEED=N draws others.
import fc from 'fast-check';

export const testSeed = (fallback = 1): number => Number(process.env.SEED ?? fallback);

/** Consecutive seeds, from SEED or else from `first`. */
export const testSeeds = (count: number, first = 0): number[] =>
  Array.from({ length: count }, (_, i) => testSeed(first) + i);

/** How many cases a costly test draws: `usual` in every run, and `withSeed` with SEED, as in the release gate. */
export const caseCount = (usual: number, withSeed: number): number => (process.env.SEED ? withSeed : usual);

fc.configureGlobal({ seed: testSeed() });

import { defineConfig } from 'vitest/config';

/** They stay beside their fixtures. */
export const slowSuites = ['test/attacks/floods.test.ts', 'test/network-policy/enforcement.test.ts'];

// Suites too slow for CI. Run with: make test-long
export default defineConfig({
  test: {
    include: ['test/long/**/*.long.test.ts', ...slowSuites],
    pool: 'forks',
    maxWorkers: 1,
    testTimeout: 1_200_000,
    hookTimeout: 600_000,
    teardownTimeout: 60_000,
    expect: { poll: { timeout: 20_000 } },
  },
});

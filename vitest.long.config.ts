import { defineConfig } from 'vitest/config';

// Suites too slow for CI. Run with: make test-long
export default defineConfig({
  test: {
    include: ['test/long/**/*.long.test.ts'],
    pool: 'forks',
    maxWorkers: 1,
    testTimeout: 1_200_000,
    hookTimeout: 600_000,
    teardownTimeout: 60_000,
    expect: { poll: { timeout: 20_000 } },
  },
});

import { defineConfig } from 'vitest/config';

// Each file boots a virtual machine under software emulation. Run with: make test-vm
export default defineConfig({
  test: {
    include: ['test/vm/**/*.vm.test.ts'],
    pool: 'forks',
    maxWorkers: 1,
    testTimeout: 1_800_000,
    hookTimeout: 1_800_000,
    teardownTimeout: 60_000,
    expect: { poll: { timeout: 300_000, interval: 3_000 } },
  },
});

import { basename } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const slow = new Set(['cluster', 'upgrade', 'kills', 'installed', 'ingress', 'backup', 'node-faults']);
const isSlow = ({ moduleId }: TestSpecification) => Number(slow.has(basename(moduleId, '.e2e.test.ts')));

/** A fresh clone has no recorded durations, and a slow file that starts last would run alone. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort((a, b) => isSlow(b) - isSlow(a));
  }
}

// Tests of clusters mostly wait. Each cluster has its own network namespace, control groups and containerd.
export default defineConfig({
  test: {
    include: ['test/e2e/**/*.e2e.test.ts'],
    pool: 'forks',
    maxWorkers: 4,
    sequence: { sequencer: SlowFirst },
    testTimeout: 180_000,
    hookTimeout: 180_000,
    teardownTimeout: 60_000,
    // The default of one second is less than one attempt takes on a busy machine.
    expect: { poll: { timeout: 20_000 } },
  },
});

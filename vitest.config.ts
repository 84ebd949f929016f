import { basename } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration, type TestUserConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

/** Long suites that stay beside their fixtures. */
const longSuites = ['test/attacks/floods.test.ts', 'test/network-policy/enforcement.test.ts'];

const sharedModules: Options = {
  setupFiles: ['test/support/setup.ts'],
  // Node loads the modules itself, without vi.mock or plugins. Vite's module runner takes 40 % more CPU time.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // Loading the whole API anew for each file would take a quarter of the time.
  isolate: false,
};

const inProcess: Options = {
  ...sharedModules,
  exclude: ['**/*.reference.test.ts', '**/node_modules/**', ...longSuites],
  // Not threads: a child that one test starts would hold the other tests' sockets and files until it calls exec.
  pool: 'forks',
  // The workers keep every core busy, so V8's helper threads only add work.
  execArgv: ['--single-threaded-gc', '--min-semi-space-size=32', '--invocation-count-for-turbofan=30000'],
  // Vitest would leave one core free, which of two is half.
  maxWorkers: '100%',
  // A slow machine is no mistake.
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 20_000, interval: 10 } },
};

/** For tests that start real processes. Projects run in the order of `groupOrder`. */
const withProcesses = (groupOrder: number, timeout: number): Options => ({
  pool: 'forks',
  maxWorkers: 1,
  sequence: { groupOrder },
  testTimeout: timeout,
  hookTimeout: timeout,
  // The default of one second is less than one attempt takes on a busy machine.
  expect: { poll: { timeout: 20_000 } },
});

export const projects: Readonly<Record<string, Options>> = {
  unit: { ...inProcess, include: ['{src,scripts,examples}/**/*.test.ts'] },
  integration: {
    ...inProcess,
    include: [
      'test/{attacks,conformance,controller-differential,differential,durability,etcd-faults,growth,integration,network-policy,node-differential,node-stress,plan-differential,proxy-differential,scheduler-differential,scheduler-faults,simulation}/**/*.test.ts',
    ],
  },
  // Comparisons with output recorded from Kubernetes.
  reference: { ...inProcess, include: ['{src,test}/**/*.reference.test.ts'], exclude: [] },
  // These mostly wait. Each cluster has its own network namespace, control groups and containerd.
  e2e: { ...withProcesses(1, 180_000), ...sharedModules, include: ['test/e2e/**/*.e2e.test.ts'], maxWorkers: 4 },
  long: {
    ...withProcesses(2, 1_200_000),
    include: ['test/long/**/*.long.test.ts', ...longSuites],
    hookTimeout: 600_000,
  },
  // Each file boots a virtual machine under software emulation. These limits are in the host's time, and a second of
  // the guest can take twelve.
  vm: {
    ...withProcesses(3, 3_600_000),
    include: ['test/vm/**/*.vm.test.ts'],
    expect: { poll: { timeout: 1_500_000, interval: 3_000 } },
  },
};

const slow = new Set([
  'cluster',
  'copies',
  'driver',
  'servers',
  'upgrade',
  'installed',
  'ingress',
  'backup',
  'backup-contract',
  'certificates',
]);
const isSlow = ({ moduleId }: TestSpecification) => Number(slow.has(basename(moduleId, '.e2e.test.ts')));

/** A fresh clone has no recorded durations, and a slow file that starts last would run alone. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort((a, b) => isSlow(b) - isSlow(a));
  }
}

const test: TestUserConfig = {
  projects: Object.entries(projects).map(([name, options]) => ({
    test: { name, ...options },
  })),
  // The others need root or reference data, so they run only with --project.
  project: ['unit', 'integration'],
  sequence: { sequencer: SlowFirst },
  coverage: {
    exclude: ['**/*.gen.ts', '**/*.d.ts'],
    reporter: ['text-summary', 'html', 'lcovonly'],
    reportOnFailure: true,
  },
  teardownTimeout: 60_000,
};

export default defineConfig({ test });

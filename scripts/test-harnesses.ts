// The programs that test Skiff with random input or faults for as long as they are asked to. Each folder has a README.

export interface Harness {
  readonly program: string;
  /** Its generated objects hold addresses, which must lead nowhere. */
  readonly isOffline?: boolean;
  /** Its arguments in make test-release. `peer` is a directory with Kubernetes' programs. */
  releaseArgs(seed: string, peer: string): string[];
}

export const harnesses = {
  fuzz: { program: 'test/fuzz/run.ts', isOffline: true, releaseArgs: (seed) => ['100000', seed] },
  differential: {
    program: 'test/differential/run.ts',
    isOffline: true,
    releaseArgs: (seed, peer) => ['--peer', peer, '--seed', seed],
  },
  'controller-differential': {
    program: 'test/controller-differential/run.ts',
    isOffline: true,
    releaseArgs: (seed, peer) => ['--peer', peer, '--seed', seed],
  },
  'scheduler-differential': {
    program: 'test/scheduler-differential/run.ts',
    isOffline: true,
    releaseArgs: (seed, peer) => ['--peer', peer, '--seed', seed],
  },
  'node-differential': {
    program: 'test/node-differential/run.ts',
    releaseArgs: (seed, peer) => ['--peer', peer, '--seed', seed],
  },
  'proxy-differential': {
    program: 'test/proxy-differential/run.ts',
    isOffline: true,
    releaseArgs: (seed, peer) => ['--peer', peer, '--seed', seed],
  },
  'plan-differential': {
    program: 'test/plan-differential/run.ts',
    isOffline: true,
    releaseArgs: (seed, peer) => ['--peer', peer, '--seed', seed],
  },
  growth: {
    program: 'test/growth/run.ts',
    isOffline: true,
    releaseArgs: (seed) => ['--items', '3000', '--sample', '1000', '--seed', seed],
  },
  durability: { program: 'test/durability/run.ts', releaseArgs: (seed) => ['1000', seed] },
  simulator: { program: 'test/simulation/run.ts', releaseArgs: (seed) => ['--first', seed, '--seeds', '2000'] },
  kills: { program: 'test/kills/run.ts', releaseArgs: (seed) => ['100', seed] },
  'etcd-faults': { program: 'test/etcd-faults/run.ts', releaseArgs: (seed) => ['--seed', seed] },
  'node-faults': { program: 'test/node-faults/run.ts', releaseArgs: (seed) => ['100', seed] },
  damage: { program: 'test/damage/run.ts', releaseArgs: () => [] },
  'backup-incidents': { program: 'test/backups/run.ts', releaseArgs: (seed) => ['--first', seed] },
  'node-stress': { program: 'test/node-stress/run.ts', releaseArgs: (seed) => ['--seed', seed] },
} satisfies Record<string, Harness>;

/** An offline harness gets a network namespace with only loopback, which without root needs a user namespace. */
export function commandOf({ program, isOffline }: Harness, args: readonly string[]): [string, ...string[]] {
  if (!isOffline) return [process.execPath, program, ...args];
  const namespaces = process.getuid?.() === 0 ? ['--net'] : ['--net', '--map-root-user'];
  return [
    'unshare',
    ...namespaces,
    'sh',
    '-c',
    'ip link set lo up && exec "$@"',
    'sh',
    process.execPath,
    program,
    ...args,
  ];
}

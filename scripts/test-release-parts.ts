// The parts of make test-release.

/** The vitest configuration of a part. A filter selects its files. */
const suites: Readonly<Record<string, string>> = {
  reference: 'vitest.reference.config.ts',
  // Their property and fault tests draw other cases than in CI.
  unit: 'vitest.config.ts',
  // In CI, some of them may skip.
  e2e: 'vitest.e2e.config.ts',
  long: 'vitest.long.config.ts',
  vm: 'vitest.vm.config.ts',
};

const node = (name: string, ...args: string[]) => [process.execPath, `test/${name}/run.ts`, ...args];
/** Generated objects hold addresses, which must lead nowhere. */
const offline = (command: string[]) => [
  'unshare',
  '--net',
  'sh',
  '-c',
  'ip link set lo up && exec "$@"',
  'sh',
  ...command,
];

const programsOf = (seed: string, peer: string): Readonly<Record<string, readonly string[]>> => ({
  fuzz: offline(node('fuzz', '100000', seed)),
  differential: offline(node('differential', '--peer', peer, '--seed', seed)),
  growth: offline(node('growth', '--items', '3000', '--sample', '1000', '--seed', seed)),
  durability: node('durability', '1000', seed),
  simulator: node('simulation', '--first', seed, '--seeds', '2000'),
  kills: node('kills', '100', seed),
  'etcd-faults': node('etcd-faults', '--seed', seed),
  'node-faults': node('node-faults', '100', seed),
  'node-stress': node('node-stress', '--seed', seed),
  soak: node('node-stress', '--soak', '--seed', seed),
});

export type Part = { readonly name: string } & (
  | { readonly config: string; readonly filters: readonly string[] }
  | { readonly command: readonly string[] }
);

/** Resolves arguments of the form PART[:FILTER]...; none select all parts. Throws on bad input. */
export function releaseParts(args: readonly string[], seed: string, peer: string): Part[] {
  if (!/^[1-9]\d{0,8}$/.test(seed)) throw new Error(`SEED must be a whole number from 1 to 999999999, not "${seed}".`);
  const programs = programsOf(seed, peer);
  const names = [...Object.keys(suites), ...Object.keys(programs)];
  return (args.length > 0 ? args : names).flatMap((arg): Part[] => {
    const [name = '', ...filters] = arg.split(':');
    if (!names.includes(name)) throw new Error(`Unknown part "${name}". The parts are ${names.join(', ')}.`);
    const config = suites[name];
    if (filters.length === 0) return [config ? { name, config, filters } : { name, command: programs[name] ?? [] }];
    if (!config) throw new Error(`Only ${Object.keys(suites).join(', ')} take a filter, not ${name}.`);
    if (filters.some((filter) => filter === '' || filter.startsWith('-')))
      throw new Error(`Bad filter in "${arg}". Give a part of a test file's path, as in long:compose.`);
    // One run for each, because vitest ignores a filter that matches no file as long as another one matches.
    return filters.map((filter) => ({ name: `${name}:${filter}`, config, filters: [filter] }));
  });
}

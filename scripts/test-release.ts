// make test-release [PARTS="PART[:FILTER]..."]: everything that CI leaves out, with a fresh seed. A skip is a failure.
import { randomInt } from 'node:crypto';
import { TestRun } from './test-run.ts';

const seed = process.env.SEED ?? String(randomInt(1, 1e9));
if (!/^\d+$/.test(seed)) usage(`SEED must be a whole number, not "${seed}"`);
process.env.SEED = seed;

/** The vitest configuration of a part. A filter selects its files. */
const suites: Readonly<Record<string, string>> = {
  reference: 'vitest.reference.config.ts',
  // Their property and fault tests draw other cases than in CI.
  unit: 'vitest.config.ts',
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

const programs: Readonly<Record<string, readonly string[]>> = {
  fuzz: offline(node('fuzz', '100000', seed)),
  differential: offline(node('differential', '--peer', process.env.KUBERNETES_PEER ?? '', '--seed', seed)),
  growth: offline(node('growth', '--items', '3000', '--sample', '1000', '--seed', seed)),
  durability: node('durability', '1000', seed),
  simulator: node('simulation', '--first', seed, '--seeds', '2000'),
  kills: node('kills', '100', seed),
  'etcd-faults': node('etcd-faults', '--seed', seed),
  'node-faults': node('node-faults', '100', seed),
  'node-stress': node('node-stress', '--seed', seed),
};

function usage(message: string): never {
  console.error(message);
  process.exit(2);
}

const names = [...Object.keys(suites), ...Object.keys(programs)];
const parts = (process.argv.length > 2 ? process.argv.slice(2) : names).map((part) => {
  const [name = '', ...filters] = part.split(':');
  if (!names.includes(name)) usage(`Unknown part "${name}". The parts are ${names.join(', ')}.`);
  if (filters.length > 0 && !suites[name]) usage(`Only ${Object.keys(suites).join(', ')} take a filter, not ${name}.`);
  return { part, name, filters };
});

const run = new TestRun();
run.program('build', process.execPath, ['scripts/build.ts']);
for (const { part, name, filters } of parts) {
  console.log(`\n== SEED=${seed} make test-release PARTS=${part}`);
  const config = suites[name];
  const [command = '', ...args] = programs[name] ?? [];
  if (config) run.vitest(config, filters);
  else if (name === 'differential' && !process.env.KUBERNETES_PEER)
    run.skip('differential: set KUBERNETES_PEER to a directory with kube-apiserver and etcd');
  else run.program(name, command, args);
}
console.log(`\nThe seed was ${seed}.`);
process.exit(run.finish({ skipsFail: true }));

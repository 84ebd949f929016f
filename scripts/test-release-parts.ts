// The parts of make test-release.
import { commandOf, harnesses } from './test-harnesses.ts';

/**
 * The Vitest projects. A filter selects their files. Those of CI are here too, because their property and fault tests
 * draw other cases, and because a skip is a failure.
 */
const projects = ['reference', 'unit', 'integration', 'e2e', 'long', 'vm'];

const programsOf = (seed: string, peer: string): Readonly<Record<string, readonly string[]>> => ({
  ...Object.fromEntries(
    Object.entries(harnesses).map(([name, harness]) => [name, commandOf(harness, harness.releaseArgs(seed, peer))]),
  ),
  soak: commandOf(harnesses['node-stress'], ['--soak', '--seed', seed]),
  bench: [process.execPath, 'bench/release.ts'],
});

export type Part = { readonly name: string } & (
  | { readonly project: string; readonly filters: readonly string[] }
  | { readonly command: readonly string[] }
);

/** Resolves arguments of the form PART[:FILTER]...; none select all parts. Throws on bad input. */
export function releaseParts(args: readonly string[], seed: string, peer: string): Part[] {
  if (!/^[1-9]\d{0,8}$/.test(seed)) throw new Error(`SEED must be a whole number from 1 to 999999999, not "${seed}".`);
  const programs = programsOf(seed, peer);
  const names = [...projects, ...Object.keys(programs)];
  return (args.length > 0 ? args : names).flatMap((arg): Part[] => {
    const [name = '', ...filters] = arg.split(':');
    if (!names.includes(name)) throw new Error(`Unknown part "${name}". The parts are ${names.join(', ')}.`);
    const project = projects.find((one) => one === name);
    if (filters.length === 0) return [project ? { name, project, filters } : { name, command: programs[name] ?? [] }];
    if (!project) throw new Error(`Only ${projects.join(', ')} take a filter, not ${name}.`);
    if (filters.some((filter) => filter === '' || filter.startsWith('-')))
      throw new Error(`Bad filter in "${arg}". Give a part of a test file's path, as in long:compose.`);
    // One run for each, because vitest ignores a filter that matches no file as long as another one matches.
    return filters.map((filter) => ({ name: `${name}:${filter}`, project, filters: [filter] }));
  });
}

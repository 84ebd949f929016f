// Turns the arguments of scripts/test.ts into Vitest's.
import { globSync, statSync } from 'node:fs';
import { relative, resolve, sep } from 'node:path';
import { projects as definitions } from '../vitest.config.ts';

export interface Selection {
  readonly project: string;
  /** Whether its tests run the built command. */
  readonly needsBuild: boolean;
  readonly vitestArgs: readonly string[];
}

const withProcesses = ['e2e', 'long', 'vm'];
const projects = Object.keys(definitions);

/** Reads PROJECT [--coverage] [PATH], where PATH is relative to `root`. Throws on bad input. */
export function selectTests([project = '', ...rest]: readonly string[], root: string): Selection {
  if (!projects.includes(project))
    throw new Error(`Unknown suite "${project}". The suites are ${projects.join(', ')}.`);
  const [path, ...others] = rest.filter((arg) => arg !== '--coverage');
  // Vitest would ignore a path without tests as long as another one has some.
  if (others.length > 0) throw new Error('DIR takes one folder or file. Name a folder that contains them all.');
  const filter = path === undefined ? '' : filterOf(path, root);
  if (filter && !hasTests(project, filter, root)) {
    const other = projects.find((one) => hasTests(one, filter, root));
    const remedy = other ? `Its tests are in the suite ${other}` : 'Name a test file, or a folder with tests';
    throw new Error(`The suite ${project} has no tests in ${path}. ${remedy}.`);
  }
  const folder = filter.replace(/[^/]*$/, '') || 'src/';
  const coverage = rest.includes('--coverage') ? ['--coverage', `--coverage.include=${folder}**/*.ts`] : [];
  return {
    project,
    needsBuild: withProcesses.includes(project),
    vitestArgs: [...(filter ? [filter] : []), ...coverage],
  };
}

/** A filter matches any part of a path, so without the slash src/node/network would select network-policy too. */
function filterOf(path: string, root: string): string {
  const stats = statSync(resolve(root, path), { throwIfNoEntry: false });
  const name = relative(root, resolve(root, path));
  if (!stats || name.startsWith('..'))
    throw new Error(`DIR must be a folder or file of this checkout, such as src/node/kubelet, not "${path}".`);
  return stats.isDirectory() && name !== '' ? `${name}/` : name;
}

function hasTests(project: string, filter: string, root: string): boolean {
  const { include = [], exclude } = definitions[project] ?? {};
  return globSync(include, { cwd: root, exclude }).some((file) =>
    file.replaceAll(sep, '/').startsWith(filter.replaceAll(sep, '/')),
  );
}

// The software bill of materials, in CycloneDX. Bundled packages are development dependencies, so a user's "npm audit"
// does not see them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import packageJson from '../package.json' with { type: 'json' };
import { packageDirectories } from './licenses.ts';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: unknown;
}

const componentOf = ({ name, version, license }: Manifest) => ({
  type: 'library',
  name,
  version,
  purl: `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`,
  licenses: typeof license === 'string' ? [{ expression: license }] : undefined,
});
type Component = ReturnType<typeof componentOf>;

function documentOf(all: readonly Component[]): string {
  const unique = new Map(all.map((component) => [component.purl, component]));
  const components = [...unique.keys()].sort().map((purl) => unique.get(purl));
  // Skiff's name on npm belongs to another project, whose advisories a package URL would select.
  const metadata = { component: { ...componentOf(packageJson), type: 'application', purl: undefined } };
  return `${JSON.stringify({ bomFormat: 'CycloneDX', specVersion: '1.5', version: 1, metadata, components }, null, 2)}\n`;
}

const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'));

/** Lists the npm packages that `inputs` belong to, and those in the `unpacked` directories. */
export const sbomOf = (inputs: readonly string[], unpacked: readonly string[] = []): string =>
  documentOf(
    [...packageDirectories(inputs), ...unpacked].map((dir) => componentOf(readJson(join(dir, 'package.json')))),
  );

export const mergeSboms = (files: readonly string[]): string =>
  documentOf(files.flatMap((file): Component[] => readJson(file).components));

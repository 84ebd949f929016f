import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import packageJson from '../../package.json' with { type: 'json' };
import { writeTarball } from './tarball.ts';

/** Copies the built package below `work`, with all that it needs at run time on Linux, and returns its directory. */
export function stagePackage(work: string): string {
  const dir = join(work, 'package');
  for (const name of ['dist', 'LICENSE', 'NOTICE', 'README.md'])
    cpSync(name, join(dir, name), { recursive: true, filter: (file) => !file.endsWith('.map') });
  const { scripts: _scripts, devDependencies: _dev, allowScripts: _allowed, ...manifest } = packageJson;
  writeFileSync(join(dir, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  return dir;
}

export const buildNpmTarball = (packageDir: string, out: string): string =>
  writeTarball(packageDir, join(out, `skiff-${packageJson.version}.tgz`));

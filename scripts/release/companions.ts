// The release files that describe the packages, and are not installed.
import { cpSync, globSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import packageJson from '../../package.json' with { type: 'json' };
import { mergeSboms } from '../sbom.ts';
import { writeTarball } from './tarball.ts';

const prefix = `skiff-${packageJson.version}`;

export function buildSourceMaps(work: string, out: string): string {
  const dir = join(work, `${prefix}-source-maps`);
  for (const file of globSync('dist/**/*.map')) cpSync(file, join(dir, file));
  return writeTarball(dir, join(out, `${basename(dir)}.tar.gz`));
}

export function buildSbom(out: string): string {
  const file = join(out, `${prefix}.cdx.json`);
  writeFileSync(file, mergeSboms(['dist/sbom.cdx.json', 'dist/node_modules/sbom.cdx.json']));
  return file;
}

// Writes the release files and their checksums. Usage: node scripts/release/main.ts [DIRECTORY]
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, join, resolve } from 'node:path';
import { buildSbom, buildSourceMaps } from './companions.ts';
import { architectures, buildDebianPackage, buildLinuxArchive, stageLinuxTree } from './linux.ts';
import { buildNpmTarball, stagePackage } from './npm-package.ts';

const out = resolve(process.argv[2] ?? 'release');
process.umask(0o022);
process.env.PATH = [resolve('node_modules/.bin'), process.env.PATH].join(delimiter);
execFileSync(process.execPath, ['scripts/prepare.js'], { stdio: 'inherit' });
mkdirSync(out, { recursive: true });

const work = mkdtempSync(join(tmpdir(), 'skiff-release-'));
try {
  const packageDir = stagePackage(work);
  const files = [buildNpmTarball(packageDir, out), buildSourceMaps(work, out), buildSbom(out)];
  for (const architecture of architectures) {
    const tree = stageLinuxTree(packageDir, architecture, work);
    files.push(buildLinuxArchive(tree, out), buildDebianPackage(tree, architecture, out));
  }
  const sums = files.map((file) => `${hash('sha256', readFileSync(file))}  ${basename(file)}\n`);
  writeFileSync(join(out, 'SHA256SUMS'), sums.join(''));
  console.log([...files, join(out, 'SHA256SUMS')].join('\n'));
} finally {
  rmSync(work, { recursive: true });
}

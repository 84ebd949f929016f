import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { skiffVersion } from '../../src/lib/version.ts';
import { copySource } from '../support/hosts/programs/package.ts';

/** Runs `make dist` into `dir`, or copies the files of an earlier run from $RELEASE_DIR. Returns their paths. */
export function releaseFiles(dir: string) {
  const { RELEASE_DIR } = process.env;
  if (RELEASE_DIR) cpSync(RELEASE_DIR, dir, { recursive: true });
  else execFileSync(process.execPath, ['scripts/release/main.ts', dir], { cwd: copySource(dir) });
  const native = process.arch === 'x64' ? 'amd64' : process.arch;
  return {
    tarball: join(dir, `skiff-${skiffVersion}.tgz`),
    deb: (arch = native) => join(dir, `skiff_${skiffVersion}_${arch}.deb`),
    archive: (arch = native) => join(dir, `skiff-${skiffVersion}-linux-${arch}.tar.gz`),
  };
}

import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const lock: { packages: Record<string, { version: string; integrity?: string } | undefined> } = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../package-lock.json'), 'utf8'),
);

export function lockedVersion(name: string): string {
  const version = lock.packages[`node_modules/${name}`]?.version;
  if (!version) throw new Error(`${name} is not in package-lock.json`);
  return version;
}

/**
 * Unpacks an npm package, which may be for another platform, below `parent` and returns its directory. npm verifies it
 * against the registry's checksum; a package in package-lock.json must also match the one there.
 */
export function fetchPackage(name: string, parent: string, version = lockedVersion(name)): string {
  const cwd = mkdtempSync(join(parent, 'npm-'));
  // During "npm pack" or "npm install -g", this npm inherits the flags of that one.
  const flags = ['--pack-destination=.', '--no-dry-run', '--no-json', '--no-global', '--loglevel=error'];
  const args = ['pack', ...flags, '--prefer-offline', `${name}@${version}`];
  // On Windows, npm is a batch file.
  execFileSync('npm', args, { cwd, shell: process.platform === 'win32' });
  const [tarball] = readdirSync(cwd);
  if (!tarball) throw new Error(`npm did not fetch ${name}@${version}`);
  const integrity = lock.packages[`node_modules/${name}`]?.integrity;
  if (integrity && integrity !== `sha512-${hash('sha512', readFileSync(join(cwd, tarball)), 'base64')}`)
    throw new Error(`${name}@${version} does not match its checksum in package-lock.json`);
  execFileSync('tar', ['-xf', tarball, '--strip-components=1', '--no-same-owner'], { cwd });
  return cwd;
}

import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** The Debian mirror in this machine's apt configuration. */
export function debianMirror(): string {
  const args = ['indextargets', '--no-release-info', '--format', '$(REPO_URI)'];
  const repositories = execFileSync('apt-get', args, { encoding: 'utf8' }).split('\n');
  const mirror = repositories.find((uri) => /\/debian\/?$/.test(uri));
  if (!mirror) throw new Error("apt's sources name no Debian mirror");
  return mirror;
}

/** The host's apt, with sources and state of its own in `dir`, so that nothing is installed. */
function aptFor(suite: string, dir: string, architecture?: string) {
  for (const name of ['lists/partial', 'cache', 'parts']) mkdirSync(join(dir, name), { recursive: true });
  writeFileSync(join(dir, 'sources.list'), `deb [signed-by=${KEYRING}] ${debianMirror()} ${suite} main\n`);
  writeFileSync(join(dir, 'status'), '');
  const options = Object.entries({
    'Dir::Etc::SourceList': join(dir, 'sources.list'),
    'Dir::Etc::SourceParts': join(dir, 'parts'),
    'Dir::State::Lists': join(dir, 'lists'),
    'Dir::State::status': join(dir, 'status'),
    'Dir::Cache': join(dir, 'cache'),
    'Acquire::Languages': 'none',
    ...(architecture && { 'APT::Architecture': architecture, 'APT::Architectures': architecture }),
  }).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  const apt = (...args: string[]) => execFileSync('apt-get', [...options, ...args], { cwd: dir, stdio: 'pipe' });
  apt('update');
  return apt;
}

/** Unpacks packages of a Debian suite into `dir` and returns their /usr/bin. */
export function unpackDebianPackage(
  packages: string | readonly string[],
  suite: string,
  dir: string,
  architecture?: string,
): string {
  aptFor(suite, dir, architecture)('download', ...[packages].flat());
  for (const name of readdirSync(dir))
    if (name.endsWith('.deb')) execFileSync('dpkg', ['-x', name, 'root'], { cwd: dir });
  return join(dir, 'root/usr/bin');
}

const CACHE = process.env.SKIFF_DRIVER_CACHE ?? join(import.meta.dirname, '../../../../.tools/driver');

/** Fills the cache directory `name` once, and returns it. Another suite may be filling it at the same time. */
export function cachedDirectory(name: string, fill: (dir: string) => void): string {
  const dir = join(CACHE, name);
  if (existsSync(dir)) return dir;
  const staging = `${dir}.${process.pid}.new`;
  fill(staging);
  if (existsSync(dir)) rmSync(staging, { recursive: true });
  else renameSync(staging, dir);
  return dir;
}

/** Unpacks packages once, into the cache directory `name`. Returns their /usr. */
export function cachedDebianPackages(name: string, packages: readonly string[], suite: string): string {
  return join(
    cachedDirectory(name, (dir) => unpackDebianPackage(packages, suite, dir)),
    'root/usr',
  );
}

/** Downloads a suite's packages, with the dependencies that the system in `root` lacks. Returns the files' directory. */
export function downloadForRoot(packages: readonly string[], suite: string, dir: string, root: string): string {
  const apt = aptFor(suite, dir);
  copyFileSync(join(root, 'var/lib/dpkg/status'), join(dir, 'status'));
  mkdirSync(join(dir, 'cache/archives/partial'), { recursive: true });
  apt('install', '--yes', '--download-only', '--no-install-recommends', ...packages);
  return join(dir, 'cache/archives');
}

export const unpackContainerd = (suite: string, dir: string): string => unpackDebianPackage('containerd', suite, dir);

/** A runc that supports user namespaces, installed once. Debian's needs a newer glibc. Returns its directory. */
export function currentRunc(): string {
  const prefix = join(CACHE, 'runc');
  if (!existsSync(join(prefix, 'bin/runc')))
    execFileSync('micromamba', [
      'create',
      '-qy',
      '-p',
      prefix,
      '--override-channels',
      '-c',
      'conda-forge',
      'runc>=1.2',
    ]);
  return join(prefix, 'bin');
}

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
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

/**
 * Unpacks packages of a Debian suite into `dir` and returns their /usr/bin. apt runs with
 * its own sources and state, so nothing is installed.
 */
export function unpackDebianPackage(
  packages: string | readonly string[],
  suite: string,
  dir: string,
  architecture?: string,
): string {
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
  const run = (program: string, ...args: string[]) => execFileSync(program, args, { cwd: dir, stdio: 'pipe' });
  run('apt-get', ...options, 'update');
  run('apt-get', ...options, 'download', ...[packages].flat());
  for (const name of readdirSync(dir)) if (name.endsWith('.deb')) run('dpkg', '-x', name, 'root');
  return join(dir, 'root/usr/bin');
}

export const unpackContainerd = (suite: string, dir: string): string => unpackDebianPackage('containerd', suite, dir);

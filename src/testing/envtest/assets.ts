import { createHash } from 'node:crypto';
import { chmodSync, lstatSync, readFileSync, readlinkSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { makeDirectorySync } from '../../lib/fs/make-directory.ts';
import { replaceFile } from '../../lib/fs/replace-file.ts';
import { baselineMinor, type Minor, minorVersion } from '../../lib/kubernetes-version.ts';
import { programsOn } from '../../lib/process/find-program.ts';
import { skiffVersion } from '../../lib/version.ts';

export interface AssetOptions {
  /** Where to make them; default: a directory of this Skiff's own in the user's cache. */
  readonly dir?: string;
  /** The Kubernetes version; default: the baseline. */
  readonly minor?: Minor;
  /** The program to run, and the script that is Skiff. */
  readonly node: string;
  readonly script: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly platform?: NodeJS.Platform;
}

/**
 * Makes the directory that KUBEBUILDER_ASSETS names: `kube-apiserver` and `etcd`, which run this Skiff, and `kubectl`,
 * a link to the one on PATH where there is one. Answers with its absolute path; making it again changes nothing.
 * https://book.kubebuilder.io/reference/envtest.html
 */
export function ensureAssets(options: AssetOptions): string {
  const { node, env, minor = baselineMinor, platform = process.platform } = options;
  if (platform === 'win32') {
    throw new ConfigurationError('The envtest programs are shell scripts, which Windows cannot run. Use WSL.');
  }
  const script = realpathSync(options.script);
  const version = minor === baselineMinor ? undefined : minorVersion(minor);
  const name = [skiffVersion, hash(node, script), version ?? []].flat().join('-');
  const dir = resolve(options.dir ?? join(cacheDir(env), 'skiff', 'envtest', name));
  makeDirectorySync(dir, 0o700);
  const programs = ['kube-apiserver', 'etcd'];
  for (const program of programs) refuseForeignProgram(join(dir, program));
  for (const program of programs) {
    const file = join(dir, program);
    const option = version && program === 'kube-apiserver' ? ` --kubernetes-version ${version}` : '';
    replaceFile(file, `#!/bin/sh\nexec ${quoted(node)} ${quoted(script)} envtest ${program}${option} -- "$@"\n`);
    chmodSync(file, 0o700);
  }
  const [kubectl] = programsOn(env.PATH ?? '', 'kubectl', (other) => resolve(other) !== dir);
  if (kubectl !== undefined) link(kubectl, join(dir, 'kubectl'));
  return dir;
}

/** The directory may hold the real programs, from setup-envtest. */
function refuseForeignProgram(file: string): void {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  const isSmallFile = stats?.isFile() && stats.size < 16_384;
  if (!stats || (isSmallFile && /^#!\/bin\/sh\nexec .* envtest /s.test(readFileSync(file, 'utf8')))) return;
  throw new ConfigurationError(`${file} was not written by Skiff. Move it away, or choose another directory.`);
}

const cacheDir = (env: AssetOptions['env']): string => env.XDG_CACHE_HOME || join(homedir(), '.cache');

const hash = (...parts: readonly string[]): string =>
  createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 8);

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

function link(target: string, file: string): void {
  const existing = lstatSync(file, { throwIfNoEntry: false });
  // Anything but a symlink is the user's own kubectl.
  if (existing && (!existing.isSymbolicLink() || readlinkSync(file) === target)) return;
  rmSync(file, { force: true });
  symlinkSync(target, file);
}

import { execFile } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { rename } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import packageJson from '../../../../package.json' with { type: 'json' };
import { ignoreErrno } from '../../../../src/lib/errors/errno.ts';
import { needs } from '../../needs.ts';
import { toolPath } from '../requirements.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../../..');

/** PATH with the Node that runs the tests first: the system's may be too old for the installed command. */
export const pathWithNode = [dirname(process.execPath), process.env.PATH].join(delimiter);

/** Runs npm in `cwd` and returns its output. */
export async function npm(cwd: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, PATH: pathWithNode };
  return (await run('npm', ['--no-audit', '--no-fund', '--no-update-notifier', ...args], { cwd, env })).stdout.trim();
}

/** Copies what a build needs to a folder below `dir`, since other tests run from this dist folder. Returns that folder. */
export function copySource(dir: string): string {
  const source = join(dir, 'source');
  const inputs = [
    'src',
    'scripts',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
    'tsconfig.types.json',
    'LICENSE',
    'NOTICE',
    'README.md',
  ];
  for (const name of inputs) cpSync(join(root, name), join(source, name), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(source, 'node_modules'));
  return source;
}

/** Runs `npm pack` on a copy and returns the tarball. */
export async function packTarball(dir: string): Promise<string> {
  return join(dir, await npm(copySource(dir), 'pack', '--silent', '--ignore-scripts=false', '--pack-destination', dir));
}

/**
 * Like `packTarball`, but packs the checkout's own dist folder if nothing was built since "npm run prepare" completed
 * it, as in CI.
 */
export async function packCurrentBuild(dir: string): Promise<string> {
  // Rebuilds the bundles if the source has changed.
  await run(join(root, 'skiff'), ['version']);
  const changedAt = (path: string) => statSync(join(root, 'dist', path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const addedByPrepare = ['types', 'node_modules/THIRD-PARTY-NOTICES.txt'];
  if (addedByPrepare.some((path) => changedAt(path) < changedAt('skiff.mjs'))) return packTarball(dir);

  const copy = join(dir, 'package');
  for (const name of packageJson.files.filter((pattern) => !pattern.startsWith('!')))
    cpSync(join(root, name), join(copy, name), { recursive: true });
  // Before version 11, npm runs "prepare" in spite of --ignore-scripts.
  const scripts = { ...packageJson.scripts, prepare: undefined };
  writeFileSync(join(copy, 'package.json'), JSON.stringify({ ...packageJson, scripts }));
  return join(dir, await npm(copy, 'pack', '--silent', '--pack-destination', dir));
}

/** Installs the tarball into a new project and returns the path of the command. */
export async function installTarball(tarball: string, project: string): Promise<string> {
  mkdirSync(project, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{"type":"module"}');
  // Pins the dependencies to the versions that are already in npm's cache.
  cpSync(join(root, 'package-lock.json'), join(project, 'package-lock.json'));
  await npm(project, 'install', '--prefer-offline', tarball);
  return join(project, 'node_modules', '.bin', 'skiff');
}

/** Checks a release out into the empty `dir`, and builds it with the packages that its own lock file names. */
async function buildRelease(commit: string, dir: string): Promise<void> {
  // From links to today's packages, npm replaces only those that differ. It would write its own files in place.
  const checkOut =
    'git archive "$1" | tar -x -C "$2" && mkdir "$2/node_modules" && cp -al node_modules/* node_modules/.bin "$2/node_modules"';
  await run('sh', ['-c', checkOut, 'sh', commit, dir], { cwd: root });
  await npm(dir, 'install', '--no-save', '--include=dev', '--ignore-scripts', '--prefer-offline');
  if (!existsSync(join(dir, 'node_modules/.bin/node'))) await npm(dir, 'rebuild', 'node', '--ignore-scripts=false');
  // The command builds itself with esbuild, a Go program.
  await run(join(dir, 'skiff'), ['version'], { env: { ...process.env, GOGC: '400' } });
}

/** A release never changes, so it is built once, in .tools. */
async function builtRelease(commit: string): Promise<string> {
  const id = (await run('git', ['rev-parse', commit], { cwd: root })).stdout.slice(0, 12);
  const dir = toolPath(`releases/${id}`);
  if (existsSync(dir)) return dir;
  mkdirSync(dirname(dir), { recursive: true });
  const staging = mkdtempSync(`${dir}.`);
  try {
    // Tests also run a release as another user.
    chmodSync(staging, 0o755);
    await buildRelease(commit, staging);
    // Another test may have been first.
    await rename(staging, dir).catch(ignoreErrno('ENOTEMPTY'));
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return dir;
}

/** The command of a release. Other tests use the same files. */
export async function releaseCommand(commit: string): Promise<string> {
  needs('whyNoRelease()');
  return join(await builtRelease(commit), 'skiff');
}

/** For a test that changes a release's files: copies them into `dir`, and returns the path of the command. */
export async function checkOutRelease(commit: string, dir: string): Promise<string> {
  const built = dirname(await releaseCommand(commit));
  const libraries = join(built, 'node_modules');
  cpSync(built, dir, { recursive: true, preserveTimestamps: true, filter: (path) => path !== libraries });
  symlinkSync(libraries, join(dir, 'node_modules'));
  return join(dir, 'skiff');
}

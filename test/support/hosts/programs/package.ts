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

/** The packages that a release's lock file names. They are installed once, into .tools. */
async function librariesOf(commit: string, checkout: string): Promise<string> {
  const id = (await run('git', ['rev-parse', commit], { cwd: root })).stdout.slice(0, 12);
  const dir = toolPath(`release-${id}`);
  if (existsSync(dir)) return join(dir, 'node_modules');
  mkdirSync(dirname(dir), { recursive: true });
  const staging = mkdtempSync(`${dir}.`);
  try {
    // Tests also run a release as another user.
    chmodSync(staging, 0o755);
    for (const name of ['package.json', 'package-lock.json']) cpSync(join(checkout, name), join(staging, name));
    // From links to today's packages, npm replaces only those that differ. It would write its own files in place.
    await run(
      'sh',
      ['-c', 'mkdir "$1" && cp -al node_modules/* node_modules/.bin "$1"', 'sh', join(staging, 'node_modules')],
      { cwd: root },
    );
    await npm(staging, 'install', '--no-save', '--include=dev', '--ignore-scripts', '--prefer-offline');
    if (!existsSync(join(staging, 'node_modules/.bin/node')))
      await npm(staging, 'rebuild', 'node', '--ignore-scripts=false');
    // Another test may have been first.
    await rename(staging, dir).catch(ignoreErrno('ENOTEMPTY'));
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return join(dir, 'node_modules');
}

/** Checks a release out into `dir` and returns the path of its command, which builds on first use. */
export async function checkOutRelease(commit: string, dir: string): Promise<string> {
  needs('whyNoRelease()');
  mkdirSync(dir, { recursive: true });
  await run('sh', ['-c', 'git archive "$1" | tar -x -C "$2"', 'sh', commit, dir], { cwd: root });
  symlinkSync(await librariesOf(commit, dir), join(dir, 'node_modules'));
  return join(dir, 'skiff');
}

// Debian's Docker and Podman, and a base image for the node image that needs no registry. Built once, outside any test host.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import packageJson from '../../package.json' with { type: 'json' };
import { findProgram } from '../../src/utils/process/find-program.ts';
import { debianMirror, unpackDebianPackage } from './containerd-packages.ts';

const root = join(import.meta.dirname, '../..');
const CACHE = process.env.SKIFF_DRIVER_CACHE ?? join(root, '.tools/driver');

const dockerfile = readFileSync(join(root, 'src/driver/image/Dockerfile'), 'utf8');
/** They are installed already, so that the Dockerfile's own steps succeed in a closed network. */
const packages = /--no-install-recommends([^&]+)/.exec(dockerfile)?.[1]?.match(/[\w.-]+/g) ?? [];
const manifest = JSON.stringify({
  dependencies: packageJson.dependencies,
  optionalDependencies: packageJson.optionalDependencies,
});

const run = (program: string, ...args: string[]) => execFileSync(program, args, { stdio: ['ignore', 2, 2] });

/** A directory with base.tar, and with the programs in docker/root and podman/root. */
export function engineFiles(): string {
  const key = createHash('sha256')
    .update(JSON.stringify([packages, manifest, process.version]))
    .digest('hex');
  const dir = join(CACHE, key.slice(0, 12));
  if (existsSync(dir)) return dir;
  const staging = `${dir}.new`;
  rmSync(staging, { recursive: true, force: true });
  // Debian 12's Docker cannot start a privileged container where root lacks a capability.
  unpackDebianPackage(['docker.io', 'docker-cli'], 'trixie', join(staging, 'docker'));
  unpackDebianPackage(['podman', 'conmon', 'netavark', 'mmdebstrap'], 'bookworm', join(staging, 'podman'));
  buildBaseImage(staging);
  renameSync(staging, dir);
  return dir;
}

function buildBaseImage(dir: string): void {
  const base = join(dir, 'base');
  const mmdebstrap = join(dir, 'podman/root/usr/bin/mmdebstrap');
  const options = ['--variant=apt', `--include=${packages.join()}`, '--dpkgopt=force-unsafe-io'];
  // In a mount namespace of its own, so that an interrupted build leaves no /dev or /proc below the cache.
  run('unshare', '--mount', mmdebstrap, ...options, 'trixie', base, debianMirror());
  writeFileSync(join(base, 'etc/apt/sources.list'), '');
  cpSync(process.execPath, join(base, 'usr/local/bin/node'));
  cpSync(dirname(dirname(realpathSync(findProgram('npm') ?? 'npm'))), join(base, 'usr/local/lib/node_modules/npm'), {
    recursive: true,
  });
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(base, 'usr/local/bin/npm'));
  const project = join(dir, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), manifest);
  run(
    'npm',
    'install',
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
    `--prefix=${project}`,
    `--cache=${base}/opt/npm-cache`,
  );
  const registry = execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' });
  mkdirSync(join(base, 'usr/local/etc'), { recursive: true });
  writeFileSync(join(base, 'usr/local/etc/npmrc'), `cache=/opt/npm-cache\noffline=true\nregistry=${registry}`);
  run('tar', '-cf', join(dir, 'base.tar'), '-C', base, '.');
  for (const done of [base, project]) rmSync(done, { recursive: true });
}

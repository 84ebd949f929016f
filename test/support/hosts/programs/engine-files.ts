// Debian's Docker and Podman, and a base image for the node image that needs no registry. Built once, outside any test host.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EngineFiles } from '../engine-host.ts';
import { nodeImagePackages } from './base-image.ts';
import { cachedDirectory, debianMirror, unpackDebianPackage } from './containerd-packages.ts';

const run = (program: string, ...args: string[]) => execFileSync(program, args, { stdio: ['ignore', 2, 2] });

export function engineFiles(engine: 'docker' | 'podman'): EngineFiles {
  const key = createHash('sha256')
    .update(JSON.stringify([nodeImagePackages, process.version]))
    .digest('hex');
  const dir = cachedDirectory(key.slice(0, 12), (staging) => {
    // Debian 12's Docker cannot start a privileged container where root lacks a capability.
    unpackDebianPackage(['docker.io', 'docker-cli'], 'trixie', join(staging, 'docker'));
    unpackDebianPackage(['podman', 'conmon', 'netavark', 'mmdebstrap'], 'bookworm', join(staging, 'podman'));
    buildBaseImage(staging);
  });
  return { programs: join(dir, engine, 'root'), baseImage: join(dir, 'base.tar') };
}

function buildBaseImage(dir: string): void {
  const base = join(dir, 'base');
  const mmdebstrap = join(dir, 'podman/root/usr/bin/mmdebstrap');
  const options = ['--variant=apt', `--include=${nodeImagePackages.join()}`, '--dpkgopt=force-unsafe-io'];
  // In a mount namespace of its own, so that an interrupted build leaves no /dev or /proc below the cache.
  run('unshare', '--mount', mmdebstrap, ...options, 'trixie', base, debianMirror());
  writeFileSync(join(base, 'etc/apt/sources.list'), '');
  cpSync(process.execPath, join(base, 'usr/local/bin/node'));
  run('tar', '-cf', join(dir, 'base.tar'), '-C', base, '.');
  rmSync(base, { recursive: true });
}

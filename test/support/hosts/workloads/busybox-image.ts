import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TarEntry } from '../../../../src/lib/fs/tar.ts';
import { packImage } from '../../../../src/node/container-runtime/oci/image.ts';
import type { Machine } from '../../../../src/node/container-runtime/pause/elf.ts';
import { hostMachine } from '../../../../src/node/container-runtime/pause/image.ts';
import { cachedDirectory, unpackDebianPackage } from '../programs/containerd-packages.ts';

export const busyboxImageName = 'docker.io/library/busybox:1.36';

/**
 * Builds an image from the installed static busybox (Debian: busybox-static), for machines without a registry. Returns
 * the path of an OCI archive in a new directory under /tmp, which the caller removes. `marker` becomes the environment
 * variable MARKER, and so changes the image ID. `groups` are lines for /etc/group.
 */
export const busyboxImage = (name = busyboxImageName, marker?: string, groups = ''): Promise<string> =>
  packBusybox('/bin/busybox', hostMachine(), name, marker, groups);

/** The same with Debian's busybox for another architecture, which is downloaded once. */
export function foreignBusyboxImage(architecture: Machine, name = busyboxImageName): Promise<string> {
  const dir = cachedDirectory(`busybox-${architecture}`, (dir) =>
    unpackDebianPackage('busybox-static', 'bookworm', dir, architecture),
  );
  return packBusybox(join(dir, 'root/bin/busybox'), architecture, name);
}

async function packBusybox(program: string, architecture: Machine, name: string, marker?: string, groups = '') {
  const applets = execFileSync('/bin/busybox', ['--list'], { encoding: 'utf8' }).trim().split('\n');
  const text = (data: string) => Buffer.from(data);
  const files: TarEntry[] = [
    ...['bin', 'etc', 'home', 'proc', 'root', 'sys', 'usr', 'usr/bin', 'var', 'dev'].map(
      (path): TarEntry => ({ path, type: 'directory', mode: 0o755 }),
    ),
    { path: 'tmp', type: 'directory', mode: 0o1777 },
    { path: 'bin/busybox', type: 'file', mode: 0o755, data: readFileSync(program) },
    ...applets
      .filter((a) => a !== 'busybox')
      .map((applet): TarEntry => ({ path: `bin/${applet}`, type: 'symlink', target: 'busybox' })),
    {
      path: 'etc/passwd',
      type: 'file',
      mode: 0o644,
      data: text('root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/home:/bin/false\n'),
    },
    { path: 'etc/group', type: 'file', mode: 0o644, data: text(`root:x:0:\nnogroup:x:65534:\n${groups}`) },
  ];
  const image = await packImage({
    name,
    architecture,
    cmd: ['sh'],
    env: ['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', ...(marker ? [`MARKER=${marker}`] : [])],
    files,
  });
  const file = join(mkdtempSync(join(tmpdir(), 'skiff-busybox-')), 'busybox.tar');
  writeFileSync(file, image);
  return file;
}

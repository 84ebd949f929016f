import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { debianMirror, unpackDebianPackage } from '../support/hosts/programs/containerd-packages.ts';

const CACHE = process.env.SKIFF_VM_CACHE ?? join(import.meta.dirname, '../../.tools/vm');
export const SUITE = 'trixie';
const PACKAGES = [
  'linux-image-cloud-amd64 systemd-sysv udev dbus libpam-systemd kmod procps openssh-server',
  'containerd runc crun containernetworking-plugins nftables iptables iproute2 conntrack haproxy busybox-static',
  'apparmor nfs-kernel-server docker.io docker-cli socat curl',
  'wireguard-tools tcpdump etcd-server e2fsprogs',
  'podman uidmap passt netavark aardvark-dns dbus-user-session tini',
].flatMap((line) => line.split(' '));
/** Started by the tests that need them. */
const DISABLED_UNITS =
  'containerd docker docker.socket etcd haproxy nfs-server nfs-blkmap apt-daily.timer fstrim.timer';

/** containerd 2 and the runc that goes with it, from Debian testing. */
export const NEWER_RUNTIME = '/opt/containerd-2';
export const GUEST_ADDRESS = '10.0.2.15';

const FILES = {
  'etc/hostname': 'guest\n',
  'etc/hosts': '127.0.0.1 localhost\n',
  'etc/resolv.conf': 'nameserver 10.0.2.3\n',
  'etc/fstab': '/dev/vda / ext4 defaults 0 0\n',
  'etc/systemd/network/uplink.network': `[Match]\nDriver=virtio_net\n[Network]\nAddress=${GUEST_ADDRESS}/24\nGateway=10.0.2.2\n`,
};

export interface GuestImage {
  readonly architecture: 'amd64' | 'arm64';
  readonly disk: string;
  readonly kernel: string;
  readonly initrd: string;
  readonly sshKey: string;
}

export const run = (program: string, ...args: string[]) => execFileSync(program, args, { stdio: ['ignore', 2, 2] });

export function writeFiles(root: string, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
}

/** Fills `root`, and writes the image's kernel and initrd. `work` is an empty scratch directory. */
type Install = (root: string, image: GuestImage, work: string) => void;

/** A Debian system with Node and without Skiff. Built once for each `content`. */
export function cachedImage(
  architecture: GuestImage['architecture'],
  content: readonly unknown[],
  install: Install,
): GuestImage {
  const imageIn = (dir: string): GuestImage => ({
    architecture,
    disk: join(dir, 'disk.raw'),
    kernel: join(dir, 'vmlinuz'),
    initrd: join(dir, 'initrd.img'),
    sshKey: join(dir, 'id_ed25519'),
  });
  const key = JSON.stringify([SUITE, ...content, FILES, process.version]);
  const dir = join(CACHE, createHash('sha256').update(key).digest('hex').slice(0, 12));
  if (existsSync(dir)) return imageIn(dir);

  const staging = `${dir}.new`;
  const [image, root, work] = [imageIn(staging), join(staging, 'root'), join(staging, 'work')];
  rmSync(staging, { recursive: true, force: true });
  mkdirSync(work, { recursive: true });
  install(root, image, work);
  run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', image.sshKey);
  writeFiles(root, { ...FILES, 'root/.ssh/authorized_keys': readFileSync(`${image.sshKey}.pub`, 'utf8') });
  run('mkfs.ext4', '-q', '-d', root, image.disk, '12G');
  for (const used of [root, work]) rmSync(used, { recursive: true });
  renameSync(staging, dir);
  return imageIn(dir);
}

export const guestImage = (): GuestImage => cachedImage('amd64', [PACKAGES, DISABLED_UNITS], installAmd64);

function installAmd64(root: string, image: GuestImage, work: string): void {
  // In a mount namespace of its own, so that an interrupted build leaves no /dev or /proc below the cache.
  run(
    'unshare',
    '--mount',
    'mmdebstrap',
    '--variant=apt',
    `--include=${PACKAGES.join(',')}`,
    '--dpkgopt=force-unsafe-io',
    ...['doc', 'locale'].map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`),
    `--customize-hook=chroot "$1" systemctl disable ${DISABLED_UNITS}`,
    '--customize-hook=chroot "$1" systemctl enable systemd-networkd',
    SUITE,
    root,
    debianMirror(),
  );
  copyFileSync(process.execPath, join(root, 'usr/local/bin/node'));
  mkdirSync(join(root, NEWER_RUNTIME));
  for (const name of ['containerd', 'runc']) {
    const bin = unpackDebianPackage(name, 'forky', join(work, name));
    for (const program of readdirSync(bin)) copyFileSync(join(bin, program), join(root, NEWER_RUNTIME, program));
  }
  copyFileSync(join(root, 'vmlinuz'), image.kernel);
  copyFileSync(join(root, 'initrd.img'), image.initrd);
}

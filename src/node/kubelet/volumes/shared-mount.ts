import { mkdir } from 'node:fs/promises';
import { mount, unmountBelow } from '../../../lib/fs/mount.ts';
import { canonicalPath, mountOf, mountsBelow } from '../../../lib/fs/mount-table.ts';

/**
 * Puts the kubelet's directory on a shared mount, which `mountPropagation` and CSI node plugins need. Where the host's
 * mount is not shared (in containers, without systemd), the directory is bind-mounted on itself. The mounts that it
 * has already wait in `parking` meanwhile; containers have their own copies of them.
 */
export async function ensureSharedMount(rootDir: string, parking?: string): Promise<void> {
  const dir = await canonicalPath(rootDir);
  const current = await mountOf(dir);
  if (current?.shared) return;
  if (current?.point !== dir) {
    // The bind mount would cover them, and covered mounts cannot be unmounted.
    if ((await mountsBelow(dir)).length === 0) await mount('--bind', dir, dir);
    else if (parking !== undefined) await bindWithMounts(dir, parking);
    else
      throw new Error(
        `volumes are already mounted below ${dir}; stop the node and its pods (see "skiff help down"), and start it again`,
      );
  }
  await mount('--make-rshared', dir);
}

async function bindWithMounts(dir: string, parking: string): Promise<void> {
  await mkdir(parking, { recursive: true, mode: 0o700 });
  await mount('--rbind', dir, parking);
  await unmountBelow(dir);
  await mount('--rbind', parking, dir);
  await unmountBelow(parking);
}

import { stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { SIZED_NAME } from '../../../kube/api/helpers/sized-volumes.ts';
import type { CheckResult } from '../../../lib/check-result.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { type Mount, mountsBelow } from '../../../lib/fs/mount-table.ts';
import { failed } from './checks.ts';

/** What ext4 shows after an error. Skiff itself mounts no sized volume read-only. */
const FAILED_OPTIONS = ['ro', 'emergency_ro', 'shutdown'];

/** XFS shows nothing in the mount table once it has shut down, but fails every call. */
const hasFailed = async ({ options, point }: Mount): Promise<boolean> =>
  options.some((option) => FAILED_OPTIONS.includes(option)) ||
  stat(point).then(
    () => false,
    (error: unknown) => isErrno(error, 'EIO'),
  );

/** Undefined unless the file system of a mounted sized volume no longer takes writes. */
export async function checkSizedVolumes(podsDir: string): Promise<CheckResult | undefined> {
  for (const mount of await mountsBelow(podsDir)) {
    const name = basename(mount.point);
    if (!SIZED_NAME.test(name) || !(await hasFailed(mount))) continue;
    return failed(
      'volumes',
      `the file system of the volume ${name} is read-only or has shut down`,
      `Look for disk errors in "dmesg". Then delete all pods that use it, so that it is checked and mounted again. This names its claim: kubectl get pv -o custom-columns=HANDLE:.spec.csi.volumeHandle,NAMESPACE:.spec.claimRef.namespace,CLAIM:.spec.claimRef.name`,
    );
  }
  return undefined;
}

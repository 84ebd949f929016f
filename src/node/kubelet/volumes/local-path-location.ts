import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { PersistentVolume } from '../../../kube/api/core/v1.gen.ts';
import { isLocalPathVolume, isVolumePath } from '../../../kube/api/helpers/local-path-orders.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';

const statIfPresent = (path: string) => stat(path, { bigint: true }).catch(ignoreErrno('ENOENT', 'ENOTDIR'));

/**
 * A PersistentVolume's path is immutable, but the node's volume directory can move. Returns the spec with the path that has
 * the data. Throws if both have some: either could be the stale copy, or belong to another cluster.
 */
export async function withCurrentPath(volume: PersistentVolume, volumesDir: string): Promise<PersistentVolume['spec']> {
  const { metadata, spec } = volume;
  const { local } = spec;
  if (!local || !isLocalPathVolume(volume) || !isVolumePath(local.path, metadata.name)) return spec;
  const path = join(volumesDir, metadata.name);
  if (path === local.path) return spec;
  const [recorded, current] = await Promise.all([statIfPresent(local.path), statIfPresent(path)]);
  if (!current) return spec;
  if (recorded && (recorded.dev !== current.dev || recorded.ino !== current.ino)) {
    throw new Error(
      `the volume exists at ${quote(local.path)} and at ${quote(path)}. Rename the obsolete copy; to clone a cluster, use "skiff backup create FILE" and "skiff restore"`,
    );
  }
  return { ...spec, local: { ...local, path } };
}

import { statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { quantityUnits } from '../../../kube/schema/scalars/quantity.ts';
import { podResources } from '../cgroups/resources.ts';
import type { NodeAllocatable } from '../env/downward-api.ts';
import { volumeDir } from './pod-mounts.ts';
import type { VolumeResize } from './types.ts';

/** A tmpfs volume's size in bytes: the smallest of sizeLimit, the pod's memory limit and node allocatable. */
export function memorySize(pod: Pod, sizeLimit: string | undefined, allocatable: NodeAllocatable): number {
  const limits = [podResources(pod).memoryLimit ?? 0, quantityUnits(sizeLimit)].filter((bytes) => bytes > 0);
  return Math.min(quantityUnits(allocatable.memory), ...limits);
}

export interface MountedSize {
  readonly pages: number;
  readonly pageBytes: number;
}

/** Undefined if nothing is mounted there. The kernel answers for a tmpfs at once. */
function mountedSize(dir: string): MountedSize | undefined {
  const found = statSync(dir, { throwIfNoEntry: false });
  if (!found || found.dev === statSync(dirname(dir)).dev) return undefined;
  const { blocks, bsize } = statfsSync(dir);
  return { pages: blocks, pageBytes: bsize };
}

/** The pod's mounted memory volumes that have another size than they should. Reading the mounts needs no checkpoint. */
export function memoryResizes(
  pod: Pod,
  podsDir: string,
  allocatable: NodeAllocatable,
  sizeOf = mountedSize,
): VolumeResize[] {
  return (pod.spec.volumes ?? []).flatMap(({ name, emptyDir }) => {
    if (emptyDir?.medium !== 'Memory') return [];
    const dir = volumeDir(podsDir, pod, 'empty-dir', name);
    const current = sizeOf(dir);
    if (!current) return [];
    const bytes = memorySize(pod, emptyDir.sizeLimit, allocatable);
    const pages = Math.ceil(bytes / current.pageBytes);
    return pages === current.pages ? [] : { name, dir, bytes, grows: pages > current.pages };
  });
}

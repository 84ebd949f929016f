import type { KubeObject } from '../../api/machinery/resource.ts';
import { jsonGrowth, jsonSize } from '../../schema/json/json-size.ts';

/** Throws to refuse a write. `resource` is "pods", "nodes/status" and so on; `old` is absent for a create. */
export type GrowthCheck = (resource: string, object: KubeObject, old: KubeObject | undefined) => void;

/** A scale-down, a cordon or a new condition adds a field and its managedFields entry. */
const SMALL_UPDATE_BYTES = 1024;
/** The first status of a pod that already exists. */
const SMALL_STATUS_BYTES = 8 * 1024;

export const growthOf = (object: KubeObject, old: KubeObject | undefined): number =>
  old ? jsonGrowth(old, object) : jsonSize(object);

/** Whether a write is accepted while memory is short, because the cluster needs it to keep running or to shrink. */
export function isEssential(resource: string, object: KubeObject, old: KubeObject | undefined): boolean {
  if (resource === 'nodes/status') return true;
  if (!old) return resource === 'leases' && growthOf(object, old) <= SMALL_STATUS_BYTES;
  return growthOf(object, old) <= (resource.endsWith('/status') ? SMALL_STATUS_BYTES : SMALL_UPDATE_BYTES);
}

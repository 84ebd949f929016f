import type { PodTemplateSpec } from '../../api/core/v1.gen.ts';
import type { KubeObject } from '../../api/resource.ts';
import type { EventRecorder } from '../../client/recorder.ts';
import { jsonSize } from '../../schema/json-size.ts';

const MAX_UNREADY_MIB = 100;
/** What a pod costs beyond its template: metadata, status, caches and indexes. */
const POD_OVERHEAD_BYTES = 4096;

/** How many pods of a template one owner may have that are not ready. */
export const unreadyLimit = (template: PodTemplateSpec): number =>
  Math.floor((MAX_UNREADY_MIB * 2 ** 20) / (jsonSize(template) + POD_OVERHEAD_BYTES));

/**
 * How many of the `wanted` pods an owner may create now. Ready pods are bounded by the nodes' capacity; without this,
 * a mistyped replica count in a namespace without a quota would fill the server's memory with the others.
 */
export function creatablePods(
  recorder: EventRecorder,
  owner: KubeObject,
  template: PodTemplateSpec,
  { wanted, unready }: { readonly wanted: number; readonly unready: number },
): number {
  if (wanted === 0) return 0;
  const room = Math.max(0, unreadyLimit(template) - unready);
  if (room === 0) {
    const message = `No more pods are created while the pods that are not ready take ${MAX_UNREADY_MIB} MiB. Add nodes, fix the pods, or ask for fewer.`;
    recorder.event(owner, 'Warning', 'TooManyUnreadyPods', message);
  }
  return Math.min(wanted, room);
}

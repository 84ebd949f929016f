import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';

function desiredState({ metadata: { resourceVersion: _version, managedFields: _fields, ...metadata }, spec }: Pod) {
  return [metadata, spec];
}

/** Whether a new version of a pod differs only in its status, and does not ask for the pod's end. */
export const isStatusUpdate = (before: Pod, pod: Pod): boolean =>
  before.metadata.resourceVersion !== pod.metadata.resourceVersion &&
  !pod.metadata.deletionTimestamp &&
  !isPodTerminal(pod) &&
  deepEqual(desiredState(before), desiredState(pod));

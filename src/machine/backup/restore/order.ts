// The order in which objects are created.
import { type ApiObject, groupKindOf, groupOf } from '../objects/objects.ts';

const BEFORE_VOLUMES = [
  ['CustomResourceDefinition', 'Namespace'],
  ['StorageClass', 'VolumeAttributesClass', 'PriorityClass', 'RuntimeClass', 'IngressClass', 'ClusterRole', 'Role'],
  // The token controller deletes a token whose service account does not exist.
  ['ServiceAccount'],
  ['Secret', 'ConfigMap', 'ClusterRoleBinding', 'RoleBinding', 'LimitRange', 'NetworkPolicy', 'PersistentVolume'],
];
const WORKLOADS = [
  'Pod',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'ReplicaSet',
  'ReplicationController',
  'Job',
  'CronJob',
];

/** Whether the object takes part in the requests of every namespace. */
export const isGatekeeper = (object: ApiObject): boolean =>
  ['admissionregistration.k8s.io', 'apiregistration.k8s.io'].includes(groupOf(object));

/** Objects of a lower rank are created before the claims. */
export const VOLUMES_RANK = BEFORE_VOLUMES.length;

export function rankOf(object: ApiObject, isCustom: boolean): number {
  const early = isCustom ? -1 : BEFORE_VOLUMES.findIndex((kinds) => kinds.includes(object.kind));
  if (early >= 0) return early;
  // These could refuse the other objects, as a webhook does whose pods do not run yet.
  if (isGatekeeper(object) || groupKindOf(object) === 'ResourceQuota') return VOLUMES_RANK + 4;
  // What an operator owns comes before its owner, and the operator after both, so that it finds all and makes nothing anew.
  const isOwned = (object.metadata.ownerReferences ?? []).length > 0;
  if (isCustom) return VOLUMES_RANK + (isOwned ? 1 : 2);
  if (!WORKLOADS.includes(object.kind)) return VOLUMES_RANK;
  return VOLUMES_RANK + (isOwned ? 1 : 3);
}

import type { OwnerReference } from './meta/v1.gen.ts';
import type { KubeObject } from './resource.ts';

/** The owner that manages an object, if it has one (metav1.GetControllerOf). */
export function controllerOf({ metadata: { ownerReferences } }: KubeObject): OwnerReference | undefined {
  // Asked a dozen times for each event of a pod, and V8 searches frozen arrays slowly.
  const first = ownerReferences?.[0];
  return first?.controller ? first : ownerReferences?.find(({ controller }) => controller);
}

/** The reference that makes `owner` the manager of an object. */
export function newControllerRef(owner: KubeObject): OwnerReference {
  return {
    apiVersion: owner.apiVersion,
    kind: owner.kind,
    name: owner.metadata.name,
    uid: owner.metadata.uid,
    controller: true,
    blockOwnerDeletion: true,
  };
}

import { parseTemplateKey } from '../api/names.ts';

/** Deleting one of these would delete objects in it that are not the hub's. */
export const containerKinds: ReadonlySet<string> = new Set([
  '/Namespace',
  'apiextensions.k8s.io/CustomResourceDefinition',
]);

export const volumeKinds: ReadonlySet<string> = new Set(['/PersistentVolumeClaim', '/PersistentVolume']);

/** Pods that the hub does not know of may still use these. */
export const configKinds: ReadonlySet<string> = new Set(['/ConfigMap', '/Secret', '/ServiceAccount']);

const dottedBuiltInGroup =
  /^(admissionregistration|apiregistration|certificates|coordination|discovery|flowcontrol\.apiserver|networking|gateway\.networking|node|rbac\.authorization|resource|scheduling|storage)\.k8s\.io$|^multicluster\.x-k8s\.io$/;

/** Deleting a built-in kind has known effects, while deleting a custom resource may make its operator delete data. */
export function isBuiltIn(kind: string): boolean {
  const { group } = parseTemplateKey(kind);
  return !group.includes('.') || dottedBuiltInGroup.test(group);
}

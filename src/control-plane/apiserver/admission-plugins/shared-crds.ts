import type { CustomResourceDefinition } from '../../../kube/api/apiextensions/v1.gen.ts';
import { hasOtherManager, SHARED_CRD_LABEL } from '../../../kube/api/contracts/shared-crds.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { admissionForbidden, oldObjectOf } from '../admission/readers.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import type { AdmissionPlugin } from '../interfaces/admission.ts';

const [GROUP, RESOURCE] = ['apiextensions.k8s.io', 'customresourcedefinitions'];
const isShared = ({ metadata }: KubeObject) => metadata.labels?.[SHARED_CRD_LABEL] !== undefined;
/** Such as the GatewayClass that Skiff creates for itself. */
const isSkiffs = ({ metadata }: KubeObject) =>
  !metadata.namespace && /^skiff(-|$)/.test(metadata.labels?.['app.kubernetes.io/managed-by'] ?? '');

/**
 * A chart that has taken over Skiff's CRDs deletes them when it is uninstalled, and with them the objects that were made
 * for Skiff. This refuses that while their API group has any.
 */
export const sharedCrdProtection = (objects: ObjectReader): AdmissionPlugin => ({
  name: 'SharedCRDProtection',
  handles: (operation, group, resource) => operation === 'DELETE' && group === GROUP && resource === RESOURCE,
  async validate(request) {
    if (!request.oldObject || !isShared(request.oldObject) || !hasOtherManager(request.oldObject)) return;
    const { metadata, spec } = oldObjectOf<CustomResourceDefinition>(request);
    const used = await usedResource(objects, spec.group);
    if (metadata.deletionTimestamp !== undefined || !used) return;
    const { 'meta.helm.sh/release-name': release, 'meta.helm.sh/release-namespace': namespace } =
      metadata.annotations ?? {};
    const keep =
      release && namespace
        ? ` If "helm uninstall" has failed, the rest of the release is gone; to finish and keep the objects, run "kubectl delete secret --namespace=${shellQuote(namespace)} --selector=${shellQuote(`owner=helm,name=${release}`)}".`
        : '';
    const message = `Skiff installed the CRD ${metadata.name}, and keeps it because there are ${used}.${spec.group}.${keep} To let it be deleted with all its objects, run "kubectl label crd ${metadata.name} ${SHARED_CRD_LABEL}-".`;
    // Helm prints warnings, but not why a deletion failed.
    request.context.warn(message);
    throw admissionForbidden(request, message);
  },
});

/** A shared resource of the group that has a user's object. An API needs all its CRDs, so they stay together. */
async function usedResource(objects: ObjectReader, group: string): Promise<string | undefined> {
  const definitions = objects.resources.find(GROUP, 'v1', RESOURCE);
  const all = definitions ? await objects.stored(definitions) : [];
  const shared = new Set(all.flatMap(({ object }) => (isShared(object) ? object.metadata.name : [])));
  for (const served of [...objects.resources.all()]) {
    const { resource } = served.data;
    if (served.group !== group || !shared.delete(`${resource}.${group}`)) continue;
    if ((await objects.stored(served)).some(({ object }) => !isSkiffs(object))) return resource;
  }
  return undefined;
}

import { customresourcedefinitions } from '../api/apiextensions/v1.gen.ts';
import { SHARED_CRD_LABEL, SHARED_CRD_MANAGER } from '../api/contracts/shared-crds.ts';
import { unlessNotFound } from '../api/machinery/errors.ts';
import type { ManagedFieldsEntry } from '../api/meta/v1.gen.ts';
import type { Client } from '../client/client.ts';
import { retryOnConflict } from '../client/retry.ts';
import { fieldOf } from '../schema/json/fields.ts';

/** Helm's upgrades, Argo CD and Flux read these from the live object before they prune it. */
const KEEP = {
  'helm.sh/resource-policy': 'keep',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
};

export const SHARED_CRD_NOTE =
  'If a Helm chart brings these CRDs as templates, switch them off in its values or pass --take-ownership.';

export const ownsSpec = ({ fieldsV1 }: ManagedFieldsEntry): boolean => fieldOf(fieldsV1, 'f:spec') !== undefined;

export const isSkiffManager = ({ manager }: ManagedFieldsEntry, addon: string): boolean =>
  manager === SHARED_CRD_MANAGER || manager === `skiff-${addon}`;

/**
 * Gives up Skiff's fields in a CRD that it has written for a standard API, so that the original can be installed over it
 * without a conflict, and marks it to be kept when that is removed. Any other CRD is left as it is.
 */
export function shareCrd(client: Client, addon: string, name: string): Promise<void> {
  const api = client.resource(customresourcedefinitions);
  return retryOnConflict(async () => {
    const crd = await api.get('', name).catch(unlessNotFound);
    const { managedFields = [], annotations, resourceVersion } = crd?.metadata ?? {};
    if (!managedFields.some((entry) => isSkiffManager(entry, addon) && ownsSpec(entry))) return;
    const patch = (metadata: object) =>
      api.patch('', name, { type: 'merge', body: { metadata } }, { fieldManager: SHARED_CRD_MANAGER });
    const labels = { [SHARED_CRD_LABEL]: 'true' };
    // Two writes, because the writer of an annotation becomes its manager.
    const { metadata } = await patch({ resourceVersion, labels, annotations: { ...KEEP, ...annotations } });
    // Without any entry, the next apply would conflict with the manager "before-first-apply".
    const own = {
      manager: SHARED_CRD_MANAGER,
      operation: 'Update',
      apiVersion: 'apiextensions.k8s.io/v1',
      fieldsType: 'FieldsV1',
      fieldsV1: { 'f:metadata': { 'f:labels': { [`f:${SHARED_CRD_LABEL}`]: {} } } },
    };
    const others = metadata.managedFields?.filter((entry) => !isSkiffManager(entry, addon)) ?? [];
    await patch({ resourceVersion: metadata.resourceVersion, managedFields: [own, ...others] });
  });
}

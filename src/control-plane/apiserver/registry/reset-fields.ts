import { groupResourceName } from '../../../kube/api/machinery/resource.ts';
import { FieldSet, nameStep } from '../../../kube/schema/managed-fields/field-set.ts';
import type { ServedResource } from '../interfaces/core.ts';

type Names = readonly string[];

/** A field set from dotted paths such as "metadata.labels". */
function fields(paths: Names): FieldSet {
  return paths.reduce((all, path) => {
    const steps = path.split('.').map(nameStep);
    return all.union(steps.reduceRight((below, step) => FieldSet.node(false, [[step, below]]), FieldSet.leaf));
  }, FieldSet.none);
}

const status = fields(['status']);
const spec = fields(['spec']);
const metadataAndSpec = fields(['metadata', 'spec']);

/** Kinds whose status subresource also resets metadata. */
const keepingMetadata: ReadonlySet<string> = new Set([
  'apiservices.apiregistration.k8s.io',
  'csinodes.storage.k8s.io',
  'devicetaintrules.resource.k8s.io',
  'flowschemas.flowcontrol.apiserver.k8s.io',
  'podgroups.scheduling.k8s.io',
  'prioritylevelconfigurations.flowcontrol.apiserver.k8s.io',
  'resourceclaims.resource.k8s.io',
  'servicecidrs.networking.k8s.io',
  'storageversionmigrations.storagemigration.k8s.io',
  'validatingadmissionpolicies.admissionregistration.k8s.io',
  'volumeattachments.storage.k8s.io',
]);

/** Exceptions to the default, by resource and subresource. */
const exceptions: Readonly<Record<string, FieldSet>> = {
  'deployments.apps/status': fields(['spec', 'metadata.labels']),
  'pods/status': fields(['spec', 'metadata.deletionTimestamp', 'metadata.ownerReferences']),
  'certificatesigningrequests.certificates.k8s.io/': fields(['spec', 'status']),
  'certificatesigningrequests.certificates.k8s.io/status': fields(['spec', 'status.conditions']),
  'certificatesigningrequests.certificates.k8s.io/approval': fields(['spec', 'status.certificate']),
};

/**
 * Fields that a write through a subresource ("" for none) cannot change and therefore does not own, like
 * kube-apiserver's GetResetFields.
 */
export function resetFields(resource: ServedResource, subresource: string): FieldSet | undefined {
  if (resource.data.subresources?.status === undefined) return undefined;
  const name = groupResourceName({ group: resource.group, resource: resource.data.resource });
  const { minor = 36 } = resource.schema;
  // Until 1.36, Kubernetes listed a ServiceCIDR's reset fields under a wrong group name, so none applied.
  if (minor < 36 && name === 'servicecidrs.networking.k8s.io') return undefined;
  if (minor < 36 && subresource === 'status' && name === 'customresourcedefinitions.apiextensions.k8s.io')
    return metadataAndSpec;
  if (minor < 35 && subresource === 'status' && name === 'resourceclaims.resource.k8s.io') return spec;
  const exception = exceptions[`${name}/${subresource}`];
  if (exception) return exception;
  if (subresource === '' || subresource === 'finalize') return status;
  if (subresource !== 'status') return undefined;
  if (resource.custom) return metadataAndSpec;
  return keepingMetadata.has(name) ? metadataAndSpec : spec;
}

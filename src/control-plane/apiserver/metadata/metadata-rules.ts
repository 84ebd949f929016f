import { groupResourceName } from '../../../kube/api/machinery/resource.ts';
import type { ObjectMeta } from '../../../kube/api/meta/v1.gen.ts';
import { type FieldError, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { nameRuleOf, pathSegment } from './names.ts';
import { finalizerNameProblem, validateMetadata, validateMetadataUpdate } from './object-meta.ts';

/**
 * How each kind's metadata is validated. Kubernetes validates it once generically, and most strategies do so again,
 * some as if the object were new. An error is reported once per validation that finds it.
 */
interface Rules {
  /** Finalizers must be standard or domain-qualified, as in the core group. */
  readonly domains: boolean;
  /** An update is compared with the old metadata a second time. */
  readonly compares: boolean;
  /** An update is also validated in full, as on create. */
  readonly whole: boolean;
}

const usual: Rules = { domains: true, compares: true, whole: false };
const both: Rules = { domains: true, compares: true, whole: true };
const asNew: Rules = { domains: true, compares: false, whole: true };
const plainAsNew: Rules = { domains: false, compares: false, whole: true };
const plain: Rules = { domains: false, compares: true, whole: false };
const plainBoth: Rules = { domains: false, compares: true, whole: true };
const neither: Rules = { domains: false, compares: false, whole: false };

const rules: Readonly<Record<string, Rules>> = {
  events: neither,
  'poddisruptionbudgets.policy': neither,
  'customresourcedefinitions.apiextensions.k8s.io': plain,
  'apiservices.apiregistration.k8s.io': plainBoth,
  'leases.coordination.k8s.io': plain,
  'runtimeclasses.node.k8s.io': plainBoth,
  'mutatingadmissionpolicies.admissionregistration.k8s.io': plainAsNew,
  'mutatingadmissionpolicybindings.admissionregistration.k8s.io': plainAsNew,
  'mutatingwebhookconfigurations.admissionregistration.k8s.io': plainAsNew,
  'validatingadmissionpolicies.admissionregistration.k8s.io': plainAsNew,
  'validatingadmissionpolicybindings.admissionregistration.k8s.io': plainAsNew,
  'validatingwebhookconfigurations.admissionregistration.k8s.io': plainAsNew,
  limitranges: asNew,
  'endpointslices.discovery.k8s.io': asNew,
  'flowschemas.flowcontrol.apiserver.k8s.io': asNew,
  'prioritylevelconfigurations.flowcontrol.apiserver.k8s.io': asNew,
  'csinodes.storage.k8s.io': asNew,
  'volumeattachments.storage.k8s.io': asNew,
  configmaps: both,
  endpoints: both,
  namespaces: both,
  nodes: both,
  persistentvolumeclaims: both,
  persistentvolumes: both,
  pods: both,
  secrets: both,
  serviceaccounts: both,
  'certificatesigningrequests.certificates.k8s.io': both,
  'controllerrevisions.apps': both,
  'csistoragecapacities.storage.k8s.io': both,
  'clusterrolebindings.rbac.authorization.k8s.io': both,
  'clusterroles.rbac.authorization.k8s.io': both,
  'deviceclasses.resource.k8s.io': both,
  'ingressclasses.networking.k8s.io': both,
  'ingresses.networking.k8s.io': both,
  'ipaddresses.networking.k8s.io': both,
  'jobs.batch': both,
  'resourceclaims.resource.k8s.io': both,
  'resourceclaimtemplates.resource.k8s.io': both,
  'rolebindings.rbac.authorization.k8s.io': both,
  'roles.rbac.authorization.k8s.io': both,
  'storageclasses.storage.k8s.io': both,
  'storageversionmigrations.storagemigration.k8s.io': both,
  'volumeattributesclasses.storage.k8s.io': both,
};

/** Status subresources that differ from the default, which only compares. */
const statusRules: Readonly<Record<string, Rules>> = {
  'certificatesigningrequests.certificates.k8s.io': both,
  'cronjobs.batch': neither,
  'flowschemas.flowcontrol.apiserver.k8s.io': neither,
  'poddisruptionbudgets.policy': neither,
  'prioritylevelconfigurations.flowcontrol.apiserver.k8s.io': neither,
  'validatingadmissionpolicies.admissionregistration.k8s.io': neither,
  'volumeattachments.storage.k8s.io': asNew,
};

/** By the requested resource, because Events have different rules in each group. */
function rulesOf({ group, data, schema }: ServedResource, subresource = ''): Rules {
  const name = groupResourceName({ group, resource: data.resource });
  // The core group's rules do not apply to custom resources.
  const own = rules[name] ?? (schema.proto === undefined ? plain : usual);
  const changesSpec = subresource === '' || subresource === 'resize' || subresource === 'ephemeralcontainers';
  return changesSpec ? own : (statusRules[name] ?? { ...own, compares: true, whole: false });
}

/** Validates the metadata of a new object. */
export function createdMetadataProblems(resource: ServedResource, meta: ObjectMeta, minor?: Minor): FieldError[] {
  const found = validateMetadata(meta, resource.data.namespaced, nameRuleOf(resource), minor);
  if (rulesOf(resource).domains) found.push(...finalizerProblems(meta));
  return found;
}

/** Validates the metadata of an update through `subresource`. */
export function updatedMetadataProblems(
  resource: ServedResource,
  subresource: string,
  meta: ObjectMeta,
  old: ObjectMeta,
  minor?: Minor,
): FieldError[] {
  const invalid = validateMetadata(meta, resource.data.namespaced, pathSegment, minor);
  const compared = validateMetadataUpdate(meta, old, invalid.length === 0, minor);
  const found = [...invalid, ...compared];
  const { compares, domains, whole } = rulesOf(resource, subresource);
  if (compares) {
    found.push(...compared);
    if (domains) found.push(...finalizerProblems(meta));
  }
  const isJobSince37 = minor !== undefined && minor >= 37 && resource.data.kind === 'Job' && !resource.custom;
  if (whole && !isJobSince37) found.push(...createdMetadataProblems(resource, meta, minor));
  return found;
}

/** Orders a create's errors as Kubernetes does, usually metadata first. `found` comes from the strategy. */
export function orderedOnCreate(
  { group, data }: ServedResource,
  ofMetadata: readonly FieldError[],
  found: readonly FieldError[],
): readonly FieldError[] {
  const name = groupResourceName({ group, resource: data.resource });
  // Their strategies leave metadata to the generic validation, which runs only if the strategy finds nothing.
  if ((name === 'poddisruptionbudgets.policy' || name === 'events') && found.length > 0) return found;
  const all = [...ofMetadata, ...found];
  const leads = ({ field }: FieldError) => leadingFields[name]?.test(field);
  return [...all.filter(leads), ...all.filter((problem) => !leads(problem))];
}

const names = /^metadata\.(name|generateName)$/;
const leadingFields: Readonly<Record<string, RegExp>> = {
  'apiservices.apiregistration.k8s.io': names,
  'customresourcedefinitions.apiextensions.k8s.io': names,
  'ipaddresses.networking.k8s.io': names,
  'resourceclaims.resource.k8s.io': /\.adminAccess$/,
  'resourceclaimtemplates.resource.k8s.io': /\.adminAccess$/,
};

/** The same for an update. Only StatefulSets validate the status before finalizer names. */
export function orderedOnUpdate(
  { group, data }: ServedResource,
  subresource: string,
  ofMetadata: readonly FieldError[],
  found: readonly FieldError[],
): readonly FieldError[] {
  if (group !== 'apps' || data.resource !== 'statefulsets' || subresource !== 'status')
    return [...ofMetadata, ...found];
  // The strategy's comparison repeats the errors of the generic one.
  const shared = [...new Set(ofMetadata)].filter(({ field }) => !field.startsWith('metadata.finalizers['));
  return [...shared, ...found, ...ofMetadata.slice(shared.length)];
}

function finalizerProblems(meta: ObjectMeta): FieldError[] {
  const found: FieldError[] = [];
  for (const [i, finalizer] of (meta.finalizers ?? []).entries()) {
    const why = finalizerNameProblem(finalizer);
    if (why) found.push(fieldErrors.invalid(Path.of('metadata', 'finalizers').index(i), finalizer, why));
  }
  return found;
}

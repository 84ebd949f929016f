import { MAX_ANNOTATION_BYTES } from '../../../kube/api/machinery/annotations.ts';
import { qualifiedNameProblems } from '../../../kube/api/machinery/names.ts';
import { type Mutable, parseApiVersion } from '../../../kube/api/machinery/resource.ts';
import type { ObjectMeta, OwnerReference } from '../../../kube/api/meta/v1.gen.ts';
import { validateLabels } from '../../../kube/api/validation/values.ts';
import { type FieldError, fieldErrors, isFull, Path } from '../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { contains } from '../../../lib/collections/lookup.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';
import { managerProblems } from './manager-names.ts';
import { type NameRule, namespaceName } from './names.ts';

const METADATA = Path.of('metadata');
const paths = {
  name: METADATA.child('name'),
  generateName: METADATA.child('generateName'),
  namespace: METADATA.child('namespace'),
  generation: METADATA.child('generation'),
  labels: METADATA.child('labels'),
  annotations: METADATA.child('annotations'),
  ownerReferences: METADATA.child('ownerReferences'),
  finalizers: METADATA.child('finalizers'),
  managedFields: METADATA.child('managedFields'),
  resourceVersion: METADATA.child('resourceVersion'),
  uid: METADATA.child('uid'),
  creationTimestamp: METADATA.child('creationTimestamp'),
  deletionTimestamp: METADATA.child('deletionTimestamp'),
  deletionGracePeriodSeconds: METADATA.child('deletionGracePeriodSeconds'),
};

export const ORPHAN_FINALIZER = 'orphan';
export const FOREGROUND_FINALIZER = 'foregroundDeletion';

/** Puts fields in the model's order and drops undefined ones, so that equal objects serialize equally. */
export function canonicalMetadata(meta: ObjectMeta): Mutable<ObjectMeta> {
  const out: Record<string, unknown> = {};
  for (const field of metadataFields) {
    const value = meta[field];
    if (value !== undefined && value !== '') out[field] = value;
  }
  // Fields were copied one by one from the same type.
  return out as unknown as Mutable<ObjectMeta>;
}

/** In Kubernetes' order. */
export const metadataFields = [
  'name',
  'generateName',
  'namespace',
  'selfLink',
  'uid',
  'resourceVersion',
  'generation',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'labels',
  'annotations',
  'ownerReferences',
  'finalizers',
  'managedFields',
] as const satisfies readonly (keyof ObjectMeta)[];

/** Matches the messages and order of k8s.io/apimachinery's ValidateObjectMeta. */
export function validateMetadata(
  meta: ObjectMeta,
  namespaced: boolean,
  rule: NameRule,
  minor = baselineMinor,
): FieldError[] {
  const found: FieldError[] = [];
  if (meta.generateName) {
    for (const why of rule(meta.generateName, true)) {
      found.push(fieldErrors.invalid(paths.generateName, meta.generateName, why));
    }
  }
  if (!meta.name) found.push(fieldErrors.required(paths.name, 'name or generateName is required'));
  else for (const why of rule(meta.name, false)) found.push(fieldErrors.invalid(paths.name, meta.name, why));
  if (namespaced) {
    if (!meta.namespace) found.push(fieldErrors.required(paths.namespace));
    else {
      for (const why of namespaceName(meta.namespace, false)) {
        found.push(fieldErrors.invalid(paths.namespace, meta.namespace, why));
      }
    }
  } else if (meta.namespace) found.push(fieldErrors.forbidden(paths.namespace, 'not allowed on this type'));
  if ((meta.generation ?? 0) < 0) {
    found.push(fieldErrors.invalid(paths.generation, meta.generation, 'must be greater than or equal to 0'));
  }
  if (meta.labels) validateLabels(meta.labels, paths.labels, found);
  if (meta.annotations) validateAnnotations(meta.annotations, paths.annotations, found);
  if (meta.ownerReferences) validateOwners(meta.ownerReferences, minor, found);
  if (meta.finalizers) validateFinalizers(meta.finalizers, found);
  if (meta.managedFields) validateManagedFields(meta.managedFields, found);
  return found;
}

/** Adds errors to `found`. */
export function validateAnnotations(
  annotations: Readonly<Record<string, string>>,
  path: Path,
  found: FieldError[],
): void {
  let size = 0;
  for (const key of Object.keys(annotations)) {
    if (isFull(found)) return;
    const value = annotations[key] ?? '';
    for (const why of qualifiedNameProblems(key.toLowerCase())) found.push(fieldErrors.invalid(path, key, why));
    size += Buffer.byteLength(key) + Buffer.byteLength(value);
  }
  if (size > MAX_ANNOTATION_BYTES) found.push(fieldErrors.tooLong(path, MAX_ANNOTATION_BYTES));
}

function validateOwners(owners: readonly OwnerReference[], minor: Minor, found: FieldError[]): void {
  let controller = '';
  const empty = (path: Path, value: string) =>
    minor >= 37
      ? fieldErrors.required(path, 'must not be empty')
      : fieldErrors.invalid(path, value, 'must not be empty');
  for (const [i, owner] of owners.entries()) {
    if (isFull(found)) return;
    const path = minor >= 37 ? paths.ownerReferences.index(i) : paths.ownerReferences;
    if (minor >= 37 && !owner.apiVersion) found.push(empty(path.child('apiVersion'), ''));
    else if (!parseApiVersion(owner.apiVersion)?.version) {
      const why = minor >= 37 ? 'must be <group>/<version> or <version>' : 'version must not be empty';
      found.push(fieldErrors.invalid(path.child('apiVersion'), owner.apiVersion, why));
    }
    for (const field of ['kind', 'name', 'uid'] as const) {
      if (!owner[field]) found.push(empty(path.child(field), owner[field]));
    }
    if (owner.apiVersion === 'v1' && owner.kind === 'Event') {
      found.push(fieldErrors.invalid(path, owner, '/v1, Kind=Event is disallowed from being an owner'));
    }
    if (owner.controller) {
      const name = `${owner.kind}/${owner.name}`;
      if (controller) {
        const why = `Only one reference can have Controller set to true. Found "true" in references for ${controller} and ${name}`;
        found.push(fieldErrors.invalid(paths.ownerReferences, owners, why));
      } else controller = name;
    }
  }
}

/** Kubernetes' own finalizers, which need no domain. */
const standardFinalizers: ReadonlySet<string> = new Set(['kubernetes', ORPHAN_FINALIZER, FOREGROUND_FINALIZER]);

/** Why a finalizer name is invalid in the core group, or undefined. */
export function finalizerNameProblem(name: string): string | undefined {
  if (name.includes('/') || standardFinalizers.has(name)) return undefined;
  return 'name is neither a standard finalizer name nor is it fully qualified';
}

function validateFinalizers(finalizers: readonly string[], found: FieldError[]): void {
  for (const finalizer of finalizers) {
    if (isFull(found)) return;
    for (const why of qualifiedNameProblems(finalizer))
      found.push(fieldErrors.invalid(paths.finalizers, finalizer, why));
  }
  if (finalizers.includes(ORPHAN_FINALIZER) && finalizers.includes(FOREGROUND_FINALIZER)) {
    const why = `finalizer ${ORPHAN_FINALIZER} and ${FOREGROUND_FINALIZER} cannot be both set`;
    found.push(fieldErrors.invalid(paths.finalizers, finalizers, why));
  }
}

function validateManagedFields(entries: NonNullable<ObjectMeta['managedFields']>, found: FieldError[]): void {
  entries.forEach((entry, i) => {
    if (isFull(found)) return;
    const path = paths.managedFields.index(i);
    if (entry.operation !== 'Apply' && entry.operation !== 'Update') {
      found.push(fieldErrors.invalid(path.child('operation'), entry.operation ?? '', 'must be `Apply` or `Update`'));
    }
    if (entry.fieldsType && entry.fieldsType !== 'FieldsV1') {
      found.push(fieldErrors.invalid(path.child('fieldsType'), entry.fieldsType, 'must be `FieldsV1`'));
    }
    found.push(...managerProblems(path.child('manager'), entry.manager));
    if (Buffer.byteLength(entry.subresource ?? '') > 256)
      found.push(fieldErrors.tooLong(path.child('subresource'), 256));
  });
}

/** Validates a metadata update of any kind. `isValid` means that `validateMetadata` found no errors to repeat. */
export function validateMetadataUpdate(
  meta: ObjectMeta,
  old: ObjectMeta,
  isValid: boolean,
  minor = baselineMinor,
): FieldError[] {
  const found: FieldError[] = [];
  if (old.deletionTimestamp) {
    const added = (meta.finalizers ?? []).filter((name) => !contains(old.finalizers, name)).sort();
    if (added.length > 0) {
      const list = `[]string{${added.map(quote).join(', ')}}`;
      const why = `no new finalizers can be added if the object is being deleted, found new finalizers ${list}`;
      found.push(fieldErrors.forbidden(paths.finalizers, why));
    }
  }
  if (!meta.resourceVersion) {
    found.push(
      fieldErrors.invalid(paths.resourceVersion, meta.resourceVersion ?? '', 'must be specified for an update'),
    );
  }
  if ((meta.generation ?? 0) < (old.generation ?? 0)) {
    found.push(fieldErrors.invalid(paths.generation, meta.generation ?? 0, 'must not be decremented'));
  }
  const immutable = [
    'name',
    'namespace',
    'uid',
    'creationTimestamp',
    'deletionTimestamp',
    'deletionGracePeriodSeconds',
  ] as const;
  for (const field of immutable) {
    if (!deepEqual(meta[field], old[field])) {
      found.push(fieldErrors.invalid(paths[field], meta[field] ?? null, 'field is immutable'));
    }
  }
  if (isValid) return found;
  if (meta.labels) validateLabels(meta.labels, paths.labels, found);
  if (meta.annotations) validateAnnotations(meta.annotations, paths.annotations, found);
  if (meta.ownerReferences) validateOwners(meta.ownerReferences, minor, found);
  if (meta.managedFields) validateManagedFields(meta.managedFields, found);
  return found;
}

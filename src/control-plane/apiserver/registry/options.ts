import { errors } from '../../../kube/api/machinery/errors.ts';
import { type FieldError, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import type { DeleteParameters, PatchParameters, PatchType, WriteParameters } from '../interfaces/core.ts';
import { managerProblems } from '../metadata/manager-names.ts';

const policies = ['Foreground', 'Background', 'Orphan'];

function refuse(kind: string, found: readonly FieldError[]): void {
  if (found.length > 0) throw errors.invalid({ group: 'meta.k8s.io', kind }, '', found);
}

/** Rejects invalid create and update options. */
export function validateWriteOptions(kind: 'CreateOptions' | 'UpdateOptions', options: WriteParameters): void {
  if (options.fieldManager || options.dryRun || options.fieldValidation) refuse(kind, common(options));
}

export function validatePatchOptions(options: PatchParameters, type: PatchType): void {
  const found: FieldError[] = [];
  if (type === 'apply') {
    if (!options.fieldManager) {
      found.push(fieldErrors.required(Path.of('fieldManager'), 'is required for apply patch'));
    }
  } else if (options.force !== undefined) {
    found.push(fieldErrors.forbidden(Path.of('force'), 'may not be specified for non-apply patch'));
  }
  refuse('PatchOptions', [...found, ...common(options)]);
}

/** `more` are errors that the caller has found. */
export function validateDeleteOptions(options: DeleteParameters, more: readonly FieldError[] = []): void {
  const found: FieldError[] = [];
  const path = Path.of('propagationPolicy');
  const policy = options.propagationPolicy;
  if (policy !== undefined) {
    if (options.orphanDependents !== undefined) {
      const why = 'orphanDependents and deletionPropagation cannot be both set';
      found.push(fieldErrors.invalid(path, policy, why));
    }
    if (!policies.includes(policy)) found.push(fieldErrors.notSupported(path, policy, [...policies, 'nil']));
  }
  found.push(...dryRun(options.dryRun));
  refuse('DeleteOptions', [...found, ...more]);
}

function common(options: WriteParameters): FieldError[] {
  const found = [...managerProblems(Path.of('fieldManager'), options.fieldManager), ...dryRun(options.dryRun)];
  const validation = options.fieldValidation ?? '';
  const known = ['', 'Ignore', 'Strict', 'Warn'];
  if (!known.includes(validation)) {
    found.push(fieldErrors.notSupported(Path.of('fieldValidation'), validation, known));
  }
  return found;
}

function dryRun(values: readonly string[] | undefined): FieldError[] {
  if (!values || values.every((value) => value === 'All')) return [];
  return [fieldErrors.notSupported(Path.of('dryRun'), values, ['All'])];
}

export const isDryRun = (options: { readonly dryRun?: readonly string[] }): boolean =>
  (options.dryRun?.length ?? 0) > 0;

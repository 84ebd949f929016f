/** Where the validation of pod specs from 1.37 differs from the other rules, which describe 1.36. */

import type { PodSpec } from '../../../../kube/api/core/v1.gen.ts';
import type { VersionAndGates } from '../../../../kube/api/feature-gates.ts';
import { quantityOf } from '../../../../kube/api/helpers/pod-resources.ts';
import { countSet } from '../../../../kube/api/validation/constraints.ts';
import {
  type FieldError,
  fieldErrors,
  isFull,
  MAX_ERRORS,
  type Path,
} from '../../../../kube/schema/errors/field-error.ts';
import { compareQuantities } from '../../../../kube/schema/scalars/quantity.ts';
import { type AnyContainer, someContainer } from './pod-scope.ts';
import { ADDS_SYS_ADMIN } from './pod-security.ts';

type Errors = readonly FieldError[];

/** Beside another source, an image is reported as a whole. */
const withoutReference = (spec: PodSpec | undefined): number[] =>
  (spec?.volumes ?? []).flatMap(({ name: _, image, ...others }, i) =>
    image && !image.reference && countSet(others) === 0 ? i : [],
  );

/** A template's image volumes need a reference, unless the stored template lacks one too. */
function missingImageReferences(
  path: Path,
  spec: PodSpec | undefined,
  old: PodSpec | undefined,
  { minor }: VersionAndGates,
): Errors {
  if (minor < 37 || withoutReference(old).length > 0) return [];
  return withoutReference(spec)
    .slice(0, MAX_ERRORS + 1)
    .map((i) => fieldErrors.required(path.child('volumes').index(i).child('image', 'reference')));
}

const isUnescalatedAdmin = ({ securityContext }: AnyContainer) =>
  !securityContext?.allowPrivilegeEscalation && securityContext?.capabilities?.add?.includes('CAP_SYS_ADMIN');

/** An update may forbid privilege escalation beside CAP_SYS_ADMIN if a stored container has it without allowing that. */
export function allowingSysAdmin(found: Errors, old: PodSpec | undefined, { minor }: VersionAndGates): Errors {
  // Validation stops at a full list, which may therefore hide other errors.
  if (minor < 37 || !old || isFull(found) || !someContainer(old, isUnescalatedAdmin)) return found;
  return found.filter(({ field, body }) => !(field.endsWith('.securityContext') && body.endsWith(ADDS_SYS_ADMIN)));
}

const limitsAbovePod = (spec: PodSpec | undefined) =>
  (spec?.resources?.limits ? (spec.initContainers ?? []) : []).flatMap(({ resources }, i) =>
    Object.entries(resources?.limits ?? {}).flatMap(([name, limit]) => {
      const ofPod = quantityOf(spec?.resources?.limits ?? {}, name);
      return ofPod !== undefined && compareQuantities(limit, ofPod) > 0 ? { i, name, limit, ofPod } : [];
    }),
  );

/** From 1.38, pod-level limits also bound those of init containers, unless the stored spec exceeds them. */
function excessiveInitLimits(
  path: Path,
  spec: PodSpec | undefined,
  old: PodSpec | undefined,
  { minor }: VersionAndGates,
): Errors {
  if (minor < 38 || spec?.os?.name === 'windows' || limitsAbovePod(old).length > 0) return [];
  return limitsAbovePod(spec)
    .slice(0, MAX_ERRORS + 1)
    .map(({ i, name, limit, ofPod }) =>
      fieldErrors.invalid(
        path.child('initContainers').index(i).child('resources', 'limits').key(name),
        limit,
        `must be less than or equal to pod limits of ${ofPod}`,
      ),
    );
}

function gatedNetwork(path: Path, spec: PodSpec | undefined): Errors {
  if (spec?.podNetwork === undefined) return [];
  return [fieldErrors.forbidden(path.child('podNetwork'), 'the NetworkIsolatedPods feature gate is disabled')];
}

/** The errors that later versions add to the spec of a pod, which is at `path`. */
export const laterPodErrors: typeof excessiveInitLimits = (path, spec, old, version) => [
  ...excessiveInitLimits(path, spec, old, version),
  ...gatedNetwork(path, spec),
];

/** The same for a pod template. */
export const laterTemplateErrors: typeof laterPodErrors = (...args) => [
  ...missingImageReferences(...args),
  ...laterPodErrors(...args),
];

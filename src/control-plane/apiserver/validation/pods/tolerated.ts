import type { PodSpec } from '../../../../kube/api/core/v1.gen.ts';
import type { VersionAndGates } from '../../../../kube/api/feature-gates.ts';
import { type FieldError, isFull } from '../../../../kube/schema/errors/field-error.ts';
import { allowingSysAdmin } from './later-versions.ts';
import { RESTARTS_ON_RESIZE, restartsOnResize } from './pod-containers.ts';

type Errors = readonly FieldError[];

/** Any init container may have the resize policy RestartContainer before 1.36, and later if a stored one has it. */
function allowingInitRestarts(found: Errors, old: PodSpec | undefined, { minor }: VersionAndGates): Errors {
  // Validation stops at a full list, which may therefore hide other errors.
  if (isFull(found) || (minor >= 36 && !old?.initContainers?.some(restartsOnResize))) return found;
  return found.filter(({ field, body }) => !(field.endsWith('.restartPolicy') && body.endsWith(RESTARTS_ON_RESIZE)));
}

/** Drops the errors of a pod spec that the cluster's version, or the stored spec, makes acceptable. */
export const withoutTolerated = (found: Errors, old: PodSpec | undefined, version: VersionAndGates): Errors =>
  allowingInitRestarts(allowingSysAdmin(found, old, version), old, version);

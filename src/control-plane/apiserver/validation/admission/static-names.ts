import type { KubeObject } from '../../../../kube/api/machinery/resource.ts';
import { type FieldError, fieldErrors, Path } from '../../../../kube/schema/errors/field-error.ts';

/** Ends the names of the webhook configurations, policies and bindings that come from files. */
export const STATIC_SUFFIX = '.static.k8s.io';

/** From 1.37, such a name is invalid for a new object of the API. */
export function reservedNameErrors({ metadata: { name = '' } }: KubeObject): FieldError[] {
  const why = `names ending with "${STATIC_SUFFIX}" are reserved for static manifest-based configurations and cannot be managed via the API`;
  return name.endsWith(STATIC_SUFFIX) ? [fieldErrors.invalid(Path.of('metadata', 'name'), name, why)] : [];
}

import type { ResourceQuota } from '../../../../kube/api/core/v1.gen.ts';
import { errors } from '../../../../kube/api/machinery/errors.ts';
import type { DeviceLookup } from '../../../../kube/api/quota/devices.ts';
import { isInScope, requirementsOf, type ScopeRequirement } from '../../../../kube/api/quota/scopes.ts';
import { usageOf } from '../../../../kube/api/quota/usage.ts';
import { compareQuantities } from '../../../../kube/schema/scalars/quantity.ts';
import { admissionForbidden, objectOf } from '../../admission/readers.ts';
import type { AdmissionRequest } from '../../interfaces/admission.ts';
import { groupResourceOf, increaseOf, limitsOn } from './charges.ts';
import type { LimitedResource } from './configuration.ts';

/** Throws if the request consumes something that the admission configuration allows only under a quota, and has none. */
export function requireCoveringQuota(
  request: AdmissionRequest,
  quotas: readonly ResourceQuota[],
  limited: readonly LimitedResource[],
  devices: DeviceLookup,
): void {
  const applying = quotas.filter((quota) => limitsOn(request, quota, devices).length > 0);
  if ([undefined, ...applying].every((quota) => Object.keys(increaseOf(request, quota, devices)).length === 0)) return;
  const resource = groupResourceOf(request);
  const object = objectOf(request);

  const patterns = limited
    .filter((entry) => (entry.apiGroup ?? '') === resource.group && entry.resource === resource.resource)
    .flatMap(({ matchContains = [] }) => matchContains);
  const covered = applying.flatMap((quota) => limitsOn(request, quota, devices));
  const uncovered = Object.entries(usageOf(resource, object, devices))
    .filter(([name, amount]) => compareQuantities(amount, '0') > 0 && !covered.includes(name))
    .flatMap(([name]) => (patterns.some((pattern) => name.includes(pattern)) ? [name] : []));
  if (uncovered.length > 0)
    throw admissionForbidden(request, `insufficient quota to consume: ${uncovered.sort().join(',')}`);

  const matches = (scope: ScopeRequirement) => isInScope(resource, object, scope);
  const hasQuota = ({ scopeName }: ScopeRequirement) =>
    quotas.some(({ spec }) => requirementsOf(spec).some((scope) => scope.scopeName === scopeName && matches(scope)));
  const scopes = limited
    .flatMap(({ matchScopes = [] }) => matchScopes)
    .filter((scope) => matches(scope) && !hasQuota(scope))
    .map(({ scopeName, operator, values = [] }) => `{${scopeName} ${operator} [${values.join(' ')}]}`);
  // Kubernetes returns this error without a reason.
  if (scopes.length > 0) throw errors.unknown(`insufficient quota to match these scopes: [${scopes.join(' ')}]`);
}

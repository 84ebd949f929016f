import type { Pod, ResourceQuota } from '../../../../kube/api/core/v1.gen.ts';
import { quantityOf, type ResourceList } from '../../../../kube/api/helpers/pod-resources.ts';
import type { GroupResource } from '../../../../kube/api/machinery/resource.ts';
import type { DeviceLookup } from '../../../../kube/api/quota/devices.ts';
import { isTerminating } from '../../../../kube/api/quota/scopes.ts';
import {
  describeResources,
  missingRequests,
  quotaCounts,
  quotaNameMatches,
  usageOf,
} from '../../../../kube/api/quota/usage.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import {
  addQuantities,
  compareQuantities,
  formatQuantity,
  subtractQuantities,
} from '../../../../kube/schema/scalars/quantity.ts';
import { admissionForbidden, objectOf, oldObjectOf } from '../../admission/readers.ts';
import type { AdmissionRequest } from '../../interfaces/admission.ts';

/** Updates that can raise an object's usage, as "group/resource/subresource". */
const growing: ReadonlySet<string> = new Set([
  '/pods/',
  '/pods/resize',
  '/pods/status',
  '/services/',
  '/persistentvolumeclaims/',
  '/persistentvolumeclaims/status',
  'resource.k8s.io/resourceclaims/',
]);

export const canRaiseUsage = (operation: string, group: string, resource: string, subresource: string): boolean =>
  operation === 'CREATE'
    ? subresource === ''
    : operation === 'UPDATE' && growing.has(`${group}/${resource}/${subresource}`);

export const groupResourceOf = ({ target: { resource } }: AdmissionRequest): GroupResource => ({
  group: resource.group,
  resource: resource.data.resource,
});

const isPod = ({ group, resource }: GroupResource) => group === '' && resource === 'pods';

/**
 * Apart from a resize, a pod update matters only if its new deadline moves the pod into another quota scope, or if its
 * status gains the resources that its devices take from the node.
 */
export function isNeutralPodUpdate(request: AdmissionRequest): boolean {
  if (request.operation !== 'UPDATE' || !isPod(groupResourceOf(request))) return false;
  const [pod, old] = [objectOf<Pod>(request), oldObjectOf<Pod>(request)];
  if (request.target.subresource !== 'status')
    return request.target.subresource === '' && isTerminating(pod) === isTerminating(old);
  const extra = pod.status?.extraNodeAllocatableResources;
  return !extra || deepEqual(extra, old.status.extraNodeAllocatableResources);
}

/** The entries of a quota's limits that apply to the request's object; none if it is outside the quota's scopes. */
export function limitsOn(
  request: AdmissionRequest,
  { spec, status }: ResourceQuota,
  devices: DeviceLookup,
): readonly string[] {
  const resource = groupResourceOf(request);
  const names = Object.keys(status?.hard ?? {}).filter((name) => quotaNameMatches(name, resource, devices));
  return names.length > 0 && quotaCounts(spec, resource, objectOf(request)) ? names.sort() : [];
}

/** The request's usage increase per resource. An old object outside `quota`'s scopes has not been charged to it. */
export function increaseOf(
  request: AdmissionRequest,
  quota: ResourceQuota | undefined,
  devices: DeviceLookup,
): ResourceList {
  const resource = groupResourceOf(request);
  const old = request.oldObject;
  const paid = old && (!quota || quotaCounts(quota.spec, resource, old)) ? usageOf(resource, old, devices) : {};
  const increase: Record<string, string> = {};
  for (const [name, amount] of Object.entries(usageOf(resource, objectOf(request), devices))) {
    // Admission runs before some validation, and a negative amount would free quota.
    if (compareQuantities(amount, '0') < 0)
      throw admissionForbidden(request, `quota usage is negative for resource(s): ${name}`);
    const before = quantityOf(paid, name);
    if (compareQuantities(amount, before ?? '0') > 0)
      increase[name] = before === undefined ? amount : formatQuantity(subtractQuantities(amount, before));
  }
  return increase;
}

/** The quota with the request's usage added, or undefined if it adds none. Throws 403 if the quota forbids the request. */
export function charge(
  request: AdmissionRequest,
  quota: ResourceQuota,
  devices: DeviceLookup,
): ResourceQuota | undefined {
  const limits = limitsOn(request, quota, devices);
  if (limits.length === 0) return undefined;
  const { name } = quota.metadata;
  const { hard = {}, used = {} } = quota.status ?? {};
  const unspecified =
    isPod(groupResourceOf(request)) &&
    missingRequests(objectOf<Pod>(request), hard, request.target.resource.schema.minor);
  if (unspecified) throw admissionForbidden(request, `failed quota: ${name}: ${unspecified}`);
  if (limits.some((limit) => quantityOf(used, limit) === undefined))
    throw admissionForbidden(request, `status unknown for quota: ${name}, resources: ${limits.join(',')}`);

  const lines = Object.entries(increaseOf(request, quota, devices))
    .filter(([resource]) => Object.hasOwn(hard, resource))
    .map(([resource, requested]) => {
      const [current, limited] = [quantityOf(used, resource) ?? '0', quantityOf(hard, resource) ?? '0'];
      return { resource, requested, used: current, limited, total: formatQuantity(addQuantities(current, requested)) };
    });
  if (lines.length === 0) return undefined;
  const column = (of: typeof lines, key: 'requested' | 'used' | 'limited' | 'total'): ResourceList =>
    Object.fromEntries(of.map((line) => [line.resource, line[key]]));
  const over = lines.filter(({ total, limited }) => compareQuantities(total, limited) > 0);
  // A claim's status reports what has been allocated already, so it is recorded even beyond the limit.
  if (over.length > 0 && (request.target.subresource !== 'status' || isPod(groupResourceOf(request)))) {
    const figures = (['requested', 'used', 'limited'] as const).map(
      (key) => `${key}: ${describeResources(column(over, key))}`,
    );
    throw admissionForbidden(request, `exceeded quota: ${name}, ${figures.join(', ')}`);
  }
  return { ...quota, status: { ...quota.status, used: { ...used, ...column(lines, 'total') } } };
}

import type { Pod, ResourceQuotaSpec } from '../../../kube/api/core/v1.gen.ts';
import type { ResourceList } from '../../../kube/api/helpers/pod-resources.ts';
import type { GroupResource, KubeObject } from '../../../kube/api/machinery/resource.ts';
import { groupResourceName } from '../../../kube/api/machinery/resource.ts';
import type { DeviceLookup } from '../../../kube/api/quota/devices.ts';
import { quotaCounts, quotaNameMatches, usageOf } from '../../../kube/api/quota/usage.ts';
import {
  addQuantities,
  canonicalQuantity,
  compareQuantities,
  formatQuantity,
  newQuantity,
  parseQuantity,
} from '../../../kube/schema/scalars/quantity.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

const COUNT = 'count/';
/** Resources with quota names besides count/RESOURCE. */
const named: readonly GroupResource[] = [
  ...'pods services persistentvolumeclaims configmaps replicationcontrollers resourcequotas secrets'
    .split(' ')
    .map((resource) => ({ group: '', resource })),
  { group: 'resource.k8s.io', resource: 'resourceclaims' },
];

/** The resource that a quota name applies to; undefined for an unknown name. */
export function countedResource(name: string): GroupResource | undefined {
  if (name.startsWith(COUNT)) {
    const [resource = '', ...group] = name.slice(COUNT.length).split('.');
    return { group: group.join('.'), resource };
  }
  return named.find((resource) => quotaNameMatches(name, resource));
}

export interface LimitedResource {
  readonly resource: GroupResource;
  /** The names in `hard` that apply to it. */
  readonly names: string[];
}

const limited = new WeakMap<ResourceList, Map<string, LimitedResource>>();

/** The resources that a quota limits, by `groupResourceName`. Cached, because every event needs it. */
export function limitedResources({ hard = {} }: ResourceQuotaSpec): ReadonlyMap<string, LimitedResource> {
  return getOrCreate(limited, hard, () => {
    const found = new Map<string, LimitedResource>();
    for (const name of Object.keys(hard)) {
      const resource = countedResource(name);
      if (resource) getOrCreate(found, groupResourceName(resource), () => ({ resource, names: [] })).names.push(name);
    }
    return found;
  });
}

/** A pod past its deletion grace period, as on a lost node, counts only towards count/pods. */
export const isOverdue = (object: KubeObject, now: number): boolean => now >= overdueAt(object);

function overdueAt({ metadata: { deletionTimestamp, deletionGracePeriodSeconds } }: KubeObject): number {
  if (deletionTimestamp === undefined || deletionGracePeriodSeconds === undefined) return Number.POSITIVE_INFINITY;
  return Date.parse(deletionTimestamp) + deletionGracePeriodSeconds * 1000 + 1;
}

/** Milliseconds until the next of the objects is past its grace period, which no event announces. */
export function untilOverdue(objects: readonly KubeObject[], now: number): number | undefined {
  let next = Number.POSITIVE_INFINITY;
  for (const object of objects) if (!isOverdue(object, now)) next = Math.min(next, overdueAt(object));
  return Number.isFinite(next) ? next - now : undefined;
}

/** Objects are immutable and recounted often. */
const usages = new WeakMap<KubeObject, ResourceList>();

function cachedUsage(resource: GroupResource, object: KubeObject): ResourceList {
  let usage = usages.get(object);
  if (!usage) {
    usage = usageOf(resource, object);
    usages.set(object, usage);
  }
  return usage;
}

/** An object's non-zero usage of the resources that a quota limits. */
export function usageIn(
  spec: ResourceQuotaSpec,
  resource: GroupResource,
  object: KubeObject,
  devices?: DeviceLookup,
): ResourceList {
  if (!quotaCounts(spec, resource, object)) return {};
  const hard = spec.hard ?? {};
  const counted = Object.entries(devices ? usageOf(resource, object, devices) : cachedUsage(resource, object)).filter(
    ([name, quantity]) => Object.hasOwn(hard, name) && compareQuantities(quantity, '0') > 0,
  );
  return Object.fromEntries(counted);
}

/** The total usage of a resource's objects, for every name in `hard` that applies to it. Unused names are "0". */
export function totalUsage(
  spec: ResourceQuotaSpec,
  resource: GroupResource,
  objects: readonly KubeObject[],
  now: number,
): Record<string, string> {
  // Counts each distinct quantity first: thousands of pods share a few, so little arithmetic remains.
  const tallies = new Map<string, Map<string, number>>();
  for (const name of limitedResources(spec).get(groupResourceName(resource))?.names ?? []) tallies.set(name, new Map());
  const isPod = resource.group === '' && resource.resource === 'pods';
  for (const object of objects) {
    if (!quotaCounts(spec, resource, object)) continue;
    const usage = isPod && isOverdue(object as Pod, now) ? { 'count/pods': '1' } : cachedUsage(resource, object);
    for (const [name, quantity] of Object.entries(usage)) {
      const tally = tallies.get(name);
      tally?.set(quantity, (tally.get(quantity) ?? 0) + 1);
    }
  }
  const used: Record<string, string> = {};
  for (const [name, tally] of tallies) {
    let sum = newQuantity(0);
    for (const [text, times] of tally) {
      const quantity = parseQuantity(text);
      sum = addQuantities(sum, { ...quantity, value: quantity.value * BigInt(times) });
    }
    used[name] = formatQuantity(sum);
  }
  return used;
}

export function sameResources(a: ResourceList, b: ResourceList): boolean {
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => {
      const other = b[name];
      return other !== undefined && compareQuantities(a[name] ?? '0', other) === 0;
    })
  );
}

/** A canonical key for a resource list. */
export const resourcesKey = (list: ResourceList): string =>
  Object.keys(list)
    .sort()
    .map((name) => `${name}=${canonicalQuantity(list[name] ?? '0')}`)
    .join(',');

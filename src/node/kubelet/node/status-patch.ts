import type { NodeCondition, NodeStatus } from '../../../kube/api/core/v1.gen.ts';
import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import { isExtended, isHugePages } from '../../../kube/api/validation/resources.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { compareQuantities } from '../../../kube/schema/scalars/quantity.ts';

/** Null removes a resource. */
type Amounts = Readonly<Record<string, string | null>>;

/**
 * A strategic merge patch that writes the kubelet's part of the status, `own`, and leaves other writers' entries.
 * It names none of their capacity, so that it cannot bring back a resource that they have just removed.
 */
export function statusPatch(own: NodeStatus, stored: NodeStatus): object {
  return {
    ...own,
    ...resourcePatch(own, stored),
    conditions: inStoredOrder(own.conditions ?? [], stored.conditions ?? []),
    addresses: [...(own.addresses ?? []), { $patch: 'replace' }],
    nodeInfo: { ...removals(Object.keys(stored.nodeInfo ?? {})), ...own.nodeInfo },
  };
}

/** A strategic merge patch reorders a list to match its own order. New conditions come last. */
function inStoredOrder(own: readonly NodeCondition[], stored: readonly NodeCondition[]): NodeCondition[] {
  const known = stored.flatMap(({ type }) => findCondition(own, type) ?? []);
  return [...known, ...own.filter((one) => !known.includes(one))];
}

/** Whether `statusPatch` would change more than timestamps. */
export function statusChanged(own: NodeStatus, stored: NodeStatus): boolean {
  const comparable = (status: NodeStatus) => [
    status.addresses,
    status.daemonEndpoints,
    status.nodeInfo,
    // An API server whose feature gate is off drops them.
    stored.declaredFeatures && own.declaredFeatures && status.declaredFeatures,
    status.runtimeHandlers ?? [],
    status.features,
    (status.images ?? []).map((i) => [i.names ?? [], i.sizeBytes ?? 0]),
    (own.conditions ?? [])
      .map(({ type }) => findCondition(status.conditions, type))
      .map((c) => [c?.status, c?.reason, c?.message]),
  ];
  const { capacity, allocatable } = resourcePatch(own, stored);
  return !(
    isApplied(capacity, stored.capacity) &&
    isApplied(allocatable, stored.allocatable) &&
    deepEqual(comparable(own), comparable(stored))
  );
}

/**
 * Capacity that others advertise is allocatable, and an extended resource without capacity is not:
 * https://kubernetes.io/docs/tasks/administer-cluster/extended-resource-node/
 * Huge page sizes that the kernel does not have are removed.
 */
function resourcePatch(own: NodeStatus, stored: NodeStatus): { capacity: Amounts; allocatable: Amounts } {
  const advertised = Object.entries(stored.capacity ?? {}).filter(([name]) => !isHugePages(name));
  const followsCapacity = (name: string) => isExtended(name) || isHugePages(name);
  return {
    capacity: { ...removals(Object.keys(stored.capacity ?? {}).filter(isHugePages)), ...own.capacity },
    allocatable: {
      ...removals(Object.keys(stored.allocatable ?? {}).filter(followsCapacity)),
      ...Object.fromEntries(advertised),
      ...own.allocatable,
    },
  };
}

const removals = (keys: readonly string[]) => Object.fromEntries(keys.map((key) => [key, null]));

function isApplied(patch: Amounts, stored: NodeStatus['capacity'] = {}): boolean {
  return Object.entries(patch).every(([name, amount]) => {
    const found = stored[name];
    return amount === null ? found === undefined : found !== undefined && compareQuantities(found, amount) === 0;
  });
}

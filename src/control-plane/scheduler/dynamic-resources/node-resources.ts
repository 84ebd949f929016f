/** Computes what a pod's devices take from its node. `kube/api/helpers/extra-resources.ts` reads the result. */
import type { Container, ExtraNodeAllocatableResource, Pod } from '../../../kube/api/core/v1.gen.ts';
import { containerWithExtra, extraResourcesOf } from '../../../kube/api/helpers/extra-resources.ts';
import { isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import {
  addResources,
  containerTotals,
  maxResources,
  quantityOf,
  type ResourceList,
} from '../../../kube/api/helpers/pod-resources.ts';
import { resourceClaimNameOf } from '../../../kube/api/helpers/resource-claims.ts';
import type {
  DeviceRequestAllocationResult,
  NodeAllocatableMapping,
  NodeAllocatableResource,
} from '../../../kube/api/resource/v1.gen.ts';
import {
  compareQuantities,
  formatQuantity,
  parseQuantity,
  subtractQuantities,
} from '../../../kube/schema/scalars/quantity.ts';
import type { Mappings } from './extended-resources.ts';
import { AllocationError } from './selectors.ts';

/** An allocated device that takes resources from its node. */
export interface DeviceUse {
  /** The name of its claim, or the mappings of the claim for extended resources. */
  readonly claim: string | Mappings;
  readonly result: DeviceRequestAllocationResult;
  readonly resources: Readonly<Record<string, NodeAllocatableResource>>;
}

const sum = (lists: readonly ResourceList[]): ResourceList => lists.reduce(addResources, {});
const isEmpty = (list: ResourceList) => Object.keys(list).length === 0;

function mappedAmount(
  { capacityKey, capacityMultiplier = '1', deviceMultiplier }: NodeAllocatableMapping,
  { consumedCapacity, device }: DeviceRequestAllocationResult,
) {
  if (!capacityKey) return deviceMultiplier;
  if (!consumedCapacity)
    throw new AllocationError(
      `device ${device} maps the capacity ${capacityKey} to a node resource, but lacks allowMultipleAllocations`,
    );
  const consumed = quantityOf(consumedCapacity, capacityKey);
  if (consumed === undefined) return undefined;
  const [amount, factor] = [parseQuantity(consumed), parseQuantity(capacityMultiplier)];
  return formatQuantity({ ...amount, value: amount.value * factor.value, scale: amount.scale + factor.scale });
}

function amountsOf(
  { resources }: DeviceUse,
  amount: (resource: NodeAllocatableResource) => string | undefined,
): ResourceList {
  const found: Record<string, string> = {};
  for (const [name, resource] of Object.entries(resources)) {
    const text = amount(resource);
    if (text !== undefined) found[name] = text;
  }
  return found;
}

/** What a device takes once, however many containers use it. */
const perPod = (use: DeviceUse) =>
  addResources(
    amountsOf(use, ({ mapping }) => mapping && mappedAmount(mapping, use.result)),
    amountsOf(use, ({ overhead }) => overhead?.perPod),
  );

function isUsedBy(pod: Pod, { name, resources }: Container, { claim, result }: DeviceUse): boolean {
  if (typeof claim !== 'string')
    return claim.some((one) => one.containerName === name && one.requestName === result.request);
  return (resources?.claims ?? []).some((used) => {
    const entry = pod.spec.resourceClaims?.find((one) => one.name === used.name);
    return (
      entry &&
      resourceClaimNameOf(pod, entry) === claim &&
      (!used.request || used.request === result.request.split('/')[0])
    );
  });
}

/** The pod's `status.extraNodeAllocatableResources`. Throws AllocationError. */
export function extraResources(pod: Pod, uses: readonly DeviceUse[]): ExtraNodeAllocatableResource[] {
  const { spec } = pod;
  const { initContainers = [], containers } = spec;
  const ofContainers = new Map<string, ExtraNodeAllocatableResource>();
  for (const container of [...initContainers, ...containers]) {
    const own = uses.filter((use) => isUsedBy(pod, container, use));
    const requests = sum(own.map((use) => amountsOf(use, ({ overhead }) => overhead?.perContainer)));
    const limits = sum([requests, ...own.map(perPod)]);
    if (!isEmpty(limits))
      ofContainers.set(container.name, {
        containerName: container.name,
        ...(!isEmpty(requests) && { requests }),
        limits,
      });
  }
  const extraOf = ({ name }: Container) => ofContainers.get(name)?.requests ?? {};
  /** How far the containers' overheads raise the pod's peak, which an init container may set. */
  const rise = (kind: 'requests' | 'limits'): ResourceList => {
    const raised = (one: Container) => ({
      ...one,
      resources: { [kind]: addResources(one.resources?.[kind] ?? {}, extraOf(one)) },
    });
    const before = containerTotals(spec, kind);
    const after = containerTotals(
      { ...spec, containers: containers.map(raised), initContainers: initContainers.map(raised) },
      kind,
    );
    const names = Object.keys(sum([...initContainers, ...containers].map(extraOf)));
    return Object.fromEntries(
      names.map((name) => [
        name,
        formatQuantity(subtractQuantities(after[name] ?? '0', quantityOf(before, name) ?? '0')),
      ]),
    );
  };
  const requests = maxResources(
    rise('requests'),
    sum([...initContainers.filter(isSidecar), ...containers].map(extraOf)),
  );
  const shared = sum(uses.map(perPod));
  const limits = addResources(maxResources(rise('limits'), requests), shared);
  return isEmpty(limits)
    ? []
    : [{ containerName: '', requests: addResources(requests, shared), limits }, ...ofContainers.values()];
}

/** Why the pod-level resources, which must include the extra ones, are too small. */
export function podLevelShortage(pod: Pod): string | undefined {
  const { spec } = pod;
  const extra = extraResourcesOf(pod);
  if (!spec.resources || !extra) return undefined;
  const above = (kind: 'requests' | 'limits', needed: ResourceList, isHuge?: boolean) =>
    Object.entries(spec.resources?.[kind] ?? {}).find(
      ([name, amount]) =>
        (isHuge ?? name.startsWith('hugepages-')) === name.startsWith('hugepages-') &&
        compareQuantities(quantityOf(needed, name) ?? '0', amount) > 0,
    )?.[0];
  const total = (kind: 'requests' | 'limits') => addResources(containerTotals(spec, kind), extra[kind] ?? {});
  const tooSmall = (kind: string, name: string, what: string) =>
    `pod level ${kind} for ${name} is insufficient to cover the ${what}`;
  const request = above('requests', total('requests'));
  if (request) return tooSmall('request', request, 'aggregated container and node-allocatable DRA requests');
  const pages = above('limits', total('limits'), true);
  if (pages) return tooSmall('limit', pages, 'aggregated container and node-allocatable DRA limits');
  for (const container of [...(spec.initContainers ?? []), ...spec.containers]) {
    const limit = above('limits', containerWithExtra(pod, container).resources?.limits ?? {}, false);
    if (limit) return tooSmall('limit', limit, `limit and DRA overhead for container ${container.name}`);
  }
  return undefined;
}

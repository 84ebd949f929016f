import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { extraResourcesOf } from '../../../kube/api/helpers/extra-resources.ts';
import { amountOf } from '../../../kube/api/helpers/resource-amounts.ts';
import type { AllocationResult, ResourceClaim } from '../../../kube/api/resource/v1.gen.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { Attempt } from '../dynamic-resources/attempt.ts';
import { type DeviceUse, extraResources, podLevelShortage } from '../dynamic-resources/node-resources.ts';
import type { ResourcePools } from '../dynamic-resources/pools.ts';
import type { Status } from '../framework/status.ts';
import type { PodInfo } from '../model/pod-info.ts';
import { withEffectiveRequests } from '../model/resized-pods.ts';

const FEATURE = 'DRAExtraNodeAllocatableResources';

function usesOf(
  pools: ResourcePools,
  claim: DeviceUse['claim'],
  allocation: AllocationResult | undefined,
): DeviceUse[] {
  return (allocation?.devices.results ?? []).flatMap((result) => {
    const resources = !result.adminAccess && pools.nodeResourcesOf(result);
    return resources ? [{ claim, result, resources }] : [];
  });
}

/** The pod as the node would hold it with the devices found there, or undefined if they take nothing from it. */
export function withDeviceResources(
  info: PodInfo,
  attempt: Attempt,
  pools: ResourcePools,
  node: string,
): PodInfo | undefined {
  if (!pools.hasNodeResources) return undefined;
  const extended = attempt.extendedOn(node);
  const allocations = new Map([
    ...attempt.claims.map((claim) => [claim, claim.status.allocation] as const),
    ...attempt.allocationsOn(node),
  ]);
  const uses = [...allocations].flatMap(([claim, allocation]) =>
    usesOf(pools, claim === extended?.claim ? extended.mappings : claim.metadata.name, allocation),
  );
  const extraNodeAllocatableResources = uses.length > 0 ? extraResources(info.pod, uses) : [];
  if (extraNodeAllocatableResources.length === 0) return undefined;
  return withEffectiveRequests({
    ...info,
    pod: { ...info.pod, status: { ...info.pod.status, extraNodeAllocatableResources } },
  });
}

/** Why the node cannot give the result of `withDeviceResources` what it needs. A string is final. */
export function deviceResourceRefusal(
  { pod, requests }: PodInfo,
  { node, allocatable, requested }: NodeInfo,
): Status | string | undefined {
  if (!node?.status.declaredFeatures?.includes(FEATURE))
    return `node does not declare the ${FEATURE} feature (requires a kubelet with the DRANodeAllocatableResources feature gate enabled)`;
  const shortage = podLevelShortage(pod);
  if (shortage) return shortage;
  const short = Object.keys(extraResourcesOf(pod)?.requests ?? {}).filter(
    (name) => amountOf(requests, name) > Math.max(0, amountOf(allocatable, name) - amountOf(requested, name)),
  );
  if (short.length === 0) return undefined;
  const isHopeless = short.some((name) => amountOf(requests, name) > amountOf(allocatable, name));
  // That plugin's events tell when the node may have room.
  return {
    code: isHopeless ? 'UnschedulableAndUnresolvable' : 'Unschedulable',
    plugin: 'NodeResourcesFit',
    reasons: short.map((name) => `Insufficient ${name}`),
  };
}

/** A device that stands for a node's own CPU or memory is charged to one pod, so no second pod may use its claim. */
export function sharingProblem(
  { metadata }: Pod,
  claims: readonly ResourceClaim[],
  pools: ResourcePools,
): string | undefined {
  const shared = claims.find(
    ({ status }) =>
      status.reservedFor?.some(({ uid }) => uid !== metadata.uid) &&
      usesOf(pools, '', status.allocation).some(({ resources }) =>
        Object.values(resources).some(({ mapping }) => mapping),
      ),
  );
  return (
    shared &&
    `node allocatable resource claim ${shared.metadata.name} has a mapped device and cannot be shared across pods`
  );
}

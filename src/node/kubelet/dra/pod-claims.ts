/** Which ResourceClaims and requests a pod and its containers use. Pure. */
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isClaimForPod, isReservedForPod, resourceClaimNameOf } from '../../../kube/api/helpers/resource-claims.ts';
import type { ResourceClaim } from '../../../kube/api/resource/v1.gen.ts';
import { containerSpec } from '../container/pod.ts';
import type { ClaimReference, PreparedDevice } from './schema.ts';

export interface PodClaim {
  readonly name: string;
  /** Made for this pod, from a template or for extended resources. */
  readonly generated: boolean;
}

export interface ClaimUse {
  /** The entry of `allocatedResourcesStatus`. */
  readonly statusName: string;
  readonly claim: string;
  /** Absent: all requests of the claim. */
  readonly request?: string;
}

/** What is needed to unprepare a claim, even after it has been deleted. */
export interface AllocatedClaim extends ClaimReference {
  /** Those that prepare it. A driver whose devices all skip that needs no plugin on the node. */
  readonly drivers: readonly string[];
  /** Those of `drivers` whose devices all skip NodeUnprepareResources. */
  readonly skipsUnprepare?: readonly string[];
  /** "driver/pool/device" of the devices that no other claim may hold. */
  readonly exclusive: readonly string[];
}

/** Throws while a claim is yet to be made from its template. */
export function podClaims(pod: Pod): PodClaim[] {
  const claims = (pod.spec.resourceClaims ?? []).map((entry) => {
    const name = resourceClaimNameOf(pod, entry);
    if (name === undefined) throw new Error(`the ResourceClaim for "${entry.name}" has not been created yet`);
    return { name, generated: entry.resourceClaimName === undefined };
  });
  const extended = pod.status.extendedResourceClaimStatus?.resourceClaimName ?? '';
  return [...claims, { name: extended, generated: true }].filter(({ name }) => name !== '');
}

export function claimUses(pod: Pod, container: string): ClaimUse[] {
  const named = (containerSpec(pod, container)?.resources?.claims ?? []).flatMap(({ name, request }) => {
    const entry = pod.spec.resourceClaims?.find((one) => one.name === name);
    const claim = entry && resourceClaimNameOf(pod, entry);
    return claim ? { statusName: request ? `claim:${name}/${request}` : `claim:${name}`, claim, request } : [];
  });
  const { resourceClaimName: claim = '', requestMappings = [] } = pod.status.extendedResourceClaimStatus ?? {};
  const extended = requestMappings
    .filter(({ containerName }) => containerName === container)
    .map(({ resourceName, requestName }) => ({ statusName: resourceName, claim, request: requestName }));
  return [...named, ...extended];
}

/** A driver may name a subrequest, "request/alternative". */
export const servesRequest = ({ requests }: PreparedDevice, request: string | undefined): boolean =>
  !request || requests.length === 0 || requests.some((one) => one === request || one.startsWith(`${request}/`));

/** Throws unless the pod may use the claim now. */
export function checkClaim(claim: ResourceClaim, pod: Pod, { generated }: PodClaim): AllocatedClaim {
  const { name, namespace = '', uid = '' } = claim.metadata;
  if (generated && !isClaimForPod(claim, pod)) throw new Error(`ResourceClaim ${name} was not created for this pod`);
  const { allocation } = claim.status;
  if (!allocation) throw new Error(`ResourceClaim ${name} is not allocated; let the scheduler place the pod`);
  if (!isReservedForPod(claim, pod)) throw new Error(`ResourceClaim ${name} is not reserved for this pod`);
  const results = allocation.devices?.results ?? [];
  const exclusive = results
    .filter(({ adminAccess, shareID }) => !adminAccess && !shareID)
    .map(({ driver, pool, device }) => `${driver}/${pool}/${device}`);
  const needing = (call: 'NodePrepareResources' | 'NodeUnprepareResources') => {
    const needed = results.filter(
      ({ skipNodeOperations: skipped }) => !skipped?.includes('*') && !skipped?.includes(call),
    );
    return new Set(needed.map(({ driver }) => driver));
  };
  // The API lets a device skip the first call only together with the second.
  const drivers = needing('NodePrepareResources');
  const unpreparing = needing('NodeUnprepareResources');
  const skipsUnprepare = [...drivers].filter((driver) => !unpreparing.has(driver));
  return {
    namespace,
    name,
    uid,
    drivers: [...drivers],
    exclusive,
    ...(skipsUnprepare.length > 0 && { skipsUnprepare }),
  };
}

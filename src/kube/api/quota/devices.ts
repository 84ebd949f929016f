// The devices of a ResourceClaim also count as the extended resources that their DeviceClass provides. Otherwise a claim
// would get around a quota such as requests.example.com/gpu.
import type { Pod } from '../core/v1.gen.ts';
import { isClaimForPod, isForExtendedResources } from '../helpers/resource-claims.ts';
import type { DeviceClass, ResourceClaim } from '../resource/v1.gen.ts';

export const implicitDevices = 'requests.deviceclass.resource.kubernetes.io/';

/** What the usage of a namespace's ResourceClaims depends on. */
export interface DeviceLookup {
  classes(): Iterable<DeviceClass>;
  claims(): Iterable<ResourceClaim>;
  pod(name: string): Pod | undefined;
}

/** The quota names that pods share with claims for a class's devices. */
export const extendedNames = ({ metadata, spec: { extendedResourceName } }: DeviceClass): string[] =>
  extendedResourceName ? [`requests.${extendedResourceName}`, `${implicitDevices}${metadata.name}`] : [];

export const isSharedWithClaims = (name: string, classes: Iterable<DeviceClass>): boolean =>
  [...classes].some((one) => extendedNames(one).includes(name));

/** The pod whose extended resources a claim provides, and which has been charged for them. Each pod has one such claim. */
export function chargedPod(claim: ResourceClaim, lookup: DeviceLookup): Pod | undefined {
  const owner = isForExtendedResources(claim) && claim.metadata.ownerReferences?.find(({ controller }) => controller);
  const pod = owner ? lookup.pod(owner.name) : undefined;
  if (!pod || !isClaimForPod(claim, pod)) return undefined;
  // The scheduler names the claim in the pod's status after it has created it. Until then the oldest counts.
  const chosen = pod.status.extendedResourceClaimStatus?.resourceClaimName;
  if (chosen !== undefined) return chosen === claim.metadata.name ? pod : undefined;
  const isStored = [...lookup.claims()].some(({ metadata }) => metadata.name === claim.metadata.name);
  const precedes = (other: ResourceClaim) => !isStored || ageOf(other) < ageOf(claim);
  const rivals = [...lookup.claims()].filter((other) => isForExtendedResources(other) && isClaimForPod(other, pod));
  return rivals.some(precedes) ? undefined : pod;
}

const ageOf = ({ metadata }: ResourceClaim): string => `${metadata.creationTimestamp} ${metadata.name}`;

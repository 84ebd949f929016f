/**
 * What controllers, scheduler and kubelet have to agree on about pods and the ResourceClaims they use.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/
 */
import type { Pod, PodResourceClaim } from './core/v1.gen.ts';
import type { ResourceClaim } from './resource/v1.gen.ts';

/** On claims made from a template: which of its pod's `spec.resourceClaims` each is for. */
export const podClaimNameAnnotation = 'resource.kubernetes.io/pod-claim-name';
/** On claims that the scheduler makes for devices that a pod asks for as extended resources. */
export const extendedResourceClaimAnnotation = 'resource.kubernetes.io/extended-resource-claim';
/** On allocated claims: they stay until nobody uses them any more. */
export const deleteProtectionFinalizer = 'resource.kubernetes.io/delete-protection';

/**
 * The name of the claim behind an entry of a pod's `spec.resourceClaims`: "" where it was decided that the pod needs
 * none, undefined while the claim is yet to be made from its template.
 */
export function resourceClaimNameOf(pod: Pod, entry: PodResourceClaim): string | undefined {
  if (entry.resourceClaimName !== undefined) return entry.resourceClaimName;
  const made = pod.status.resourceClaimStatuses?.find(({ name }) => name === entry.name);
  return made && (made.resourceClaimName ?? '');
}

/** A pod with more gets no generated claims and is not scheduled. */
export const MAX_POD_RESOURCE_CLAIMS = 100;

/** The names of all claims that a pod has, in its namespace: those it names, those made for it, extended resources'. */
export function resourceClaimNamesOf(pod: Pod): string[] {
  const named = (pod.spec.resourceClaims ?? []).map((entry) => resourceClaimNameOf(pod, entry));
  return [...named, pod.status.extendedResourceClaimStatus?.resourceClaimName].flatMap((name) => name || []);
}

/** Whether a claim was made for a pod: what a pod's template asks for is nobody else's. */
export const isClaimForPod = ({ metadata }: ResourceClaim, pod: Pod): boolean =>
  metadata.ownerReferences?.some(({ controller, uid }) => controller && uid === pod.metadata.uid) ?? false;

/** Whether the scheduler made it for a pod that asks for devices as extended resources. */
export const isForExtendedResources = ({ metadata }: ResourceClaim): boolean =>
  metadata.annotations?.[extendedResourceClaimAnnotation] === 'true';

export const isReservedForPod = ({ status }: ResourceClaim, pod: Pod): boolean =>
  status.reservedFor?.some(({ uid }) => uid === pod.metadata.uid) ?? false;

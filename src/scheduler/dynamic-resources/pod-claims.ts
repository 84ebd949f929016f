import type { Pod } from '../../api/core/v1.gen.ts';
import type { ResourceClaim } from '../../api/resource/v1.gen.ts';
import { isClaimForPod, resourceClaimNameOf } from '../../api/resource-claims.ts';
import { quote } from '../../schema/quote.ts';

export type ClaimGetter = (namespace: string, name: string) => ResourceClaim | undefined;

const none: readonly ResourceClaim[] = [];

/** The claims that a pod names in its spec, each once; or what keeps it from using them, in kube-scheduler's words. */
export function claimsOf(pod: Pod, claimNamed: ClaimGetter): readonly ResourceClaim[] | string {
  const { resourceClaims } = pod.spec;
  if (!resourceClaims?.length) return none;
  const { namespace = '', name: podName } = pod.metadata;
  const claims = new Set<ResourceClaim>();
  for (const entry of resourceClaims) {
    const name = resourceClaimNameOf(pod, entry);
    if (name === undefined) return `pod ${quote(`${namespace}/${podName}`)}: ResourceClaim not created yet`;
    // Its template said that there is nothing to claim.
    if (name === '') continue;
    const claim = claimNamed(namespace, name);
    if (!claim) return `could not find ResourceClaim ${quote(`${namespace}/${name}`)}`;
    if (claim.metadata.deletionTimestamp) return `resourceclaim ${quote(name)} is being deleted`;
    if (entry.resourceClaimName === undefined && !isClaimForPod(claim, pod)) {
      return `ResourceClaim ${namespace}/${name} was not created for Pod ${namespace}/${podName} (Pod is not owner)`;
    }
    claims.add(claim);
  }
  return [...claims];
}

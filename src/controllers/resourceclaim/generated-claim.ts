import type { Pod, PodResourceClaim } from '../../api/core/v1.gen.ts';
import { newControllerRef } from '../../api/owner-references.ts';
import type { ResourceClaim, ResourceClaimTemplate } from '../../api/resource/v1.gen.ts';
import type { Draft } from '../../api/resource.ts';
import { podClaimNameAnnotation } from '../../api/resource-claims.ts';

/** A name has 63 characters, of which the server chooses the last five; one more is the hyphen before them. */
const MAX_PREFIX_LENGTH = 57;

/** What the name of a pod's claim begins with. Where both names are too long together, each keeps its part of the room. */
export function generateNameFor(pod: string, entry: string): string {
  const whole = `${pod}-${entry}-`;
  if (whole.length <= MAX_PREFIX_LENGTH) return whole;
  const share = (name: string) => name.slice(0, Math.floor((name.length * MAX_PREFIX_LENGTH) / whole.length));
  return `${share(pod)}-${share(entry)}`;
}

/** The claim that a pod's template asks for. It is the pod's, so that the garbage collector removes it with the pod. */
export function claimFromTemplate(
  pod: Pod,
  entry: PodResourceClaim,
  { spec: { metadata, spec } }: ResourceClaimTemplate,
): Draft<ResourceClaim> {
  const { blockOwnerDeletion: _, ...owner } = newControllerRef(pod);
  return {
    metadata: {
      generateName: generateNameFor(pod.metadata.name, entry.name),
      ownerReferences: [owner],
      annotations: { ...metadata?.annotations, [podClaimNameAnnotation]: entry.name },
      ...(metadata?.labels && { labels: metadata.labels }),
    },
    spec,
  };
}

import type { Container, Pod } from '../../../kube/api/core/v1.gen.ts';
import { type HostPort, hostPortsOf } from '../../../kube/api/helpers/host-ports.ts';
import { claimNamesOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { podRequests, type Resources } from '../../../kube/api/helpers/resource-amounts.ts';
import { LruMap } from '../../../lib/collections/lru-map.ts';
import { type AffinityTerms, affinityTerms } from './affinity-terms.ts';
import { exceededLimit } from './pod-limits.ts';

/** A pod with the values that plugins read repeatedly, computed once. */
export interface PodInfo {
  readonly pod: Pod;
  readonly priority: number;
  readonly requests: Resources;
  /** Requests with defaults for containers that have none; for scoring only. */
  readonly nonZero: Resources;
  /** What the pod adds to a node's `nonZero` when that node is scored for it. */
  readonly scored: Resources;
  readonly hostPorts: readonly HostPort[];
  /** Names of the volume claims that it uses. */
  readonly claims: readonly string[];
  /** Its inter-pod affinity terms. */
  readonly affinity: AffinityTerms;
  /** The signature ID, equal for pods whose specs are equivalent for scheduling. */
  readonly sort: number;
  /** Set if the pod exceeds a size limit, in which case no plugin runs. */
  readonly exceededLimit?: string;
}

const noClaims: readonly string[] = [];

export function podInfo(pod: Pod): PodInfo {
  const { priority = 0, volumes } = pod.spec;
  const { requests, nonZero, scored, hostPorts, sort } = sharedBy(pod);
  // Not shared by signature, because pods of one template may have different claims.
  const hasClaims = volumes?.some((volume) => volume.persistentVolumeClaim ?? volume.ephemeral);
  const claims = hasClaims ? claimNamesOf(pod) : noClaims;
  const info = { pod, priority, requests, nonZero, scored, hostPorts, sort, claims, affinity: affinityTerms(pod) };
  const exceeded = pod.spec.nodeName ? undefined : exceededLimit(pod.spec, requests.scalar?.size ?? 0);
  return exceeded ? { ...info, exceededLimit: exceeded } : info;
}

/** Shared by all pods with the same signature. */
type Shared = Pick<PodInfo, 'requests' | 'nonZero' | 'scored' | 'hostPorts' | 'sort'>;

/** Cached by object: when the API server is in the same process, pods of one template share their spec object. */
const bySpec = new LruMap<Pod['spec'], Shared>(64);
const bySignature = new LruMap<string, Shared>(10_000);
let sortsSeen = 0;

function sharedBy(pod: Pod): Shared {
  let shared = bySpec.get(pod.spec);
  if (shared) return shared;
  const signature = signatureOf(pod.spec);
  shared = bySignature.get(signature);
  if (!shared) {
    const sort = ++sortsSeen;
    const nonZero = podRequests(pod, true);
    shared = {
      requests: podRequests(pod),
      nonZero,
      scored: scoredRequests(pod, nonZero),
      hostPorts: hostPortsOf(pod),
      sort,
    };
    bySignature.set(signature, shared);
  }
  bySpec.set(pod.spec, shared);
  return shared;
}

/** Here kube-scheduler gives each container the default for a resource that the pod-level requests do not name. */
function scoredRequests(pod: Pod, nonZero: Resources): Resources {
  const own = pod.spec.resources?.requests;
  if (!own) return nonZero;
  const { milliCpu, memory } = podRequests({ ...pod, spec: { ...pod.spec, resources: undefined } }, true);
  return { ...nonZero, ...(!own.cpu && { milliCpu }), ...(!own.memory && { memory }) };
}

/**
 * The pod's signature. It omits all but image volumes: token volume names differ per pod, and plugins that read other
 * volumes do not use cached rankings. It omits the node too, since a bound pod is not scheduled.
 */
function signatureOf(spec: Pod['spec']): string {
  const { volumes, containers, initContainers, ephemeralContainers: _, nodeName: __, ...rest } = spec;
  const seen = ({ image, ports, resources, restartPolicy, restartPolicyRules }: Container) => [
    image,
    ports,
    resources,
    restartPolicy,
    restartPolicyRules,
  ];
  const images = volumes?.filter(({ image }) => image) ?? [];
  return JSON.stringify([rest, containers.map(seen), initContainers?.map(seen), images]);
}

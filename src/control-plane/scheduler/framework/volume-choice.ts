import type { Node, PersistentVolume, PersistentVolumeClaim, Pod, Volume } from '../../../kube/api/core/v1.gen.ts';
import { holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import {
  claimNameOf,
  ephemeralClaimProblem,
  findVolume,
  isFullyBound,
  isReachableFrom,
  storageOf,
  volumeAnnotations,
} from '../../../kube/api/helpers/persistent-volumes.ts';
import { allowsTopologyOf } from '../../../kube/api/helpers/storage-class.ts';
import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import { candidateVolumes } from '../../../kube/client/volume-index.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { compareQuantities } from '../../../kube/schema/scalars/quantity.ts';
import type { VolumeCache } from '../cache/volume-cache.ts';
import { isMigrated } from '../model/csi-migration.ts';
import { withCsiTopology } from '../model/csi-topology.ts';

/** A pod's bound volumes, and its unbound WaitForFirstConsumer claims. */
export interface VolumeNeeds {
  /** Undefined for a missing volume. */
  readonly bound: readonly (PersistentVolume | undefined)[];
  /**
   * Smallest claim first, so that none takes a volume that a larger one needs. Candidates are in order of preference.
   */
  readonly delayed: readonly { readonly claim: PersistentVolumeClaim; readonly candidates: PersistentVolume[] }[];
}

/** A string result explains why no node is feasible. */
export function volumeNeeds(pod: Pod, cache: VolumeCache): VolumeNeeds | string {
  const bound: (PersistentVolume | undefined)[] = [];
  // A pod may list a claim twice, and it still gets one volume.
  const delayed = new Set<PersistentVolumeClaim>();
  let isWaiting = false;
  for (const volume of pod.spec.volumes ?? []) {
    const claimName = claimNameOf(pod, volume);
    if (claimName === undefined) continue;
    const claim = cache.claims.get(pod.metadata.namespace ?? '', claimName);
    const why = unusable(pod, volume, claimName, claim);
    if (!claim || why) return why ?? '';
    const persistent = cache.volumes.get('', claim.spec.volumeName ?? '');
    const hold = persistent && holdOf(persistent);
    if (hold) return `the volume of persistentvolumeclaim ${quote(claimName)} is ${hold}`;
    if (isFullyBound(claim)) bound.push(persistent);
    else if (!claim.spec.volumeName && cache.classOf(claim)?.volumeBindingMode === 'WaitForFirstConsumer')
      delayed.add(claim);
    else isWaiting = true;
  }
  if (isWaiting) return 'pod has unbound immediate PersistentVolumeClaims';
  const sizeOf = ({ spec }: PersistentVolumeClaim) => storageOf(spec.resources.requests);
  const bySize = [...delayed].sort((a, b) => compareQuantities(sizeOf(a), sizeOf(b)));
  return { bound, delayed: bySize.map((claim) => ({ claim, candidates: suitableFor(claim, cache) })) };
}

/** Matching volumes on any node: those reserved for the claim, then the others by ascending size. */
function suitableFor(claim: PersistentVolumeClaim, cache: VolumeCache): PersistentVolume[] {
  return candidateVolumes(cache, claim)
    .filter((volume) => findVolume(claim, [volume], {}))
    .sort(({ spec: a }, { spec: b }) =>
      a.claimRef || b.claimRef
        ? Number(!a.claimRef) - Number(!b.claimRef)
        : compareQuantities(storageOf(a.capacity), storageOf(b.capacity)),
    );
}

/** Whether all of the pod's claims are bound to volumes without node affinity. */
export const fitsAnyNode = ({ bound, delayed }: VolumeNeeds): boolean =>
  delayed.length === 0 &&
  bound.every((volume) => volume && !volume.spec.nodeAffinity?.required && !isMigrated(volume.spec));

/** Whether a bound volume's node affinity allows the node. */
export const isUsableOn = (volume: PersistentVolume, node: Node, cache: VolumeCache): boolean =>
  isReachableFrom(
    isMigrated(volume.spec) ? withCsiTopology(volume, cache.nodes.store.get('', node.metadata.name)) : volume,
    node,
  );

function unusable(
  pod: Pod,
  { ephemeral }: Volume,
  name: string,
  claim: PersistentVolumeClaim | undefined,
): string | undefined {
  const called = `persistentvolumeclaim ${quote(name)}`;
  if (!claim)
    return ephemeral ? `waiting for ephemeral volume controller to create the ${called}` : `${called} not found`;
  if (claim.status.phase === 'Lost')
    return `${called} bound to non-existent persistentvolume ${quote(claim.spec.volumeName ?? '')}`;
  if (claim.metadata.deletionTimestamp) return `${called} is being deleted`;
  return ephemeral && ephemeralClaimProblem(pod, claim);
}

/** The volumes chosen for a pod's claims on one node. */
export interface VolumeChoice {
  /** Claims matched with existing volumes. */
  readonly found: readonly { readonly claim: PersistentVolumeClaim; readonly volume: PersistentVolume }[];
  /** Claims that need dynamic provisioning. */
  readonly provisioned: readonly PersistentVolumeClaim[];
}

/** An array result has kube-scheduler's reasons why the node is infeasible. */
export function chooseVolumes(needs: VolumeNeeds, node: Node, cache: VolumeCache): VolumeChoice | string[] {
  const reasons: string[] = [];
  // kube-scheduler reports only the first bound claim that fails.
  const failed = needs.bound.findIndex((volume) => !volume || !isUsableOn(volume, node, cache));
  if (failed >= 0 && needs.bound[failed]) reasons.push("node(s) didn't match PersistentVolume's node affinity");
  const found: { claim: PersistentVolumeClaim; volume: PersistentVolume }[] = [];
  const provisioned: PersistentVolumeClaim[] = [];
  const taken = new Set<PersistentVolume>();
  let why: string | undefined;
  for (const { claim, candidates } of needs.delayed) {
    const selected = claim.metadata.annotations?.[volumeAnnotations.selectedNode];
    // If a volume is reserved for the claim, no other may be used.
    const isNext = (one: PersistentVolume) => !taken.has(one) && (one.spec.claimRef || isReachableFrom(one, node));
    const volume = selected === undefined ? candidates.find(isNext) : undefined;
    if (volume && isReachableFrom(volume, node)) {
      found.push({ claim, volume });
      taken.add(volume);
    } else {
      provisioned.push(claim);
      const isElsewhere = selected !== undefined && selected !== node.metadata.name;
      why ??= isElsewhere ? NO_MATCHING_VOLUME : whyNotProvisioned(claim, node, cache);
    }
  }
  if (why) reasons.push(why);
  if (failed >= 0 && !needs.bound[failed])
    reasons.push('node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)');
  return reasons.length > 0 ? reasons : { found, provisioned };
}

const NO_MATCHING_VOLUME = "node(s) didn't find available persistent volumes to bind";

function whyNotProvisioned(claim: PersistentVolumeClaim, node: Node, cache: VolumeCache): string | undefined {
  const storageClass = cache.classOf(claim);
  if (!storageClass || storageClass.provisioner === 'kubernetes.io/no-provisioner') return NO_MATCHING_VOLUME;
  if (!allowsTopologyOf(storageClass, node)) return NO_MATCHING_VOLUME;
  const hasSpace = !tracksCapacity(claim, cache) || capacityFor(claim, node, cache);
  return hasSpace ? undefined : 'node(s) did not have enough free storage';
}

/** Whether the claim's driver publishes its capacity. https://kubernetes.io/docs/concepts/storage/storage-capacity/ */
const tracksCapacity = (claim: PersistentVolumeClaim, cache: VolumeCache): boolean =>
  cache.drivers.store.get('', cache.classOf(claim)?.provisioner ?? '')?.spec.storageCapacity === true;

/** The published capacity on the node that is large enough for the claim. */
export function capacityFor(claim: PersistentVolumeClaim, node: Node, cache: VolumeCache) {
  if (!tracksCapacity(claim, cache)) return undefined;
  const className = cache.classOf(claim)?.metadata.name;
  const requested = storageOf(claim.spec.resources.requests);
  return cache.capacities.store.list().find(({ storageClassName, nodeTopology, capacity, maximumVolumeSize }) => {
    const limit = maximumVolumeSize ?? capacity;
    return (
      storageClassName === className &&
      limit !== undefined &&
      compareQuantities(limit, requested) >= 0 &&
      nodeTopology !== undefined &&
      labelSelector(nodeTopology).matches(node.metadata.labels)
    );
  });
}

import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { podTotals } from '../../../kube/api/helpers/pod-resources.ts';
import { isPodActive } from '../../../kube/api/helpers/pod-status.ts';
import { stableStringify } from '../../../kube/api/helpers/template-hash.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { AssumeCache } from '../../../kube/client/assume-cache.ts';
import { controlledBy, indexByController } from '../../../kube/client/controller-ref.ts';
import { ADMITTED_BY_ANNOTATION, GATE, ROLE_ANNOTATION } from '../api/names.ts';
import type { PodSet, Workload } from '../api/resources.ts';
import { isGated, podSource, topologyRequestOf } from '../api/sources.ts';
import { outdatedClaim } from '../model/devices.ts';
import { isTooLarge } from '../model/requests.ts';
import type { Context } from './context.ts';
import { type Placement, shortHash, withMetadata, withPlacement } from './owned-workloads.ts';

const BY_SOURCE = 'queue-source';
const WRITES_AT_ONCE = 100;

const byAge = ({ metadata: a }: Pod, { metadata: b }: Pod) =>
  a.creationTimestamp + a.name < b.creationTimestamp + b.name ? -1 : 1;

/**
 * Pods with the same needs form a pod set. Ungating changes those fields, so it records the result. The hash is long,
 * because a large pod that collides with a small one would run on its quota. `workload` may have an earlier release's short one.
 */
export function roleOf(pod: Pod, workload?: Workload): string {
  if (!isGated(pod)) return pod.metadata.annotations?.[ROLE_ANNOTATION] ?? '';
  const { nodeSelector, affinity, tolerations, resourceClaims } = pod.spec;
  // Its Workload will say that it is too large.
  const requests = isTooLarge(pod.spec) ? 'too large' : podTotals(pod.spec, 'requests');
  // Stored Workloads are named by hashes of the first four, so the others count only if they are set.
  const more = [resourceClaims, topologyRequestOf(pod.metadata.annotations).topologyRequest].filter(Boolean);
  const role = shortHash(stableStringify([requests, nodeSelector, affinity?.nodeAffinity, tolerations, ...more]), 32);
  return workload?.spec.podSets.find(({ name }) => name === role.slice(0, 8))?.name ?? role;
}

export const podSetLike = (pod: Pod, count: number, workload?: Workload): PodSet => ({
  name: roleOf(pod, workload),
  count,
  template: { spec: pod.spec },
  ...topologyRequestOf(pod.metadata.annotations),
});

export const admittedBy = ({ metadata }: Pod): string | undefined => metadata.annotations?.[ADMITTED_BY_ANNOTATION];

export function ungated(pod: Pod, workload: Workload, placement: Placement): Pod {
  const schedulingGates = pod.spec.schedulingGates?.filter((gate) => gate.name !== GATE);
  const annotations = {
    ...pod.metadata.annotations,
    [ROLE_ANNOTATION]: roleOf(pod, workload),
    [ADMITTED_BY_ANNOTATION]: workload.metadata.uid,
  };
  return {
    ...pod,
    metadata: withMetadata({ ...pod.metadata, annotations }, placement),
    spec: { ...withPlacement(pod.spec, placement), schedulingGates },
  };
}

/** The pods that wait, or have waited, at the add-on's scheduling gate. */
export class GatedPods {
  readonly #context: Context;
  readonly #pods: AssumeCache<Pod>;

  constructor(context: Context) {
    this.#context = context;
    const informer = context.informers.pods;
    informer.addIndex(BY_SOURCE, (pod) => {
      const source = podSource(pod);
      return source ? [source] : [];
    });
    indexByController(context.informers.resourceclaims);
    this.#pods = new AssumeCache(informer);
  }

  stop(): void {
    this.#pods.stop();
  }

  /** Oldest first. */
  membersOf(key: string): Pod[] {
    return this.#pods.byIndex(BY_SOURCE, key).sort(byAge);
  }

  /** The members that may be ungated. Warns those whose devices would be miscounted. */
  waitingOf(members: readonly Pod[]): Pod[] {
    const { informers, setup } = this.#context;
    return members.filter((pod) => {
      if (!isGated(pod) || !isPodActive(pod)) return false;
      const claim = outdatedClaim(pod, controlledBy(informers.resourceclaims, pod), setup)?.metadata.name;
      if (!claim) return true;
      const message = `ResourceClaim ${claim} is from a ResourceClaimTemplate that has been replaced or deleted; delete the claim, and it is generated again`;
      this.warn([pod], 'ResourceClaimOutdated', message);
      return false;
    });
  }

  update(all: readonly Pod[]): Promise<void> {
    return this.#each(all, async (pod) => this.#pods.assume(await this.#context.client.resource(pods).update(pod)));
  }

  /** Deletes the running pods, since a pod cannot be suspended. */
  async evict(all: readonly Pod[], why: string): Promise<undefined> {
    const { client, recorder } = this.#context;
    await this.#each(all.filter(isPodActive), async (pod) => {
      const { namespace = '', name, uid } = pod.metadata;
      await client.resource(pods).delete(namespace, name, { preconditions: { uid } });
      recorder.event(pod, 'Normal', 'Stopped', why);
    });
  }

  warn(affected: readonly Pod[], reason: string, message: string): undefined {
    for (const pod of affected) this.#context.recorder.event(pod, 'Warning', reason, message);
  }

  /** The Workload may have been lost with its CRD, which must not delete pods. */
  warnUncounted(affected: readonly Pod[]): undefined {
    const message = 'Its Workload is missing, so it runs without quota until it ends or is deleted';
    return this.warn(affected.filter(isPodActive), 'WorkloadMissing', message);
  }

  /** Waits for all, so that no write of a failed reconcile is still under way in the next. */
  async #each(all: readonly Pod[], write: (pod: Pod) => Promise<void>): Promise<void> {
    for (let start = 0; start < all.length; start += WRITES_AT_ONCE) {
      const batch = all.slice(start, start + WRITES_AT_ONCE);
      const results = await Promise.allSettled(batch.map((pod) => write(pod).catch(unlessNotFound)));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
  }
}

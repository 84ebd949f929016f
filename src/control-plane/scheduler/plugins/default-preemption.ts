import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { type PodDisruptionBudget, poddisruptionbudgets } from '../../../kube/api/policy/v1.gen.ts';
import { evict } from '../../../kube/client/evict.ts';
import { settleInSlices } from '../../../lib/async/sliced-work.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import { LruMap } from '../../../lib/collections/lru-map.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { writeNomination } from '../framework/nomination.ts';
import {
  bestCandidate,
  type Candidate,
  DryRunCache,
  findCandidates,
  NO_VICTIMS,
  priorityOf,
} from '../framework/preemption.ts';
import type { Handle, Nomination, NoNomination, PostFilterPlugin, UnschedulablePod } from '../framework/types.ts';
import type { PodInfo } from '../model/pod-info.ts';

const MAX_CACHED_SIGNATURES = 16;
const PREEMPTED = 'PreemptionByScheduler';

/** Preemption stops searching after the larger of these two numbers of candidate nodes, and picks the best. */
export interface DefaultPreemptionArgs {
  /** A percentage of the nodes where preemption might help. */
  readonly minCandidateNodesPercentage: number;
  readonly minCandidateNodesAbsolute: number;
}

/**
 * Deletes lower-priority pods so that a pod fits once they are gone. The deletions run while other pods are scheduled.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/pod-priority-preemption/
 */
export class DefaultPreemption implements PostFilterPlugin {
  readonly name = 'DefaultPreemption';
  readonly #handle: Handle;
  readonly #args: DefaultPreemptionArgs;
  readonly #budgets;
  /** Victims whose deletion is in flight, by uid. */
  readonly #leaving = new Set<string>();
  /** Dry runs by pod signature, valid until a PodDisruptionBudget changes. */
  #trials = new LruMap<number, DryRunCache>(MAX_CACHED_SIGNATURES);
  #triedWith: readonly PodDisruptionBudget[] = [];

  constructor(handle: Handle, args: DefaultPreemptionArgs) {
    this.#handle = handle;
    this.#args = args;
    this.#budgets = handle.informers.informer(poddisruptionbudgets).store;
  }

  *postFilter(pod: PodInfo, unplaced: UnschedulablePod): Steps<Nomination | NoNomination> {
    try {
      return yield* this.#preempt(pod, unplaced);
    } catch (error) {
      // A filter can throw once the victims are removed. The pod stays unschedulable.
      const { namespace, name } = pod.pod.metadata;
      this.#handle.log.warn({ err: error, pod: `${namespace}/${name}` }, 'preemption failed');
      return { message: `preemption: ${messageOf(error)}`, isFinal: true };
    }
  }

  *#preempt(pod: PodInfo, unplaced: UnschedulablePod): Steps<Nomination | NoNomination> {
    const { random, metrics, minor } = this.#handle;
    metrics?.preemption();
    const notEligible = 'preemption: not eligible due to';
    if (pod.pod.spec.preemptionPolicy === 'Never') return { message: `${notEligible} preemptionPolicy=Never.` };
    const coming = this.#pendingPreemption(pod, unplaced);
    // Only a deferred resize makes a bound pod preempt.
    const isResize = !!pod.pod.spec.nodeName;
    if (coming)
      return {
        message: `${notEligible} a terminating pod on the ${isResize ? 'assigned' : 'nominated'} node.`,
        coming,
      };
    const { nodes, resolvable, refusal, sort } = unplaced;
    const { minCandidateNodesPercentage, minCandidateNodesAbsolute } = this.#args;
    const share = Math.floor((resolvable.length * minCandidateNodesPercentage) / 100);
    const candidates = Math.max(share, minCandidateNodesAbsolute);
    const budgets = this.#budgets.list();
    const trials = sort === undefined ? undefined : this.#trialsOf(sort, budgets);
    const found = yield* findCandidates({ pod, nodes: resolvable, candidates, refusal, budgets, trials, random });
    const choose = (among: readonly Candidate[]): Nomination | NoNomination => {
      const best = bestCandidate(among);
      if (best) {
        const { node, victims } = best;
        const what = isResize ? 'potential victims for pod resize' : 'a potential placement for pod';
        const note = `preemption: found ${what} on node ${node.name}, preempting ${victims.length} victims`;
        const make = () => void this.#evictVictims(pod, best);
        return { nominated: node, victims, make, ...(minor >= 37 && { note }) };
      }
      const reasons = new Map(found.reasons)
        .set(NO_VICTIMS, (found.reasons.get(NO_VICTIMS) ?? 0) + found.candidates.length)
        .set(
          `Preemption is not helpful for ${isResize ? 'pod resize' : 'scheduling'}`,
          nodes.length - resolvable.length,
        );
      const worded = (reason: string) => (isResize ? reason.replace('incoming pod', 'pod resize') : reason);
      const parts = [...reasons].flatMap(([reason, count]) => (count > 0 ? `${count} ${worded(reason)}` : [])).sort();
      return {
        message: `preemption: 0/${nodes.length} nodes are available: ${parts.join(', ')}.`,
        clearsNomination: true,
      };
    };
    const afterExtenders = (agreed: readonly Candidate[]) =>
      agreed.length === 0 && bestCandidate(found.candidates)
        ? { message: 'preemption: no candidate node for preemption' }
        : choose(agreed.filter(({ node }) => node.node));
    return { ...choose(found.candidates), review: { candidates: found.candidates, choose: afterExtenders } };
  }

  #trialsOf(sort: number, budgets: readonly PodDisruptionBudget[]): DryRunCache {
    const before = this.#triedWith;
    if (budgets.length !== before.length || budgets.some((budget, i) => budget !== before[i])) {
      this.#triedWith = budgets;
      this.#trials = new LruMap(MAX_CACHED_SIGNATURES);
    }
    const trials = this.#trials.get(sort) ?? new DryRunCache();
    this.#trials.set(sort, trials);
    return trials;
  }

  #pendingPreemption(pod: PodInfo, { resolvable }: UnschedulablePod): Nomination | undefined {
    const { cache } = this.#handle;
    const { spec, metadata } = pod.pod;
    const node = spec.nodeName ? cache.node(spec.nodeName) : cache.nominatedNode(metadata.uid);
    if (!node || !resolvable.includes(node)) return undefined;
    const leaves = (other: PodInfo) =>
      priorityOf(other) < priorityOf(pod) && (this.#leaving.has(other.pod.metadata.uid) || isPreempted(other.pod));
    const victims = [...node.pods.values()].filter(leaves);
    return victims.length > 0 ? { nominated: node, victims, make: () => {} } : undefined;
  }

  async #evictVictims(preemptor: PodInfo, { node, victims }: Candidate): Promise<void> {
    const { cache, client, clock, recorder, log, schedulerName, cancelBinding, metrics } = this.#handle;
    metrics?.preempted(victims.length);
    for (const other of node.nominated.values()) {
      // Lower-priority pods lose their nomination, and need not wait for these victims to look for another node.
      if (priorityOf(other) >= priorityOf(preemptor)) continue;
      cache.withdraw(other.pod.metadata.uid);
      void writeNomination(this.#handle, other.pod, null).then(() => this.#handle.activate(other.pod));
    }
    const { uid } = preemptor.pod.metadata;
    const message = `${schedulerName}: preempting to accommodate a higher priority pod`;
    const details = { action: 'Preempting', related: preemptor.pod };
    for (const { pod } of victims) this.#leaving.add(pod.metadata.uid);
    await settleInSlices(victims, async ({ pod }) => {
      try {
        // Its binding has failed since it was chosen.
        if (!node.pods.has(pod.metadata.uid)) return;
        // A pod that is not bound yet goes back to the queue instead of being deleted.
        const gone =
          cancelBinding(pod.metadata.uid, `preempted by ${this.name}`) ||
          (await evict(client, clock, pod, { reason: PREEMPTED, message }));
        if (gone) recorder.event(pod, 'Normal', 'Preempted', `Preempted by pod ${uid} on node ${node.name}`, details);
      } catch (error) {
        const { namespace = '', name } = pod.metadata;
        log.warn({ err: error, pod: `${namespace}/${name}` }, 'a pod could not be preempted');
        // No delete event will requeue the preemptor.
        this.#handle.activate(preemptor.pod, { afterError: true });
      } finally {
        this.#leaving.delete(pod.metadata.uid);
      }
    });
  }
}

const isPreempted = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp !== undefined &&
  (status.conditions ?? []).some(({ type, reason }) => type === 'DisruptionTarget' && reason === PREEMPTED);

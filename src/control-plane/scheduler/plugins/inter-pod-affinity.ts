import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { NodeClasses } from '../cache/node-index.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { DomainCounts, PodTally } from '../cache/pod-tally.ts';
import type { Topology } from '../cache/topology.ts';
import { joinClasses } from '../framework/node-classes.ts';
import type { Status } from '../framework/status.ts';
import { type AnyPlugin, type Handle, maxNodeScore } from '../framework/types.ts';
import { affinityTerms } from '../model/affinity-terms.ts';
import type { CycleState } from '../model/cycle-state.ts';
import type { PodInfo } from '../model/pod-info.ts';
import type { PodSelector } from '../model/pod-selector.ts';

const name = 'InterPodAffinity';
const refusal = (code: Status['code'], reason: string): Status => ({ code, plugin: name, reasons: [reason] });
const notNear = refusal('UnschedulableAndUnresolvable', "node(s) didn't match pod affinity rules");
const tooNear = refusal('Unschedulable', "node(s) didn't match pod anti-affinity rules");
const unwanted = refusal('Unschedulable', "node(s) didn't satisfy existing pods anti-affinity rules");

/** Above this many terms, they are aggregated instead of being evaluated one by one for each node. */
const FEW_TERMS = 16;
const eachNode: NodeClasses = { key: 'each node', of: (node) => node.name };

export interface InterPodAffinityArgs {
  /** The score weight of an existing pod's required affinity terms; 0 to 100. */
  readonly hardPodAffinityWeight: number;
  /** Ignores existing pods' preferences when scoring a pod that has no preferred terms itself. */
  readonly ignorePreferredTermsOfExistingPods: boolean;
}

/** The pods that a pod's own terms select. */
interface Selected {
  /** Pods that match all of its affinity terms, counted by each term's topology. */
  readonly wanted: readonly DomainCounts[];
  /** Whether the pod matches its own affinity terms. */
  readonly wantsItself: boolean;
  /** Pods that match each of its anti-affinity terms. */
  readonly avoided: readonly DomainCounts[];
  readonly scores: readonly { readonly pods: DomainCounts; readonly weight: number }[];
}

const selectedKey = `${name}/selected`;
/** Typical pods have at most this many terms, and skip the overhead of `prepare`. */
const MAX_UNPREPARED = 2;
const countTerms = ({ affinity: { affinity, antiAffinity, preferred } }: PodInfo) =>
  affinity.length + antiAffinity.length + preferred.length;

/** The existing pods that affect one pod. */
interface Neighbours extends Selected {
  readonly version: number;
  /** Pods whose anti-affinity matches it. */
  readonly avoiding: readonly DomainCounts[];
}

/** https://kubernetes.io/docs/concepts/scheduling-eviction/assign-pod-node/#inter-pod-affinity-and-anti-affinity */
export function interPodAffinity(
  { counts }: Pick<Handle, 'counts'>,
  { hardPodAffinityWeight, ignorePreferredTermsOfExistingPods }: InterPodAffinityArgs = {
    hardPodAffinityWeight: 1,
    ignorePreferredTermsOfExistingPods: false,
  },
) {
  const over = (topologyKey: string) => counts.topology(topologyKey);

  /** `tallies` has the counts from `prepare` by selector; the key `undefined` is for all required affinity terms. */
  function select(pod: PodInfo, tallies?: ReadonlyMap<PodSelector | undefined, PodTally>): Selected {
    const { affinity, antiAffinity, preferred } = pod.affinity;
    const tallyOf = (pods: PodSelector) => tallies?.get(pods) ?? counts.of(pods);
    const all = affinity.length > 0 && (tallies?.get(undefined) ?? counts.of(...affinity.map(({ pods }) => pods)));
    return {
      wanted: all ? affinity.map(({ topologyKey }) => all.over(over(topologyKey))) : [],
      wantsItself: affinity.every(({ pods }) => counts.chooses(pods, pod.pod)),
      avoided: antiAffinity.map(({ pods, topologyKey }) => tallyOf(pods).over(over(topologyKey))),
      scores: preferred.map(({ pods, topologyKey, weight }) => ({
        pods: tallyOf(pods).over(over(topologyKey)),
        weight,
      })),
    };
  }

  /** Counts matching pods, yielding in between, because each new selector requires a scan of all pods. */
  function* prepare(state: CycleState, pod: PodInfo): Steps<void> {
    const { affinity, antiAffinity, preferred } = pod.affinity;
    const tallies = new Map<PodSelector | undefined, PodTally>();
    if (affinity.length > 0) tallies.set(undefined, yield* counts.count(...affinity.map(({ pods }) => pods)));
    for (const { pods } of [...antiAffinity, ...preferred]) {
      yield;
      tallies.set(pods, yield* counts.count(pods));
    }
    const selected = select(pod, tallies);
    for (const domains of [...selected.wanted, ...selected.avoided, ...selected.scores.map(({ pods }) => pods)]) {
      yield;
      domains.refresh();
    }
    state.write(selectedKey, selected);
  }

  function computeState(state: CycleState, pod: PodInfo): Neighbours {
    const own = state.read<Selected>(selectedKey) ?? select(pod);
    const about = counts.termsAbout(pod);
    const scores = [...own.scores];
    if (own.scores.length > 0 || !ignorePreferredTermsOfExistingPods) {
      for (const { kind, term, tally } of about) {
        const weight = kind === 'affinity' ? hardPodAffinityWeight : term.weight;
        if (weight !== 0) scores.push({ pods: tally.over(over(term.topologyKey)), weight });
      }
    }
    return {
      version: counts.termsVersion,
      wanted: own.wanted,
      wantsItself: own.wantsItself,
      avoided: own.avoided,
      avoiding: about
        .filter(({ kind }) => kind === 'antiAffinity')
        .map(({ term, tally }) => tally.over(over(term.topologyKey))),
      scores,
    };
  }

  /** Computed once per cycle, unless pods with other terms are added or removed during it, as in preemption. */
  function neighbours(state: CycleState, pod: PodInfo): Neighbours {
    let found = state.read<Neighbours>(name);
    if (found?.version !== counts.termsVersion) {
      found = computeState(state, pod);
      state.write(name, found);
    }
    return found;
  }

  return {
    name,
    events: [
      'Node/Add',
      'Node/Delete',
      'Node/UpdateLabel',
      'AssignedPod/Add',
      'AssignedPod/UpdateLabel',
      'AssignedPod/Delete',
      'Pod/Update',
    ],
    isHelpedBy(pod, before, after) {
      const { affinity, antiAffinity } = affinityTerms(pod);
      const isWanted = (other?: Pod) =>
        other !== undefined && affinity.every(({ pods }) => counts.chooses(pods, other));
      const isIn = (pods: PodSelector, other?: Pod) => other !== undefined && counts.chooses(pods, other);
      // Removing the last matching pod can help too: this one may then be the first of its group.
      if (affinity.length > 0 && isWanted(before) !== isWanted(after)) return true;
      // Each term has its own topology, so leaving one helps even if another now matches.
      if (antiAffinity.some(({ pods }) => isIn(pods, before) && !isIn(pods, after))) return true;
      return (
        !after &&
        before !== undefined &&
        affinityTerms(before).antiAffinity.some(({ pods }) => counts.chooses(pods, pod))
      );
    },
    prepare: (state, pod) => (countTerms(pod) > MAX_UNPREPARED ? prepare(state, pod) : undefined),
    classes(state, pod) {
      const { wanted, avoided, avoiding, scores } = neighbours(state, pod);
      const all = [...wanted, ...avoided, ...avoiding, ...scores.map(({ pods }) => pods)];
      if (all.length > FEW_TERMS) return eachNode;
      return all.length > 0 ? joinClasses(all.map(({ classes }) => classes)) : undefined;
    },
    preFilter(state, pod) {
      const { wanted, avoided, avoiding } = neighbours(state, pod);
      return wanted.length + avoided.length + avoiding.length === 0 ? 'Skip' : undefined;
    },
    filter(state, pod, node) {
      const { wanted, wantsItself, avoided, avoiding } = neighbours(state, pod);
      if (wanted.length > 0) {
        let together = true;
        for (const pods of wanted) {
          if (pods.topology.valueOf(node) === undefined) return notNear;
          if (pods.around(node) === 0) together = false;
        }
        // The first pod of a group with self-affinity has no pod to match yet.
        if (!together && !(wantsItself && wanted.every(({ isEmpty }) => isEmpty))) return notNear;
      }
      if (isNear(avoided, node)) return tooNear;
      return isNear(avoiding, node) ? unwanted : undefined;
    },
    preScore(state, pod) {
      return neighbours(state, pod).scores.every(({ pods }) => pods.isEmpty) ? 'Skip' : undefined;
    },
    score(state, pod, nodes, scores) {
      const terms = neighbours(state, pod).scores;
      if (terms.length <= FEW_TERMS) {
        nodes.forEach((node, i) => {
          let sum = 0;
          for (const { pods, weight } of terms) sum += weight * pods.around(node);
          scores[i] = sum;
        });
        return;
      }
      // Existing pods may have thousands of terms, so they are summed by domain first.
      const sums = new Map<Topology, Map<string, number>>();
      for (const { pods, weight } of terms) {
        for (const [domain, count] of pods.counts) {
          const byDomain = getOrCreate(sums, pods.topology, () => new Map<string, number>());
          byDomain.set(domain, (byDomain.get(domain) ?? 0) + weight * count);
        }
      }
      nodes.forEach((node, i) => {
        let sum = 0;
        for (const [topology, byDomain] of sums) {
          const domain = topology.valueOf(node);
          if (domain !== undefined) sum += byDomain.get(domain) ?? 0;
        }
        scores[i] = sum;
      });
    },
    /** Scales linearly from the lowest score (0) to the highest (maxNodeScore). Equal scores all become 0. */
    normalize(scores) {
      let [least, most] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
      for (const score of scores) {
        if (score < least) least = score;
        if (score > most) most = score;
      }
      const range = most - least;
      for (let i = 0; i < scores.length; i++)
        scores[i] = range > 0 ? Math.trunc(maxNodeScore * (((scores[i] ?? 0) - least) / range)) : 0;
    },
  } satisfies AnyPlugin;
}

function isNear(pods: readonly DomainCounts[], node: NodeInfo): boolean {
  for (const counts of pods) if (counts.around(node) > 0) return true;
  return false;
}

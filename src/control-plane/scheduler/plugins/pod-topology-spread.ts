import { hash } from 'node:crypto';
import type { Pod, PodSpec, TopologySpreadConstraint } from '../../../kube/api/core/v1.gen.ts';
import { untolerated } from '../../../kube/api/helpers/tolerations.ts';
import { labelSet, Selector } from '../../../kube/api/machinery/labels.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';
import type { NodeClasses } from '../cache/node-index.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { DomainCounts, PodTally } from '../cache/pod-tally.ts';
import { joinClasses } from '../framework/node-classes.ts';
import type { Status } from '../framework/status.ts';
import { type AnyPlugin, type Handle, maxNodeScore } from '../framework/types.ts';
import type { CycleState } from '../model/cycle-state.ts';
import type { PodInfo } from '../model/pod-info.ts';
import { hasLongNodeAffinity } from '../model/pod-limits.ts';
import { podSelector, readSelector } from '../model/pod-selector.ts';
import { requiredNodesOf } from '../model/required-nodes.ts';

const name = 'PodTopologySpread';
const uneven: Status = {
  code: 'Unschedulable',
  plugin: name,
  reasons: ["node(s) didn't match pod topology spread constraints"],
};
const unlabelled: Status = {
  code: 'UnschedulableAndUnresolvable',
  plugin: name,
  reasons: ["node(s) didn't match pod topology spread constraints (missing required label)"],
};

const hostname = 'kubernetes.io/hostname';
/** The system default constraints, for pods that have none and are selected by a Service or their controller. */
const systemDefaults: readonly TopologySpreadConstraint[] = [
  { topologyKey: hostname, maxSkew: 3, whenUnsatisfiable: 'ScheduleAnyway' },
  { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 5, whenUnsatisfiable: 'ScheduleAnyway' },
];

export interface PodTopologySpreadArgs {
  /** Replaces the system defaults for pods without constraints. These have no selectors. */
  readonly defaultConstraints?: readonly TopologySpreadConstraint[];
}

interface Constraint {
  readonly maxSkew: number;
  readonly minDomains: number;
  readonly topologyKey: string;
  /** The matching pods, and their counts by domain. */
  readonly pods: PodTally;
  readonly domains: DomainCounts;
  /** 1 if the pod matches its own selector. */
  readonly own: 0 | 1;
}

interface Spread {
  readonly required: readonly Constraint[];
  readonly preferred: readonly Constraint[];
  /** Nodes that lack any constraint's topology label get no score. */
  readonly needsAllLabels: boolean;
}

const weightsKey = `${name}/weights`;
const IGNORED = -1;
/** Typical pods have at most this many constraints, and skip the overhead of `prepare`. */
const MAX_UNPREPARED = 2;

type Tallies = ReadonlyMap<TopologySpreadConstraint, PodTally>;

/** https://kubernetes.io/docs/concepts/scheduling-eviction/topology-spread-constraints/ */
export function podTopologySpread(
  { counts, selectors, minor = baselineMinor }: Pick<Handle, 'counts' | 'selectors'> & Partial<Pick<Handle, 'minor'>>,
  { defaultConstraints }: PodTopologySpreadArgs = {},
) {
  const defaults = defaultConstraints ?? systemDefaults;

  function compile(
    { pod }: PodInfo,
    constraints: readonly TopologySpreadConstraint[],
    selector: Selector | undefined,
    needsAllLabels: boolean,
    tallies: Tallies | undefined,
  ): readonly Constraint[] {
    if (constraints.length === 0) return [];
    const topologyKeys = needsAllLabels ? constraints.map(({ topologyKey }) => topologyKey) : [];
    return constraints.map((constraint) => {
      const { topologyKey, maxSkew, minDomains = 1 } = constraint;
      const chosen = selector ?? selectorOf(constraint, pod);
      const pods = tallies?.get(constraint) ?? counts.of(countedBy(chosen, pod, minor));
      const domains = pods.over(topologyOf(constraint, pod.spec, topologyKeys));
      return { maxSkew, minDomains, topologyKey, pods, domains, own: chosen.matches(pod.metadata.labels) ? 1 : 0 };
    });
  }

  /** The nodes whose pods count: those with all topology labels that also pass the node affinity and taint policies. */
  function topologyOf(
    { topologyKey, nodeAffinityPolicy = 'Honor', nodeTaintsPolicy = 'Ignore' }: TopologySpreadConstraint,
    spec: PodSpec,
    topologyKeys: readonly string[],
  ) {
    const { nodeSelector, affinity, tolerations } = spec;
    const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
    const byAffinity = nodeAffinityPolicy === 'Honor' && (nodeSelector ?? required) !== undefined;
    const byTaints = nodeTaintsPolicy === 'Honor';
    const others = topologyKeys.filter((key) => key !== topologyKey);
    if (others.length === 0 && !byAffinity && !byTaints) return counts.topology(topologyKey);
    const key = JSON.stringify([
      others,
      byAffinity && [nodeSelector, required].map(keyOf),
      byTaints && [keyOf(tolerations)],
    ]);
    return counts.topology(topologyKey, key, () => {
      const matches = (byAffinity && requiredNodesOf(spec)) || (() => true);
      return (node) => {
        if (!others.every((label) => node.metadata.labels?.[label] !== undefined)) return false;
        return matches(node) && !(byTaints && untolerated(node.spec.taints, tolerations, ['NoSchedule', 'NoExecute']));
      };
    });
  }

  /** The pod's own constraints, or else the defaults with a selector for all of them. */
  function constraintsOf(pod: Pod) {
    const { topologySpreadConstraints: own = [] } = pod.spec;
    if (own.length > 0) return { constraints: own, selector: undefined };
    const selector = defaults.length > 0 ? selectors.of(pod) : undefined;
    return { constraints: selector ? defaults : [], selector };
  }

  function computeState(info: PodInfo, tallies?: Tallies): Spread {
    const { constraints, selector } = constraintsOf(info.pod);
    const needsAllLabels = selector === undefined || defaultConstraints !== undefined;
    const those = (when: TopologySpreadConstraint['whenUnsatisfiable']) =>
      constraints.filter(({ whenUnsatisfiable }) => whenUnsatisfiable === when);
    return {
      required: compile(info, those('DoNotSchedule'), selector, true, tallies),
      preferred: compile(info, those('ScheduleAnyway'), selector, needsAllLabels, tallies),
      needsAllLabels,
    };
  }

  function* prepare(state: CycleState, info: PodInfo, nodes: readonly NodeInfo[]): Steps<void> {
    const { pod } = info;
    const { constraints, selector } = constraintsOf(pod);
    // Warm the node affinity cache here, where the cycle can pause. Building a topology checks all nodes at once.
    const matches = constraints.length > 0 && hasLongNodeAffinity(pod.spec) && requiredNodesOf(pod.spec);
    for (const { node } of matches ? nodes : []) {
      if (node && matches) matches(node);
      yield;
    }
    const tallies = new Map<TopologySpreadConstraint, PodTally>();
    for (const constraint of constraints) {
      tallies.set(constraint, yield* counts.count(countedBy(selector ?? selectorOf(constraint, pod), pod, minor)));
      yield;
    }
    const found = computeState(info, tallies);
    for (const { domains } of [...found.required, ...found.preferred]) {
      yield;
      domains.refresh().topology.refresh();
    }
    state.write(name, found);
  }

  /** Computed once per cycle. */
  function spread(state: CycleState, pod: PodInfo): Spread {
    let found = state.read<Spread>(name);
    if (!found) {
      found = computeState(pod);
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
      'Node/UpdateTaint',
      'AssignedPod/Add',
      'AssignedPod/UpdateLabel',
      'AssignedPod/Delete',
      'Pod/Update',
    ],
    isHelpedBy(pod, before, after) {
      const { namespace } = pod.metadata;
      if ((after ?? before)?.metadata.namespace !== namespace) return false;
      const { constraints, selector } = constraintsOf(pod);
      return constraints.some((constraint) => {
        if (constraint.whenUnsatisfiable !== 'DoNotSchedule') return false;
        const chosen = selector ?? selectorOf(constraint, pod);
        const isCounted = (other?: Pod) => other !== undefined && chosen.matches(other.metadata.labels);
        return isCounted(before) !== (isCounted(after) && !after?.metadata.deletionTimestamp);
      });
    },
    prepare(state, info, nodes) {
      const { spec } = info.pod;
      const isLarge = (spec.topologySpreadConstraints?.length ?? 0) > MAX_UNPREPARED || hasLongNodeAffinity(spec);
      return isLarge ? prepare(state, info, nodes) : undefined;
    },
    classes(state, pod) {
      const { required, preferred } = spread(state, pod);
      const all = [...required.map(({ domains }) => domains.classes), ...preferred.map(classesFor)];
      return all.length > 0 ? joinClasses(all) : undefined;
    },
    preFilter: (state, pod) => (spread(state, pod).required.length === 0 ? 'Skip' : undefined),
    filter(state, pod, node) {
      for (const { maxSkew, minDomains, domains, own } of spread(state, pod).required) {
        if (domains.topology.valueOf(node) === undefined) return unlabelled;
        const least = domains.topology.size < minDomains ? 0 : domains.least;
        if (domains.around(node) + own - least > maxSkew) return uneven;
      }
      return undefined;
    },
    preScore(state, pod, nodes, sizes) {
      const wanted = spread(state, pod);
      if (wanted.preferred.length === 0) return 'Skip';
      state.write(weightsKey, weigh(wanted, nodes, sizes));
      return undefined;
    },
    score(state, pod, nodes, scores) {
      const wanted = spread(state, pod);
      const weights = state.read<readonly number[]>(weightsKey) ?? [];
      nodes.forEach((node, i) => {
        scores[i] = isIgnored(wanted, node) ? IGNORED : score(wanted, weights, node);
      });
    },
    /** Fewer matching pods score higher, relative to the maximum over all nodes. */
    normalize(scores) {
      let [least, most] = [Number.POSITIVE_INFINITY, 0];
      for (const score of scores) {
        if (score === IGNORED) continue;
        if (score < least) least = score;
        if (score > most) most = score;
      }
      for (let i = 0; i < scores.length; i++) {
        const score = scores[i] ?? 0;
        if (score === IGNORED) scores[i] = 0;
        else scores[i] = most === 0 ? maxNodeScore : Math.trunc((maxNodeScore * (most + least - score)) / most);
      }
    },
  } satisfies AnyPlugin;
}

/** The pods that a constraint counts. Before 1.38, an empty selector counts none. */
const countedBy = (selector: Selector, { metadata: { namespace = '' } }: Pod, minor: Minor) =>
  podSelector({
    namespaces: [namespace],
    selector: selector.everything && minor < 38 ? readSelector(undefined) : selector,
    staying: true,
  });

const keys = new WeakMap<object, string>();

/** Hashes a part of the pod spec for use in cache keys. Memoized, because each constraint needs it and it may be large. */
const keyOf = (part: object | undefined): string | undefined =>
  part && getOrCreate(keys, part, () => hash('sha256', JSON.stringify(part), 'base64'));

/** Node classes for preferred constraints, whose scores also depend on the number of domains. */
const classesFor = ({ topologyKey, pods, domains: { topology } }: Constraint): NodeClasses => ({
  key: `${pods.id}`,
  of(node) {
    const value = topology.valueOf(node);
    if (value === undefined) return '-';
    return topologyKey === hostname ? `${pods.on(node)}` : value;
  },
});

function isIgnored({ preferred, needsAllLabels }: Spread, node: NodeInfo): boolean {
  if (!needsAllLabels) return false;
  for (const { domains } of preferred) if (domains.topology.valueOf(node) === undefined) return true;
  return false;
}

/** Each constraint's weight per pod. It grows with the number of domains, since each then has fewer pods. */
function weigh(spread: Spread, nodes: readonly NodeInfo[], sizes?: readonly number[]): readonly number[] {
  const isScored = nodes.map((node) => !isIgnored(spread, node));
  const total = isScored.reduce((sum, is, i) => sum + (is ? (sizes?.[i] ?? 1) : 0), 0);
  return spread.preferred.map(({ topologyKey, domains: { topology } }) => {
    if (topologyKey === hostname) return Math.log(total + 2);
    const domains = new Set<string | undefined>();
    nodes.forEach((node, i) => {
      if (isScored[i]) domains.add(topology.valueOf(node));
    });
    return Math.log(domains.size + 2);
  });
}

/** The weighted count of matching pods in the node's domains; lower is better. */
function score({ preferred }: Spread, weights: readonly number[], node: NodeInfo): number {
  let sum = 0;
  let c = 0;
  for (const { topologyKey, maxSkew, pods, domains } of preferred) {
    const weight = weights[c++] ?? 0;
    if (domains.topology.valueOf(node) === undefined) continue;
    const count = topologyKey === hostname ? pods.on(node) : domains.around(node);
    sum += count * weight + (maxSkew - 1);
  }
  return Math.round(sum);
}

/** The constraint's selector, plus the pod's values for matchLabelKeys. */
function selectorOf({ labelSelector, matchLabelKeys = [] }: TopologySpreadConstraint, { metadata }: Pod): Selector {
  const selector = readSelector(labelSelector);
  if (!labelSelector) return selector;
  // The API server has put them into the selector already, unless the pod's labels changed since.
  const missing = matchLabelKeys.flatMap((key) => {
    const value = metadata.labels?.[key];
    return value === undefined || selector.exact(key) === value ? [] : [[key, value]];
  });
  if (missing.length === 0) return selector;
  return new Selector([...labelSet(Object.fromEntries(missing)).requirements, ...selector.requirements]);
}

import type { Affinity, Pod, PodAffinityTerm, WeightedPodAffinityTerm } from '../../api/core/v1.gen.ts';
import { countPodTerms, MAX_POD_TERMS } from './pod-limits.ts';
import { type PodSelector, podSelector, readSelector } from './pod-selector.ts';

/** One term of a pod's affinity to other pods, or of its anti-affinity. */
export interface AffinityTerm {
  readonly pods: PodSelector;
  /** Nodes with the same value of this label are one place. */
  readonly topologyKey: string;
  /** 0: required; else what a pod of its kind adds to a place's score, less than 0 for anti-affinity. */
  readonly weight: number;
}

/** https://kubernetes.io/docs/concepts/scheduling-eviction/assign-pod-node/#inter-pod-affinity-and-anti-affinity */
export interface AffinityTerms {
  readonly affinity: readonly AffinityTerm[];
  readonly antiAffinity: readonly AffinityTerm[];
  readonly preferred: readonly AffinityTerm[];
}

const none: AffinityTerms = { affinity: [], antiAffinity: [], preferred: [] };

/** Pods of one template share their affinity in the process of the API server. */
const known = new WeakMap<Affinity, { readonly namespace: string; readonly terms: AffinityTerms }>();

export function affinityTerms({ metadata: { namespace = '' }, spec }: Pod): AffinityTerms {
  const { affinity } = spec;
  if (!affinity?.podAffinity && !affinity?.podAntiAffinity) return none;
  // Such a pod is not scheduled, but it may name its node. Its terms would then slow down the scheduling of all others.
  if (countPodTerms(spec) > MAX_POD_TERMS) return none;
  const before = known.get(affinity);
  if (before?.namespace === namespace) return before.terms;
  const { podAffinity, podAntiAffinity } = affinity;
  const required = (list: readonly PodAffinityTerm[] = []) => list.map((term) => compile(term, namespace, 0));
  const preferred = (list: readonly WeightedPodAffinityTerm[] = [], sign: 1 | -1) =>
    list.map(({ weight, podAffinityTerm }) => compile(podAffinityTerm, namespace, sign * weight));
  const terms = {
    affinity: required(podAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    antiAffinity: required(podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    preferred: [
      ...preferred(podAffinity?.preferredDuringSchedulingIgnoredDuringExecution, 1),
      ...preferred(podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution, -1),
    ],
  };
  known.set(affinity, { namespace, terms });
  return terms;
}

/** matchLabelKeys and mismatchLabelKeys are in the selector already: the API server puts them there. */
function compile(
  { labelSelector, namespaces = [], namespaceSelector, topologyKey }: PodAffinityTerm,
  own: string,
  weight: number,
): AffinityTerm {
  const pods = podSelector({
    namespaces: namespaces.length === 0 && !namespaceSelector ? [own] : [...namespaces].sort(),
    ...(namespaceSelector && { namespaceSelector: readSelector(namespaceSelector) }),
    selector: readSelector(labelSelector),
  });
  return { pods, topologyKey, weight };
}

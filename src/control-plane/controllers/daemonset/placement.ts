import type { DaemonSet } from '../../../kube/api/apps/v1.gen.ts';
import type { Node, Pod, PodSpec, Toleration } from '../../../kube/api/core/v1.gen.ts';
import { type NodeMatcher, requiredNodes } from '../../../kube/api/helpers/node-affinity.ts';
import { untolerated } from '../../../kube/api/helpers/tolerations.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { podFromTemplate } from '../shared/pod-control.ts';
import { REVISION_LABEL } from '../shared/revisions.ts';

const GENERATION_LABEL = 'pod-template-generation';
const GENERATION_ANNOTATION = 'deprecated.daemonset.template.generation';

/**
 * Added to every daemon pod, so that it also runs on unhealthy nodes.
 * https://kubernetes.io/docs/concepts/workloads/controllers/daemonset/#taints-and-tolerations
 */
const tolerated: readonly Toleration[] = [
  { key: 'node.kubernetes.io/not-ready', operator: 'Exists', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/disk-pressure', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/memory-pressure', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/pid-pressure', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/unschedulable', operator: 'Exists', effect: 'NoSchedule' },
];
const hostNetworkTolerated: Toleration = {
  key: 'node.kubernetes.io/network-unavailable',
  operator: 'Exists',
  effect: 'NoSchedule',
};

function daemonTolerations(spec: PodSpec): readonly Toleration[] {
  const wanted = spec.hostNetwork ? [...tolerated, hostNetworkTolerated] : tolerated;
  const present = spec.tolerations ?? [];
  const same = (a: Toleration, b: Toleration) =>
    a.key === b.key && a.effect === b.effect && a.operator === b.operator && (a.value ?? '') === (b.value ?? '');
  const kept = present.map((toleration) => wanted.find((other) => same(toleration, other)) ?? toleration);
  return [...kept, ...wanted.filter((toleration) => !present.some((other) => same(toleration, other)))];
}

export interface Placement {
  /** A pod should be created on the node. */
  readonly shouldRun: boolean;
  /** An existing pod may keep running. */
  readonly mayStay: boolean;
}

export interface NodePlacement extends Placement {
  readonly name: string;
}

const compiled = new WeakMap<PodSpec, { matches: NodeMatcher | undefined; tolerations: readonly Toleration[] }>();

export function placement(set: DaemonSet, node: Node): Placement {
  const { spec } = set.spec.template;
  const nowhere = { shouldRun: false, mayStay: false };
  if (spec.nodeName && spec.nodeName !== node.metadata.name) return nowhere;
  const { matches, tolerations } = getOrCreate(compiled, spec, () => ({
    matches: requiredNodes(spec),
    tolerations: daemonTolerations(spec),
  }));
  if (matches?.(node) === false) return nowhere;
  const { taints } = node.spec;
  if (!untolerated(taints, tolerations, ['NoExecute', 'NoSchedule'])) return { shouldRun: true, mayStay: true };
  return { shouldRun: false, mayStay: !untolerated(taints, tolerations, ['NoExecute']) };
}

/** Pinned to the node by affinity; the scheduler binds it. */
export function newDaemonPod(set: DaemonSet, node: string, hash: string): Draft<Pod> {
  const pod = podFromTemplate(set.spec.template, set);
  const { spec } = set.spec.template;
  const generation = set.metadata.annotations?.[GENERATION_ANNOTATION];
  return {
    ...pod,
    metadata: {
      ...pod.metadata,
      labels: {
        ...pod.metadata?.labels,
        [REVISION_LABEL]: hash,
        ...(generation !== undefined && { [GENERATION_LABEL]: generation }),
      },
    },
    spec: {
      ...spec,
      tolerations: daemonTolerations(spec),
      affinity: {
        ...spec.affinity,
        nodeAffinity: {
          ...spec.affinity?.nodeAffinity,
          requiredDuringSchedulingIgnoredDuringExecution: {
            nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] }],
          },
        },
      },
    },
  };
}

/**
 * Whether the pod has the current template, whose revision has this hash. A pod of the current template generation has
 * it too, whichever release computed its hash.
 */
export const isUpToDate = (set: DaemonSet, pod: Pod, hash: string): boolean =>
  pod.metadata.labels?.[REVISION_LABEL] === hash || hasCurrentGeneration(set, pod);

/** An adopted pod's generation is that of another DaemonSet. */
export function hasCurrentGeneration({ metadata: set }: DaemonSet, { metadata: pod }: Pod): boolean {
  const generation = set.annotations?.[GENERATION_ANNOTATION];
  const isOwn = pod.creationTimestamp >= set.creationTimestamp;
  return isOwn && generation !== undefined && pod.labels?.[GENERATION_LABEL] === generation;
}

/** The pod's node, from `nodeName` or its node affinity. */
export function targetNode(pod: Pod): string | undefined {
  if (pod.spec.nodeName) return pod.spec.nodeName;
  const terms =
    pod.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  for (const { matchFields = [] } of terms) {
    for (const { key, operator, values = [] } of matchFields) {
      if (key === 'metadata.name' && operator === 'In' && values.length === 1) return values[0];
    }
  }
  return undefined;
}

import { amountOf, isScalar } from '../../../kube/api/helpers/resource-amounts.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import { usageOf } from '../dynamic-resources/extended-resources.ts';
import { maxNodeScore } from '../framework/types.ts';
import type { CycleState } from '../model/cycle-state.ts';
import type { PodInfo } from '../model/pod-info.ts';

export const scoringStrategies = ['LeastAllocated', 'MostAllocated', 'RequestedToCapacityRatio'] as const;

/** https://kubernetes.io/docs/concepts/scheduling-eviction/resource-bin-packing/ */
export interface ScoringStrategy {
  readonly type: (typeof scoringStrategies)[number];
  readonly resources: readonly { readonly name: string /** 1 to 100. */; readonly weight: number }[];
  /** For RequestedToCapacityRatio: the score by utilization, interpolated linearly. */
  readonly shape?: readonly UtilizationPoint[];
}

export interface UtilizationPoint {
  /** Percent, increasing from point to point. */
  readonly utilization: number;
  /** 0 to 10. */
  readonly score: number;
}

/** 0 to maxNodeScore. */
export type NodeScorer = (pod: PodInfo, node: NodeInfo, state: CycleState) => number;

export function nodeScorer({ type, resources, shape = [] }: ScoringStrategy): NodeScorer {
  const [one, other] = resources;
  const isUsual = resources.length === 2 && one?.name === 'cpu' && other?.name === 'memory';
  if (type === 'LeastAllocated' && isUsual && one.weight === other.weight) return leastAllocated;
  if (type === 'LeastAllocated') return average(resources, leastRequested);
  if (type === 'MostAllocated') return average(resources, mostRequested);
  return average(resources, (used, all) => scoreOnShape(shape, percentOf(Math.min(used, all), all)), true);
}

/** Fast path for the default strategy, which nearly every pod runs on thousands of nodes. */
function leastAllocated({ scored: pod }: PodInfo, { columns: { allocatable, nonZero }, slot }: NodeInfo): number {
  const cpu = allocatable.milliCpu[slot] ?? 0;
  const memory = allocatable.memory[slot] ?? 0;
  const ofCpu = leastRequested((nonZero.milliCpu[slot] ?? 0) + pod.milliCpu, cpu);
  const ofMemory = leastRequested((nonZero.memory[slot] ?? 0) + pod.memory, memory);
  // Resources that the node lacks do not count.
  if (cpu === 0) return ofMemory;
  return memory === 0 ? ofCpu : Math.trunc((ofCpu + ofMemory) / 2);
}

/** The weighted average over resources, except those that the node lacks or the pod does not request. */
function average(
  resources: ScoringStrategy['resources'],
  scoreOf: (used: number, all: number) => number,
  leavesOutZero = false,
): NodeScorer {
  return ({ scored: pod }, node, state) => {
    let sum = 0;
    let weights = 0;
    for (const { name, weight } of resources) {
      const wanted = amountOf(pod, name);
      if (wanted === 0 && isScalar(name)) continue;
      const { all, used } = usageOf(state, node, node.nonZero, name);
      if (all === 0) continue;
      const score = scoreOf(used + wanted, all);
      if (leavesOutZero && score === 0) continue;
      sum += score * weight;
      weights += weight;
    }
    if (weights === 0) return 0;
    return leavesOutZero ? Math.round(sum / weights) : Math.trunc(sum / weights);
  };
}

const percentOf = (used: number, all: number): number => Math.trunc((used * maxNodeScore) / all);

const leastRequested = (used: number, all: number): number => (used > all ? 0 : percentOf(all - used, all));

/** Default requests can push usage above the allocatable amount. */
const mostRequested = (used: number, all: number): number => percentOf(Math.min(used, all), all);

/** Scales the shape's scores from 0..10 to 0..maxNodeScore. */
export function scoreOnShape(shape: readonly UtilizationPoint[], utilization: number): number {
  const scale = maxNodeScore / 10;
  const next = shape.findIndex((point) => utilization <= point.utilization);
  const to = shape.at(next);
  const from = shape[next - 1];
  if (!to) return 0;
  if (next < 0 || !from) return to.score * scale;
  const share =
    ((to.score - from.score) * scale * (utilization - from.utilization)) / (to.utilization - from.utilization);
  return from.score * scale + Math.trunc(share);
}

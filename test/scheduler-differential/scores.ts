/** The scores that Skiff must give where the peer's differ. None is computed by Skiff's plugins. */

import type { Node, Pod } from '../../src/kube/api/core/v1.gen.ts';
import { amountOf, podRequests, readResources } from '../../src/kube/api/helpers/resource-amounts.ts';
import { balancedResourcesOf, type Profile, scoringStrategyOf } from './generate/profiles.ts';
import type { Usage } from './steps.ts';

const MEBIBYTE = 2 ** 20;

export const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

export function imageScore({ spec }: Pod, name: string, nodes: readonly Node[]): number {
  const containers = [...(spec.initContainers ?? []), ...spec.containers].map(({ image = '' }) => image);
  const images = [...containers, ...(spec.volumes ?? []).flatMap(({ image }) => image?.reference ?? [])];
  const sizes = images.map((image) => {
    const tagged = /:[^/]*$/.test(image) ? image : `${image}:latest`;
    const on = (node: Node | undefined) => node?.status.images?.find(({ names }) => names?.includes(tagged));
    const size = Number(on(nodes.find(({ metadata }) => metadata.name === name))?.sizeBytes ?? 0);
    return Math.trunc(size * (nodes.filter(on).length / nodes.length));
  });
  const [least, most] = [23 * MEBIBYTE, 1000 * MEBIBYTE * containers.length];
  return Math.max(0, Math.min(100, Math.trunc((100 * (sum(sizes) - least)) / (most - least))));
}

/** NodeResourcesFit for the amounts that the peer logged, with the pod-level requests in place of the containers'. */
export function fitScore({ allocatable, requested, score }: Usage, pod: Pod, profile: Profile): number {
  const { type, resources, requestedToCapacityRatio: ratio } = scoringStrategyOf(profile);
  const scoreOf = (amounts: readonly number[]) => {
    const parts = resources.flatMap(({ weight }, i) => {
      const all = allocatable[i] ?? 0;
      const used = Math.min(amounts[i] ?? 0, all);
      const percent = Math.trunc((100 * (type === 'LeastAllocated' ? all - used : used)) / all);
      const part = ratio ? interpolate(ratio.shape, percent) : percent;
      return all === 0 || (ratio && part === 0) ? [] : Array<number>(weight).fill(part);
    });
    return (ratio ? Math.round : Math.trunc)(sum(parts) / (parts.length || 1));
  };
  if (scoreOf(requested) !== score) throw new Error(`the peer's score of ${requested} in ${allocatable} is ${score}`);
  const { resources: { requests = {} } = {}, overhead: _, ...spec } = pod.spec;
  const added = (name: string) =>
    name in requests
      ? amountOf(readResources(requests), name) - amountOf(podRequests({ ...pod, spec }, true), name)
      : 0;
  return scoreOf(resources.map(({ name }, i) => (requested[i] ?? 0) + added(name)));
}

function interpolate(shape: readonly { utilization: number; score: number }[], percent: number): number {
  const from = shape.findLast(({ utilization }) => utilization < percent);
  const to = shape.find(({ utilization }) => utilization >= percent);
  if (!from || !to) return 10 * ((from ?? to)?.score ?? 0);
  const rise = 10 * (to.score - from.score) * (percent - from.utilization);
  return 10 * from.score + Math.trunc(rise / (to.utilization - from.utilization));
}

/**
 * 1.34 scores a node by its balance with the pod, and 1.36 by how the pod changes the balance. This derives the latter
 * from the amounts that the peer logged.
 */
export function balancedScore(
  { allocatable, requested, score }: Usage,
  pod: Pod,
  profile: Profile | undefined,
): number {
  const own = balancedResourcesOf(profile).map((name) => amountOf(podRequests(pod), name));
  const balanceOf = (amounts: readonly number[]) => {
    const shares = allocatable.flatMap((all, i) => (all > 0 ? [Math.min((amounts[i] ?? 0) / all, 1)] : []));
    const mean = sum(shares) / shares.length;
    const variance = sum(shares.map((share) => (share - mean) ** 2)) / shares.length;
    const [one = 0, other = one] = shares;
    return Math.trunc((1 - (shares.length > 2 ? Math.sqrt(variance) : Math.abs((one - other) / 2))) * 100);
  };
  if (balanceOf(requested) !== score)
    throw new Error(`the peer's balance of ${requested} in ${allocatable} is ${score}`);
  return 50 + Math.trunc((50 + score - balanceOf(requested.map((amount, i) => amount - (own[i] ?? 0)))) / 2);
}

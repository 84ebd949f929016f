import type { PodSetRequest } from './types.ts';

/** How many pods the most flexible pod set can do without. */
export const slackOf = (podSets: readonly PodSetRequest[]): number =>
  Math.max(0, ...podSets.map(({ count, minCount = count }) => count - minCount));

/** The pod sets with `cut` pods fewer in the most flexible one, and the others reduced in proportion. */
export function reduced(podSets: readonly PodSetRequest[], cut: number): PodSetRequest[] {
  const slack = slackOf(podSets);
  return podSets.map((podSet) => {
    const { count: all, minCount = all } = podSet;
    if (minCount >= all) return podSet;
    const count = all - Math.floor(((all - minCount) * cut) / slack);
    const amounts = Object.entries(podSet.amounts).map(([name, amount]) => [name, Math.ceil((amount / all) * count)]);
    return { ...podSet, count, amounts: Object.fromEntries(amounts) };
  });
}

/** The result of `attempt` for the most pods with which it succeeds, by binary search below the full count. */
export function largestPart<T>(
  podSets: readonly PodSetRequest[],
  attempt: (part: readonly PodSetRequest[]) => T | undefined,
): T | undefined {
  let best: T | undefined;
  for (let [low, high] = [1, slackOf(podSets)]; low <= high; ) {
    const cut = Math.floor((low + high) / 2);
    const result = attempt(reduced(podSets, cut));
    if (result === undefined) low = cut + 1;
    else [best, high] = [result, cut - 1];
  }
  return best;
}

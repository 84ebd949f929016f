// Label selectors, and how to find those that match a pod without a pass over all of them.
import type { Service } from '../../../kube/api/core/v1.gen.ts';
import { hasLabels, selects } from '../../../kube/api/helpers/matches-labels.ts';
import type { LabelSelector } from '../../../kube/api/meta/v1.gen.ts';
import type { NetworkPolicy } from '../../../kube/api/networking/v1.gen.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { Labels } from './text.ts';

export { hasLabels, selects };

export const labelKeys = (labels: Labels = {}): string[] => Object.entries(labels).map((label) => label.join('='));

/** Lists of `labelKeys`. Whatever the selector matches has one key of each list. */
export const requiredLabels = ({ matchLabels, matchExpressions = [] }: LabelSelector): string[][] => [
  ...labelKeys(matchLabels).map((key) => [key]),
  ...matchExpressions.flatMap(({ key, operator, values = [] }) =>
    operator === 'In' ? [[...new Set(values)].map((value) => `${key}=${value}`)] : [],
  ),
];

/** Stands for the selectors that require no particular label. */
const ANY = '';

/** The result finds the items whose selector matches, in their order. It indexes each list once. */
export function selectorIndex<T>(
  selectorOf: (item: T) => LabelSelector | undefined,
): (items: readonly T[], labels: Labels | undefined) => T[] {
  type Entry = { readonly item: T; readonly selector: LabelSelector; readonly position: number };
  const indexes = new WeakMap<readonly T[], Map<string, Entry[]>>();
  const build = (items: readonly T[]) => {
    const entries = items.flatMap((item, position) => {
      const selector = selectorOf(item);
      return selector ? { item, selector, position, required: requiredLabels(selector) } : [];
    });
    const uses = Map.groupBy(
      entries.flatMap(({ required }) => required.flat()),
      String,
    );
    const usesOf = (keys: readonly string[]) => keys.reduce((sum, key) => sum + (uses.get(key)?.length ?? 0), 0);
    const index = new Map<string, Entry[]>();
    for (const entry of entries) {
      // A label that all selectors share would lead to all of them.
      const [rarest = [ANY]] = entry.required.sort((a, b) => usesOf(a) - usesOf(b));
      for (const key of rarest) getOrCreate(index, key, () => []).push(entry);
    }
    return index;
  };
  return (items, labels) => {
    const index = getOrCreate(indexes, items, () => build(items));
    return [ANY, ...labelKeys(labels)]
      .flatMap((key) => index.get(key) ?? [])
      .filter(({ selector }) => selects(selector, labels))
      .sort((a, b) => a.position - b.position)
      .map(({ item }) => item);
  };
}

export const servicesSelecting = selectorIndex<Service>(({ spec: { selector } }) =>
  labelKeys(selector).length > 0 ? { matchLabels: selector } : undefined,
);

export const policiesSelecting = selectorIndex<NetworkPolicy>(({ spec }) => spec.podSelector ?? {});

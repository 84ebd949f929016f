import { memoized } from '../../../lib/collections/lookup.ts';
import { borrowingLevels, type Charges } from './account.ts';
import type { TreeNode } from './tree.ts';
import type { Assignment, Config, FlavorPolicy, PodSetRequest, QueueConfig } from './types.ts';

const MAX_NAMED_RESOURCES = 10;
/** How often one selection goes back to an earlier choice. The combinations grow exponentially. */
const MAX_RETRIES = 8;

/** One way to cover the resources of one group for one pod set. */
export interface Option extends Assignment {
  readonly flavor: string;
  readonly nodeLabels: Readonly<Record<string, string>>;
}

/** The flavor options of a request in a queue, regardless of usage. Admission needs one option from each choice. */
export interface Menu {
  readonly podSets: readonly PodSetRequest[];
  readonly choices: readonly (readonly Option[])[];
  /** Why no quota will ever admit it. */
  readonly problems: readonly string[];
}

/** The resources with a quota, by flavor. */
const quotasOf = memoized(({ quotas }: QueueConfig) => {
  const byFlavor = Map.groupBy(quotas, ({ flavor }) => flavor);
  return new Map([...byFlavor].map(([flavor, own]) => [flavor, new Set(own.map(({ resource }) => resource))]));
});

export function menuOf(podSets: readonly PodSetRequest[], queue: QueueConfig, labels: Config['nodeLabels']): Menu {
  const choices: Option[][] = [];
  const problems = new Set<string>();
  for (const podSet of podSets) {
    for (const resource of Object.keys(podSet.amounts)) {
      if (problems.size < MAX_NAMED_RESOURCES && !queue.groups.some(({ resources }) => resources.includes(resource)))
        problems.add(`ClusterQueue ${queue.name} has no quota for ${resource}`);
    }
    const amounts = new Map([...Object.entries(podSet.amounts), ['pods', podSet.count]]);
    const excluded = new Map(Object.entries(podSet.excluded));
    for (const { resources, flavors } of queue.groups) {
      const wanted = [...amounts].filter(([resource, amount]) => amount > 0 && resources.includes(resource));
      if (wanted.length === 0) continue;
      const whyNot = (flavor: string) => {
        const [missing] = wanted.find(([resource]) => !quotasOf(queue).get(flavor)?.has(resource)) ?? [];
        return excluded.get(flavor) ?? (missing && `has no quota for ${missing} in ClusterQueue ${queue.name}`);
      };
      const options = flavors
        .filter((flavor) => !whyNot(flavor))
        .map((flavor) => ({
          podSet,
          flavor,
          nodeLabels: labels.get(flavor) ?? {},
          usage: wanted.map(([resource, amount]) => ({ flavor, resource, amount })),
        }));
      if (options.length === 0) for (const flavor of flavors) problems.add(`flavor ${flavor} ${whyNot(flavor)}`);
      choices.push(options);
    }
  }
  return { podSets, choices, problems: [...problems] };
}

export interface Selection<V> {
  readonly menu: Menu;
  readonly options: readonly Option[];
  readonly charges: Charges;
  /** How many levels of the tree would borrow for it, counted from its queue. */
  readonly borrowing: number;
  readonly victims: readonly V[];
}

/**
 * Picks an option from each choice in turn. `victimsFor` returns the workloads to preempt so that the charges fit, or
 * undefined if they cannot fit. Preempting for one choice changes the shares, which can leave no victims for a later one.
 * The next best option then takes its place.
 */
export function selectFlavors<V extends { readonly holder: { readonly charges: Charges } }>(
  menu: Menu,
  node: TreeNode,
  policy: FlavorPolicy,
  victimsFor: (charges: Charges, options: readonly Option[]) => readonly V[] | undefined,
): Selection<V> | undefined {
  if (menu.problems.length > 0) return undefined;
  const bestOf = (options: readonly Option[], selection: Selection<V>): Selection<V> | undefined => {
    let best: { readonly selection: Selection<V>; readonly cost: number } | undefined;
    for (const option of options) {
      if (selection.options.some((other) => disagree(option, other))) continue;
      const charges = node.charges(option.usage, selection.charges);
      const chosen = [...selection.options, option];
      const victims = victimsFor(charges, chosen);
      if (!victims) continue;
      const borrowing = borrowingLevels(charges);
      const borrows = option.usage.some(({ flavor, resource }) => {
        const account = node.account(flavor, resource);
        // Taking the place of the queue's own workloads is not borrowing.
        let amount = charges.get(account) ?? 0;
        for (const { holder } of victims) amount -= holder.charges.get(account) ?? 0;
        return account.borrowingLevels(amount) > 0;
      });
      const preempts = victims.length > selection.victims.length;
      const [borrowingCost, preemptionCost] = policy.preference === 'PreemptionOverBorrowing' ? [2, 1] : [1, 2];
      const cost = (borrows ? borrowingCost : 0) + (preempts ? preemptionCost : 0);
      if (!best || cost < best.cost) best = { cost, selection: { menu, options: chosen, charges, borrowing, victims } };
      const goOn =
        (borrows && policy.whenCanBorrow === 'TryNextFlavor') ||
        (preempts && policy.whenCanPreempt !== 'MayStopSearch');
      if (!goOn) break;
    }
    return best?.selection;
  };
  let retries = 0;
  const complete = (selection: Selection<V>): Selection<V> | undefined => {
    const options = menu.choices[selection.options.length];
    if (!options) return selection;
    let left = options;
    for (let best = bestOf(left, selection); best; best = bestOf(left, selection)) {
      const whole = complete(best);
      if (whole || best.victims.length === 0 || left.length === 1 || retries++ >= MAX_RETRIES) return whole;
      const failed = best.options.at(-1);
      left = left.filter((option) => option !== failed);
    }
    const [only, another] = options;
    if (!only || another || options === menu.choices.at(-1)) return undefined;
    if (selection.options.some((other) => disagree(only, other))) return undefined;
    // The search for the last choice covers this one too, and victims for the whole may exist where none do for a part.
    const charges = node.charges(only.usage, selection.charges);
    return complete({ ...selection, options: [...selection.options, only], charges });
  };
  return complete({ menu, options: [], charges: new Map(), borrowing: 0, victims: [] });
}

const disagree = (a: Option, b: Option): boolean =>
  a.podSet === b.podSet &&
  Object.entries(a.nodeLabels).some(([key, value]) => Object.hasOwn(b.nodeLabels, key) && b.nodeLabels[key] !== value);

export const assignmentsOf = ({ podSets }: Menu, options: readonly Option[]): Assignment[] =>
  podSets.map((podSet) => ({
    podSet,
    usage: options.flatMap((option) => (option.podSet === podSet ? option.usage : [])),
  }));

/** Equal for two admissions that give each pod set the same flavors. */
export const flavorsKey = (podSets: readonly (readonly [name: string, flavors: readonly string[]])[]): string =>
  JSON.stringify(podSets.map(([name, flavors]) => [name, ...[...new Set(flavors)].sort()]));

import type {
  Amounts,
  NodeConfig,
  QueueConfig,
  Quota,
  ResourceGroup,
} from '../../src/addons/queues/admission/types.ts';
import { seededRandom } from '../../src/lib/seeded-random.ts';
import { cohort, queue } from './queue-simulation.ts';

export class Dice {
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  below(n: number): number {
    return Math.floor(this.#random() * n);
  }

  pick<const T>(first: T, ...others: T[]): T {
    return others[this.below(others.length + 1)] ?? first;
  }
}

/** Draws a configuration and its workloads. A cohort or queue that is drawn again keeps its place in the tree. */
export interface World {
  readonly queueCount: number;
  cohorts(): NodeConfig[];
  queue(name: string): QueueConfig;
  request(): { readonly amounts: Amounts; readonly excluded?: string };
}

function quota(dice: Dice, most = 12): Omit<Quota, 'flavor' | 'resource'> {
  const nominal = dice.below(most);
  const limit = (highest: number) => (dice.below(4) === 0 ? dice.below(highest + 1) : undefined);
  return { nominal, borrowingLimit: limit(8), lendingLimit: limit(nominal) };
}

const policies = (dice: Dice): Partial<QueueConfig> => ({
  weight: dice.pick(1, 1, 2),
  strict: dice.below(6) === 0,
  preemption: {
    reclaimWithinCohort: dice.pick('Never', 'LowerPriority', 'Any', 'Any'),
    withinClusterQueue: dice.pick('Never', 'LowerPriority', 'LowerOrNewerEqualPriority'),
  },
});

/** One cohort without quota, and one flavor. */
export const flatWorld = (dice: Dice): World => ({
  queueCount: 2 + dice.below(3),
  cohorts: () => [cohort('all', {})],
  queue: (name) => queue(name, { cpu: quota(dice), gpu: quota(dice) }, { parent: 'all', ...policies(dice) }),
  request: () => ({ amounts: { cpu: 1 + dice.below(9), gpu: dice.pick(0, 0, 1, 4) } }),
});

/** Up to four cohorts in a tree, with quotas and limits, and two resource groups of up to three flavors. */
export function treeWorld(dice: Dice): World {
  const parents = Array.from({ length: 1 + dice.below(4) }, (_, i) => (i > 0 ? `c${dice.below(i)}` : undefined));
  const homes = new Map<string, string>();
  const groups: ResourceGroup[] = [
    { resources: ['cpu', 'memory'], flavors: ['fixed', 'spot', 'old'].slice(0, 1 + dice.below(3)) },
    { resources: ['gpu'], flavors: ['fast', 'slow'].slice(0, 1 + dice.below(2)) },
  ];
  const quotasFor = (own: readonly ResourceGroup[], most: number) =>
    own.flatMap(({ resources, flavors }) =>
      flavors.flatMap((flavor) => resources.map((resource) => ({ flavor, resource, ...quota(dice, most) }))),
    );
  return {
    queueCount: 2 + dice.below(4),
    cohorts: () =>
      parents.map((parent, i) => {
        const quotas = quotasFor(groups, dice.pick(1, 6));
        const limited = parent
          ? quotas
          : quotas.map(({ flavor, resource, nominal }) => ({ flavor, resource, nominal }));
        return { name: `c${i}`, parent, weight: dice.pick(1, 1, 2), quotas: limited };
      }),
    queue(name) {
      homes.set(name, homes.get(name) ?? `c${dice.below(parents.length)}`);
      const own = groups.map((one) => (dice.below(3) === 0 ? { ...one, flavors: one.flavors.toReversed() } : one));
      const whenCanBorrow = dice.pick('MayStopSearch', 'TryNextFlavor');
      const whenCanPreempt = dice.pick('MayStopSearch', 'TryNextFlavor');
      const triesAll = whenCanBorrow === 'TryNextFlavor' && whenCanPreempt === 'TryNextFlavor';
      const preference = triesAll ? dice.pick('BorrowingOverPreemption', 'PreemptionOverBorrowing') : undefined;
      const flavorPolicy = { whenCanBorrow, whenCanPreempt, preference };
      return queue(
        name,
        {},
        { parent: homes.get(name), groups: own, quotas: quotasFor(own, 9), flavorPolicy, ...policies(dice) },
      );
    },
    request: () => ({
      amounts: { cpu: 1 + dice.below(7), memory: dice.pick(0, 0, 1, 4), gpu: dice.pick(0, 0, 0, 1, 4) },
      excluded: dice.pick(undefined, undefined, undefined, 'fixed', 'spot'),
    }),
  };
}

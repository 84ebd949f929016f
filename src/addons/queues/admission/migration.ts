import { borrowingLevels, type Charges, fits, isHeld, plan } from './account.ts';
import type { Holder, Queue } from './queue.ts';
import { compareEntries, type Decision } from './types.ts';

function chargesIn(flavor: string, { queue, charges }: Holder): Charges {
  const moved = [...charges].filter(([account]) => account.flavor !== flavor);
  return queue.node.charges(moved.map(([{ resource }, amount]) => ({ flavor, resource, amount })));
}

/** Moves running workloads to flavors that come earlier in their queue, during one pass. */
export class Migrations {
  readonly #queues: readonly Queue[];
  readonly #targets: Map<string, string>;
  readonly #kept: Charges[] = [];

  /** Keeps the quota of the new flavor for those that are still stopping. `targets` outlives the pass. */
  constructor(queues: readonly Queue[], targets: Map<string, string>) {
    this.#queues = queues;
    this.#targets = targets;
    for (const [key, flavor] of targets) {
      const holder = queues.find(({ holders }) => holders.has(key))?.holders.get(key);
      if (holder?.state === 'evicted') this.#keep(chargesIn(flavor, holder));
    }
  }

  /** Call after waiting workloads have had their turn. Nothing restarts for borrowed quota, which can be reclaimed. */
  start(): Decision[] {
    const decisions: Decision[] = [];
    for (const queue of this.#queues) {
      if (queue.inactive) continue;
      for (const holder of [...queue.movable.values()].sort((a, b) => compareEntries(a.entry, b.entry))) {
        const { entry } = holder;
        const flavor = ('usage' in entry ? entry.betterFlavors : undefined)?.find((one) => {
          const charges = chargesIn(one, holder);
          return charges.size > 0 && fits(charges, 'planned') && !isHeld(charges) && borrowingLevels(charges) === 0;
        });
        if (flavor === undefined) continue;
        this.#keep(chargesIn(flavor, holder));
        this.#targets.set(entry.key, flavor);
        queue.evict(holder);
        decisions.push({ type: 'migrate', key: entry.key, flavor });
      }
    }
    return decisions;
  }

  end(): void {
    for (const charges of this.#kept) plan(charges, -1);
  }

  #keep(charges: Charges): void {
    plan(charges, 1);
    this.#kept.push(charges);
  }
}

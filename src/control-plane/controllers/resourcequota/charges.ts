import { addResources, type ResourceList } from '../../../kube/api/helpers/pod-resources.ts';
import { compareQuantities, formatQuantity, subtractQuantities } from '../../../kube/schema/scalars/quantity.ts';
import { resourcesKey } from './counting.ts';

/** If a charged object does not appear within this time, its request is assumed to have failed. */
export const CHARGE_MS = 1000;
/** Older entries are dropped beyond this; a recount corrects the usage. */
const MAX = 10_000;

interface Entry {
  readonly key: string;
  readonly usage: ResourceList;
  readonly revision: number;
  readonly at: number;
}

/**
 * Usage that admission has charged for objects that are not in the cache yet. A recount misses them, and must not free
 * their quota. A charge is cleared when its object appears.
 */
export class PendingCharges {
  #charged: Entry[] = [];
  /** Objects seen before their charge, since quotas and objects arrive on different watches. */
  #arrived: Entry[] = [];
  #own = 0;

  /** Records a change of the quota's usage. Returns true if it is the charge of an object that came first. */
  observe(before: ResourceList, after: ResourceList, revision: number, now: number): boolean {
    if (revision === this.#own) return false;
    const usage: Record<string, string> = {};
    for (const [name, quantity] of Object.entries(after)) {
      const old = before[name];
      if (old !== undefined && compareQuantities(quantity, old) > 0)
        usage[name] = formatQuantity(subtractQuantities(quantity, old));
    }
    if (Object.keys(usage).length === 0) return false;
    const entry = { key: resourcesKey(usage), usage, revision, at: now };
    const seen = this.#arrived.findIndex(({ key, revision: later }) => key === entry.key && later > revision);
    if (seen >= 0) this.#arrived.splice(seen, 1);
    else push(this.#charged, entry);
    return seen >= 0;
  }

  /** Records a created object. Returns false if it has no known charge. */
  arrive(usage: ResourceList, revision: number, now: number): boolean {
    const key = resourcesKey(usage);
    const found = this.#charged.findIndex((charge) => charge.key === key && charge.revision < revision);
    if (found >= 0) this.#charged.splice(found, 1);
    else push(this.#arrived, { key, usage, revision, at: now });
    return found >= 0;
  }

  /** Marks a revision as the controller's own status write. */
  wrote(revision: number): void {
    this.#own = revision;
    this.#charged = this.#charged.filter((charge) => charge.revision !== revision);
  }

  /** The sum of the pending charges. */
  outstanding(now: number): ResourceList {
    const young = ({ at }: Entry) => now - at < CHARGE_MS;
    this.#charged = this.#charged.filter(young);
    this.#arrived = this.#arrived.filter(young);
    return this.#charged.reduce<ResourceList>((sum, { usage }) => addResources(sum, usage), {});
  }

  /** Milliseconds until the oldest charge expires; undefined if there is none. */
  due(now: number): number | undefined {
    const [oldest] = this.#charged;
    return oldest && Math.max(0, oldest.at + CHARGE_MS - now);
  }
}

function push(list: Entry[], entry: Entry): void {
  list.push(entry);
  if (list.length > MAX) list.shift();
}

import { addQuantities, compareQuantities, type Quantity, subtractQuantities } from '../../schema/quantity.ts';
import type { AllocatedDevices } from './allocated-devices.ts';
import type { Pool, PoolDevice } from './pools.ts';

/**
 * What is left of the counters that partitions of devices share, while devices are tried.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/#partitionable-devices
 */
export class SharedCounters {
  readonly #allocated: AllocatedDevices;
  readonly #left = new Map<Pool, Map<string, Quantity>>();

  constructor(allocated: AllocatedDevices) {
    this.#allocated = allocated;
  }

  /** False where there is not enough left; nothing is taken then. */
  take(device: PoolDevice): boolean {
    const left = this.#leftOf(device.pool);
    const enough = uses(device).every(([name, amount]) => compareQuantities(left.get(name) ?? '0', amount) >= 0);
    if (enough) consume(left, device);
    return enough;
  }

  release(device: PoolDevice): void {
    const left = this.#leftOf(device.pool);
    for (const [name, amount] of uses(device)) left.set(name, addQuantities(left.get(name) ?? '0', amount));
  }

  #leftOf(pool: Pool): Map<string, Quantity> {
    let left = this.#left.get(pool);
    if (!left) {
      left = new Map();
      for (const [set, { counters }] of pool.counters) {
        for (const [name, { value }] of Object.entries(counters)) left.set(`${set}/${name}`, addQuantities(value, '0'));
      }
      for (const device of pool.consumers) {
        if (this.#allocated.isExclusive(device.name) || this.#allocated.isShared(device.name)) consume(left, device);
      }
      this.#left.set(pool, left);
    }
    return left;
  }
}

/** Counters by `set/counter`: names of both have no slash. */
const uses = ({ spec }: PoolDevice): (readonly [string, string])[] =>
  (spec.consumesCounters ?? []).flatMap(({ counterSet, counters }) =>
    Object.entries(counters).map(([name, { value }]) => [`${counterSet}/${name}`, value] as const),
  );

function consume(left: Map<string, Quantity>, device: PoolDevice): void {
  for (const [name, amount] of uses(device)) left.set(name, subtractQuantities(left.get(name) ?? '0', amount));
}

import { capacityConsumed } from '../../../kube/api/helpers/device-capacity.ts';
import type { CapacityRequestPolicy, CapacityRequirements } from '../../../kube/api/resource/v1.gen.ts';
import {
  addQuantities,
  compareQuantities,
  parseQuantity,
  type Quantity,
} from '../../../kube/schema/scalars/quantity.ts';
import { type Amounts, noAmounts } from './allocated-devices.ts';
import type { PoolDevice } from './pools.ts';

/**
 * The capacity that a request consumes, rounded up by the device's policy; undefined if too little is left or the
 * policy forbids it.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/#consumable-capacity
 */
export function consumedCapacity(
  { spec: { capacity = {}, allowMultipleAllocations }, pool: { driver, minor } }: PoolDevice,
  wanted: CapacityRequirements | undefined,
  used: readonly Amounts[],
): Amounts | undefined {
  // An exclusive device without capacity requests needs no accounting.
  if (!allowMultipleAllocations && !wanted) return noAmounts;
  // From 1.38, a name with the driver's domain equals the same name without it.
  const short = (name: string) => (minor >= 38 && name.startsWith(`${driver}/`) ? name.slice(driver.length + 1) : name);
  const requests = new Map(Object.entries(wanted?.requests ?? {}).map(([name, amount]) => [short(name), amount]));
  const offered = Object.keys(capacity).map(short);
  if (requests.keys().some((name) => !offered.includes(name))) return undefined;
  const consumed = new Map<string, Quantity>();
  for (const [name, own] of Object.entries(capacity)) {
    const amount = capacityConsumed(own, requests.get(short(name)), minor);
    if (own.requestPolicy && !isAllowed(amount, own.requestPolicy)) return undefined;
    let total = amount;
    for (const amounts of used) total = addQuantities(total, amounts.get(name) ?? nothing);
    if (compareQuantities(total, own.value) > 0) return undefined;
    consumed.set(name, amount);
  }
  return consumed;
}

const nothing = parseQuantity('0');

function isAllowed(amount: Quantity, { default: usual, validRange, validValues }: CapacityRequestPolicy): boolean {
  if (usual !== undefined && compareQuantities(amount, usual) === 0) return true;
  if (validValues?.length) return validValues.some((valid) => compareQuantities(amount, valid) === 0);
  return !validRange?.max || compareQuantities(amount, validRange.max) <= 0;
}

import type { DeviceConstraint } from '../../../kube/api/resource/v1.gen.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { AllocatedDevices, Amounts } from './allocated-devices.ts';
import { comparedValues, covers, valuesAfter } from './constraints.ts';
import { consumedCapacity } from './consumable-capacity.ts';
import { type Counters, countersAfter, freeCounters, isInUse } from './counters.ts';
import type { Pool, PoolDevice } from './pools.ts';
import { isSelected, isTolerated, type Request } from './requests.ts';
import { AllocationError } from './selectors.ts';

/** What a claim asks for. One alternative of each request is allocated. */
export interface ClaimRequests {
  readonly name: string;
  readonly requests: readonly (readonly Request[])[];
  /** By request index: the fewest devices that this and the later requests need. */
  readonly least: readonly number[];
  readonly constraints: readonly DeviceConstraint[];
}

/**
 * A partial allocation: its newest device, linked to those before it. It is immutable and holds all tentative state,
 * so the search abandons a choice by dropping the reference and has nothing to undo.
 */
export interface Selection {
  readonly previous: Selection | undefined;
  readonly claim: ClaimRequests;
  readonly request: Request;
  readonly device: PoolDevice;
  readonly consumed: Amounts;
  /** The counters of the device's pool that this choice changed. */
  readonly counters: Counters | undefined;
  /** For each constraint of the claim, `valuesAfter` this device; undefined while it has covered no request. */
  readonly values: readonly (readonly string[] | undefined)[];
}

/** Decides whether a selection can take one more device, given the devices that other claims hold. */
export class SelectionRules {
  readonly #allocated: AllocatedDevices;
  readonly #free = new Map<Pool, Counters>();

  constructor(allocated: AllocatedDevices) {
    this.#allocated = allocated;
  }

  /** The selection with the device added, or undefined if a rule forbids it. Throws AllocationError. */
  extend(
    previous: Selection | undefined,
    claim: ClaimRequests,
    request: Request,
    device: PoolDevice,
  ): Selection | undefined {
    const { name, spec } = device;
    const allocated = this.#allocated;
    const isShareable = spec.allowMultipleAllocations === true;
    // Admin access ignores other claims, but a claim still gets each device only once.
    const isHeld = allocated.isExclusive(name) || (!isShareable && allocated.isShared(name));
    if (isHeld && !request.adminAccess) return undefined;
    const used = [allocated.used(name)];
    let isFirstUse = true;
    for (let other = previous; other; other = other.previous) {
      if (other.device !== device) continue;
      isFirstUse = false;
      if (isShareable) used.push(other.consumed);
      else if (!request.adminAccess || other.claim === claim) return undefined;
    }

    const matches = (request.all !== undefined || isSelected(request, device)) && isTolerated(request, device);
    const consumed = matches && consumedCapacity(device, request.spec.capacity, used);
    if (!consumed) return undefined;
    // A device consumes its shared counters once, however many requests use it.
    const draws = isFirstUse && !!spec.consumesCounters?.length && !isInUse(allocated, device);
    const counters = draws ? countersAfter(device, (key) => this.#counter(previous, device.pool, key)) : undefined;
    if (draws && !counters) return undefined;
    const values = constrainedValues(previous, claim, request, device);
    if (values) return { previous, claim, request, device, consumed, counters, values };
    if (!request.all) return undefined;
    // With allocationMode All there is no other device to try, so the claim itself is invalid.
    throw new AllocationError(
      `claim ${claim.name}, request ${request.name.slice(request.name.indexOf('/') + 1)}: cannot add device ${name} because a claim constraint would not be satisfied`,
    );
  }

  #counter(selection: Selection | undefined, pool: Pool, key: string) {
    for (let other = selection; other; other = other.previous) {
      const left = other.device.pool === pool ? other.counters?.get(key) : undefined;
      if (left !== undefined) return left;
    }
    return getOrCreate(this.#free, pool, () => freeCounters(pool, this.#allocated)).get(key);
  }
}

/** `Selection.values` for the device, or undefined if it violates a constraint. */
function constrainedValues(
  previous: Selection | undefined,
  claim: ClaimRequests,
  request: Request,
  device: PoolDevice,
): Selection['values'] | undefined {
  const values = previous?.claim === claim ? [...previous.values] : [];
  for (const [i, constraint] of claim.constraints.entries()) {
    if (!covers(constraint, request)) continue;
    const own = comparedValues(constraint, device);
    values[i] = own && valuesAfter(constraint, values[i], own);
    if (!values[i]) return undefined;
  }
  return values;
}

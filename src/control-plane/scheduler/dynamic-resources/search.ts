import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { AllocatedDevices } from './allocated-devices.ts';
import type { Choice, ClaimAllocation } from './allocation-result.ts';
import { comparedValues } from './constraints.ts';
import { consumedCapacity } from './consumable-capacity.ts';
import type { PoolDevice } from './pools.ts';
import { isSelected, isTolerated, type Request } from './requests.ts';
import { type ClaimRequests, type Selection, SelectionRules } from './selection.ts';
import { AllocationError } from './selectors.ts';

/** The most devices that a claim may have: the API's AllocationResultsMaxSize. */
export const MAX_DEVICES = 32;
const STEPS_PER_CLOCK_CHECK = 64;

export class SearchTimeoutError extends Error {}

export interface SearchOptions {
  /** In order of preference. */
  readonly devices: readonly PoolDevice[];
  readonly allocated: AllocatedDevices;
  readonly claims: readonly ClaimRequests[];
  readonly now: () => number;
  /** The deadline, on the clock of `now`. */
  readonly until: number;
  readonly newShareId: () => string;
}

/** A search stack frame: one device to choose for a request, and the position in its candidates. */
interface Opening {
  /** The devices chosen before it. */
  readonly base: Selection | undefined;
  readonly claim: ClaimRequests;
  readonly request: Request;
  /** Index of the request among those of all claims. */
  readonly slot: number;
  /** Devices that the request still needs, including this one. */
  readonly missing: number;
  /** Index of the next candidate. A request takes its devices in list order, so no set is tried twice. */
  next: number;
  /** The candidate that the frames above this one are exploring. */
  tried?: PoolDevice;
  /** Equivalence classes of the candidates that led to no allocation. */
  failed?: Set<string>;
}

/**
 * Finds the first complete allocation in order of preference, depth first over a stack of openings. Only one of several
 * equivalent devices is tried in each opening; otherwise a request that is a few devices short takes exponential time.
 */
export class DeviceSearch {
  readonly #options: SearchOptions;
  readonly #slots: { readonly claim: ClaimRequests; readonly index: number }[] = [];
  readonly #rules: SelectionRules;
  readonly #stack: Opening[] = [];
  readonly #classes = new Map<PoolDevice, string>();

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#rules = new SelectionRules(options.allocated);
    for (const claim of options.claims) {
      for (let index = 0; index < claim.requests.length; index++) this.#slots.push({ claim, index });
    }
  }

  /** An allocation for each claim, or undefined if there is none. Throws AllocationError and SearchTimeoutError. */
  run(): readonly ClaimAllocation[] | undefined {
    const { now, until } = this.#options;
    const stack = this.#stack;
    if (!this.#openSlot(0, undefined)) return this.#allocations(undefined);
    for (let steps = 1, opening = stack.at(-1); opening; steps++, opening = stack.at(-1)) {
      if (steps % STEPS_PER_CLOCK_CHECK === 0 && now() > until) throw new SearchTimeoutError();
      const base = this.#advance(opening);
      const { claim, request, slot, missing, next } = opening;
      if (!base) stack.pop();
      else if (missing > 1) stack.push({ base, claim, request, slot, missing: missing - 1, next });
      else if (!this.#openSlot(slot + 1, base)) return this.#allocations(base);
    }
    return undefined;
  }

  /** Pushes an opening for each alternative of a request, the preferred one on top. False if no request is left. */
  #openSlot(slot: number, base: Selection | undefined): boolean {
    const found = this.#slots[slot];
    if (!found) return false;
    const { claim, index } = found;
    let room = MAX_DEVICES - (claim.least[index + 1] ?? 0);
    for (let held = base; held?.claim === claim; held = held.previous) room--;
    for (const request of claim.requests[index]?.toReversed() ?? []) {
      const missing = request.count;
      if (missing > 0 && missing <= room) this.#stack.push({ base, claim, request, slot, missing, next: 0 });
    }
    return true;
  }

  /** Fills the opening with its next acceptable candidate. */
  #advance(opening: Opening): Selection | undefined {
    const { base, claim, request, missing, tried } = opening;
    const candidates = request.all ?? this.#options.devices;
    // Leave enough candidates for the request's remaining devices. With allocationMode All, only one qualifies.
    const last = candidates.length - missing;
    if (tried && opening.next <= last) opening.failed = (opening.failed ?? new Set<string>()).add(this.#classOf(tried));
    while (opening.next <= last) {
      const device = candidates[opening.next++];
      if (!device || opening.failed?.has(this.#classOf(device))) continue;
      const selection = this.#rules.extend(base, claim, request, device);
      if (!selection) continue;
      opening.tried = device;
      return selection;
    }
    return undefined;
  }

  #allocations(complete: Selection | undefined): ClaimAllocation[] {
    const picks: Selection[] = [];
    for (let pick = complete; pick; pick = pick.previous) picks.push(pick);
    picks.reverse();
    return this.#options.claims.map((claim) => {
      const requests: Request[] = [];
      const choices: Choice[] = [];
      for (const { claim: owner, request, device, consumed } of picks) {
        if (owner !== claim) continue;
        if (requests.at(-1) !== request) requests.push(request);
        const share = device.spec.allowMultipleAllocations ? { id: this.#options.newShareId(), consumed } : undefined;
        choices.push({ request, device, share });
      }
      return { requests, choices };
    });
  }

  #classOf(device: PoolDevice): string {
    return getOrCreate(this.#classes, device, () => equivalenceClass(device, this.#options.claims));
  }
}

/** A key that is equal for devices that are interchangeable for all requests and constraints of these claims. */
function equivalenceClass(device: PoolDevice, claims: readonly ClaimRequests[]): string {
  const { spec, pool, name } = device;
  const requests = claims.flatMap((claim) => claim.requests.flat());
  // A device that can be used more than once depends on its earlier uses, so it is a class of its own.
  if (spec.allowMultipleAllocations || requests.some(({ adminAccess }) => adminAccess)) return name;
  const isFit = (request: Request): boolean =>
    isSelected(request, device) &&
    isTolerated(request, device) &&
    consumedCapacity(device, request.spec.capacity, []) !== undefined;
  let fits: boolean[];
  try {
    fits = requests.map(isFit);
  } catch (error) {
    // The search may never reach the request whose selector fails.
    if (error instanceof AllocationError) return name;
    throw error;
  }
  const values = claims.map(({ constraints }) => constraints.map((constraint) => comparedValues(constraint, device)));
  return JSON.stringify([fits, values, spec.consumesCounters && [pool.id, spec.consumesCounters]]);
}

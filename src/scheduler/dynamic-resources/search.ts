import type { DeviceConstraint } from '../../api/resource/v1.gen.ts';
import type { AllocatedDevices, Amounts } from './allocated-devices.ts';
import type { Choice, ClaimAllocation } from './allocation-result.ts';
import { Constraint } from './constraints.ts';
import { consumedCapacity } from './consumable-capacity.ts';
import { SharedCounters } from './counters.ts';
import type { PoolDevice } from './pools.ts';
import { isSelected, isTolerated, type Request } from './requests.ts';
import { AllocationError } from './selectors.ts';

/** Devices that a claim may have: the API's AllocationResultsMaxSize. */
export const MAX_DEVICES = 32;
/** Steps between two looks at the clock. */
const STEPS = 64;

export class SearchTimeoutError extends Error {}

export interface SearchOptions {
  /** In the order in which they are to be tried. */
  readonly devices: readonly PoolDevice[];
  readonly allocated: AllocatedDevices;
  readonly claims: readonly ClaimRequests[];
  readonly now: () => number;
  /** On the clock of `now`. */
  readonly until: number;
  readonly newShareId: () => string;
}

/** What a claim asks for: of each request one alternative. */
export interface ClaimRequests {
  readonly name: string;
  readonly requests: readonly (readonly Request[])[];
  /** The fewest devices that the requests from the one at an index on can do with. */
  readonly least: readonly number[];
  readonly constraints: readonly DeviceConstraint[];
}

interface ClaimState {
  readonly wanted: ClaimRequests;
  readonly constraints: readonly Constraint[];
  readonly requests: Request[];
  readonly choices: Choice[];
}

/**
 * Tries devices one after the other, and goes back where they do not lead to an end; the first end is taken. As long as
 * there is one it finds it. Of devices that are the same to all requests one is tried in each place: without that, four
 * devices too few among sixteen would take longer than anybody waits.
 */
export class DeviceSearch {
  readonly #options: SearchOptions;
  readonly #claims: readonly ClaimState[];
  readonly #counters: SharedCounters;
  /** Which claims of this search have a device for themselves, by its name. */
  readonly #taken = new Map<string, number[]>();
  /** What requests of this search have of a shared device. */
  readonly #shares = new Map<string, Amounts[]>();
  readonly #kinds = new Map<PoolDevice, string>();
  #steps = 0;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#counters = new SharedCounters(options.allocated);
    this.#claims = options.claims.map((wanted) => ({
      wanted,
      constraints: wanted.constraints.map((constraint) => new Constraint(constraint)),
      requests: [],
      choices: [],
    }));
  }

  /** For each claim what it gets; undefined where they cannot all have something. Throws AllocationError, OutOfTime. */
  run(): readonly ClaimAllocation[] | undefined {
    return this.#fill(0, 0) ? this.#claims : undefined;
  }

  /** Finds devices for a request, and for all that come after it. */
  #fill(claimIndex: number, index: number): boolean {
    const claim = this.#claims[claimIndex];
    if (!claim) return true;
    const alternatives = claim.wanted.requests[index];
    if (!alternatives) return this.#fill(claimIndex + 1, 0);
    for (const request of alternatives) {
      const total = claim.choices.length + request.count + (claim.wanted.least[index + 1] ?? 0);
      if (total > MAX_DEVICES || request.count === 0) continue;
      claim.requests[index] = request;
      if (this.#pick(claimIndex, index, request, 0, 0)) return true;
    }
    return false;
  }

  /** Finds the devices of a request that it does not have yet, from a place in the list on: their order does not matter. */
  #pick(claimIndex: number, index: number, request: Request, has: number, from: number): boolean {
    if (has === request.count) return this.#fill(claimIndex, index + 1);
    if (++this.#steps % STEPS === 0 && this.#options.now() > this.#options.until) throw new SearchTimeoutError();
    const candidates = request.all ?? this.#options.devices;
    const failed = new Set<string>();
    for (let i = from; i <= candidates.length - (request.count - has); i++) {
      const device = candidates[i] as PoolDevice;
      const isHopeless = failed.size > 0 && failed.has(this.#kindOf(device));
      if (!isHopeless && this.#take(claimIndex, request, device)) {
        if (this.#pick(claimIndex, index, request, has + 1, i + 1)) return true;
        this.#undoTake(claimIndex);
        if (!request.all) failed.add(this.#kindOf(device));
      }
      // All means each of them.
      if (request.all) return false;
    }
    return false;
  }

  #take(claimIndex: number, request: Request, device: PoolDevice): boolean {
    const claim = this.#claims[claimIndex] as ClaimState;
    const { allocated } = this.#options;
    if (!this.#isFree(claimIndex, request, device)) return false;
    if (!request.all && !isSelected(request, device)) return false;
    if (!isTolerated(request, device)) return false;
    const shares = this.#shares.get(device.name) ?? [];
    const consumed = consumedCapacity(device.spec, request.spec.capacity, [allocated.used(device.name), ...shares]);
    if (!consumed) return false;
    if (this.#needsCounters(device) && !this.#counters.take(device)) return false;
    const misfit = claim.constraints.findIndex((constraint) => !constraint.add(request, device));
    if (misfit >= 0) {
      for (const constraint of claim.constraints.slice(0, misfit)) constraint.remove(request);
      if (this.#needsCounters(device)) this.#counters.release(device);
      if (!request.all) return false;
      // Whoever asks for all of them and for what they do not have in common, has made a mistake.
      throw new AllocationError(
        `claim ${claim.wanted.name}, request ${request.name.slice(request.name.indexOf('/') + 1)}: cannot add device ${device.name} because a claim constraint would not be satisfied`,
      );
    }
    const isShared = device.spec.allowMultipleAllocations ?? false;
    claim.choices.push({
      request,
      device,
      share: isShared ? { id: this.#options.newShareId(), consumed } : undefined,
    });
    if (isShared) this.#shares.set(device.name, [...shares, consumed]);
    else this.#taken.set(device.name, [...(this.#taken.get(device.name) ?? []), claimIndex]);
    return true;
  }

  /** Undoes the last `take` for a claim. */
  #undoTake(claimIndex: number): void {
    const claim = this.#claims[claimIndex] as ClaimState;
    const { request, device, share } = claim.choices.pop() as Choice;
    const left = (share ? this.#shares : this.#taken).get(device.name);
    left?.pop();
    for (const constraint of claim.constraints) constraint.remove(request);
    if (this.#needsCounters(device)) this.#counters.release(device);
  }

  #isFree(claimIndex: number, request: Request, { name, spec }: PoolDevice): boolean {
    const { allocated } = this.#options;
    const taken = this.#taken.get(name) ?? [];
    // Who watches over devices may have those of others, each once in a claim.
    if (request.adminAccess) return !taken.includes(claimIndex);
    if (allocated.isExclusive(name) || taken.length > 0) return false;
    return spec.allowMultipleAllocations || !allocated.isShared(name);
  }

  /** The first to use a device counts for all who use it beside. */
  #needsCounters({ name, spec }: PoolDevice): boolean {
    if (!spec.consumesCounters?.length) return false;
    const { allocated } = this.#options;
    const isInUse = allocated.isExclusive(name) || allocated.isShared(name);
    return !isInUse && !this.#taken.get(name)?.length && !this.#shares.get(name)?.length;
  }

  /** The same for devices that no request and no constraint here can tell apart. */
  #kindOf(device: PoolDevice): string {
    let kind = this.#kinds.get(device);
    if (kind === undefined) {
      kind = this.#describe(device);
      this.#kinds.set(device, kind);
    }
    return kind;
  }

  #describe(device: PoolDevice): string {
    const { spec, pool, name } = device;
    const requests = this.#claims.flatMap(({ wanted }) => wanted.requests.flat());
    // Where devices are not just free or taken, each is a kind of its own.
    if (spec.allowMultipleAllocations || requests.some(({ adminAccess }) => adminAccess)) return name;
    const isFit = (request: Request): boolean =>
      isSelected(request, device) &&
      isTolerated(request, device) &&
      consumedCapacity(spec, request.spec.capacity, []) !== undefined;
    let fits: boolean[];
    try {
      fits = requests.map(isFit);
    } catch (error) {
      // It may never come to that request.
      if (error instanceof AllocationError) return name;
      throw error;
    }
    const attributes = this.#claims.map(({ constraints }) =>
      constraints.map((constraint) => constraint.valueOf(device)),
    );
    return JSON.stringify([fits, attributes, spec.consumesCounters && [pool.id, spec.consumesCounters]]);
  }
}

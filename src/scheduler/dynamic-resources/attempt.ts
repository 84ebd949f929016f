import type { Node, Pod } from '../../api/core/v1.gen.ts';
import { compileNodeSelector, type NodeMatcher } from '../../api/node-affinity.ts';
import type { AllocationResult, ResourceClaim } from '../../api/resource/v1.gen.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { DeviceAllocator } from './allocator.ts';
import { isOverdue, readiness } from './binding-conditions.ts';
import { extendedResourceClaim, type Mappings, type ResourceClasses } from './extended-resources.ts';

/** What a pod still needs: the same on all nodes that have the same extended resources themselves. */
interface PendingClaims {
  readonly claims: readonly ResourceClaim[];
  /** The last of the claims, where extended resources have to be devices. */
  readonly extended: { readonly claim: ResourceClaim; readonly mappings: Mappings } | undefined;
}

interface Finding extends PendingClaims {
  readonly results: () => readonly AllocationResult[];
}

export interface AttemptOptions {
  readonly pod: Pod;
  readonly claims: readonly ResourceClaim[];
  /** Extended resources of the pod that may be devices. */
  readonly extended: ResourceClasses;
  /** A claim for them that an attempt before this one has left. */
  readonly leftover: ResourceClaim | undefined;
  readonly allocator: DeviceAllocator;
  /** Devices that were given before and are not ready yet will not be any more. In milliseconds since the epoch. */
  readonly overdue: number;
}

/** One attempt to place a pod that has to do with devices. */
export class Attempt {
  /** The pod's claims; once they are written, what they have become. */
  readonly claims: ResourceClaim[];
  readonly leftover: ResourceClaim | undefined;
  /** Claims whose devices kept a node out. */
  readonly unavailable = new Set<ResourceClaim>();
  readonly #options: AttemptOptions;
  /** Where claims that have devices can be used. */
  readonly #reachable: ReadonlyMap<ResourceClaim, NodeMatcher>;
  readonly #wishes = new Map<string, PendingClaims>();
  /** By node. */
  readonly #found = new Map<string, Finding>();

  constructor(options: AttemptOptions) {
    this.#options = options;
    this.claims = [...options.claims];
    this.leftover = options.leftover;
    this.#reachable = new Map(
      this.claims.flatMap((claim) => {
        const selector = claim.status.allocation?.nodeSelector;
        return selector ? [[claim, compileNodeSelector(selector)] as const] : [];
      }),
    );
  }

  /** Looks for devices on a node. Answers with why there are none, in kube-scheduler's words. Throws AllocationError. */
  allocateOn({ node, name, allocatable }: NodeInfo): string | undefined {
    if (!node) return undefined;
    if (this.leftover) return 'cannot schedule extended resource claim';
    const wish = this.#pendingClaims(allocatable.scalar);
    const allocation = wish.claims.length > 0 ? this.#options.allocator.allocate(node, wish.claims) : undefined;
    if (allocation && 'refusal' in allocation) return allocation.refusal;
    const unavailable = this.claims.filter((claim) => !this.#isUsable(claim, node));
    for (const claim of unavailable) this.unavailable.add(claim);
    if (unavailable.length > 0) return 'resourceclaim not available on the node';
    this.#found.set(name, { ...wish, results: allocation?.results ?? (() => []) });
    return undefined;
  }

  /** What claims are to get on a node that was looked at. */
  allocationsOn(node: string): ReadonlyMap<ResourceClaim, AllocationResult> {
    const { claims, results } = this.#found.get(node) ?? { claims: [], results: () => [] };
    return new Map(results().map((result, i) => [claims[i] as ResourceClaim, result]));
  }

  extendedOn(node: string): PendingClaims['extended'] {
    return this.#found.get(node)?.extended;
  }

  #pendingClaims(own: NodeInfo['allocatable']['scalar']): PendingClaims {
    const missing = [...this.#options.extended].filter(([resource]) => !own?.get(resource));
    const key = missing.map(([resource]) => resource).join();
    let wish = this.#wishes.get(key);
    if (!wish) {
      const extended = missing.length > 0 ? extendedResourceClaim(this.#options.pod, new Map(missing)) : undefined;
      const claims = this.claims.filter(({ status }) => !status.allocation);
      wish = { claims: extended ? [...claims, extended.claim] : claims, extended };
      this.#wishes.set(key, wish);
    }
    return wish;
  }

  /** Whether devices that a claim has already can be used from the node, and are ready or still may be. */
  #isUsable(claim: ResourceClaim, node: Node): boolean {
    if (!claim.status.allocation) return true;
    if (this.#reachable.get(claim)?.(node) === false) return false;
    const ready = readiness(claim);
    return ready === true || (ready === false && !isOverdue(claim, this.#options.overdue));
  }
}

import type { Node, Pod } from '../../../kube/api/core/v1.gen.ts';
import { compileNodeSelector, type NodeMatcher } from '../../../kube/api/helpers/node-affinity.ts';
import type { AllocationResult, ResourceClaim } from '../../../kube/api/resource/v1.gen.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { DeviceAllocator } from './allocator.ts';
import { isOverdue, readiness } from './binding-conditions.ts';
import { extendedResourceClaim, type Mappings, type ResourceClasses } from './extended-resources.ts';
import { canSkip } from './pools.ts';

/** A pod's unallocated claims. They depend only on which extended resources a node has in its allocatable. */
interface PendingClaims {
  readonly claims: readonly ResourceClaim[];
  /** The last claim, if extended resources must be provided by devices. */
  readonly extended: { readonly claim: ResourceClaim; readonly mappings: Mappings } | undefined;
}

interface Finding extends PendingClaims {
  readonly node: Node;
  readonly results: () => readonly AllocationResult[];
}

export interface AttemptOptions {
  readonly pod: Pod;
  readonly claims: readonly ResourceClaim[];
  /** The pod's extended resources that devices may provide. */
  readonly extended: ResourceClasses;
  /** The extended resource claim that an earlier attempt created, if any. */
  readonly leftover: ResourceClaim | undefined;
  readonly allocator: DeviceAllocator;
  /** Allocations older than this that are still not ready have timed out. Milliseconds since the epoch. */
  readonly overdue: number;
}

/** The DRA state of one scheduling attempt. */
export class Attempt {
  /** The pod's claims, updated as they are written. */
  readonly claims: ResourceClaim[];
  readonly leftover: ResourceClaim | undefined;
  /** Allocated claims that made a node infeasible. */
  readonly unavailable = new Set<ResourceClaim>();
  /** The number of nodes on which the search or its selectors timed out. */
  timeouts = 0;
  readonly #options: AttemptOptions;
  /** The node selector of each allocated claim. */
  readonly #reachable: ReadonlyMap<ResourceClaim, NodeMatcher>;
  readonly #pendingCache = new Map<string, PendingClaims>();
  /** Allocations found, by node name. */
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

  /** Allocates devices on a node. Returns kube-scheduler's message on failure. Throws AllocationError. */
  allocateOn({ node, name, allocatable }: NodeInfo): string | undefined {
    if (!node) return undefined;
    // Preemption asks again for each pod that it could spare. A timeout of such a search would make the pod a victim.
    if (this.#found.get(name)?.node === node) return undefined;
    if (this.leftover) return 'cannot schedule extended resource claim';
    const pending = this.#pendingClaims(allocatable.scalar);
    const allocation = pending.claims.length > 0 ? this.#options.allocator.allocate(node, pending.claims) : undefined;
    if (allocation && 'refusal' in allocation) return allocation.refusal;
    const unavailable = this.claims.filter((claim) => !this.#isUsable(claim, node));
    for (const claim of unavailable) this.unavailable.add(claim);
    if (unavailable.length > 0) return 'resourceclaim not available on the node';
    this.#found.set(name, { ...pending, node, results: allocation?.results ?? (() => []) });
    return undefined;
  }

  /** The allocations found for a filtered node. */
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
    let pending = this.#pendingCache.get(key);
    if (!pending) {
      const extended = missing.length > 0 ? extendedResourceClaim(this.#options.pod, new Map(missing)) : undefined;
      const claims = this.claims.filter(({ status }) => !status.allocation);
      pending = { claims: extended ? [...claims, extended.claim] : claims, extended };
      this.#pendingCache.set(key, pending);
    }
    return pending;
  }

  /** Whether an allocated claim is available on the node, and is ready or may still become so. */
  #isUsable(claim: ResourceClaim, node: Node): boolean {
    if (!claim.status.allocation) return true;
    if (this.#reachable.get(claim)?.(node) === false) return false;
    const { results = [] } = claim.status.allocation.devices;
    if (!results.every(({ skipNodeOperations }) => canSkip(node, skipNodeOperations))) return false;
    const ready = readiness(claim);
    return ready === true || (ready === false && !isOverdue(claim, this.#options.overdue));
  }
}

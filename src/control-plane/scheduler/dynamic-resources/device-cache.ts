import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import { selectsPool } from '../../../kube/api/helpers/device-taint-rules.ts';
import { isForExtendedResources } from '../../../kube/api/helpers/resource-claims.ts';
import {
  type AllocationResult,
  type DeviceClass,
  type DeviceTaintRule,
  deviceclasses,
  devicetaintrules,
  type ResourceClaim,
  type ResourceSlice,
  resourceclaims,
  resourceslices,
} from '../../../kube/api/resource/v1.gen.ts';
import { AssumeCache } from '../../../kube/client/assume-cache.ts';
import type { Informer, InformerFactory } from '../../../kube/client/informer.ts';
import { keyOf } from '../../../kube/client/store.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import { ObjectWaiters } from '../cache/object-waiters.ts';
import type { OnEvent } from '../cache/volume-cache.ts';
import { AllocatedDevices } from './allocated-devices.ts';
import { classesByResource } from './extended-resources.ts';
import { claimsOf } from './pod-claims.ts';
import { ResourcePools } from './pools.ts';
import { withRuleTaints } from './rule-taints.ts';

const BY_POD = 'pod with extended resources';

/** The scheduler's view of devices, including its assumed allocations. */
export class DeviceCache {
  readonly claims: AssumeCache<ResourceClaim>;
  readonly pools: ResourcePools;
  readonly allocated = new AllocatedDevices();
  /** Waiters for a claim's update, by key. */
  readonly watchers = new ObjectWaiters();
  /** The informers that must sync before the cache is complete. */
  readonly sources: readonly { readonly hasSynced: Promise<void> }[];
  readonly #classes: Informer<DeviceClass>;
  #byResource: ReadonlyMap<string, DeviceClass> | undefined;
  /** In-flight allocations that are not in the claim's status yet, by claim uid. */
  readonly #reserved = new Map<string, AllocationResult>();
  readonly #onEvent: OnEvent;
  readonly #removeHandlers: (() => void)[];

  constructor(informers: InformerFactory, onEvent: OnEvent, minor = baselineMinor) {
    this.pools = new ResourcePools(minor);
    this.#onEvent = onEvent;
    const claims = informers.informer(resourceclaims).addIndex(BY_POD, podOfExtendedResources);
    // Registered before the handler below, so that it sees the new state.
    this.claims = new AssumeCache(claims);
    this.#classes = informers.informer(deviceclasses);
    const slices = informers.informer(resourceslices);
    const rules = isOnByDefault('DRADeviceTaintRules', minor) ? informers.informer(devicetaintrules) : undefined;
    const setSlice = (slice: ResourceSlice) => this.pools.set(withRuleTaints(slice, rules?.store.list() ?? []));
    const onRule = (...versions: readonly DeviceTaintRule[]) => {
      for (const slice of slices.store.list())
        if (versions.some((rule) => selectsPool(rule, slice.spec.driver, slice.spec.pool.name))) setSlice(slice);
      onEvent('ResourceSlice/Update');
    };
    const removeRuleHandler = rules?.addHandler({
      onAdd: (rule) => onRule(rule),
      onUpdate: (before, rule) => {
        if (!deepEqual(before.spec, rule.spec)) onRule(before, rule);
      },
      onDelete: (rule) => onRule(rule),
    });
    this.#removeHandlers = [
      () => removeRuleHandler?.(),
      claims.addHandler({
        onAdd: (claim) => this.#onClaim(undefined, claim),
        onUpdate: (before, claim) => this.#onClaim(before, claim),
        onDelete: (claim) => {
          this.#account(claim);
          this.watchers.wake(keyOf(claim));
          // Deleting an allocated claim frees its devices.
          if (claim.status.allocation) this.#onEvent('ResourceClaim/Update');
        },
      }),
      slices.addHandler({
        onAdd: (slice) => {
          setSlice(slice);
          onEvent('ResourceSlice/Add');
        },
        onUpdate: (before, slice) => {
          // A slice's pool is immutable, but the slice may have been recreated under the same name.
          this.pools.delete(before);
          setSlice(slice);
          onEvent('ResourceSlice/Update');
        },
        onDelete: (slice) => {
          this.pools.delete(slice);
          // It may have been a duplicate, or of a newer generation that was incomplete, which made its pool unusable.
          onEvent('ResourceSlice/Update');
        },
      }),
      this.#classes.addHandler({
        onAdd: () => this.#onClass('DeviceClass/Add'),
        onUpdate: () => this.#onClass('DeviceClass/Update'),
        // Another class, or the nodes themselves, may now provide its extended resource.
        onDelete: () => this.#onClass('DeviceClass/Update'),
      }),
    ];
    this.sources = [claims, slices, this.#classes, ...(rules ? [rules] : [])];
  }

  classNamed(name: string): DeviceClass | undefined {
    return this.#classes.store.get('', name);
  }

  /** The DeviceClass that provides an extended resource. */
  classFor(resource: string): DeviceClass | undefined {
    this.#byResource ??= classesByResource(this.#classes.store.list());
    return this.#byResource.get(resource);
  }

  /** The claim created for a pod's extended resources, if any. */
  extendedClaimOf({ metadata }: Pod): ResourceClaim | undefined {
    return this.claims.byIndex(BY_POD, metadata.uid)[0];
  }

  claimsOf(pod: Pod): readonly ResourceClaim[] | string {
    return claimsOf(pod, (namespace, name) => this.claims.get(namespace, name));
  }

  /** Reserves the devices in memory, before the claim is written. */
  reserve({ metadata }: ResourceClaim, allocation: AllocationResult): void {
    this.#reserved.set(metadata.uid, allocation);
    this.allocated.set(metadata.uid, allocation);
  }

  isReserved({ metadata }: ResourceClaim): boolean {
    return this.#reserved.has(metadata.uid);
  }

  /**
   * Call when the allocation is in the claim's status. It may have been reserved under another uid, before the claim
   * was created.
   */
  settle(claim: ResourceClaim, { metadata }: ResourceClaim): void {
    this.claims.assume(claim);
    this.#reserved.delete(metadata.uid);
    this.#account(claim);
    if (metadata.uid !== claim.metadata.uid) this.allocated.set(metadata.uid, undefined);
  }

  /** Releases an in-flight allocation. */
  release(claim: ResourceClaim): void {
    if (!this.#reserved.delete(claim.metadata.uid)) return;
    this.#account(claim);
    this.#onEvent('ResourceClaim/Update');
  }

  stop(): void {
    for (const remove of this.#removeHandlers) remove();
    this.claims.stop();
  }

  #onClaim(before: ResourceClaim | undefined, claim: ResourceClaim): void {
    if (before && before.metadata.uid !== claim.metadata.uid) this.allocated.set(before.metadata.uid, undefined);
    this.#account(claim);
    this.watchers.wake(keyOf(claim));
    this.#onEvent(before ? 'ResourceClaim/Update' : 'ResourceClaim/Add', (pod) => this.#helps(pod, before, claim));
  }

  #account({ metadata: { uid, namespace = '', name } }: ResourceClaim): void {
    const current = this.claims.get(namespace, name);
    const written = current?.metadata.uid === uid ? current.status.allocation : undefined;
    this.allocated.set(uid, this.#reserved.get(uid) ?? written);
  }

  #onClass(event: 'DeviceClass/Add' | 'DeviceClass/Update'): void {
    this.#byResource = undefined;
    this.#onEvent(event);
  }

  /** Whether a claim change may make the pod schedulable. */
  #helps(pod: Pod, before: ResourceClaim | undefined, claim: ResourceClaim): boolean {
    const claims = this.claimsOf(pod);
    if (typeof claims === 'string') return false;
    if (before?.status.allocation && !claim.status.allocation) return true;
    const isOwn = claims.some(({ metadata }) => metadata.uid === claim.metadata.uid);
    return isOwn && (!before || !deepEqual(before.status, claim.status));
  }
}

const podOfExtendedResources = (claim: ResourceClaim): string[] =>
  isForExtendedResources(claim)
    ? (claim.metadata.ownerReferences ?? []).filter(({ controller }) => controller).map(({ uid }) => uid)
    : [];

import type { Pod, ResourceStatus } from '../../../kube/api/core/v1.gen.ts';
import { resourceClaimNamesOf } from '../../../kube/api/helpers/resource-claims.ts';
import { resourceclaims } from '../../../kube/api/resource/v1.gen.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { KeyedLock } from '../../../lib/async/keyed-lock.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { podUid } from '../container/pod.ts';
import type { ContainerEdits } from '../devices/cdi/container-edits.ts';
import { AllocationStore, type AllocationStoreOptions } from '../plugins/allocation-store.ts';
import type { Plugin } from '../plugins/watcher.ts';
import { reportIfSlow, type SlowCallOptions } from '../util/slow-call.ts';
import { DraDrivers, type DraDriversOptions } from './drivers.ts';
import {
  type AllocatedClaim,
  type ClaimUse,
  checkClaim,
  claimUses,
  type PodClaim,
  podClaims,
  servesRequest,
} from './pod-claims.ts';
import type { PreparedDevice } from './schema.ts';

export interface DraOptions extends AllocationStoreOptions, SlowCallOptions, Omit<DraDriversOptions, 'onChange'> {
  readonly activePods: () => readonly Pod[];
  readonly onPodChange: (uid: string) => void;
}

export interface ClaimDevice extends PreparedDevice {
  readonly driver: string;
}

/** A claim that drivers may have prepared. It is on disk before they are asked, so that a crash leaks nothing. */
interface Entry {
  readonly claim: AllocatedClaim;
  /** UIDs. The last pod stays until the claim is unprepared. */
  pods: readonly string[];
  /** Set while every driver has the claim prepared. */
  devices?: readonly ClaimDevice[];
}

interface State {
  readonly drivers: readonly string[];
  readonly entries: readonly Entry[];
}

/**
 * Prepares a ResourceClaim for its first pod on the node, and unprepares it after its last.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/
 */
export class DraManager {
  readonly #options: DraOptions;
  readonly #store: AllocationStore<State, readonly AllocatedClaim[]>;
  readonly #drivers: DraDrivers;
  /** By claim UID. */
  readonly #entries = new Map<string, Entry>();
  readonly #lock = new KeyedLock();
  #stopped = false;

  constructor(options: DraOptions, checkpointName: string) {
    this.#options = options;
    this.#store = new AllocationStore(options, checkpointName, 'skiff.dev/resource-claims');
    this.#drivers = new DraDrivers({ ...options, onChange: () => this.#driversChanged() });
  }

  async restore(): Promise<void> {
    const { state, rebooted, notes } = await this.#store.load();
    for (const entry of state?.entries ?? [])
      this.#entries.set(entry.claim.uid, rebooted ? { ...entry, devices: undefined } : entry);
    for (const { podUid, note } of notes) for (const claim of note) this.#join(claim, podUid);
    const inUse = [...this.#entries.values()].flatMap(({ claim }) => claim.drivers);
    for (const driver of [...(state?.drivers ?? []), ...inUse]) this.#drivers.expect(driver);
    this.#save();
  }

  stop(): void {
    this.#stopped = true;
    this.#drivers.stop();
  }

  register(plugin: Plugin): () => void {
    return this.#drivers.register(plugin);
  }

  pods(): string[] {
    return [...this.#entries.values()].flatMap(({ pods }) => pods);
  }

  /** Ensures that all of the pod's claims are prepared. No claim is taken once `signal` is aborted. */
  async prepare(pod: Pod, signal: AbortSignal): Promise<void> {
    const pending = podClaims(pod).filter(({ name }) => !this.#entryOf(pod, name)?.devices);
    await allOrFirstError(pending.map((claim) => this.#prepareClaim(pod, claim, signal)));
  }

  async unprepare(pod: Pod): Promise<void> {
    await allOrFirstError(
      this.#entriesOf(pod).map(({ claim }) => this.#lock.run(claim.uid, () => this.#leave(pod, claim))),
    );
  }

  containerEdits(pod: Pod, container: string): Partial<ContainerEdits>[] {
    const claims = this.#entriesOf(pod).map(({ claim }) => claim);
    if (claims.length === 0) return [];
    const cdiDevices = claimUses(pod, container).flatMap((use) => this.#devices(pod, use).flatMap((d) => d.cdiDevices));
    return [{ cdiDevices, annotations: this.#store.annotations(claims) }];
  }

  health(pod: Pod, container: string): ResourceStatus[] {
    return [...Map.groupBy(claimUses(pod, container), ({ statusName }) => statusName)].flatMap(([name, uses]) => {
      const resources = new Map(
        uses
          .flatMap((use) => this.#devices(pod, use))
          .map(({ driver, pool, device, cdiDevices }) => {
            const resourceID = cdiDevices[0] ?? `${driver}/${pool}/${device}`;
            const health = this.#drivers.find(driver)?.health.get(pool, device) ?? { health: 'Unknown' };
            return [resourceID, { resourceID, ...health }];
          }),
      );
      return resources.size > 0 ? { name, resources: [...resources.values()] } : [];
    });
  }

  /** By claim name. */
  devicesOf(pod: Pod, container: string): Map<string, readonly ClaimDevice[]> {
    const byClaim = Map.groupBy(claimUses(pod, container), ({ claim }) => claim);
    return new Map(
      [...byClaim].map(([claim, uses]) => [claim, [...new Set(uses.flatMap((use) => this.#devices(pod, use)))]]),
    );
  }

  async #prepareClaim(pod: Pod, wanted: PodClaim, signal: AbortSignal): Promise<void> {
    const stored = await this.#options.client.resource(resourceclaims).get(pod.metadata.namespace ?? '', wanted.name);
    const claim = checkClaim(stored, pod, wanted);
    const prepared = this.#lock.run(claim.uid, async () => {
      signal.throwIfAborted();
      await this.#enter(pod, claim);
    });
    await reportIfSlow(
      this.#options,
      pod,
      `NodePrepareResources of DRA driver ${claim.drivers.join(' or ')}`,
      prepared,
    );
  }

  async #enter(pod: Pod, claim: AllocatedClaim): Promise<void> {
    const known = this.#entries.get(claim.uid);
    // Fail before recording the claim if a driver is missing, so that the pod can be deleted without that driver.
    const drivers = known?.devices ? [] : claim.drivers.map((name) => this.#drivers.get(name));
    this.#checkNoOverlap(claim);
    const entry = this.#join(claim, podUid(pod));
    this.#save();
    if (entry.devices) return;
    const devices = await allOrFirstError(
      drivers.map(async (driver) => (await driver.prepare(claim)).map((one) => ({ ...one, driver: driver.name }))),
    );
    entry.devices = devices.flat();
    this.#save();
  }

  /** The control plane frees a claim as soon as its pod has ended or is force-deleted, which may be before it is unprepared. */
  #checkNoOverlap({ uid, namespace, name, exclusive, drivers }: AllocatedClaim): void {
    for (const { claim } of this.#entries.values()) {
      if (claim.uid === uid) {
        if (deepEqual([claim.exclusive, claim.drivers], [exclusive, drivers])) continue;
        throw new Error(`the previous allocation of ResourceClaim ${name} has not been unprepared yet`);
      }
      // A driver may keep its state by name.
      if (claim.namespace === namespace && claim.name === name)
        throw new Error(`old ResourceClaim with same name ${name} and different UID ${claim.uid} still exists`);
      const device = claim.exclusive.find((one) => exclusive.includes(one));
      if (device) throw new Error(`device ${device} has not been unprepared for its previous ResourceClaim yet`);
    }
  }

  async #leave(pod: Pod, claim: AllocatedClaim): Promise<void> {
    const entry = this.#entries.get(claim.uid);
    if (!entry) return;
    const others = entry.pods.filter((uid) => uid !== podUid(pod));
    if (others.length > 0) {
      entry.pods = others;
    } else {
      entry.devices = undefined;
      this.#save();
      const drivers = claim.drivers.filter((name) => !claim.skipsUnprepare?.includes(name));
      await allOrFirstError(drivers.map((name) => this.#unprepareWith(name, pod, claim)));
      this.#entries.delete(claim.uid);
    }
    this.#save();
  }

  async #unprepareWith(driver: string, pod: Pod, claim: AllocatedClaim): Promise<void> {
    const done = this.#drivers.get(driver).unprepare(claim);
    await reportIfSlow(this.#options, pod, `NodeUnprepareResources of DRA driver ${driver}`, done);
  }

  #join(claim: AllocatedClaim, uid: string): Entry {
    const entry = getOrCreate(this.#entries, claim.uid, (): Entry => ({ claim, pods: [] }));
    if (!entry.pods.includes(uid)) entry.pods = [...entry.pods, uid];
    return entry;
  }

  #entriesOf(pod: Pod): Entry[] {
    return [...this.#entries.values()].filter(({ pods }) => pods.includes(podUid(pod)));
  }

  #entryOf(pod: Pod, claimName: string): Entry | undefined {
    return this.#entriesOf(pod).find(({ claim }) => claim.name === claimName);
  }

  #devices(pod: Pod, { claim, request }: ClaimUse): ClaimDevice[] {
    return (this.#entryOf(pod, claim)?.devices ?? []).filter((device) => servesRequest(device, request));
  }

  #driversChanged(): void {
    if (this.#stopped) return;
    const { activePods, log, onPodChange } = this.#options;
    const waiting = activePods().filter((pod) => resourceClaimNamesOf(pod).length > 0);
    for (const uid of new Set([...this.pods(), ...waiting.map(podUid)])) onPodChange(uid);
    try {
      this.#save();
    } catch (error) {
      log.warn({ err: error }, 'failed to write the DRA checkpoint');
    }
  }

  #save(): void {
    this.#store.save({ drivers: this.#drivers.names(), entries: [...this.#entries.values()] });
  }
}

/** Unlike Promise.all, leaves no call running when it rejects. */
async function allOrFirstError<T>(work: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work);
  return await Promise.all(work);
}

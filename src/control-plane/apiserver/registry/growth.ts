import { COMBINED_WARNINGS } from '../../../kube/api/machinery/combined-warnings.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { jsonGrowth, jsonSize } from '../../../kube/schema/json/json-size.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

export interface GrowthGuard {
  /** Throws to refuse a write. `resource` is "pods", "deployments.apps/scale" and so on; `old` is absent for a create. */
  check(resource: string, object: KubeObject, old: KubeObject | undefined, user: UserInfo): void;
  /** Called as a write goes to the store, with the bytes of JSON that it adds. */
  grew?(bytes: number): void;
}

/** A scale-down, a cordon or a new condition adds a field and its managedFields entry. */
const SMALL_UPDATE_BYTES = 1024;
/** The first status of a pod that already exists. */
const SMALL_STATUS_BYTES = 8 * 1024;
/** The 1,000 addresses that an Endpoints or EndpointSlice can have. */
const ENDPOINTS_BYTES = 512 * 1024;

/** The resources that a running cluster must still create or grow, with the most that one write may add. */
const essentialBytes = new Map([
  ['leases.coordination.k8s.io', SMALL_STATUS_BYTES],
  // Kubelets renew their certificates with these.
  ['certificatesigningrequests.certificates.k8s.io', SMALL_STATUS_BYTES],
  // A quota stops the client that fills the namespace.
  ['resourcequotas', SMALL_STATUS_BYTES],
  // Otherwise pods that restart with their node would not return to their Services.
  ['endpoints', ENDPOINTS_BYTES],
  ['endpointslices.discovery.k8s.io', ENDPOINTS_BYTES],
]);

/** They tell users why their workloads do not start. */
const isWarningEvent = (resource: string, object: KubeObject): boolean =>
  (resource === 'events' || resource === 'events.events.k8s.io') && 'type' in object && object.type === 'Warning';

export const growthOf = (object: KubeObject, old: KubeObject | undefined): number =>
  old ? jsonGrowth(old, object) : jsonSize(object);

interface Write {
  readonly resource: string;
  readonly object: KubeObject;
  readonly old: KubeObject | undefined;
  /** From `growthOf`. */
  readonly growth: number;
}

/** Whether a write is accepted while memory is short, because the cluster needs it to keep running or to shrink. */
export function isEssential({ resource, object, old, growth }: Write): boolean {
  if (resource === 'nodes/status') return true;
  if (isWarningEvent(resource, object)) return growth <= SMALL_STATUS_BYTES;
  const ofUpdate = resource.endsWith('/status') ? SMALL_STATUS_BYTES : SMALL_UPDATE_BYTES;
  return growth <= (essentialBytes.get(resource) ?? (old ? ofUpdate : 0));
}

/** Per resource and namespace. An object takes several times the memory of its JSON. */
const RESERVE_SHARE = 1 / 256;
/** For the small updates of all resources together, since CRDs can add any number of resources. */
const UPDATES_SHARE = 1 / 128;

/** Bytes taken by each namespace or tenant. Each may take as much as all leave of twice the limit, so none can use up the others' part. */
class Tally {
  readonly #byOwner = new Map<string, number>();
  #total = 0;

  of(owner: string): number {
    return this.#byOwner.get(owner) ?? 0;
  }

  fits(owner: string, growth: number, limit: number): boolean {
    return growth <= 0 || this.of(owner) + growth <= 2 * limit - (this.#total + growth);
  }

  add(owner: string, growth: number): void {
    if (growth !== 0) this.#byOwner.set(owner, this.of(owner) + growth);
    this.#total += growth;
  }
}

/** Bounds what essential writes add while memory is short, so that leaked Leases or many small updates cannot crash the server. */
export class GrowthReserve {
  readonly #used = new Map<string, Tally>();
  #usedByUpdates = new Tally();

  /** Whether the write fits. One that shrinks an object returns its bytes, so a status may change back and forth. */
  take(write: Write, limitBytes: number, owner = write.object.metadata.namespace ?? ''): boolean {
    const { resource, object, old } = write;
    const isDeleting = object.metadata.deletionTimestamp !== undefined;
    if (isDeleting && old?.metadata.deletionTimestamp === undefined) return true;
    // Other writes must not use up what a deletion needs to finish, or what keeps nodes and Services working.
    const endsDeletion = isDeleting && (resource === 'pods/status' || resource === 'namespaces/status');
    const isWarning = isWarningEvent(resource, object);
    const isProtected = endsDeletion || resource === 'nodes/status' || essentialBytes.has(resource) || isWarning;
    const isSummary = isWarning && object.metadata.annotations?.[COMBINED_WARNINGS] !== undefined;
    const key = endsDeletion || isSummary ? `final ${resource}` : resource;
    const used = getOrCreate(this.#used, key, () => new Tally());
    const growth = Math.max(write.growth, -used.of(owner));
    if (!used.fits(owner, growth, limitBytes * RESERVE_SHARE)) return false;
    if (!isProtected && !this.#usedByUpdates.fits(owner, growth, limitBytes * UPDATES_SHARE)) return false;
    used.add(owner, growth);
    if (!isProtected) this.#usedByUpdates.add(owner, growth);
    return true;
  }

  refill(): void {
    this.#used.clear();
    this.#usedByUpdates = new Tally();
  }
}

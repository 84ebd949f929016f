import { isNotFound, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { ObjectMeta } from '../../../kube/api/meta/v1.gen.ts';
import type { RunningController } from '../../../kube/client/controller.ts';
import { runResyncedController } from '../../../kube/client/resync.ts';
import { retryOnConflict } from '../../../kube/client/retry.ts';
import type { WorkObject } from '../../../kube/client/work-guard.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import { type CatalogEntry, ResourceCatalog } from '../../../kube/component-base/resource-catalog.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { runAll } from '../shared/batches.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { AbsentOwners } from './absent-owners.ts';
import {
  describe,
  FOREGROUND,
  Graph,
  hasSameOwnership,
  type Identity,
  identityOf,
  keyOf,
  type Node,
  ORPHAN,
} from './graph.ts';
import { Monitors } from './monitors.ts';
import { type OwnerState, planCollection } from './plan.ts';
import { UncachedDependents } from './uncached-dependents.ts';

const WORKERS = 20;
/** Retry interval for an object that exists but is not in its informer yet. */
const STALE_CACHE_RETRY_MS = 1000;

/**
 * Deletes objects whose owners are gone, and implements foreground and orphan deletion.
 * https://kubernetes.io/docs/concepts/architecture/garbage-collection/
 */
export function startGarbageCollector(context: ControllerContext): ControllerHandle {
  const { clock, log } = context;
  // Two queues, so that orphaning does not wait behind a large cascade. Their names are metric labels.
  const deletions = new WorkQueue({ name: 'garbage_collector_attempt_to_delete', clock });
  const orphans = new WorkQueue({ name: 'garbage_collector_attempt_to_orphan', clock });
  const collector = new GarbageCollector(context, deletions, orphans);
  const running: RunningController[] = [];
  let stopped = false;
  collector.hasSynced.then(
    () => {
      if (stopped) return;
      const run = (queue: WorkQueue, deletion: Node['deletion'], reconcile: (key: string) => Promise<void>) =>
        runResyncedController({
          name: queue.name,
          queue,
          workers: WORKERS,
          grouped: true,
          clock,
          log,
          reconcile,
          objectOf: (key) => collector.objectOf(key),
          isUnfinished: (key) => collector.deletionOf(key) === deletion,
        });
      running.push(
        run(deletions, 'foreground', (key) => collector.delete(key)),
        run(orphans, 'orphan', (key) => collector.orphan(key)),
      );
    },
    () => {}, // the informers were stopped before they synced
  );
  return {
    async stop() {
      stopped = true;
      collector.stop();
      for (const queue of [deletions, orphans]) queue.shutDown();
      await Promise.all(running.map((controller) => controller.stop()));
    },
  };
}

class GarbageCollector {
  readonly #context: ControllerContext;
  readonly #deletions: WorkQueue;
  readonly #orphans: WorkQueue;
  readonly #catalog: ResourceCatalog;
  readonly #graph: Graph;
  readonly #monitors: Monitors;
  readonly #absent = new AbsentOwners();
  readonly #uncached: UncachedDependents;
  /** End of each object's grace period, by key. */
  readonly #graces = new Map<string, number>();

  constructor(context: ControllerContext, deletions: WorkQueue, orphans: WorkQueue) {
    this.#context = context;
    this.#deletions = deletions;
    this.#orphans = orphans;
    this.#uncached = new UncachedDependents(context.clock, (namespace) => this.#monitors.uncached(namespace));
    this.#catalog = new ResourceCatalog(context);
    this.#graph = new Graph(
      {
        attemptToDelete: (key) => deletions.add(key),
        attemptToOrphan: (key) => {
          this.#uncached.request(key);
          orphans.add(key);
        },
        absent: (key) => this.#absent.add(key),
      },
      {
        kind: (group, kind) => this.#catalog.byKind(group, kind),
        find: (identity) => this.#seen(identity),
      },
    );
    this.#monitors = new Monitors(context, this.#catalog, {
      onAdd: (object) => this.#graph.observe(object),
      onUpdate: (before, object) => {
        if (!hasSameOwnership(before, object)) this.#graph.observe(object, before);
      },
      onDelete: (object) => this.#graph.remove(keyOf(identityOf(object))),
    });
    this.#monitors.sync();
    this.#catalog.onChange(() => {
      this.#monitors.sync();
      this.#graph.kindsChanged();
    });
  }

  get hasSynced(): Promise<void> {
    return this.#catalog.hasSynced.then(() => this.#monitors.hasSynced);
  }

  stop(): void {
    this.#catalog.stop();
    this.#monitors.stop();
  }

  objectOf(key: string): WorkObject | undefined {
    const identity = this.#graph.get(key)?.identity;
    const type = identity && this.#catalog.byKind(identity.group, identity.kind);
    return type && { type, key: identity.namespace ? `${identity.namespace}/${identity.name}` : identity.name };
  }

  deletionOf(key: string): Node['deletion'] {
    return this.#graph.get(key)?.deletion;
  }

  /** Takes the next step for an object that may be garbage or is in foreground deletion. */
  async delete(key: string): Promise<void> {
    let node = this.#graph.get(key);
    if (!node) this.#graces.delete(key);
    if (!node || (node.deletion && node.deletion !== 'foreground')) return;
    const type = this.#catalog.byKind(node.identity.group, node.identity.kind);
    // The catalog requeues the object when its kind appears.
    if (!type) return;
    if (type.namespaced && !node.identity.namespace) {
      this.#report(node, type);
      return;
    }
    const latest = await this.#live(type, node.identity);
    // An informer may have added or updated the object during the request.
    node = this.#graph.get(key) ?? node;
    if (!latest) {
      if (node.virtual && this.#context.unseenOwnersStay) return;
      if (node.virtual) this.#report(node, type);
      this.#graph.remove(key);
    } else if (node.virtual) {
      const seen = this.#seen(node.identity);
      if (seen) this.#graph.observe(seen);
      else this.#deletions.addAfter(key, STALE_CACHE_RETRY_MS);
    } else if (node.deletion === 'foreground') {
      await this.#waitForDependents(node);
    } else {
      await this.#collect(node, type, latest);
    }
  }

  /** Removes an owner from its dependents, then its orphan finalizer. */
  async orphan(key: string): Promise<void> {
    const node = this.#graph.get(key);
    if (node?.deletion === 'orphan') {
      const uncached = await this.#uncached.of(key, node.identity);
      if ('retryInMs' in uncached) return this.#orphans.addAfter(key, uncached.retryInMs);
      const dependents = [...uncached, ...this.#graph.dependentsOf(node).map(({ identity }) => identity)];
      await runAll(dependents, (dependent) => this.#dropOwners(dependent, new Set([node.identity.uid])));
      await this.#dropFinalizer(node.identity, ORPHAN);
    }
    this.#uncached.forget(key);
  }

  async #waitForDependents(node: Node): Promise<void> {
    const blocking = this.#graph.blocking(node);
    if (blocking.length === 0) await this.#dropFinalizer(node.identity, FOREGROUND);
    for (const dependent of blocking) if (dependent.deletion !== 'foreground') this.#deletions.add(dependent.key);
  }

  async #collect(node: Node, type: CatalogEntry, latest: KubeObject): Promise<void> {
    const owners = new Map<string, OwnerState>();
    for (const reference of latest.metadata.ownerReferences ?? []) {
      owners.set(reference.uid, await this.#ownerState(this.#graph.ownerIdentity(node.identity, reference)));
    }
    const plan = planCollection(owners, latest.metadata.finalizers ?? [], this.#graph.dependentsOf(node));
    if (plan.keep) {
      this.#graces.delete(node.key);
      if (plan.staleOwners.size > 0) await this.#dropOwners(node.identity, plan.staleOwners);
    } else if (plan.isAwaited || !this.#hasGrace(node.key)) {
      if (plan.breaksCycle) await this.#unblock(node.identity);
      await this.#remove(node, type, latest, plan.propagationPolicy);
    }
  }

  /** Whether the object is within its grace period. It is requeued for the end of that period. */
  #hasGrace(key: string): boolean {
    const { clock, garbageGraceMs = 0 } = this.#context;
    if (garbageGraceMs === 0) return false;
    const until = this.#graces.get(key);
    if (until === undefined) {
      this.#graces.set(key, clock.now() + garbageGraceMs);
      this.#deletions.addAfter(key, garbageGraceMs);
      return true;
    }
    return clock.now() < until;
  }

  async #ownerState(owner: Identity): Promise<OwnerState> {
    if ([owner, { ...owner, namespace: '' }].some((one) => this.#absent.has(keyOf(one)))) return 'gone';
    const type = this.#catalog.byKind(owner.group, owner.kind);
    if (!type || (type.namespaced && !owner.namespace)) return 'unknown';
    const { metadata } = (await this.#live(type, owner)) ?? {};
    if (metadata) return metadata.deletionTimestamp && metadata.finalizers?.includes(FOREGROUND) ? 'waiting' : 'alive';
    // If the owner had ever been observed, its deletion would be in `#absent`.
    if (this.#context.unseenOwnersStay) return 'alive';
    this.#absent.add(keyOf(owner));
    return 'gone';
  }

  async #remove(
    { key, identity }: Node,
    type: CatalogEntry,
    { metadata: { uid, resourceVersion } }: KubeObject,
    propagationPolicy: 'Foreground' | 'Background' | 'Orphan',
  ): Promise<void> {
    // The preconditions fail if the object has gained an owner since it was read.
    const options = { propagationPolicy, preconditions: { uid, resourceVersion } };
    try {
      await this.#context.client.resource(type).delete(identity.namespace, identity.name, options);
    } catch (error) {
      if (!isNotFound(error)) throw error;
      this.#graph.remove(key);
    }
  }

  #dropOwners(identity: Identity, uids: ReadonlySet<string>): Promise<void> {
    return this.#patch(identity, ({ ownerReferences = [] }) => {
      const kept = ownerReferences.filter(({ uid }) => !uids.has(uid));
      return kept.length < ownerReferences.length ? { ownerReferences: kept } : undefined;
    });
  }

  #dropFinalizer(identity: Identity, finalizer: string): Promise<void> {
    return this.#patch(identity, ({ finalizers = [] }) =>
      finalizers.includes(finalizer) ? { finalizers: finalizers.filter((name) => name !== finalizer) } : undefined,
    );
  }

  #unblock(identity: Identity): Promise<void> {
    return this.#patch(identity, ({ ownerReferences = [] }) =>
      ownerReferences.some(({ blockOwnerDeletion }) => blockOwnerDeletion)
        ? { ownerReferences: ownerReferences.map((reference) => ({ ...reference, blockOwnerDeletion: false })) }
        : undefined,
    );
  }

  /** Patches metadata based on a live read. Does nothing if `change` returns undefined or the object is gone. */
  async #patch(identity: Identity, change: (metadata: ObjectMeta) => Partial<ObjectMeta> | undefined): Promise<void> {
    const type = this.#catalog.byKind(identity.group, identity.kind);
    if (!type) return;
    await retryOnConflict(async () => {
      const object = await this.#live(type, identity);
      const changes = object && change(object.metadata);
      if (!changes) return;
      const { uid, resourceVersion } = object.metadata;
      const body = { metadata: { ...changes, uid, resourceVersion } };
      await this.#context.client.resource(type).patch(identity.namespace, identity.name, { type: 'merge', body });
    }).catch(unlessNotFound);
  }

  /** The object from the API server; undefined if it is missing or has another UID. */
  async #live(type: CatalogEntry, { namespace, name, uid }: Identity): Promise<KubeObject | undefined> {
    try {
      const object = await this.#context.client.resource(type).get(namespace, name);
      return object.metadata.uid === uid ? object : undefined;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  #seen({ group, kind, namespace, name, uid }: Identity): KubeObject | undefined {
    const type = this.#catalog.byKind(group, kind);
    const object = type && this.#monitors.informer(type)?.store.get(namespace, name);
    return object?.metadata.uid === uid ? object : undefined;
  }

  /** Records an Event on each dependent whose owner is in another namespace. */
  #report(missing: Node, type: CatalogEntry): void {
    const { uid } = missing.identity;
    if (!type.namespaced) return;
    const owner = this.#monitors
      .informer(type)
      ?.store.list()
      .find(({ metadata }) => metadata.uid === uid);
    if (!owner || owner.metadata.namespace === missing.identity.namespace) return;
    const recorder = this.#context.recorder.as('garbage-collector-controller');
    for (const { identity } of this.#graph.dependentsOf(missing)) {
      const { apiVersion, kind, namespace, name } = identity;
      const reference = { apiVersion, kind, name, uid: identity.uid, ...(namespace && { namespace }) };
      const message = `ownerRef ${describe({ ...missing.identity, namespace })} does not exist in namespace ${quote(namespace)}`;
      recorder.event(reference, 'Warning', 'OwnerRefInvalidNamespace', message);
    }
  }
}

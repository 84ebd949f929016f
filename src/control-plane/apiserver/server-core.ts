import { defaultGates } from '../../kube/api/feature-gates.ts';
import { errors } from '../../kube/api/machinery/errors.ts';
import { groupResourceName, type KubeObject, type Mutable } from '../../kube/api/machinery/resource.ts';
import type { Model } from '../../kube/schema/resolve.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { timeSlices } from '../../lib/async/time-slices.ts';
import { AdmissionChain } from './admission/chain.ts';
import { authorizationError, denialReason } from './authorization/forbidden.ts';
import { WatchCaches } from './cache/caches.ts';
import type { Entry } from './cache/entry.ts';
import { inStoredFields } from './cache/field-labels.ts';
import { CachedObjects } from './cache/object-reader.ts';
import { Reader } from './cache/reader.ts';
import { validateListOptions } from './cache/resource-version.ts';
import { splitSelection } from './cache/selection.ts';
import { parseShards } from './cache/shards.ts';
import { withoutHeartbeats } from './conversion/heartbeats.ts';
import { projectionOf } from './conversion/projections.ts';
import { identity, toServedVersion, type Versions, versionsOf } from './conversion/versions.ts';
import { builtinHooks, type CoreOptions } from './core-options.ts';
import { listCustom } from './custom/converted-list.ts';
import { ConvertedSink } from './custom/converted-watch.ts';
import { type ConvertObjects, CustomVersions, isCustomResource } from './custom/versions.ts';
import type { Authorizer } from './interfaces/authorizer.ts';
import type {
  ApiCore,
  Body,
  ConnectOptions,
  CoreWatch,
  CoreWatchSink,
  CustomKind,
  DeleteParameters,
  DeleteResult,
  ListParameters,
  PatchBody,
  PatchParameters,
  RequestContext,
  ServedResource,
  Stored,
  StoredList,
  Target,
  VirtualHandler,
  WatchParameters,
  WriteParameters,
} from './interfaces/core.ts';
import { managerOf } from './metadata/manager-names.ts';
import { AdmissionMetrics } from './metrics/admission.ts';
import { kindOf } from './registry/body.ts';
import { deleteObject, warnOfOrphans } from './registry/delete.ts';
import { deleteEach } from './registry/delete-each.ts';
import { dropGatedFields } from './registry/drop-gated.ts';
import { TooManyEntries } from './registry/entry-limit.ts';
import type { GrowthGuard } from './registry/growth.ts';
import { dedupeOwnerReferences } from './registry/mutating-admission.ts';
import { exceedsLimits, LARGE_BYTES } from './registry/object-size.ts';
import { isDryRun, validateDeleteOptions, validatePatchOptions, validateWriteOptions } from './registry/options.ts';
import { patcher } from './registry/patcher.ts';
import { createPodSubresource } from './registry/pod-subresources.ts';
import { Registry } from './registry/registry.ts';
import { decodeBody, decodeBodyAgain } from './registry/request-body.ts';
import { checkScales, scaleOf } from './registry/scale.ts';
import { scalePathsOf, updateScale } from './registry/scale-update.ts';
import {
  attributesOf,
  checkIdentity,
  expectedKind,
  isBindings,
  requireVerb,
  type Selectors,
  unstoredResponse,
} from './registry/targets.ts';
import { deleteUnreadable, isUnsafeDelete, UNSAFE_DELETE_VERB, unsafeDeleteErrors } from './registry/unsafe-delete.ts';
import { admitUnstored, prepareVirtual } from './registry/virtual.ts';
import { groupResourceOf, type Write } from './registry/write.ts';
import type { Resources } from './resources/resource-table.ts';
import { StoredMemory } from './stored-memory/stored-memory.ts';

export type { CoreOptions } from './core-options.ts';

export function createCore(options: CoreOptions): Core {
  return new Core(options);
}

const cannotConvert: ConvertObjects = () =>
  Promise.reject(errors.internal('no converter is configured for custom resources'));

const none: Selectors = {};

/**
 * ApiCore over a Store. Each request is authorized and its options validated. Writes then go to the registry, which
 * runs admission, and reads to the watch cache.
 * https://kubernetes.io/docs/concepts/security/controlling-access/
 */
export class Core implements ApiCore {
  readonly resources: Resources;
  /** Synchronous, unauthorized reads of the watch cache. */
  readonly objects: CachedObjects;
  readonly storedMemory: StoredMemory;
  readonly #model: Model;
  readonly #clock: Clock;
  readonly #caches: WatchCaches;
  readonly #reader: Reader;
  readonly #registry: Registry;
  readonly #authorizer: Authorizer;
  readonly #virtual: Readonly<Record<string, VirtualHandler>>;
  readonly #convert: ConvertObjects;
  readonly #ofCustom = new WeakMap<ServedResource, Versions>();

  constructor(options: CoreOptions) {
    const { store, clock, log, resources } = options;
    const random = options.random ?? Math.random;
    this.resources = resources;
    this.#model = resources.model;
    this.#clock = clock;
    this.#authorizer = options.authorizer;
    this.#virtual = options.virtual ?? {};
    this.#convert = options.convert ?? cannotConvert;
    this.#caches = new WatchCaches({ store, clock, log });
    this.#reader = new Reader({ store, caches: this.#caches, clock, log, random });
    this.objects = new CachedObjects(resources, this.#caches);
    this.storedMemory = new StoredMemory(store, this.#caches, resources);
    const plugins = typeof options.admission === 'function' ? options.admission(this.objects) : options.admission;
    this.#registry = new Registry({
      store,
      reader: this.#reader,
      admission: new AdmissionChain(plugins, options.metrics && new AdmissionMetrics(options.metrics)),
      clock,
      random,
      hooks: { ...builtinHooks(options, this.#caches, random), ...options.hooks },
      refusal: (context, target, asked) =>
        denialReason(options.authorizer, { ...attributesOf(context, target, asked.verb, none), ...asked }),
      minor: resources.model.minor,
      gates: options.gates ?? defaultGates(resources.model.minor),
      namespaceLabels: (name) => this.objects.get('', 'v1', 'namespaces', '', name)?.metadata.labels ?? {},
    });
  }

  /** Consults the guard for every create and update from now on. */
  limitGrowth(guard: GrowthGuard): void {
    this.#registry.growthGuard = guard;
  }

  /** Reads resources into the cache, so that `objects` sees them. */
  async preload(resources: Iterable<ServedResource>): Promise<void> {
    await Promise.all([...resources].map((resource) => this.#caches.preload(this.resources.storageOf(resource))));
  }

  async get(context: RequestContext, target: Target, options: { resourceVersion?: string }): Promise<Stored> {
    await this.#authorize(context, target, 'get');
    requireVerb(target, 'get');
    const virtual = this.#virtualOf(target);
    if (virtual) {
      if (!virtual.get) throw errors.methodNotAllowed();
      return unstoredResponse(await virtual.get(context, target));
    }
    const versions = this.#versions(target.resource);
    const entry = await this.#reader.get(versions.storage, target.namespace, target.name, options.resourceVersion);
    if (!entry) throw errors.notFound(groupResourceOf(target.resource), target.name);
    if (target.subresource === 'scale') {
      const { object } = await toServedVersion(versions, entry);
      const paths = scalePathsOf(target);
      if (target.resource.custom) checkScales(object, paths);
      return unstoredResponse(scaleOf(object, paths), entry);
    }
    return toServedVersion(versions, entry);
  }

  async list(context: RequestContext, target: Target, options: ListParameters): Promise<StoredList> {
    const projection = projectionOf(target, options);
    await this.#authorize(context, projection ? { ...target, subresource: 'network' } : target, 'list', options);
    requireVerb(target, 'list');
    validateListOptions(options, false);
    if (projection) return this.#reader.list(target.resource, target.namespace, target.name, options, projection);
    const virtual = this.#virtualOf(target);
    if (virtual) {
      if (!virtual.list) throw errors.methodNotAllowed();
      const items = await virtual.list(context, target, options);
      return { resource: target.resource, items: items.map((item) => unstoredResponse(item)), resourceVersion: '' };
    }
    const list = this.#list(target, { ...options, claim: context.claim });
    const { shardSelector } = options;
    return shardSelector ? { ...(await list), shardInfo: { selector: parseShards(shardSelector).selector } } : list;
  }

  #list(target: Target, options: ListParameters): Promise<StoredList> {
    const { resource, namespace, name } = target;
    const versions = this.#versions(resource);
    if (resource.custom) return listCustom(this.#reader, target, versions, options);
    if (versions.storage === resource) return this.#reader.list(resource, namespace, name, options);
    return this.#reader
      .list(versions.storage, namespace, name, inStoredFields(resource, options), versions.view)
      .then((list) => ({ ...list, resource }));
  }

  async watch(
    context: RequestContext,
    target: Target,
    options: WatchParameters,
    sink: CoreWatchSink,
  ): Promise<CoreWatch> {
    const projection = projectionOf(target, options);
    await this.#authorize(context, projection ? { ...target, subresource: 'network' } : target, 'watch', options);
    requireVerb(target, 'watch');
    if (this.#virtualOf(target)) throw errors.methodNotAllowed();
    validateListOptions(options, !options.byPath);
    const { resource, namespace, name } = target;
    const versions = this.#versions(resource);
    const { storage, view } = versions;
    if (versions.prepare) {
      const { byName, select } = splitSelection(resource, options);
      const converted = new ConvertedSink(sink, versions, select);
      const asked = { ...options, ...byName };
      const watch = await this.#reader.watch(resource, namespace, name, asked, converted, undefined, context);
      return converted.attach(watch);
    }
    return this.#reader.watch(
      resource.custom ? resource : storage,
      namespace,
      name,
      inStoredFields(resource, options),
      options.projection === 'no-heartbeats' ? withoutHeartbeats(sink) : sink,
      storage === resource && !resource.custom ? projection : view,
      context,
    );
  }

  async create(context: RequestContext, target: Target, body: Body, options: WriteParameters): Promise<Stored> {
    await this.#authorize(context, target, 'create');
    validateWriteOptions('CreateOptions', options);
    requireVerb(target, 'create');
    const virtual = this.#virtualOf(target);
    if (virtual) {
      if (!virtual.create) throw errors.methodNotAllowed();
      const { setDefaults } = virtual;
      const expected = { ...expectedKind(this.#model, target), ...(setDefaults && { setDefaults }) };
      const object = await decodeBody(context, expected, body, options);
      const write = this.#write(context, target, options);
      dedupeOwnerReferences(object, context);
      prepareVirtual(object, target, expected, write.tracking, this.#clock.now());
      dropGatedFields(expected.schema, object, undefined, (text) => context.warn(text));
      await admitUnstored(this.#registry, write, object, target.name || object.metadata.name);
      return unstoredResponse(await virtual.create(context, target, object));
    }
    if (target.subresource !== '' || isBindings(target)) {
      const object = await decodeBody(context, expectedKind(this.#model, target), body, options);
      return createPodSubresource(this.#registry, this.resources, target, object, (pod) =>
        this.#write(context, pod, options),
      );
    }
    const versions = this.#versions(target.resource);
    const expected = kindOf(target.resource);
    const write = this.#write(context, target, options);
    const decoded = decodeBody(context, expected, body, options);
    const object = decoded instanceof Promise ? await decoded : decoded;
    const written = await this.#forWriting(write, versions, object);
    return toServedVersion(versions, await this.#registry.create(write, written));
  }

  async update(
    context: RequestContext,
    target: Target,
    body: Body,
    options: WriteParameters,
  ): Promise<{ stored: Stored; created: boolean }> {
    await this.#authorize(context, target, 'update');
    validateWriteOptions('UpdateOptions', options);
    requireVerb(target, 'update');
    if (this.#virtualOf(target)) throw errors.methodNotAllowed();
    const expected = expectedKind(this.#model, target);
    const versions = this.#versions(target.resource);
    let before: KubeObject | undefined;
    let decoded: Mutable<KubeObject>;
    try {
      const decoding = decodeBody(context, expected, body, options);
      decoded = decoding instanceof Promise ? await decoding : decoding;
    } catch (error) {
      if (!(error instanceof TooManyEntries)) throw error;
      // Retry with the stored object, which may already exceed the limit.
      const old = await this.#reader.get(versions.storage, target.namespace, target.name);
      if (!old) throw error;
      before = (await toServedVersion(versions, old)).object;
      await timeSlices.request.next();
      decoded = await decodeBody(context, expected, body, options, before);
    }
    checkIdentity(decoded, target);
    // The warning is also due if the object is missing or the update conflicts.
    dedupeOwnerReferences(decoded, context);
    const write = this.#write(context, target, options);
    if (target.subresource === 'scale') return updateScale(this.#registry, versions, write, () => decoded);
    let fresh: Mutable<KubeObject> | undefined = decoded;
    const decodeAgain = async () => this.#forWriting(write, versions, await decodeBodyAgain(expected, body, before));
    const { stored, created } = await this.#registry.update(write, () => {
      // Preparation changes the object, so a second attempt needs another copy.
      const object = fresh;
      fresh = undefined;
      return object ? this.#forWriting(write, versions, object) : decodeAgain();
    });
    return { stored: await toServedVersion(versions, stored), created };
  }

  async patch(
    context: RequestContext,
    target: Target,
    patch: PatchBody,
    options: PatchParameters,
  ): Promise<{ stored: Stored; created: boolean }> {
    await this.#authorize(context, target, 'patch');
    validatePatchOptions(options, patch.type);
    context.observer?.patched(patch.value);
    requireVerb(target, 'patch');
    if (this.#virtualOf(target)) throw errors.methodNotAllowed();
    const write = { ...this.#write(context, target, options, patch.type === 'apply'), patches: true as const };
    const change = patcher(context, target, patch, options, { model: this.#model, clock: this.#clock });
    const versions = this.#versions(target.resource);
    if (target.subresource === 'scale') return updateScale(this.#registry, versions, write, change);
    const make = async (old: Entry | undefined) => {
      const before = old && (await toServedVersion(versions, old)).object;
      // Yield, because reading a large object may have parsed it.
      if (old && old.bytes >= LARGE_BYTES) await timeSlices.request.next();
      return this.#forWriting(write, versions, await change(before));
    };
    const { stored, created } = await this.#registry.update(write, make, patch.type === 'apply');
    return { stored: await toServedVersion(versions, stored), created };
  }

  async exceedsLimits(target: Target): Promise<boolean> {
    if (this.#virtualOf(target)) return false;
    const entry = await this.#reader.get(this.#versions(target.resource).storage, target.namespace, target.name);
    return entry !== undefined && exceedsLimits(entry.object);
  }

  storedBytes({ resource, namespace, name }: Target): number {
    const cache = name === '' ? undefined : this.#caches.peek(resource.prefix);
    return cache?.get(cache.key(namespace, name))?.bytes ?? 0;
  }

  /** Custom resources are written in the version of the request. */
  #forWriting(write: Write, versions: Versions, object: Mutable<KubeObject>) {
    return write.versions ? object : versions.toStorage(object);
  }

  async delete(context: RequestContext, target: Target, options: DeleteParameters): Promise<DeleteResult> {
    await this.#authorize(context, target, 'delete');
    validateDeleteOptions(options, unsafeDeleteErrors(options, this.resources.model.minor));
    requireVerb(target, 'delete');
    if (target.subresource !== '' || this.#virtualOf(target)) throw errors.methodNotAllowed();
    if (isUnsafeDelete(options, this.resources.model.minor)) {
      await this.#authorize(context, target, UNSAFE_DELETE_VERB);
      return deleteUnreadable(this.#registry.store, this.#write(context, target, options));
    }
    warnOfOrphans(context, target, options);
    return this.#delete(context, target, options);
  }

  async #delete(
    context: RequestContext,
    target: Target,
    options: DeleteParameters,
    more: Pick<Write, 'ofCollection'> = {},
  ): Promise<DeleteResult> {
    const write = { ...this.#write(context, target, options), ...more };
    const result = await deleteObject(this.#registry, write, options);
    const versions = this.#versions(target.resource);
    if (versions.storage === target.resource && !versions.prepare) return result;
    return { ...result, stored: await toServedVersion(versions, result.stored) };
  }

  async deleteCollection(
    context: RequestContext,
    target: Target,
    options: DeleteParameters,
    parameters: ListParameters,
  ): Promise<StoredList> {
    await this.#authorize(context, target, 'deletecollection', parameters);
    requireVerb(target, 'deletecollection');
    validateListOptions(parameters, false);
    validateDeleteOptions(options, unsafeDeleteErrors(options, this.resources.model.minor, true));
    if (this.#virtualOf(target)) throw errors.methodNotAllowed();
    warnOfOrphans(context, target, options);
    const list = await this.#list(target, parameters);
    await deleteEach(list, options, ({ name, namespace = '' }) =>
      this.#delete(context, { ...target, namespace, name }, options, { ofCollection: true }),
    );
    return list;
  }

  /** Ends a resource's watches and drops its cache, after its CRD was changed or deleted. */
  forget(resource: ServedResource, successor?: ServedResource): void {
    this.#caches.forget(this.resources.storageOf(resource), successor && this.resources.storageOf(successor));
  }

  async admitConnect<T extends ConnectOptions>(context: RequestContext, target: Target, options: T): Promise<T> {
    const { admission } = this.#registry;
    if (admission.idle('CONNECT', target, context.user)) return options;
    // The only admission object without metadata, which plugins that handle CONNECT expect.
    const object = { ...options } as T & Mutable<KubeObject>;
    const request = { operation: 'CONNECT', context, target, object, oldObject: undefined, dryRun: false } as const;
    await admission.mutate(request);
    await admission.validate(request);
    return object;
  }

  async close(): Promise<void> {
    this.#reader.close();
    await this.#caches.close();
  }

  /** Throws if the request is denied. Returns a promise only if a webhook must be called. */
  #authorize(context: RequestContext, target: Target, verb: string, selectors: Selectors = none): Promise<void> | void {
    const attributes = attributesOf(context, target, verb, selectors);
    const decision = this.#authorizer.authorize(attributes);
    const enforce = (made: Awaited<typeof decision>): void => {
      context.observer?.decided(made);
      if (!made.allowed) throw authorizationError(attributes, made);
    };
    return decision instanceof Promise ? decision.then(enforce) : enforce(decision);
  }

  #virtualOf({ resource, subresource }: Target): VirtualHandler | undefined {
    if (resource.virtual) return resource.virtual;
    const name = groupResourceName(groupResourceOf(resource));
    return this.#virtual[subresource === '' ? name : `${name}/${subresource}`];
  }

  #write(context: RequestContext, target: Target, options: WriteParameters | DeleteParameters, applies = false): Write {
    const manager = ('fieldManager' in options && options.fieldManager) || managerOf(context.userAgent);
    const { resource } = target;
    return {
      context,
      target,
      storage: resource.custom ? resource : this.resources.storageOf(resource),
      versions: resource.custom && this.#versions(resource),
      dryRun: isDryRun(options),
      options,
      authorizeCreate: async () => this.#authorize(context, target, 'create'),
      tracking: applies ? undefined : { manager, subresource: target.subresource },
    };
  }

  #versions(resource: ServedResource): Versions {
    if (isCustomResource(resource)) return this.#customVersions(resource);
    const storage = this.resources.storageOf(resource);
    return storage === resource ? identity(resource) : versionsOf(resource, storage);
  }

  #customVersions(resource: ServedResource & { readonly custom: CustomKind }): Versions {
    let versions = this.#ofCustom.get(resource);
    if (!versions) {
      versions = new CustomVersions(resource, this.#convert);
      this.#ofCustom.set(resource, versions);
    }
    return versions;
  }
}

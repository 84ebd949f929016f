import type { FeatureGates } from '../../../kube/api/feature-gates.ts';
import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import { groupResourceName, type KubeObject, type Mutable } from '../../../kube/api/machinery/resource.ts';
import { storedForm, untypedForm } from '../../../kube/schema/decode/stored-form.ts';
import { fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { type TaskSlice, timeSlices } from '../../../lib/async/time-slices.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { tooLong } from '../../store/operations.ts';
import { type Store, type TxnResult, ValueTooLargeError } from '../../store/store.ts';
import type { AdmissionChain } from '../admission/chain.ts';
import { Entry, EntryPut } from '../cache/entry.ts';
import type { Reader } from '../cache/reader.ts';
import { parseResourceVersion } from '../cache/resource-version.ts';
import { toServedVersion } from '../conversion/versions.ts';
import type { AdmissionOperation, AdmissionRequest } from '../interfaces/admission.ts';
import type { RequestContext, ServedResource, Stored, Target } from '../interfaces/core.ts';
import type { ExtraAuthorization, StrategyContext } from '../interfaces/strategy.ts';
import { generateName } from '../metadata/names.ts';
import { canonicalMetadata } from '../metadata/object-meta.ts';
import { checkEntries } from './entry-limit.ts';
import type { GrowthGuard } from './growth.ts';
import type { RegistryHooks, Reservation } from './hooks.ts';
import { dedupeOwnerReferences, runMutatingAdmission } from './mutating-admission.ts';
import { checkValues, LARGE_BYTES, maxStoredBytes, objectTooLarge } from './object-size.ts';
import { invalidObject, prepareCreate, prepareUpdate } from './prepare.ts';
import { trackWrite } from './track-write.ts';
import { checkVersion, isNoOpUpdate, MODIFIED, revisionOf, withSharedParts } from './update-checks.ts';
import { groupResourceOf, keyOf, setNamespace, type Write } from './write.ts';

export interface RegistryOptions {
  readonly store: Store;
  readonly reader: Reader;
  readonly admission: AdmissionChain;
  readonly clock: Clock;
  /** In [0, 1). */
  readonly random: () => number;
  /** By "services", "deployments.apps". */
  readonly hooks: Readonly<Record<string, RegistryHooks>>;
  /** Runs an additional authorization check. Returns the denial message, or undefined if it is allowed. */
  readonly refusal: (context: RequestContext, target: Target, asked: ExtraAuthorization) => Promise<string | undefined>;
  readonly namespaceLabels: StrategyContext['namespaceLabels'];
  readonly minor: Minor;
  readonly gates: FeatureGates;
}

/** Builds the object to write from the current one, if any. Called again after a conflict. */
export type MakeObject = (old: Entry | undefined) => Mutable<KubeObject> | Promise<Mutable<KubeObject>>;

function clearDeletion({ metadata }: Mutable<KubeObject>): void {
  metadata.deletionTimestamp = undefined;
  metadata.deletionGracePeriodSeconds = undefined;
}

/** Names tried for a generateName. */
const NAME_ATTEMPTS = 8;
/** Maximum number of attempts of a write under contention. */
const MAX_RACES = 100;

/**
 * The generic create and update: names, uid, timestamps, namespaces, optimistic concurrency, admission, the strategy's
 * preparation and validation, and one store transaction. An update has kube-apiserver's order: build the object from
 * the old one, managedFields, mutating admission, resourceVersion check, preparation, validation, validating admission,
 * write. Only a large write has a time slice, and yields between these steps.
 */
export class Registry {
  readonly store: Store;
  readonly reader: Reader;
  readonly admission: AdmissionChain;
  readonly clock: Clock;
  readonly random: () => number;
  readonly gates: FeatureGates;
  growthGuard: GrowthGuard | undefined;
  readonly #hooks: Readonly<Record<string, RegistryHooks>>;
  readonly #refusal: RegistryOptions['refusal'];
  readonly #namespaceLabels: StrategyContext['namespaceLabels'];
  readonly #minor: Minor;

  constructor(options: RegistryOptions) {
    this.store = options.store;
    this.reader = options.reader;
    this.admission = options.admission;
    this.clock = options.clock;
    this.random = options.random;
    this.#hooks = options.hooks;
    this.#refusal = options.refusal;
    this.#namespaceLabels = options.namespaceLabels;
    this.#minor = options.minor;
    this.gates = options.gates;
  }

  hooksOf(resource: ServedResource): RegistryHooks | undefined {
    return this.#hooks[groupResourceName(groupResourceOf(resource))];
  }

  /** Takes ownership of `object`. */
  create(write: Write, object: Mutable<KubeObject>): Promise<Entry | Stored> {
    clearDeletion(object);
    return this.#create(write, object);
  }

  async #create(write: Write, object: Mutable<KubeObject>): Promise<Entry | Stored> {
    const { target, dryRun } = write;
    if (write.storage.custom?.terminating) {
      const why = 'create not allowed while custom resource definition is terminating';
      throw errors.forbidden(groupResourceOf(target.resource), object.metadata.name ?? '', why);
    }
    const values = checkValues(object);
    const slice = values > 0 ? timeSlices.request.spent() : undefined;
    setNamespace(object.metadata, target);
    object.metadata.selfLink = undefined;
    if (!write.patches) dedupeOwnerReferences(object, write.context);
    const request = this.admissionOf('CREATE', write, object, undefined, object.metadata.name ?? '');
    if (slice?.over) await slice.next();
    const tracking = trackWrite(write, object, undefined, values, this.clock);
    if (tracking) await tracking;
    if (slice?.over) await slice.next();
    await runMutatingAdmission(this.admission, request, object, write.context);
    if (slice?.over) await slice.next();
    // Read again, because webhooks may have replaced the metadata.
    const meta = object.metadata;
    setNamespace(meta, target);
    const generated = !meta.name && meta.generateName ? meta.generateName : undefined;
    if (generated !== undefined) meta.name = generateName(generated, this.random);
    const reservation = await this.hooksOf(write.storage)?.beginCreate?.(object, dryRun);
    try {
      const validated = prepareCreate(write, object, this.#strategyContext(write, 'create'));
      if (validated) await validated;
      if (slice?.over) await slice.next();
      // Check the limits again: admission and the strategy may have added to every item.
      if (slice) {
        checkValues(object);
        checkEntries(write.storage.schema, object, undefined);
      }
      if (request) await this.admission.validate(request);
      if (slice?.over) await slice.next();
      if (meta.resourceVersion && !dryRun) {
        const named = parseResourceVersion(meta.resourceVersion);
        // An unparsable resourceVersion counts as unset.
        if (named && 'revision' in named && named.revision > 0)
          throw errors.unknown('resourceVersion should not be set on objects to be created');
      }
      return await this.#insert(write, object, generated, reservation, slice);
    } finally {
      reservation?.done();
    }
  }

  /** The admission request for a write; undefined if all plugins are idle for it. */
  admissionOf<T extends Mutable<KubeObject> | undefined>(
    operation: AdmissionOperation,
    write: Write,
    object: T,
    oldObject: KubeObject | undefined,
    name: string,
  ): (AdmissionRequest & { readonly object: T }) | undefined {
    const { context, target, dryRun, options } = write;
    if (write.admission === false || this.admission.idle(operation, target, context.user)) return undefined;
    return { operation, context, target, object, oldObject, dryRun, options, name };
  }

  #strategyContext({ context, target, patches }: Write, verb: 'create' | 'update'): StrategyContext {
    return {
      group: target.resource.group,
      user: context.user,
      verb: patches ? 'patch' : verb,
      refusal: (asked) => this.#refusal(context, target, asked),
      warn: (text) => context.warn(text),
      namespaceLabels: this.#namespaceLabels,
      now: this.clock.now(),
      minor: this.#minor,
      gates: this.gates,
    };
  }

  async #insert(
    write: Write,
    object: Mutable<KubeObject>,
    generated: string | undefined,
    reservation: Reservation | undefined,
    slice: TaskSlice | undefined,
  ): Promise<Entry | Stored> {
    const { storage, target } = write;
    for (let attempt = 1; ; attempt++) {
      const { name } = object.metadata;
      const stored = await this.#put(write, object, undefined, reservation, slice);
      if (!('conflict' in stored)) return stored;
      if (generated !== undefined && attempt < NAME_ATTEMPTS) {
        object.metadata.name = generateName(generated, this.random);
        continue;
      }
      const gr = groupResourceOf(target.resource);
      // Any object with generateName gets this error, even if its name was given explicitly.
      const error = object.metadata.generateName
        ? errors.generateNameConflict(gr, name)
        : errors.alreadyExists(gr, name);
      const there = stored.conflict ?? (await this.reader.get(storage, target.namespace, name));
      if (!there?.object.metadata.deletionTimestamp) throw error;
      throw new ApiError({ ...error.status, message: `object is being deleted: ${error.status.message}` });
    }
  }

  /** Writes the object over `old`, or creates it. `conflict` is the entry found instead. */
  async #put(
    write: Write,
    object: Mutable<KubeObject>,
    old: Entry | undefined,
    reservation?: Reservation,
    slice?: TaskSlice,
  ): Promise<Entry | Stored | { readonly conflict: Entry | undefined }> {
    const { storage, target } = write;
    const { name, namespace } = object.metadata;
    const key = old?.key ?? keyOf(storage, namespace ?? '', name);
    if (tooLong(key)) {
      const why = 'too long for a storage key: use a name of at most 1024 bytes';
      throw invalidObject(write, name, [fieldErrors.invalid(Path.of('metadata', 'name'), name, why)]);
    }
    // Apply the storage version's defaults, which an object of another version may lack.
    if (!storage.custom && target.resource !== storage) storage.strategy.setDefaults?.(object);
    const toStorage = (object: Mutable<KubeObject>) => write.versions?.toStorage(object) ?? object;
    if (write.dryRun) {
      const there = await this.reader.get(storage, namespace ?? '', name);
      if (there?.revision !== old?.revision) return { conflict: there };
      if (old) object.metadata.resourceVersion = String(old.revision);
      object.metadata = canonicalMetadata(object.metadata);
      // Convert to the storage version too, since that may drop fields.
      const saved = formed(storage, await toStorage(object));
      if (slice?.over) await slice.next();
      return old && isNoOpUpdate(saved, old.object) ? old : Entry.unstored(key, old?.revision ?? 0, saved);
    }
    const converted = write.versions ? await toStorage(object) : object;
    const before = old?.object;
    // The guard sees only cached objects. Others would take their memory all at once, with the first list.
    const loading = this.growthGuard && !old && this.reader.load(storage);
    if (loading instanceof Promise) await loading;
    try {
      const resource = groupResourceName(groupResourceOf(storage));
      this.growthGuard?.check(
        resource + (target.subresource && `/${target.subresource}`),
        converted,
        before,
        write.context.user,
      );
    } catch (error) {
      // Components create their objects at each start, and rely on AlreadyExists.
      const there = await this.reader.get(storage, namespace ?? '', name);
      if (there?.revision !== old?.revision) return { conflict: there };
      throw error;
    }
    const ttlSeconds = storage.strategy.ttlSeconds?.(object);
    for (let race = 0; race < MAX_RACES; race++) {
      const saved = formed(storage, before ? withSharedParts(converted, before) : converted, before);
      if (slice?.over) await slice.next();
      if (old && isNoOpUpdate(saved, old.object) && !(await this.store.stale?.(key))) return old;
      if (slice?.over) await slice.next();
      const entry = Entry.forWrite(key, saved, old);
      const put = new EntryPut(entry, old?.revision ?? 0, ttlSeconds, maxStoredBytes(saved, old));
      let result: TxnResult;
      try {
        const committed = this.store.txn(reservation ? [put, ...reservation.operations] : [put]);
        // The store has serialized it by now, so its size is known.
        this.growthGuard?.grew?.(Math.max(entry.bytes - (old?.bytes ?? 0), 0));
        result = await committed;
      } catch (error) {
        if (!(error instanceof ValueTooLargeError)) throw error;
        // As in kube-apiserver, managedFields alone never make a write too large, except for server-side apply.
        if (!write.tracking || !object.metadata.managedFields) throw objectTooLarge(error);
        object.metadata = { ...object.metadata, managedFields: undefined };
        const stored = await this.#put(write, object, old, reservation, slice);
        write.context.warn('metadata.managedFields was dropped: the object is too large to store with it');
        return stored;
      }
      if (result.ok) {
        entry.commit(result.revision);
        if (slice?.over) await slice.next();
        return entry;
      }
      const own = result.failed.find((failed) => failed.key === key);
      if (own || !reservation) return { conflict: own?.current && Entry.fromStore(own.current) };
      await reservation.again(object);
    }
    throw errors.conflict(groupResourceOf(target.resource), name, MODIFIED);
  }

  /**
   * Updates an object, or a subresource of the same kind. `forceCreate` creates a missing object, for apply. Removing
   * the last finalizer of a terminating object deletes it.
   */
  async update(
    write: Write,
    make: MakeObject,
    forceCreate = false,
  ): Promise<{ readonly stored: Entry | Stored; readonly created: boolean }> {
    const { target, storage } = write;
    const gr = groupResourceOf(target.resource);
    let old = await this.reader.get(storage, target.namespace, target.name);
    for (let race = 0; race < MAX_RACES; race++) {
      if (write.context.signal?.aborted) throw errors.timeout('request did not complete within the allotted time', 0);
      if (!old) {
        const mayCreate = target.subresource === '' && (storage.strategy.allowCreateOnUpdate || forceCreate);
        if (!mayCreate) throw errors.notFound(gr, target.name);
        await write.authorizeCreate?.();
        const object = await make(undefined);
        const { uid } = object.metadata;
        if (uid) throw this.#uidConflict(write, uid, '');
        const { resourceVersion, ...metadata } = object.metadata;
        revisionOf(resourceVersion);
        // A new object has no resourceVersion.
        const bare = { ...object, metadata: metadata as typeof object.metadata };
        if (this.#minor >= 37) clearDeletion(bare);
        try {
          return { stored: await this.#create({ ...write, target: { ...target, name: '' } }, bare), created: true };
        } catch (error) {
          if (!(error instanceof ApiError) || error.reason !== 'AlreadyExists') throw error;
          old = await this.reader.get(storage, target.namespace, target.name);
          continue;
        }
      }
      if (write.patches && race === 0 && old.bytes >= LARGE_BYTES) await timeSlices.request.start();
      const stored = await this.#replace(write, old, await make(old));
      if (!('conflict' in stored)) return { stored, created: false };
      old = stored.conflict;
    }
    throw errors.conflict(gr, target.name, MODIFIED);
  }

  async #replace(
    write: Write,
    old: Entry,
    object: Mutable<KubeObject>,
  ): Promise<Entry | Stored | { readonly conflict: Entry | undefined }> {
    const { target, storage, dryRun } = write;
    const meta = object.metadata;
    const before = (write.versions ? await toServedVersion(write.versions, old) : old).object;
    if (meta.uid && meta.uid !== before.metadata.uid && !write.patches)
      throw this.#uidConflict(write, meta.uid, before.metadata.uid);
    const values = checkValues(object, old);
    const slice = values > 0 ? timeSlices.request.spent() : undefined;
    setNamespace(meta, target);
    if (!write.patches) dedupeOwnerReferences(object, write.context);
    const request = this.admissionOf('UPDATE', write, object, before, target.name);
    if (slice?.over) await slice.next();
    const tracking = trackWrite(write, object, before, values, this.clock);
    if (tracking) await tracking;
    if (slice?.over) await slice.next();
    await runMutatingAdmission(this.admission, request, object, write.context);
    if (slice?.over) await slice.next();
    const version = String(old.revision);
    if (object.metadata.resourceVersion !== version) checkVersion(write, object.metadata.resourceVersion);
    object.metadata.resourceVersion = version;
    setNamespace(object.metadata, target);
    const hooks = target.subresource === '' ? this.hooksOf(storage) : undefined;
    const reservation = await hooks?.beginUpdate?.(object, before, dryRun);
    try {
      const validated = prepareUpdate(write, object, before, this.#strategyContext(write, 'update'));
      if (validated) await validated;
      if (slice?.over) await slice.next();
      // Check the limits again: admission and the strategy may have added to every item.
      if (slice) {
        checkValues(object, old);
        checkEntries(storage.schema, object, before);
      }
      if (request) await this.admission.validate(request);
      if (slice?.over) await slice.next();
      if (this.#isReadyToDelete(storage, object, before)) return await this.remove(write, old, object);
      return await this.#put(write, object, old, reservation, slice);
    } finally {
      reservation?.done();
    }
  }

  #uidConflict({ target, storage, dryRun }: Write, wanted: string, found: string): ApiError {
    const stored = keyOf(storage, target.namespace, target.name);
    // For a dry run, Kubernetes' message has the key without the storage prefix.
    const key = dryRun ? stored.slice(stored.indexOf('/', 1)) : stored;
    return errors.conflict(
      groupResourceOf(target.resource),
      target.name,
      `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: UID in precondition: ${wanted}, UID in object meta: ${found}`,
    );
  }

  /** Whether a terminating object has just lost its last finalizer. */
  #isReadyToDelete(storage: ServedResource, object: KubeObject, old: KubeObject): boolean {
    return (
      old.metadata.deletionTimestamp !== undefined &&
      !object.metadata.finalizers?.length &&
      !old.metadata.deletionGracePeriodSeconds &&
      (this.hooksOf(storage)?.deletableDuringUpdate?.(object) ?? true)
    );
  }

  /** Deletes the stored object. The response shows `last`, if given. */
  async remove(
    write: Write,
    old: Entry,
    last?: Mutable<KubeObject>,
  ): Promise<Stored | { readonly conflict: Entry | undefined }> {
    const { storage, dryRun } = write;
    const shown = last && storage.custom ? untypedForm(last) : last;
    if (dryRun) return shown ? Entry.unstored(old.key, old.revision, shown) : old;
    const released = this.hooksOf(storage)?.release?.(old.object) ?? [];
    const result = await this.store.txn([{ type: 'delete', key: old.key, expect: old.revision }, ...released]);
    if (!result.ok) {
      const current = result.failed[0]?.current;
      return { conflict: current && Entry.fromStore(current) };
    }
    if (shown && this.#minor >= 38) shown.metadata = { ...shown.metadata, resourceVersion: String(result.revision) };
    return shown ? Entry.unstored(old.key, result.revision, shown) : old.at(result.revision);
  }

  /** Writes a changed copy of `old` without preparation, validation or admission, as for deletion marks. */
  overwrite(
    write: Write,
    old: Entry,
    object: Mutable<KubeObject>,
  ): Promise<Entry | Stored | { readonly conflict: Entry | undefined }> {
    object.metadata = canonicalMetadata(object.metadata);
    return this.#put(write, object, old, undefined, old.bytes < LARGE_BYTES ? undefined : timeSlices.request.spent());
  }
}

/** Built-in kinds are stored in their type's field order, and custom resources with sorted keys. */
const formed = (storage: ServedResource, object: Mutable<KubeObject>, old?: KubeObject): Mutable<KubeObject> =>
  storage.custom ? untypedForm(object, old) : storedForm(storage.schema, object, old);

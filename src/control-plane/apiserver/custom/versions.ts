import { errors } from '../../../kube/api/machinery/errors.ts';
import { apiVersionOf, type KubeObject, type Mutable, parseApiVersion } from '../../../kube/api/machinery/resource.ts';
import { untypedForm } from '../../../kube/schema/decode/stored-form.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { ownBytes } from '../../../lib/own-bytes.ts';
import { Entry } from '../cache/entry.ts';
import type { Versions } from '../conversion/versions.ts';
import type { CustomKind, ServedResource, Stored } from '../interfaces/core.ts';

/** Converts objects through a CRD's webhook. Rejects with an error for the client. */
export type ConvertObjects = (
  served: ServedResource,
  objects: readonly KubeObject[],
  apiVersion: string,
) => Promise<readonly KubeObject[]>;

type CustomResource = ServedResource & { readonly custom: CustomKind };
export const isCustomResource = (resource: ServedResource): resource is CustomResource => resource.custom !== undefined;

/**
 * Converts stored custom resources to a served version. Objects stored in this version under the current schema are
 * served as they are. Others are converted if needed, then pruned and defaulted, once each.
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definition-versioning/
 */
export class CustomVersions implements Versions {
  readonly storage: ServedResource;
  /** With a webhook: converts the entries that have no cached view. */
  readonly prepare: ((stored: readonly Stored[]) => Promise<void>) | undefined;
  readonly #served: CustomResource;
  readonly #apiVersion: string;
  /** The JSON prefix of objects in this version. */
  readonly #head: Buffer;
  readonly #convert: ConvertObjects | undefined;
  readonly #views = new WeakMap<Stored, Stored>();

  constructor(served: CustomResource, convert: ConvertObjects) {
    this.#served = served;
    this.storage = served.custom.storage();
    this.#apiVersion = apiVersionOf(served);
    this.#head = ownBytes(Buffer.from(`{"apiVersion":${JSON.stringify(this.#apiVersion)},`));
    if (served.custom.conversion.strategy === 'Webhook') {
      this.#convert = convert;
      this.prepare = (stored) => this.#prepare(stored);
    }
  }

  readonly view = (stored: Stored): Stored => {
    if (this.#isOwn(stored)) return stored;
    const view = this.#views.get(stored);
    if (view) return view;
    const object = this.#storedForm(stored.object);
    if (object.apiVersion === this.#apiVersion) return this.#keep(stored, object);
    if (this.#convert) throw errors.internal('the conversion returned too few objects');
    return this.#keep(stored, this.#coerce({ ...object, apiVersion: this.#apiVersion }));
  };

  /** Converts to the storage version. May take ownership of the object. */
  toStorage(object: Mutable<KubeObject>): Mutable<KubeObject> | Promise<Mutable<KubeObject>> {
    const apiVersion = apiVersionOf(this.storage);
    if (object.apiVersion === apiVersion) {
      // The strategy dropped the status after defaulting, but readers must see its default.
      const { shape } = this.#served.custom;
      const without = !Object.hasOwn(object, 'status') && shape.defaultsStatus;
      // An applied null passes validation if no status is stored, and is dropped unless it is nullable.
      const isNull = 'status' in object && object.status === null;
      return without || isNull ? (shape.fit(object) as Mutable<KubeObject>) : object; // a new object, as below
    }
    // Apply the defaults that every read would.
    const coerced = (converted: KubeObject) =>
      // Safe cast: `fit` returns a new object, and its shared parts are never mutated.
      (this.storage.custom?.shape.fit(converted) ?? converted) as Mutable<KubeObject>;
    if (!this.#convert) return coerced({ ...object, apiVersion });
    return this.#convert(this.#served, [object], apiVersion).then(([converted]) => coerced(converted ?? object));
  }

  /** Whether the stored bytes can be served as they are. */
  #isOwn(stored: Stored): boolean {
    // An unstored object was built for this version.
    if (!(stored instanceof Entry)) return stored.object.apiVersion === this.#apiVersion;
    const { length } = this.#head;
    return stored.revision > this.#served.custom.since && stored.json.compare(this.#head, 0, length, 0, length) === 0;
  }

  /** Prunes and defaults an object with the current schema of its own version. */
  #storedForm(object: KubeObject): KubeObject {
    const { version = '' } = parseApiVersion(object.apiVersion) ?? {};
    return this.#served.custom.sibling(version)?.custom?.shape.fit(object) ?? object;
  }

  #coerce(object: KubeObject): KubeObject {
    return this.#served.custom.shape.coerce(object);
  }

  #keep(stored: Stored, shown: KubeObject): Stored {
    const view = deepEqual(shown, stored.object)
      ? stored
      : Entry.unstored(stored.key, stored.revision, untypedForm(shown));
    this.#views.set(stored, view);
    return view;
  }

  async #prepare(stored: readonly Stored[]): Promise<void> {
    if (!this.#convert) return;
    const foreign = stored.filter(
      (one) => !this.#isOwn(one) && !this.#views.has(one) && one.object.apiVersion !== this.#apiVersion,
    );
    if (foreign.length === 0) return;
    const objects = foreign.map(({ object }) => this.#storedForm(object));
    const converted = await this.#convert(this.#served, objects, this.#apiVersion);
    for (const [i, one] of foreign.entries()) this.#keep(one, this.#coerce(converted[i] ?? one.object));
  }
}

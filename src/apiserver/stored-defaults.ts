import { createHash } from 'node:crypto';
import { ApiError } from '../api/machinery/errors.ts';
import { parseApiVersion } from '../api/machinery/resource.ts';
import { deepEqual } from '../schema/json/equal.ts';
import { isJsonObject, parseExactJson } from '../schema/json/json.ts';
import type { Model } from '../schema/resolve.ts';
import { MappedStore } from '../store/mapped-store.ts';
import type { KeyValue, Store } from '../store/store.ts';
import { skiffVersion } from '../utils/version.ts';
import { storedText } from './cache/stored-text.ts';
import { decodeAs, kindOf } from './registry/body.ts';
import { KeyResources } from './resources/key-resources.ts';
import type { Resources } from './resources/resource-table.ts';

/** Records the model with which the newest objects were written, and since which revision. */
export const MODEL_KEY = '/skiff/model';

interface ModelRecord {
  /** Identifies the model, including its defaults. */
  readonly hash: string;
  /** Objects up to this revision were written with other models. */
  readonly since: number;
}

const hashes = new WeakMap<Model, string>();

/** Takes about 2 ms once, and leaves most of the model unresolved. */
export function modelHash(model: Model): string {
  const hash =
    hashes.get(model) ??
    createHash('sha256')
      .update(skiffVersion)
      .update(JSON.stringify([model.minor, model.tables]))
      .digest('hex');
  hashes.set(model, hash);
  return hash;
}

/**
 * Kubernetes applies defaults and drops unknown fields on every read from storage; Skiff does so on write. The results
 * differ for objects written by a release with other defaults, so those are decoded again on read. The store records up
 * to which revision that is needed. If it never is, the store is returned unwrapped.
 */
export async function withStoredDefaults(store: Store, resources: Resources, hash: string): Promise<Store> {
  const found = await store.get(MODEL_KEY);
  const known = found && decodeRecord(found.value);
  if (known?.hash === hash) return known.since > 0 ? new UpgradedStore(store, resources, known.since) : store;
  const revision = await store.revision();
  const fresh = !known && (await store.range('/registry/', '/registry0', { limit: 1, countOnly: true })).count === 0;
  const record: ModelRecord = { hash, since: fresh ? 0 : revision };
  await store.txn([{ type: 'put', key: MODEL_KEY, value: Buffer.from(JSON.stringify(record)) }]);
  return fresh ? store : new UpgradedStore(store, resources, revision);
}

function decodeRecord(value: Buffer): ModelRecord | undefined {
  const parsed: unknown = parseExactJson(value.toString());
  if (!isJsonObject(parsed)) return undefined;
  const { hash, since } = parsed;
  return typeof hash === 'string' && typeof since === 'number' ? { hash, since } : undefined;
}

/** Decodes objects up to a revision with the current model, keeping their revisions. */
class UpgradedStore extends MappedStore {
  readonly #resources: Resources;
  readonly #keys: KeyResources;
  readonly #since: number;

  constructor(store: Store, resources: Resources, since: number) {
    super(store);
    this.#resources = resources;
    this.#keys = new KeyResources(resources);
    this.#since = since;
  }

  protected map(found: KeyValue): KeyValue {
    if (found.modRevision > this.#since) return found;
    const served = this.#keys.of(found.key);
    // Custom resources are pruned and defaulted when they are served.
    if (!served || served.custom) return found;
    const object: unknown = parseExactJson(found.value.toString());
    if (!isJsonObject(object)) return found;
    const { group = '', version = '' } = parseApiVersion(String(object.apiVersion)) ?? {};
    const written = this.#resources.find(group, version, served.data.resource);
    if (!written) return found;
    try {
      const fitted = decodeAs(kindOf(written), object, found.key).object;
      if (deepEqual(fitted, object)) return found;
      return { ...found, value: Buffer.from(storedText(fitted)) };
    } catch (error) {
      // Return an undecodable object unchanged, so that it does not break the whole list.
      if (error instanceof ApiError) return found;
      throw error;
    }
  }
}

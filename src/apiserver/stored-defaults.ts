import { createHash } from 'node:crypto';
import { ApiError } from '../api/errors.ts';
import { parseApiVersion } from '../api/resource.ts';
import { deepEqual } from '../schema/equal.ts';
import { isJsonObject, parseExactJson } from '../schema/json.ts';
import type { Model } from '../schema/resolve.ts';
import { MappedStore } from '../store/mapped-store.ts';
import type { KeyValue, Store } from '../store/store.ts';
import { skiffVersion } from '../utils/version.ts';
import { storedText } from './cache/stored-text.ts';
import { decodeAs, kindOf } from './registry/body.ts';
import { KeyResources } from './resources/key-resources.ts';
import type { Resources } from './resources/resource-table.ts';

/** Beside the objects of the API: which model the newest of them were written with, and since when. */
export const MODEL_KEY = '/skiff/model';

interface ModelRecord {
  /** Tells the model, with all its defaults. */
  readonly hash: string;
  /** What was written up to this revision was written with others. */
  readonly since: number;
}

/** Two milliseconds; most of the model is not resolved for it. */
export function modelHash(model: Model): string {
  return createHash('sha256').update(skiffVersion).update(JSON.stringify(model.groups)).digest('hex');
}

/**
 * Kubernetes fills defaults in, and drops fields that it does not know, whenever it reads what it has stored; Skiff does
 * it when it writes. The two differ for what another version of Skiff wrote, with other defaults: such objects are
 * decoded anew when they are read. The store remembers up to which revision that may be so; where nothing is, the store
 * is answered as it is.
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

/** Shows what was written up to a revision as the present model has it, under the revision that it has. */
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
    // Custom resources are fitted to their definitions when they are shown.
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
      // What the present model cannot read at all is shown as it is: one object must not hide all others.
      if (error instanceof ApiError) return found;
      throw error;
    }
  }
}

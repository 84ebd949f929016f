import { isAlreadyExists, isConflict, isNotFound, unlessNotFound } from '../../../api/errors.ts';
import type { ResourceClient } from '../../../client/client.ts';
import type { AddonContext } from '../../../component-base/addon.ts';
import { deepEqual } from '../../../schema/equal.ts';
import { cloneJson } from '../../../schema/json.ts';
import { parseTemplateKey, templateKey } from '../api/names.ts';
import { type Placement, placements } from '../api/placement.ts';
import { placementName } from '../api/placement-name.ts';

const keyOf = ({ spec: { template } }: Placement) => templateKey(template, template.namespace, template.name);

/** The stored Placements by template key, never older than the hub's own last write. */
export class Placements {
  readonly #api: ResourceClient<Placement>;
  readonly #context: AddonContext;
  readonly #byKey = new Map<string, Placement>();

  constructor(context: AddonContext) {
    this.#context = context;
    this.#api = context.client.resource(placements);
  }

  /** Returns a function that stops calling `onDeleted`. */
  async start(onDeleted: (key: string) => void): Promise<() => void> {
    const informer = this.#context.informers.informer(placements);
    await informer.hasSynced;
    for (const placement of informer.store.list()) {
      // Only the name ties a Placement to its template, and RBAC to its namespace.
      const { namespace, name } = placement.metadata;
      if (deepEqual(placementName(placement.spec.template), { namespace, name }))
        this.#byKey.set(keyOf(placement), placement);
    }
    return informer.addHandler({
      onDelete: (placement) => {
        const key = keyOf(placement);
        if (this.#byKey.get(key)?.metadata.uid !== placement.metadata.uid) return;
        this.#byKey.delete(key);
        onDeleted(key);
      },
    });
  }

  get(key: string): Placement | undefined {
    return this.#byKey.get(key);
  }

  entries(): Iterable<readonly [string, Placement]> {
    return this.#byKey;
  }

  async write(key: string, content: Pick<Placement, 'spec' | 'status'>): Promise<void> {
    const old = this.#byKey.get(key);
    if (old && deepEqual(cloneJson(content), { spec: old.spec, status: old.status })) return;
    const metadata = placementName(parseTemplateKey(key));
    try {
      this.#byKey.set(
        key,
        await (old
          ? this.#api.update({ ...old, ...content })
          : this.#api.create(metadata.namespace, { metadata, ...content })),
      );
    } catch (error) {
      if (isConflict(error) || isAlreadyExists(error) || isNotFound(error)) {
        const stored = await this.#api.get(metadata.namespace, metadata.name).catch(unlessNotFound);
        if (stored) this.#byKey.set(key, stored);
        else this.#byKey.delete(key);
      }
      throw error;
    }
  }

  async delete(key: string): Promise<void> {
    const metadata = this.#byKey.get(key)?.metadata;
    if (!metadata) return;
    await this.#api.delete(metadata.namespace ?? '', metadata.name).catch(unlessNotFound);
    this.#byKey.delete(key);
  }
}

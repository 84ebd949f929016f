import { configmaps } from '../../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { Informer } from '../../../kube/client/informer.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import { type CatalogEntry, ResourceCatalog } from '../../../kube/component-base/resource-catalog.ts';
import { KeyedLock } from '../../../lib/async/keyed-lock.ts';
import { HUB_NAMESPACE, KINDS_CONFIG_MAP, kindKey, parseTemplateKey, templateKey } from '../api/names.ts';
import type { Cascade } from '../api/template-deletion.ts';
import { cascadeOf } from './template-fate.ts';

/** The kinds of which members may have copies. */
export async function recordedKinds(hub: Client): Promise<readonly string[]> {
  const record = await hub.resource(configmaps).get(HUB_NAMESPACE, KINDS_CONFIG_MAP).catch(unlessNotFound);
  return record?.data?.kinds?.split('\n').filter(Boolean) ?? [];
}

export interface TemplatesListener {
  onChange(key: string): void;
  /** All objects of a kind are known now. */
  onKindReady(type: ResourceType, keys: readonly string[]): void;
}

/** Watches the hub's objects of every kind that has ever been selected. */
export class Templates {
  readonly catalog: ResourceCatalog;
  readonly #context: AddonContext;
  readonly #listener: TemplatesListener;
  readonly #kinds = new Set<string>();
  readonly #watches = new Map<string, { readonly informer: Informer<KubeObject>; remove(): void }>();
  readonly #cascades = new Map<string, { readonly uid: string; readonly cascade: Cascade }>();
  readonly #lock = new KeyedLock();

  constructor(context: AddonContext, listener: TemplatesListener) {
    this.#context = context;
    this.#listener = listener;
    this.catalog = new ResourceCatalog(context);
    this.catalog.onChange(() => this.#watchAll());
  }

  async start(): Promise<void> {
    await this.catalog.hasSynced;
    for (const kind of await recordedKinds(this.#context.client)) this.#kinds.add(kind);
    this.#watchAll();
  }

  /** Records the kinds before they are watched, and so before any copy of them exists. */
  async use(kinds: readonly string[]): Promise<void> {
    if (kinds.every((kind) => this.#kinds.has(kind))) return;
    await this.#lock.run('', async () => {
      const all = [...new Set([...this.#kinds, ...kinds])].sort();
      const body = { metadata: { name: KINDS_CONFIG_MAP }, data: { kinds: all.join('\n') } };
      await this.#context.client
        .resource(configmaps)
        .patch(
          HUB_NAMESPACE,
          KINDS_CONFIG_MAP,
          { type: 'apply', body },
          { fieldManager: 'skiff-federation', force: true },
        );
      for (const kind of all) this.#kinds.add(kind);
      this.#watchAll();
    });
  }

  typeOf(kind: string): CatalogEntry | undefined {
    const ref = parseTemplateKey(kind);
    return this.catalog.byKind(ref.group, ref.kind);
  }

  /** Undefined while the kind is not known; otherwise its type, and the object if there is one. */
  get(key: string): { readonly type: ResourceType; readonly object: KubeObject | undefined } | undefined {
    const ref = parseTemplateKey(key);
    const informer = this.#watches.get(kindKey(ref))?.informer;
    return informer?.synced ? { type: informer.type, object: informer.store.get(ref.namespace, ref.name) } : undefined;
  }

  /** The propagation policy that a watch event showed for the deletion of a template. */
  observedCascade(key: string, uid: string | undefined): Cascade | undefined {
    const seen = this.#cascades.get(key);
    return seen?.uid === uid ? seen?.cascade : undefined;
  }

  forgetCascade(key: string): void {
    this.#cascades.delete(key);
  }

  keys(): readonly string[] {
    return [...this.#watches.values()].flatMap(({ informer }) => keysOf(informer));
  }

  stop(): void {
    this.catalog.stop();
    for (const { remove } of this.#watches.values()) remove();
  }

  #watchAll(): void {
    for (const kind of this.#kinds) {
      const type = this.typeOf(kind);
      const old = this.#watches.get(kind);
      if (old?.informer.type.version === type?.version) continue;
      old?.remove();
      this.#watches.delete(kind);
      // The cache of a kind that is no longer served is stale.
      if (!type) continue;
      const { client, informers, clock, log } = this.#context;
      // A shared informer would keep asking for a custom resource after its definition is gone.
      const own = type.custom ? new Informer(client.resource(type), {}, { clock, log }) : undefined;
      const informer = own ?? informers.informer(type);
      const notify = (object: KubeObject) => {
        const { namespace, name, uid } = object.metadata;
        const key = templateKey(type, namespace, name);
        const cascade = cascadeOf(object);
        if (cascade) this.#cascades.set(key, { uid, cascade });
        this.#listener.onChange(key);
      };
      const removeHandler = informer.addHandler({
        onAdd: notify,
        onUpdate: (_, object) => notify(object),
        onDelete: notify,
      });
      const remove = () => {
        removeHandler();
        own?.stop();
      };
      this.#watches.set(kind, { informer, remove });
      own?.start();
      informer.hasSynced.then(
        () => this.#listener.onKindReady(type, keysOf(informer)),
        () => {},
      );
    }
  }
}

const keysOf = ({ type, store }: Informer<KubeObject>) =>
  store.list().map(({ metadata }) => templateKey(type, metadata.namespace, metadata.name));

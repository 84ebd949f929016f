import { customresourcedefinitions } from '../api/apiextensions/v1.gen.ts';
import { isNotFound } from '../api/machinery/errors.ts';
import { groupResourceName, type KubeObject, type ResourceType } from '../api/machinery/resource.ts';
import type { Client } from '../client/client.ts';
import { Informer, type ResourceEventHandler } from '../client/informer.ts';
import type { AddonContext } from './addon.ts';

type Context = Pick<AddonContext, 'client' | 'informers' | 'clock' | 'log'>;

/** Metadata only: the schemas of Gateway API take a megabyte. */
export const crdInformer = ({ informers }: Context): Informer<KubeObject> =>
  informers.informer(customresourcedefinitions, { metadataOnly: true });

export const onAnyChange = <T>(notify: (object: T) => void): ResourceEventHandler<T> => ({
  onAdd: (object) => notify(object),
  onUpdate: (_, object) => notify(object),
  onDelete: (object) => notify(object),
});

async function isServed(client: Client, type: ResourceType): Promise<boolean> {
  const fieldSelector = `metadata.name=${groupResourceName(type)}`;
  const { items } = await client.resource(customresourcedefinitions).list('', { fieldSelector });
  return items.some(({ spec }) => spec.versions.some(({ name, served }) => served && name === type.version));
}

/** An informer that runs while its resource's CRD exists, and is empty otherwise. */
export class OptionalInformer<T extends KubeObject> {
  readonly #removeHandler: () => void;
  #informer: Informer<T> | undefined;
  #settled: Promise<unknown> = Promise.resolve();

  /** `onInstalled` is called when the CRD appears or goes. */
  constructor(context: Context, type: ResourceType<T>, handler: ResourceEventHandler<T>, onInstalled: () => void) {
    const crds = crdInformer(context);
    const follow = ({ metadata }: KubeObject) => {
      if (metadata.name !== groupResourceName(type)) return;
      const exists = crds.store.get('', metadata.name) !== undefined;
      if (exists === this.installed) return;
      if (exists) this.#start(context, type, handler);
      else this.#stopInformer();
      onInstalled();
    };
    this.#removeHandler = crds.addHandler(onAnyChange(follow));
  }

  get installed(): boolean {
    return this.#informer !== undefined;
  }

  /** Resolves after the first list, or once the CRD is known not to serve this version. */
  get settled(): Promise<unknown> {
    return this.#settled;
  }

  get(namespace: string, name: string): T | undefined {
    return this.#informer?.store.get(namespace, name);
  }

  list(namespace?: string): T[] {
    return this.#informer?.store.list(namespace) ?? [];
  }

  stop(): void {
    this.#removeHandler();
    this.#stopInformer();
  }

  #start({ client, clock, log }: Context, type: ResourceType<T>, handler: ResourceEventHandler<T>): void {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    // A starting server may answer 404 too, and an empty list would then remove every route.
    const onSyncError = async (error: unknown) => {
      if (isNotFound(error) && !(await isServed(client, type).catch(() => true))) resolve(undefined);
    };
    this.#informer = new Informer(client.resource(type), {}, { clock, log, onSyncError });
    this.#informer.addHandler(handler);
    this.#informer.start();
    this.#informer.hasSynced.then(resolve, resolve);
    this.#settled = promise;
  }

  #stopInformer(): void {
    this.#informer?.stop();
    this.#informer = undefined;
  }
}

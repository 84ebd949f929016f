import { type Pod, pods } from '../../src/kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../src/kube/api/helpers/pod-status.ts';
import { ApiError } from '../../src/kube/api/machinery/errors.ts';
import type { Draft, KubeObject, ResourceType } from '../../src/kube/api/machinery/resource.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { InformerFactory } from '../../src/kube/client/informer.ts';
import { keyOf, splitKey } from '../../src/kube/client/store.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import { Changes } from './changes.ts';
import { NAMESPACES, typeOf, types, type Write } from './steps.ts';

/** A cluster's objects, and writes that return once they show in them. */
export class Mirror {
  readonly changes = new Changes();
  readonly #client: Client;
  readonly #informers: InformerFactory;

  constructor(client: Client) {
    this.#client = client;
    this.#informers = new InformerFactory(client, { clock: realClock, log: silent });
  }

  async start(): Promise<void> {
    const { notify } = this.changes;
    for (const type of types)
      this.#informers.informer(type).addHandler({ onAdd: notify, onUpdate: notify, onDelete: notify });
    this.#informers.start();
    await this.#informers.waitForSync();
    for (const key of NAMESPACES) await this.write({ kind: 'Namespace', key, create: {} });
  }

  stop(): void {
    this.#informers.stop();
  }

  get<T extends KubeObject>(type: ResourceType<T>, key: string): T | undefined {
    const { namespace, name } = splitKey(key);
    return this.#informers.informer(type).store.get(namespace, name);
  }

  /** Sorted by key, and only those that the steps made. */
  list<T extends KubeObject>(type: ResourceType<T>, keep: (object: T) => boolean = () => true): T[] {
    const all = this.#informers.informer(type).store.list();
    return all
      .filter((object) => keep(object) && (!type.namespaced || NAMESPACES.includes(object.metadata.namespace ?? '')))
      .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  }

  get pending(): Pod[] {
    return this.list(pods, (pod) => !pod.spec.nodeName && !isPodTerminal(pod));
  }

  /** Whether the API server would create the pod, with all its fields. */
  async accepts(pod: Draft<Pod>): Promise<boolean> {
    const { namespace = '' } = pod.metadata ?? {};
    try {
      const options = { dryRun: true, fieldValidation: 'Strict' } as const;
      await this.#client
        .resource<KubeObject>(pods)
        .create(namespace, this.#complete(pod, namespace, 'dry-run'), options);
      return true;
    } catch (error) {
      if (error instanceof ApiError) return false;
      throw error;
    }
  }

  async write({ kind, key, create, patch, subresource, isGraceful }: Write): Promise<void> {
    const type = typeOf(kind);
    const resource = this.#client.resource(type);
    const { namespace, name } = splitKey(key);
    const version = () => Number(this.get(type, key)?.metadata.resourceVersion ?? 0);
    const seen = (holds: () => boolean) => this.changes.until(`${kind} ${key}`, holds);
    if (create || patch) {
      const { metadata } = await (create
        ? resource.create(namespace, this.#complete(create, namespace, name))
        : resource.patch(
            namespace,
            name,
            { type: subresource ? 'strategic' : 'merge', body: this.#withOwners(patch ?? {}, namespace) },
            { subresource },
          ));
      return seen(() => version() >= Number(metadata.resourceVersion));
    }
    if (isGraceful) {
      await resource.delete(namespace, name);
      return seen(() => this.get(type, key)?.metadata.deletionTimestamp !== undefined);
    }
    const { finalizers, deletionTimestamp } = this.get(type, key)?.metadata ?? {};
    if (finalizers) await resource.patch(namespace, name, { type: 'merge', body: { metadata: { finalizers: null } } });
    if (!finalizers || !deletionTimestamp)
      await resource.delete(namespace, name, { gracePeriodSeconds: 0, propagationPolicy: 'Background' });
    return seen(() => version() === 0);
  }

  #complete(object: Draft<KubeObject>, namespace: string, name: string): Draft<KubeObject> {
    return this.#withOwners({ ...object, metadata: { ...object.metadata, name } }, namespace);
  }

  #withOwners(object: Draft<KubeObject>, namespace: string): Draft<KubeObject> {
    const ownerReferences = object.metadata?.ownerReferences?.map((owner) => ({
      ...owner,
      uid: this.get(typeOf(owner.kind ?? ''), `${namespace}/${owner.name}`)?.metadata.uid ?? 'gone',
    }));
    return ownerReferences ? { ...object, metadata: { ...object.metadata, ownerReferences } } : object;
  }
}

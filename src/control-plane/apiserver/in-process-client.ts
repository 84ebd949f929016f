import { errors } from '../../kube/api/machinery/errors.ts';
import {
  apiVersionOf,
  type Draft,
  type KubeList,
  type KubeObject,
  type ResourceType,
} from '../../kube/api/machinery/resource.ts';
import type {
  Client,
  DeleteOptions,
  GetOptions,
  ListOptions,
  Patch,
  PatchOptions,
  ResourceClient,
  WatchHandler,
  WatchOptions,
  WatchSession,
  WriteOptions,
} from '../../kube/client/client.ts';
import {
  deleteParameters,
  listParameters,
  patchBody,
  watchParameters,
  withKind,
} from '../../kube/client/request-options.ts';
import {
  checkDeleteCollection,
  checkListNamespace,
  checkNamespace,
  checkObject,
} from '../../kube/client/request-target.ts';
import type { UserInfo } from '../../kube/component-base/authentication/user.ts';
import { deepFreeze } from '../../kube/schema/json/freeze.ts';
import { mapInSlices } from '../../lib/async/sliced-work.ts';
import { timeSlices } from '../../lib/async/time-slices.ts';
import { asError } from '../../lib/errors/is-error.ts';
import type { ClientCore, RequestContext, Stored, Target, WatchEventType } from './interfaces/core.ts';
import { isStream } from './registry/targets.ts';

export interface InProcessOptions {
  readonly user: UserInfo;
  /** Its first token is the default field manager. */
  readonly userAgent: string;
  /** Receives the API server's warnings. Default: ignored. */
  readonly warn?: (message: string) => void;
  /** Serves `raw`, a GET of a non-resource path. */
  readonly raw?: (path: string, user: UserInfo) => Promise<unknown>;
}

/**
 * A client whose requests are function calls: the same authorization and admission, the server's own frozen objects.
 * Requests for single objects wait for a time slice, because a failed or empty write would never yield by itself.
 */
export function createInProcessClient(core: ClientCore, options: InProcessOptions): Client {
  return new InProcessClient(core, options);
}

class InProcessClient implements Client {
  readonly #core: ClientCore;
  readonly #options: InProcessOptions;
  readonly #context: RequestContext;

  constructor(core: ClientCore, options: InProcessOptions) {
    this.#core = core;
    this.#options = options;
    this.#context = {
      user: options.user,
      userAgent: options.userAgent,
      warn: options.warn ?? (() => undefined),
    };
  }

  resource<T extends KubeObject>(type: ResourceType<T>): ResourceClient<T> {
    return new InProcessResource(this.#core, this.#context, type);
  }

  as(userAgent: string): Client {
    return new InProcessClient(this.#core, { ...this.#options, userAgent });
  }

  async raw(path: string, signal?: AbortSignal): Promise<unknown> {
    signal?.throwIfAborted();
    if (!this.#options.raw) throw errors.notFoundPath();
    return this.#options.raw(path, this.#options.user);
  }

  async close(): Promise<void> {}
}

/** The frozen metadata-only form of an object. */
const metadataOf = ({ kind, apiVersion, metadata }: KubeObject): KubeObject =>
  Object.freeze({ kind, apiVersion, metadata });

class InProcessResource<T extends KubeObject> implements ResourceClient<T> {
  readonly type: ResourceType<T>;
  readonly #core: ClientCore;
  readonly #context: RequestContext;

  constructor(core: ClientCore, context: RequestContext, type: ResourceType<T>) {
    this.#core = core;
    this.#context = context;
    this.type = type;
  }

  #target(given: string, name: string, path = '', check = checkObject): Target {
    const { group, version, resource: plural, namespaced } = this.type;
    check(this.type, given, name, path);
    const resource = this.#core.resources.find(group, version, plural);
    const namespace = namespaced ? given : '';
    const hasScope = resource?.data.namespaced === (namespace !== '');
    if (!resource || !(hasScope || (namespace === '' && check === checkListNamespace))) throw errors.notFoundPath();
    const subresource = path.replace(/[/?].*/s, '');
    const target = { resource, namespace, name, subresource };
    if (subresource !== path && !isStream(target))
      throw errors.badRequest(`the subresource "${path}" has a path or query, which only a client over HTTP can send`);
    return target;
  }

  #collection(namespace: string, check: typeof checkNamespace): Target {
    return this.#target(namespace, '', '', check);
  }

  async get(namespace: string, name: string, options: GetOptions = {}): Promise<T> {
    if (timeSlices.background.over) await timeSlices.background.next();
    return this.#typed(await this.#core.get(this.#context, this.#target(namespace, name), options));
  }

  async list(namespace: string, options: ListOptions = {}): Promise<KubeList<T>> {
    const target = this.#collection(namespace, checkListNamespace);
    const list = await this.#core.list(this.#context, target, listParameters(options));
    const { metadataOnly = false } = options;
    const typed = (stored: Stored) => this.#typed(stored, metadataOnly);
    // Reading an object may parse it.
    const items = await mapInSlices(list.items, typed);
    return deepFreeze({
      kind: `${this.type.kind}List`,
      apiVersion: apiVersionOf(this.type),
      metadata: {
        resourceVersion: list.resourceVersion,
        ...(list.continue !== undefined && { continue: list.continue }),
        ...(list.remainingItemCount !== undefined && { remainingItemCount: list.remainingItemCount }),
      },
      items: Object.freeze(items),
    });
  }

  watch(namespace: string, options: WatchOptions, handler: WatchHandler<T>): WatchSession {
    const stopped = new AbortController();
    let over = false;
    const end = (error?: Error): void => {
      if (over) return;
      over = true;
      handler.end(error);
    };
    const { metadataOnly = false } = options;
    const sink = {
      event: (type: WatchEventType, stored: Stored) => {
        if (!over) handler.event(type, this.#typed(stored, metadataOnly));
      },
      end,
    };
    const open = async (): Promise<void> => {
      const context = { ...this.#context, signal: stopped.signal };
      const target = this.#collection(namespace, checkListNamespace);
      await this.#core.watch(context, target, watchParameters(options), sink);
    };
    open().catch((error: unknown) => end(asError(error)));
    return {
      stop: () => {
        // Without a reason, Node makes a DOMException and its stack trace.
        stopped.abort('stopped');
        end();
      },
    };
  }

  async create(namespace: string, draft: Draft<T>, options: WriteOptions = {}): Promise<T> {
    if (timeSlices.background.over) await timeSlices.background.next();
    const target = this.#collection(namespace, checkNamespace);
    const object = withKind(this.type, draft);
    return this.#typed(await this.#core.create(this.#context, target, { object }, this.#write(options)));
  }

  update(object: T, options: WriteOptions = {}): Promise<T> {
    return this.#put(object, '', options);
  }

  updateStatus(object: T, options: WriteOptions = {}): Promise<T> {
    return this.#put(object, 'status', options);
  }

  async #put(object: T, subresource: string, options: WriteOptions): Promise<T> {
    if (timeSlices.background.over) await timeSlices.background.next();
    const { name, namespace = '' } = { ...object.metadata };
    const target = this.#target(namespace, name, subresource);
    const body = { object: withKind(this.type, object) };
    const { stored } = await this.#core.update(this.#context, target, body, this.#write(options));
    return this.#typed(stored);
  }

  async patch(namespace: string, name: string, patch: Patch, options: PatchOptions = {}): Promise<T> {
    if (timeSlices.background.over) await timeSlices.background.next();
    const target = this.#target(namespace, name, options.subresource);
    const value = patchBody(this.type, patch);
    const parameters = { ...this.#write(options), force: options.force || undefined };
    const { stored } = await this.#core.patch(this.#context, target, { type: patch.type, value }, parameters);
    return this.#typed(stored);
  }

  async delete(namespace: string, name: string, options: DeleteOptions = {}): Promise<void> {
    if (timeSlices.background.over) await timeSlices.background.next();
    await this.#core.delete(this.#context, this.#target(namespace, name), deleteParameters(options));
  }

  async deleteCollection(namespace: string, options: DeleteOptions & ListOptions = {}): Promise<void> {
    const target = this.#collection(namespace, checkDeleteCollection);
    await this.#core.deleteCollection(this.#context, target, deleteParameters(options), listParameters(options));
  }

  async createSubresource<S extends object, R = S>(
    namespace: string,
    name: string,
    subresource: string,
    body: S,
  ): Promise<R> {
    const target = this.#target(namespace, name, subresource);
    if (subresource === '') throw errors.methodNotAllowed();
    const stored = await this.#core.create(this.#context, target, { object: body }, this.#write({}));
    return answered<R>(stored);
  }

  async updateSubresource<S extends object, R = S>(
    namespace: string,
    name: string,
    subresource: string,
    body: S,
  ): Promise<R> {
    const target = this.#target(namespace, name, subresource);
    const { stored } = await this.#core.update(this.#context, target, { object: body }, this.#write({}));
    return answered<R>(stored);
  }

  async getSubresource<R>(namespace: string, name: string, subresource: string): Promise<R> {
    return answered<R>(await this.#core.get(this.#context, this.#target(namespace, name, subresource), {}));
  }

  #write(options: WriteOptions): { dryRun?: readonly string[]; fieldManager?: string; fieldValidation?: string } {
    const { dryRun, fieldManager, fieldValidation } = options;
    return { dryRun: dryRun ? ['All'] : undefined, fieldManager, fieldValidation };
  }

  /** Safe cast: T is the resource's declared type. */
  #typed(stored: Stored, metadataOnly = false): T {
    return (metadataOnly ? metadataOf(stored.object) : stored.object) as T;
  }
}

/** The caller specifies a subresource's response type. */
const answered = <R>(stored: Stored): R => stored.object as unknown as R;

import type { Clock } from '../../../lib/async/clock.ts';
import {
  apiVersionOf,
  type Draft,
  type KubeList,
  type KubeObject,
  type ResourceType,
} from '../../api/machinery/resource.ts';
import type { ListMeta } from '../../api/meta/v1.gen.ts';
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
} from '../client.ts';
import { deleteParameters, listParameters, PATCH_MEDIA_TYPES, patchBody, withKind } from '../request-options.ts';
import { checkDeleteCollection, checkListNamespace, checkNamespace, checkObject } from '../request-target.ts';
import type { ClientConfig } from './config.ts';
import { ConnectionPool } from './connection-pool.ts';
import { query, resourcePath, watchQuery, writeQuery } from './paths.ts';
import { skipManagedFields } from './skip-managed-fields.ts';
import { type RequestObserver, type RequestOptions, Transport } from './transport.ts';
import { runWatch } from './watch.ts';

export interface HttpClientOptions {
  readonly config: ClientConfig;
  readonly userAgent: string;
  readonly clock: Clock;
  /** User to act as; the credentials need the `impersonate` verb for it. */
  readonly impersonate?: string;
  /** URLs of the cluster's other API servers, used when the current one is unreachable or not ready. */
  readonly fallbackServers?: () => readonly string[];
  /** The time limit for making a connection. */
  readonly dialTimeoutMs?: number;
  /** Every response and watch event may come without `managedFields`. For a client that never reads them. */
  readonly skipManagedFields?: boolean;
  /** For metrics. */
  readonly observe?: RequestObserver;
}

const METADATA_ONLY = ';as=PartialObjectMetadata;g=meta.k8s.io;v=v1';
const METADATA_LIST_ONLY = ';as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

/** A Client over HTTP/2. Connects on first use and reconnects automatically. */
export function createHttpClient(options: HttpClientOptions): Client {
  const pool = new ConnectionPool(options.config, options.clock, options.fallbackServers, options.dialTimeoutMs);
  const transport = new Transport(pool, options.config, options.clock, options.impersonate, options.observe);
  const editJson = options.skipManagedFields ? skipManagedFields : undefined;
  const clientFor = (userAgent: string): Client => ({
    resource: (type) => new HttpResourceClient(type, transport, userAgent, editJson),
    as: clientFor,
    raw: (path, signal, maxBytes) => transport.request({ method: 'GET', path, userAgent, signal, maxBytes }),
    async close() {
      pool.close();
    },
  });
  return clientFor(options.userAgent);
}

class HttpResourceClient<T extends KubeObject> implements ResourceClient<T> {
  readonly type: ResourceType<T>;
  readonly #transport: Transport;
  readonly #userAgent: string;
  readonly #editJson: RequestOptions['editJson'];

  constructor(type: ResourceType<T>, transport: Transport, userAgent: string, editJson: RequestOptions['editJson']) {
    this.type = type;
    this.#transport = transport;
    this.#userAgent = userAgent;
    this.#editJson = editJson;
  }

  // The response is assumed to have the resource's type; it is not validated.
  async #send<R>(
    method: string,
    path: string,
    body?: object,
    more?: Pick<RequestOptions, 'contentType' | 'accept' | 'editJson' | 'maxBytes'>,
  ): Promise<R> {
    const answer = await this.#transport.request({
      method,
      path,
      body: body === undefined ? undefined : Buffer.from(JSON.stringify(body)),
      ...more,
      editJson: more?.editJson ?? this.#editJson,
      userAgent: this.#userAgent,
    });
    return answer as R;
  }

  #objectPath(namespace: string, name: string, subresource?: string): string {
    checkObject(this.type, namespace, name, subresource);
    return resourcePath(this.type, namespace, name, subresource);
  }

  #listPath(namespace: string): string {
    checkListNamespace(this.type, namespace);
    return resourcePath(this.type, namespace);
  }

  async get(namespace: string, name: string, options: GetOptions = {}): Promise<T> {
    return this.#send('GET', this.#objectPath(namespace, name) + query({ ...options }));
  }

  async list(namespace: string, options: ListOptions = {}): Promise<KubeList<T>> {
    const path = this.#listPath(namespace) + query(listParameters(options));
    const accept = options.metadataOnly ? `application/json${METADATA_LIST_ONLY}` : undefined;
    const list = await this.#send<{ metadata: ListMeta; items?: T[] | null }>('GET', path, undefined, {
      accept,
      maxBytes: options.maxBytes,
      editJson: options.skipManagedFields ? skipManagedFields : undefined,
    });
    const { kind } = this.type;
    const apiVersion = apiVersionOf(this.type);
    // List items lack apiVersion and kind on the wire.
    const items = (list.items ?? []).map((item) => ({ ...item, apiVersion, kind }));
    // Lists of custom resources have an empty token on their last page.
    const { continue: token, ...metadata } = { ...list.metadata };
    return { apiVersion, kind: `${kind}List`, metadata: { ...metadata, ...(token && { continue: token }) }, items };
  }

  watch(namespace: string, options: WatchOptions, handler: WatchHandler<T>): WatchSession {
    const path = () => this.#listPath(namespace) + query(watchQuery(options));
    const accept = options.metadataOnly ? `application/json${METADATA_ONLY}` : 'application/json';
    const rename = options.metadataOnly ? { apiVersion: apiVersionOf(this.type), kind: this.type.kind } : undefined;
    return runWatch<T>(
      this.#transport,
      { path, accept, userAgent: this.#userAgent, rename, editJson: this.#editJson },
      handler,
    );
  }

  async create(namespace: string, object: Draft<T>, options: WriteOptions = {}): Promise<T> {
    checkNamespace(this.type, namespace);
    const path = resourcePath(this.type, namespace) + query(writeQuery(options));
    return this.#send('POST', path, withKind(this.type, object));
  }

  update(object: T, options: WriteOptions = {}): Promise<T> {
    return this.#put(object, '', options);
  }

  updateStatus(object: T, options: WriteOptions = {}): Promise<T> {
    return this.#put(object, 'status', options);
  }

  async patch(namespace: string, name: string, patch: Patch, options: PatchOptions = {}): Promise<T> {
    const path = this.#objectPath(namespace, name, options.subresource) + query(writeQuery(options));
    return this.#send('PATCH', path, patchBody(this.type, patch), { contentType: PATCH_MEDIA_TYPES[patch.type] });
  }

  async delete(namespace: string, name: string, options: DeleteOptions = {}): Promise<void> {
    await this.#send('DELETE', this.#objectPath(namespace, name), deleteBody(options));
  }

  async deleteCollection(namespace: string, options: DeleteOptions & ListOptions = {}): Promise<void> {
    checkDeleteCollection(this.type, namespace);
    const path = resourcePath(this.type, namespace) + query(listParameters(options));
    await this.#send('DELETE', path, deleteBody(options));
  }

  async createSubresource<S extends object, R = S>(namespace: string, name: string, sub: string, body: S): Promise<R> {
    return this.#send('POST', this.#objectPath(namespace, name, sub), body);
  }

  async updateSubresource<S extends object, R = S>(namespace: string, name: string, sub: string, body: S): Promise<R> {
    return this.#send('PUT', this.#objectPath(namespace, name, sub), body);
  }

  async getSubresource<R>(namespace: string, name: string, subresource: string): Promise<R> {
    return this.#send('GET', this.#objectPath(namespace, name, subresource));
  }

  async #put(object: T, subresource: string, options: WriteOptions): Promise<T> {
    const { namespace = '', name } = { ...object.metadata };
    const path = this.#objectPath(namespace, name, subresource) + query(writeQuery(options));
    return this.#send('PUT', path, withKind(this.type, object));
  }
}

const deleteBody = (options: DeleteOptions): object => ({
  apiVersion: 'v1',
  kind: 'DeleteOptions',
  ...deleteParameters(options),
});

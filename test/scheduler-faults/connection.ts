import type { KubeObject, ResourceType } from '../../src/api/machinery/resource.ts';
import type { Client, ResourceClient, WatchHandler, WatchOptions, WatchSession } from '../../src/client/client.ts';
import { NoResponseError } from '../../src/client/no-response-error.ts';
import { isJsonObject } from '../../src/schema/json/json.ts';
import type { Clock } from '../../src/utils/async/clock.ts';

export interface ConnectionOptions {
  /** A client of the server that runs now, if one does. */
  readonly server: () => Client | undefined;
  readonly clock: Clock;
  /** How late watches tell. */
  readonly lagMs: number;
  /** Stands around each binding, which `send` hands to the server. */
  readonly onBinding: <R>(pod: string, node: string, send: () => Promise<R>) => Promise<R>;
}

/** One component's way to the API server, which can break. */
export class Connection implements Client {
  readonly #options: ConnectionOptions;
  /** What breaks each watch. */
  readonly #watches = new Set<() => void>();
  #cutUntil = 0;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /** Answers and events on their way are lost, and for so long nothing gets through. */
  cut(ms: number): void {
    this.#cutUntil = Math.max(this.#cutUntil, this.#options.clock.now() + ms);
    for (const end of [...this.#watches]) end();
  }

  resource<T extends KubeObject>(type: ResourceType<T>): ResourceClient<T> {
    const ask = async <R>(request: (api: ResourceClient<T>) => Promise<R>): Promise<R> =>
      request(this.#server().resource(type)).finally(() => this.#server());
    return {
      type,
      get: (...rest) => ask((api) => api.get(...rest)),
      list: (...rest) => ask((api) => api.list(...rest)),
      watch: (...rest) => this.#watch(type, ...rest),
      create: (...rest) => ask((api) => api.create(...rest)),
      update: (...rest) => ask((api) => api.update(...rest)),
      updateStatus: (...rest) => ask((api) => api.updateStatus(...rest)),
      patch: (...rest) => ask((api) => api.patch(...rest)),
      delete: (...rest) => ask((api) => api.delete(...rest)),
      deleteCollection: (...rest) => ask((api) => api.deleteCollection(...rest)),
      getSubresource: (...rest) => ask((api) => api.getSubresource(...rest)),
      updateSubresource: (...rest) => ask((api) => api.updateSubresource(...rest)),
      // Nobody here creates other subresources than bindings.
      createSubresource: (namespace, name, subresource, body) =>
        ask((api) =>
          this.#options.onBinding(name, targetOf(body), () =>
            api.createSubresource(namespace, name, subresource, body),
          ),
        ),
    };
  }

  as(): Client {
    return this;
  }

  async raw(path: string): Promise<unknown> {
    return this.#server().raw(path);
  }

  async close(): Promise<void> {}

  #server(): Client {
    const server = this.#options.server();
    if (!server || this.#options.clock.now() < this.#cutUntil) throw new NoResponseError('the connection is broken');
    return server;
  }

  #watch<T extends KubeObject>(
    type: ResourceType<T>,
    namespace: string,
    options: WatchOptions,
    handler: WatchHandler<T>,
  ): WatchSession {
    const { clock, lagMs } = this.#options;
    const end = (error?: Error) => {
      if (!this.#watches.delete(broken)) return;
      session.stop();
      handler.end(error);
    };
    const broken = () => end(new NoResponseError('the connection broke'));
    const session = this.#server()
      .resource(type)
      .watch(namespace, options, {
        event: (kind, object) => clock.after(lagMs, () => this.#watches.has(broken) && handler.event(kind, object)),
        end,
      });
    this.#watches.add(broken);
    return { stop: () => end() };
  }
}

const targetOf = (binding: object): string =>
  'target' in binding && isJsonObject(binding.target) ? String(binding.target.name) : '';

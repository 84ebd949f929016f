import { type APIService, type APIServiceCondition, apiservices } from '../../../kube/api/apiregistration/v1.gen.ts';
import { type Service, services } from '../../../kube/api/core/v1.gen.ts';
import { type EndpointSlice, endpointslices } from '../../../kube/api/discovery/v1.gen.ts';
import { findCondition, isConditionTrue, withTransitionTime } from '../../../kube/api/machinery/conditions.ts';
import { isConflict, isNotFound } from '../../../kube/api/machinery/errors.ts';
import { loopbackUser, type UserInfo } from '../../../kube/component-base/authentication/user.ts';
import type { ResolveService } from '../../../kube/component-base/webhook/client.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import type { Registry } from '../../../lib/metrics.ts';
import type { KeyPair } from '../../../lib/x509/x509.ts';
import type { Request } from '../http/request/request.ts';
import { respondText } from '../http/request/response.ts';
import type { ApiCore, RequestContext } from '../interfaces/core.ts';
import { ApiServiceMetrics } from '../metrics/api-services.ts';
import type { Json } from '../openapi/json.ts';
import type { SwaggerPart } from '../openapi/merge.ts';
import { feedObjects } from '../resources/object-feed.ts';
import { type Availability, checkDiscovery, serviceProblem } from './availability.ts';
import { proxyRequest } from './proxy.ts';
import { type DiscoveredResource, fetchResources, type JsonResponse, requestJson } from './remote-discovery.ts';
import { RemoteOpenApi } from './remote-openapi.ts';
import { RemoteError, RemoteServer } from './remote-server.ts';

/** Discovery information of a group-version served by an extension API server. */
export interface RemoteVersion {
  readonly group: string;
  readonly version: string;
  readonly groupPriorityMinimum: number;
  readonly versionPriority: number;
  readonly freshness: 'Current' | 'Stale';
  readonly resources: readonly DiscoveredResource[];
}

export interface AggregatorOptions {
  readonly core: ApiCore;
  readonly clock: Clock;
  readonly log: Logger;
  readonly resolve: ResolveService;
  /** The front-proxy client certificate. */
  readonly client: KeyPair | undefined;
  readonly registry?: Registry;
}

/** State of a non-local APIService. */
interface Remote {
  readonly server: RemoteServer;
  /** "apis/shop.example.com/v1" */
  readonly path: string;
  resources: readonly DiscoveredResource[];
  current: boolean;
  readonly openApi: RemoteOpenApi;
  timer: Timer | undefined;
  checking: boolean;
  /** Something changed during the running check, so another is needed. */
  again: boolean;
  failures: number;
}

const OPENAPI = '/openapi/v3/';
/** Interval between periodic availability checks. */
const RESYNC_MS = 30_000;
const FIRST_RETRY_MS = 5;
/** Maximum size of a proxied request body. Extension servers have their own limits. */
const BODY_BYTES = 100 * 1024 * 1024;

const internal: RequestContext = { user: loopbackUser, userAgent: 'kube-apiserver', warn: () => {} };

/**
 * The aggregation layer: proxies requests for the group-versions that APIServices delegate to extension API servers,
 * and reports availability in APIService status.
 * https://kubernetes.io/docs/concepts/extend-kubernetes/api-extension/apiserver-aggregation/
 */
export class Aggregator {
  readonly ready: Promise<void>;
  readonly #options: AggregatorOptions;
  readonly #all = new Map<string, APIService>();
  /** By group-version path. */
  readonly #remotes = new Map<string, Remote>();
  readonly #services = new Map<string, Service>();
  readonly #slices = new Map<string, EndpointSlice>();
  readonly #feeds: { stop(): void }[] = [];
  readonly #metrics: ApiServiceMetrics | undefined;
  #endpoints: Promise<unknown> | undefined;
  #generation = 0;
  #stopped = false;

  constructor(options: AggregatorOptions) {
    this.#options = options;
    const { core, clock, registry } = options;
    this.#metrics = registry && new ApiServiceMetrics(registry);
    const sink = { set: (one: APIService) => this.#set(one), delete: (one: APIService) => this.#delete(one) };
    const feed = feedObjects(core, apiservices, sink, clock);
    this.#feeds.push(feed);
    this.ready = feed.ready;
  }

  /** Changes whenever `versions`, `openApiPaths` or `openApiParts` change. */
  get generation(): number {
    return this.#generation;
  }

  /** The group-versions of extension servers. */
  versions(): readonly RemoteVersion[] {
    return [...this.#remotes.values()].map(({ server, current, resources }) => {
      const { group = '', version = '', groupPriorityMinimum, versionPriority } = server.service.spec;
      const freshness = current ? 'Current' : 'Stale';
      return { group, version, groupPriorityMinimum, versionPriority, freshness, resources };
    });
  }

  /** The highest groupPriorityMinimum of the group's APIServices. apiregistration.k8s.io always comes first. */
  groupPriority(group: string): number {
    if (group === apiservices.group) return Number.POSITIVE_INFINITY;
    let highest = 0;
    for (const { spec } of this.#all.values()) {
      if (spec.group === group) highest = Math.max(highest, spec.groupPriorityMinimum);
    }
    return highest;
  }

  /** Index path and URL of each OpenAPI v3 document of an extension server. */
  openApiPaths(): readonly (readonly [path: string, url: string])[] {
    return [...this.#remotes.values()].flatMap(({ openApi }) => [...openApi.index]);
  }

  /** The extension servers' parts of the OpenAPI v2 document, highest priority first. */
  openApiParts(): readonly SwaggerPart[] {
    const specOf = ({ server }: Remote) => server.service.spec;
    const priority = (remote: Remote) => this.groupPriority(specOf(remote).group ?? '');
    return [...this.#remotes.values()]
      .sort((a, b) => priority(b) - priority(a) || (a.path < b.path ? -1 : 1))
      .flatMap(({ openApi }) => openApi.part ?? []);
  }

  /** The OpenAPI v3 document derived from v2, for a server without v3. */
  openApiDocument(path: string): Json | undefined {
    return this.#remotes.get(path)?.openApi.made;
  }

  /** Whether an extension server serves the path: its group-version, a path below it, or its OpenAPI document. */
  has(path: string): boolean {
    return this.#remotes.size > 0 && this.#remoteOf(path) !== undefined;
  }

  /** Proxies an authorized request whose path `has` accepts. */
  async serve(request: Request): Promise<void> {
    const remote = this.#remoteOf(request.info.path);
    if (!remote || !isAvailable(this.#all.get(remote.server.service.metadata.name))) {
      respondText(request.exchange, 503, 'service unavailable\n');
      return;
    }
    await proxyRequest(request, remote.server, BODY_BYTES);
  }

  /** Requests a path below an extension server's group-version. Rejects with a RemoteError if it is unavailable. */
  async ask(user: UserInfo, method: string, path: string): Promise<JsonResponse> {
    const remote = this.#remoteOf(path.split('?', 1)[0] ?? '');
    if (!remote || !isAvailable(this.#all.get(remote.server.service.metadata.name))) {
      throw new RemoteError('service unavailable');
    }
    return requestJson(remote.server, user, method, path);
  }

  close(): void {
    this.#stopped = true;
    for (const feed of this.#feeds.splice(0)) feed.stop();
    for (const remote of this.#remotes.values()) this.#end(remote);
    this.#remotes.clear();
  }

  #remoteOf(path: string): Remote | undefined {
    if (path.startsWith(OPENAPI)) return this.#remoteWithDocument(path.slice(OPENAPI.length));
    const [, root, group, version] = path.split('/', 4);
    return root === 'apis' ? this.#remotes.get(`apis/${group}/${version}`) : undefined;
  }

  /** Only documents below /apis are proxied, and only to the server of that group. */
  #remoteWithDocument(path: string): Remote | undefined {
    const [root, group, version] = path.split('/', 3);
    if (root !== 'apis') return undefined;
    if (version !== undefined) {
      const remote = this.#remotes.get(`apis/${group}/${version}`);
      return remote?.openApi.made ? undefined : remote;
    }
    return [...this.#remotes.values()].find(
      ({ server, openApi }) => server.service.spec.group === group && openApi.index.has(path),
    );
  }

  #set(service: APIService): void {
    const { spec, metadata } = service;
    const before = this.#all.get(metadata.name);
    this.#all.set(metadata.name, service);
    this.#metrics?.changed(before, service);
    const path = `apis/${spec.group}/${spec.version}`;
    const known = this.#remotes.get(path);
    if (!spec.service) {
      if (known) this.#forget(known);
      if (!localCondition(service)) void this.#writeStatus(service, LOCAL);
      return;
    }
    if (known && before && sameSpec(before, service)) {
      if (isAvailable(before) !== isAvailable(service)) this.#generation++;
      return;
    }
    if (known) this.#end(known);
    const { resolve, client } = this.#options;
    const remote: Remote = {
      server: new RemoteServer(service, resolve, client),
      path,
      resources: known?.resources ?? [],
      current: false,
      openApi: known?.openApi ?? new RemoteOpenApi(),
      timer: undefined,
      checking: false,
      again: false,
      failures: 0,
    };
    this.#remotes.set(path, remote);
    this.#generation++;
    this.#endpoints ??= this.#followEndpoints();
    void this.#check(remote);
  }

  #delete({ metadata, spec }: APIService): void {
    this.#all.delete(metadata.name);
    this.#metrics?.deleted(metadata.name);
    const remote = this.#remotes.get(`apis/${spec.group}/${spec.version}`);
    if (remote?.server.service.metadata.name === metadata.name) this.#forget(remote);
  }

  #forget(remote: Remote): void {
    this.#end(remote);
    this.#remotes.delete(remote.path);
    this.#generation++;
  }

  #end(remote: Remote): void {
    remote.timer?.stop();
    remote.server.close();
  }

  /** Services and EndpointSlices are watched only once an APIService needs them. */
  #followEndpoints(): Promise<unknown> {
    const { core, clock } = this.#options;
    const touch = (namespace: string, name: string) => {
      for (const remote of this.#remotes.values()) {
        const at = remote.server.service.spec.service;
        if (at?.namespace === namespace && at.name === name) void this.#check(remote);
      }
    };
    const index = <T extends Service | EndpointSlice>(map: Map<string, T>, nameOf: (object: T) => string) => {
      const change = (object: T, keep: boolean) => {
        const { namespace = '', name } = object.metadata;
        if (keep) map.set(`${namespace}/${name}`, object);
        else map.delete(`${namespace}/${name}`);
        touch(namespace, nameOf(object));
      };
      return { set: (object: T) => change(object, true), delete: (object: T) => change(object, false) };
    };
    const feeds = [
      feedObjects(
        core,
        services,
        index(this.#services, ({ metadata }) => metadata.name),
        clock,
      ),
      feedObjects(core, endpointslices, index(this.#slices, serviceOf), clock),
    ];
    this.#feeds.push(...feeds);
    return Promise.all(feeds.map((feed) => feed.ready));
  }

  async #check(remote: Remote): Promise<void> {
    if (remote.checking) {
      remote.again = true;
      return;
    }
    remote.checking = true;
    remote.timer?.stop();
    let retryMs = RESYNC_MS;
    try {
      await this.#endpoints;
      const { spec, metadata } = remote.server.service;
      const { namespace = '', name = '' } = spec.service ?? {};
      const service = this.#services.get(`${namespace}/${name}`);
      const slices = [...this.#slices.values()].filter(
        (slice) => slice.metadata.namespace === namespace && serviceOf(slice) === name,
      );
      const found = serviceProblem(remote.server.service, service, slices) ?? (await checkDiscovery(remote.server));
      if (found.status === 'True') await this.#discover(remote);
      else if (remote.current) this.#changed(remote, { current: false, resources: [] });
      const failed = found.reason === 'FailedDiscoveryCheck';
      remote.failures = failed ? remote.failures + 1 : 0;
      if (failed) retryMs = Math.min(FIRST_RETRY_MS * 2 ** (remote.failures - 1), RESYNC_MS);
      const newest = this.#all.get(metadata.name);
      if (newest && this.#remotes.get(remote.path) === remote) await this.#writeStatus(newest, found);
    } catch (error) {
      this.#options.log.warn(
        { err: error, apiService: remote.server.service.metadata.name },
        'APIService availability check failed',
      );
    } finally {
      remote.checking = false;
      if (!this.#stopped && this.#remotes.get(remote.path) === remote) {
        if (remote.again) retryMs = FIRST_RETRY_MS;
        remote.again = false;
        remote.timer = this.#options.clock.after(retryMs, () => void this.#check(remote));
      }
    }
  }

  /** Refreshes the server's discovery and OpenAPI documents. */
  async #discover(remote: Remote): Promise<void> {
    const resources = fetchResources(remote.server).catch((error: unknown) => {
      if (!(error instanceof RemoteError)) throw error;
      return undefined;
    });
    const [found, openApiChanged] = await Promise.all([resources, remote.openApi.refresh(remote.server)]);
    const current = found !== undefined;
    if (!openApiChanged && current === remote.current && deepEqual(found ?? [], remote.resources)) return;
    this.#changed(remote, { current, resources: found ?? [] });
  }

  #changed(remote: Remote, to: Pick<Remote, 'current' | 'resources'>): void {
    Object.assign(remote, to);
    this.#generation++;
  }

  async #writeStatus(service: APIService, found: Availability): Promise<void> {
    const { core, clock } = this.#options;
    const resource = core.resources.find(apiservices.group, apiservices.version, apiservices.resource);
    const before = findCondition(service.status?.conditions, AVAILABLE);
    if (!resource || (before && same(before, found))) return;
    const others = service.status?.conditions?.filter(({ type }) => type !== AVAILABLE) ?? [];
    const conditions: APIServiceCondition[] = [
      ...others,
      withTransitionTime({ type: AVAILABLE, ...found }, before, clock.now()),
    ];
    const target = { resource, namespace: '', name: service.metadata.name, subresource: 'status' };
    try {
      await core.update(internal, target, { object: { ...service, status: { conditions } } }, {});
    } catch (error) {
      // The watch delivers the change, which triggers another check.
      if (!isConflict(error) && !isNotFound(error) && !this.#stopped) throw error;
    }
  }
}

const AVAILABLE = 'Available';
const LOCAL: Availability = { status: 'True', reason: 'Local', message: 'Local APIServices are always available' };

const isAvailable = (service: APIService | undefined): boolean =>
  isConditionTrue(service?.status?.conditions, AVAILABLE);

const localCondition = ({ status }: APIService): boolean =>
  status?.conditions?.some(({ type, reason }) => type === AVAILABLE && reason === LOCAL.reason) ?? false;

const same = (a: Availability, b: Availability): boolean =>
  a.status === b.status && a.reason === b.reason && a.message === b.message;

const sameSpec = (a: APIService, b: APIService): boolean => JSON.stringify(a.spec) === JSON.stringify(b.spec);

const serviceOf = ({ metadata }: EndpointSlice): string => metadata.labels?.['kubernetes.io/service-name'] ?? '';

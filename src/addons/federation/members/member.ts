import { type Secret, secrets } from '../../../kube/api/core/v1.gen.ts';
import { isReason } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { ClientConfig } from '../../../kube/client/http/config.ts';
import { createHttpClient } from '../../../kube/client/http/http-client.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { within } from '../../../lib/async/hedge.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { valueAt } from '../templates/json-path.ts';
import { Applier, type Wanted } from './applier.ts';
import { Autoscalers } from './autoscalers.ts';
import { Capacity } from './capacity.ts';
import { Copies } from './copies.ts';
import { changedCa, endpointOf, isDueForRotation, issueToken, revokeOtherTokens, tokenOf } from './credentials.ts';
import { MemberNamespaces, type MetadataOf } from './namespaces.ts';

const PROBE_INTERVAL_MS = 2_000;
export const PROBE_TIMEOUT_MS = 3_000;
const ROTATION_RETRY_MS = 60_000;
/** Both CAs are valid only during a rotation, which may be short. */
const CA_INTERVAL_MS = 60_000;

export interface Probe {
  readonly startedAt: number;
  /** Why the API server cannot be used. */
  readonly problem?: string;
}

export interface HubContext extends AddonContext {
  /** Opens a connection to a member. Default: HTTPS. */
  readonly connect?: typeof createHttpClient;
}

export interface MemberOptions extends Pick<HubContext, 'clock' | 'log' | 'connect'> {
  readonly name: string;
  readonly hubId: string;
  readonly hub: Client;
  readonly secret: Secret;
  readonly namespaceMetadata: MetadataOf;
  isPaused(): boolean;
  wanted(key: string): Wanted;
  /** The keys that have a target. */
  plannedKeys(): Iterable<string>;
  onProgress(key: string): void;
  onProbe(probe: Probe): void;
}

/** The hub's connection to one member cluster. */
export class Member implements Running {
  readonly name: string;
  readonly client: Client;
  readonly copies: Copies;
  readonly capacity: Capacity;
  readonly namespaces: MemberNamespaces;
  readonly autoscalers: Autoscalers;
  readonly applier: Applier;
  /** Resolves after the first health probe. */
  readonly probed: Promise<void>;
  version: string | undefined;
  readonly #options: MemberOptions;
  readonly #stopped = new AbortController();
  readonly #loop: Promise<void>;
  #secret: Secret;
  #reachable = false;
  #rotateAfter = 0;
  #caCheckedAt = Number.NEGATIVE_INFINITY;
  #caProblem: string | undefined;
  /** The client follows its `ca`. */
  readonly #config: ClientConfig & { ca?: string };

  constructor(options: MemberOptions) {
    const { name, hubId, clock, wanted, onProgress, connect = createHttpClient } = options;
    const log = options.log.child({ member: name });
    this.name = name;
    this.#options = { ...options, log };
    this.#secret = options.secret;
    this.#config = { ...endpointOf(options.secret), token: () => tokenOf(this.#secret) };
    const client = connect({ config: this.#config, userAgent: 'skiff-federation', clock });
    this.client = client;
    this.capacity = new Capacity(client, { clock, log });
    const namespaces = new MemberNamespaces(client, hubId, options.namespaceMetadata, { clock, log });
    this.namespaces = namespaces;
    const onChange = (key: string) => {
      if (!this.copies.get(key)) this.applier.forget(key);
      this.applier.queue.add(key);
      onProgress(key);
    };
    this.copies = new Copies({ client, hubId, clock, log, onChange, onKindChange: (kind) => this.resync(`${kind}/`) });
    this.autoscalers = new Autoscalers(client, { clock, log }, (key) => {
      if (!this.copies.get(key)) return;
      this.applier.queue.add(key);
      onProgress(key);
    });
    const isReachable = () => this.#reachable;
    this.applier = new Applier({
      name,
      hubId,
      client,
      copies: this.copies,
      namespaces,
      autoscalers: this.autoscalers,
      clock,
      log,
      wanted,
      isReachable,
      onProgress,
    });
    namespaces.informer.addHandler({
      onUpdate: (before, after) => deepEqual(before.data, after.data) || this.resync(),
    });
    namespaces.informer.start();
    this.capacity.nodes.start();
    this.autoscalers.informer.start();
    this.probed = this.#probe();
    this.#loop = this.#keepProbing();
  }

  get reachable(): boolean {
    return this.#reachable;
  }

  get paused(): boolean {
    return this.#options.isPaused();
  }

  /** Takes a newer token. Returns false if the Secret points elsewhere, which needs a new connection. */
  useSecret(secret: Secret): boolean {
    const isStale =
      secret.metadata.uid === this.#secret.metadata.uid &&
      Number(secret.metadata.resourceVersion) < Number(this.#secret.metadata.resourceVersion);
    if (isStale) return true;
    if (!deepEqual(endpointOf(secret), { ...endpointOf(this.#secret), ca: this.#config.ca })) return false;
    this.#secret = secret;
    return true;
  }

  /** Queues every target and every copy whose key starts with `prefix`. */
  resync(prefix = ''): void {
    for (const key of [...this.#options.plannedKeys(), ...this.copies.keys()])
      if (key.startsWith(prefix)) this.applier.queue.add(key);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#reachable = false;
    this.copies.stop();
    this.capacity.stop();
    this.autoscalers.informer.stop();
    this.namespaces.informer.stop();
    // Closing first ends the requests that hang on an unreachable member.
    await this.client.close();
    await Promise.all([this.applier.stop(), this.#loop]);
  }

  async #keepProbing(): Promise<void> {
    const { clock, log } = this.#options;
    const { signal } = this.#stopped;
    for (await this.probed; !signal.aborted; await this.#probe()) {
      if (this.#reachable && clock.now() >= this.#rotateAfter && isDueForRotation(this.#secret, clock.now())) {
        this.#rotateAfter = clock.now() + ROTATION_RETRY_MS;
        void this.#rotateToken().catch((error: unknown) =>
          log.warn({ error: messageOf(error) }, 'token rotation failed'),
        );
      } else if (this.#reachable && Math.abs(clock.now() - this.#caCheckedAt) >= CA_INTERVAL_MS) {
        this.#caCheckedAt = clock.now();
        void this.#refreshCa().then(
          () => this.#reportCa(undefined),
          (error: unknown) => this.#reportCa(error),
        );
      }
      await clock.sleep(PROBE_INTERVAL_MS, signal);
    }
  }

  async #probe(): Promise<void> {
    const { clock, onProbe } = this.#options;
    const startedAt = clock.now();
    const timeout = new AbortController();
    let problem: string | undefined;
    try {
      if ((await within(clock, PROBE_TIMEOUT_MS, this.client.raw('/readyz', timeout.signal))) === undefined)
        throw new Error(`no answer within ${PROBE_TIMEOUT_MS / 1000} s`);
      if (!this.#reachable && !this.#stopped.signal.aborted) {
        this.version = String(valueAt(await this.client.raw('/version'), 'gitVersion'));
        await Promise.all([
          this.copies.refresh(),
          within(clock, PROBE_TIMEOUT_MS, Promise.all([this.capacity.nodes.hasSynced, this.autoscalers.listed])),
        ]);
      }
    } catch (error) {
      problem = isReason(error, 'Unauthorized')
        ? `the member rejects the hub's token; run "skiff federation join" again`
        : messageOf(error);
    }
    timeout.abort();
    if (this.#stopped.signal.aborted) return;
    const recovered = !problem && !this.#reachable;
    this.#reachable = !problem;
    onProbe({ startedAt, problem });
    if (recovered) this.resync();
  }

  async #refreshCa(): Promise<void> {
    const { hub, hubId, clock, log, connect = createHttpClient } = this.#options;
    const ca = await changedCa(this.client, hubId, this.#secret);
    if (!ca) return;
    // A gateway in front of the member has another CA than the one that the member publishes. The trial has no token.
    const trial = connect({ config: { ...endpointOf(this.#secret), ca }, userAgent: 'skiff-federation', clock });
    try {
      await trial.raw('/version', this.#stopped.signal);
    } catch (error) {
      if (!isReason(error, 'Unauthorized') && !isReason(error, 'Forbidden')) throw error;
    } finally {
      await trial.close();
    }
    this.#config.ca = ca;
    const { namespace = '', name, resourceVersion } = this.#secret.metadata;
    const body = { metadata: { resourceVersion }, data: { 'ca.crt': Buffer.from(ca).toString('base64') } };
    this.useSecret(await hub.resource(secrets).patch(namespace, name, { type: 'merge', body }));
    log.info("the copy of the member's CA was updated");
  }

  /** Logs a lasting problem once. */
  #reportCa(cause: unknown): void {
    const error = cause === undefined ? undefined : messageOf(cause);
    if (error && error !== this.#caProblem && !this.#stopped.signal.aborted)
      this.#options.log.warn(
        { error },
        `cannot follow the member's CA; run "skiff federation join" again when it changes`,
      );
    this.#caProblem = error;
  }

  async #rotateToken(): Promise<void> {
    const { hub, hubId, clock, log } = this.#options;
    const old = this.#secret;
    const { metadata, data } = await issueToken(this.client, hubId, this.name, endpointOf(old), clock.now());
    const body = {
      metadata: { resourceVersion: old.metadata.resourceVersion, annotations: metadata?.annotations },
      data,
    };
    this.#secret = await hub
      .resource(secrets)
      .patch(old.metadata.namespace ?? '', old.metadata.name, { type: 'merge', body });
    await revokeOtherTokens(this.client, hubId, this.#secret);
    log.info('member token rotated');
  }
}

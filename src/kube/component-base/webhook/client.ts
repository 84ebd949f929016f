/**
 * Webhook client: JSON over HTTPS to a URL or Service, with keep-alive connections.
 * https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/#contacting-the-webhook
 */

import type { Agent, RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import { posix } from 'node:path';
import type { Clock } from '../../../lib/async/clock.ts';
import { proxyAgent } from '../../../lib/net/proxy/agent.ts';
import { type Destination, tunnelAgent } from '../node-tunnel.ts';
import { traceHttpCall } from '../tracing/http.ts';
import type { Span } from '../tracing/tracer.ts';
import type { KubeconfigUser } from './kubeconfig.ts';
import { postRequest } from './post.ts';
import { readWebhookResponse, WebhookCallError } from './response.ts';
import { plainHttp, transportProblem } from './transport-problem.ts';

export interface WebhookTarget {
  readonly url?: string;
  readonly service?: {
    readonly namespace: string;
    readonly name: string;
    readonly path?: string;
    readonly port?: number;
  };
  /** Base64 of PEM certificates. Default: the system's trust store. */
  readonly caBundle?: string;
}

export interface CallOptions {
  readonly timeoutMs: number;
  /** Cancels the call when the API client disconnects. */
  readonly signal?: AbortSignal | undefined;
  /** Maximum response size. Default 10 MiB. */
  readonly maxBytes?: number;
  /** The call gets a span below it, which the webhook can continue. */
  readonly span?: Span | undefined;
}

const MAX_BYTES = 10 * 1024 * 1024;
/** Size of the client cache, as in kube-apiserver. */
const MAX_CLIENTS = 200;
/** Maximum connections per webhook. Further calls wait, up to their timeout. */
const MAX_SOCKETS = 512;
const IDLE_MS = 90_000;

/** The address and connection pool of one webhook configuration. */
interface Client {
  /** For error messages; has no query. */
  readonly address: string;
  readonly options: RequestOptions;
  readonly agent: Agent;
  readonly user: KubeconfigUser | undefined;
}

export class WebhookClient {
  readonly #resolve: ResolveService;
  readonly #clock: Clock;
  readonly #credentials: ((host: string) => KubeconfigUser | undefined) | undefined;
  /** In LRU order. */
  readonly #clients = new Map<string, Client>();

  /** `credentials` returns the client credentials for "HOST:PORT". */
  constructor(resolve: ResolveService, clock: Clock, credentials?: (host: string) => KubeconfigUser | undefined) {
    this.#resolve = resolve;
    this.#clock = clock;
    this.#credentials = credentials;
  }

  /**
   * Posts a value, or its JSON text, and returns the parsed response. Rejects with a WebhookCallError that has Go's message; the
   * caller adds "failed calling webhook ...".
   */
  async call(target: WebhookTarget, body: object | string, options: CallOptions): Promise<unknown> {
    const client = this.#client(target);
    const query = `?timeout=${Math.max(1, Math.ceil(options.timeoutMs / 1000))}s`;
    const failed = (why: string) => new WebhookCallError(`Post ${JSON.stringify(client.address + query)}: ${why}`);
    const deadline = new AbortController();
    const timer = this.#clock.after(options.timeoutMs, () => deadline.abort());
    const signal = options.signal ? AbortSignal.any([deadline.signal, options.signal]) : deadline.signal;
    const bytes = Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
    let where = client.options;
    try {
      if (target.service) where = { ...where, ...(await this.#resolve(target.service)) };
      where = { ...where, ...certificateOf(client.user), path: `${where.path}${query}`, agent: client.agent, signal };
      const authorization = client.user?.authorization?.();
      if (authorization !== undefined) where.headers = { ...where.headers, authorization };
      const post = (trace?: Record<string, string>) =>
        postRequest(
          trace ? { ...where, headers: { ...where.headers, ...trace } } : where,
          bytes,
          options.maxBytes ?? MAX_BYTES,
        );
      const { span } = options;
      // The path of a URL may hold a token.
      const answer = span
        ? traceHttpCall(span, { method: 'POST', url: new URL(client.address).origin }, post, ({ status }) => status)
        : post();
      return readWebhookResponse(await answer);
    } catch (error) {
      if (error instanceof WebhookCallError) throw error;
      if (options.signal?.aborted) throw failed('context canceled');
      if (deadline.signal.aborted) throw failed('context deadline exceeded');
      throw failed(plainHttp(error) ?? transportProblem(error, where));
    } finally {
      timer.stop();
    }
  }

  close(): void {
    for (const { agent } of this.#clients.values()) agent.destroy();
    this.#clients.clear();
  }

  #client(target: WebhookTarget): Client {
    const { url = '', service, caBundle = '' } = target;
    const to = service ? `${service.namespace}/${service.name}:${service.port ?? 443}${service.path ?? ''}` : url;
    const key = `${to} ${caBundle}`;
    const known = this.#clients.get(key);
    this.#clients.delete(key);
    const client = known ?? newClient(target, this.#credentials);
    this.#clients.set(key, client);
    if (this.#clients.size > MAX_CLIENTS) {
      const [oldest = ''] = this.#clients.keys();
      // Close only idle connections, so that calls in flight complete.
      const agent = this.#clients.get(oldest)?.agent;
      for (const sockets of Object.values(agent?.freeSockets ?? {}))
        for (const socket of sockets ?? []) socket.destroy();
      this.#clients.delete(oldest);
    }
    return client;
  }
}

function newClient(
  { url, service, caBundle }: WebhookTarget,
  credentials: ((host: string) => KubeconfigUser | undefined) | undefined,
): Client {
  const pooling = { keepAlive: true, maxSockets: MAX_SOCKETS, timeout: IDLE_MS };
  const agent = service ? tunnelAgent(pooling) : proxyAgent('https:', pooling);
  const ca = caBundle ? Buffer.from(caBundle, 'base64') : undefined;
  // As in Go, every certificate in the bundle is a trust anchor, even a leaf. Tests often rely on that.
  const common = { method: 'POST', allowPartialTrustChain: true, ...(ca && { ca }) };
  if (service) {
    const servername = `${service.name}.${service.namespace}.svc`;
    const port = service.port ?? 443;
    const path = cleanPath(service.path ?? '/');
    const headers = { host: `${servername}:${port}` };
    const user = credentials?.(`${servername}:${port}`);
    return {
      address: `https://${servername}:${port}${path}`,
      options: { ...common, servername, path, headers },
      agent,
      user,
    };
  }
  if (!url) throw new WebhookCallError('webhook configuration must have either service or URL');
  const { hostname, port, pathname, protocol, host } = new URL(url);
  const path = cleanPath(pathname);
  const bare = hostname.replace(/^\[|\]$/g, '');
  const user = credentials?.(`${hostname}:${port === '' ? 443 : port}`);
  return {
    address: `${protocol}//${host}${path}`,
    options: {
      ...common,

      host: bare,
      port: port === '' ? 443 : Number(port),
      path,
      ...(isIP(bare) === 0 && { servername: bare }),
    },
    agent,
    user,
  };
}

const certificateOf = (user: KubeconfigUser | undefined): RequestOptions =>
  user?.cert === undefined ? {} : { cert: user.cert, key: user.key };

/** Removes duplicate and trailing slashes, as kube-apiserver does. */
const cleanPath = (path: string): string => posix.join('/', path).replace(/(?<=.)\/$/, '');

/** Rejects with the reason if the Service cannot be resolved. */
export type ResolveService = (service: NonNullable<WebhookTarget['service']>) => Destination | Promise<Destination>;

import type { Agent, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { ApiError } from '../../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../../kube/client/client.ts';
import type { ClientConfig } from '../../../../kube/client/http/config.ts';
import { createHttpClient } from '../../../../kube/client/http/http-client.ts';
import { sendRequest, serverAgent } from '../../../../kube/client/http/http1.ts';
import { identityHeaders } from '../../../../kube/client/http/identity.ts';
import { isStatus } from '../../../../kube/client/http/transport.ts';
import { parseExactJson } from '../../../../kube/schema/json/json.ts';
import type { Clock } from '../../../../lib/async/clock.ts';
import { untilAborted } from '../../../../lib/async/until-aborted.ts';
import { messageOf } from '../../../../lib/errors/message-of.ts';
import { jsonParse } from '../../../../lib/json-parse.ts';
import { HttpError, readBody } from '../http/messages.ts';

export interface ClusterRequest {
  readonly method?: string;
  readonly accept?: string;
  readonly contentType?: string;
  readonly body?: string | Buffer;
  readonly signal?: AbortSignal;
  /** Receives the text of each Warning header. */
  readonly warn?: (warning: string) => void;
  /** Applied to a JSON response before it is parsed. */
  readonly editJson?: ((text: string) => string) | undefined;
}

/** Also the field manager of writes. */
const USER_AGENT = 'skiff-dashboard';
const HEADERS_TIMEOUT_MS = 65_000;
const MAX_RESPONSE_BYTES = 256 << 20;

/** The API server of one kubeconfig context, reached with the user's credentials. HTTP/1.1 passes through any proxy. */
export class Cluster {
  readonly clock: Clock;
  /** What kubectl needs to reach this context, for the commands of remedies. */
  readonly kubectlFlags: readonly string[];
  readonly #load: () => ClientConfig;
  #current: { readonly config: ClientConfig; readonly agent: Agent } | undefined;

  constructor(load: () => ClientConfig, clock: Clock, kubectlFlags: readonly string[] = []) {
    this.kubectlFlags = kubectlFlags;
    this.#load = load;
    this.clock = clock;
  }

  get config(): ClientConfig {
    return this.#connection().config;
  }

  #connection() {
    if (this.#current) return this.#current;
    const config = this.#load();
    this.#current = { config, agent: serverAgent(config) };
    return this.#current;
  }

  /** What `sendRequest` and `WebSocket` need to reach a path. */
  async target(path: string): Promise<{ url: string; headers: OutgoingHttpHeaders; agent: Agent }> {
    const { config, agent } = this.#connection();
    const headers = { 'user-agent': USER_AGENT, ...(await identityHeaders(config)) };
    return { url: `${config.server.replace(/\/$/, '')}${path}`, headers, agent };
  }

  /** Resolves with a response of any status. Rejects with code 0 if the server does not answer. */
  async send(path: string, options: ClusterRequest = {}): Promise<IncomingMessage> {
    const { method = 'GET', accept = 'application/json', contentType = 'application/json', body, signal } = options;
    const { server } = this.config;
    try {
      const { url, agent, headers: base } = await this.target(path);
      const headers: OutgoingHttpHeaders = { ...base, accept };
      if (body?.length)
        Object.assign(headers, { 'content-type': contentType, 'content-length': Buffer.byteLength(body) });
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const outgoing = sendRequest(url, { method, agent, headers, signal })
          .once('response', resolve)
          .on('error', reject);
        const timer = this.clock.after(HEADERS_TIMEOUT_MS, () => outgoing.destroy(new Error('timed out')));
        outgoing.once('response', () => timer.stop()).once('close', () => timer.stop());
        outgoing.end(body);
      });
      if (response.statusCode === 401) this.#reload();
      return response;
    } catch (error) {
      if (!signal?.aborted) this.#reload();
      throw new HttpError(0, `Cannot reach the API server at ${server}: ${messageOf(error)}`);
    }
  }

  /** A recreated cluster or a renewed login changes the kubeconfig. */
  #reload(): void {
    this.#current = undefined;
  }

  /** Like `send`, but rejects unless the response is a success. */
  async open(path: string, options: ClusterRequest = {}): Promise<IncomingMessage> {
    const response = await this.send(path, options);
    for (const header of response.headersDistinct.warning ?? []) {
      for (const [, text = ''] of header.matchAll(/299 \S+ "((?:[^"\\]|\\.)*)"/g)) {
        options.warn?.(text.replace(/\\(.)/g, '$1'));
      }
    }
    if ((response.statusCode ?? 0) < 300) return response;
    throw await responseError(response);
  }

  /** The API server is trusted to send the type that belongs to the path. */
  async json<T>(path: string, options?: ClusterRequest): Promise<T> {
    const text = (await readBody(await this.open(path, options), MAX_RESPONSE_BYTES)).toString();
    return parseExactJson(options?.editJson?.(text) ?? text) as T;
  }

  /** Runs `work` with a typed client, which is closed when the work ends or the signal aborts. */
  async withClient<T>(signal: AbortSignal, work: (client: Client) => Promise<T>): Promise<T> {
    const client = createHttpClient({ config: this.config, userAgent: USER_AGENT, clock: this.clock });
    try {
      return await untilAborted(work(client), signal);
    } finally {
      await client.close();
    }
  }

  close(): void {
    this.#current?.agent.destroy();
  }
}

export async function responseError(response: IncomingMessage): Promise<Error> {
  const text = (await readBody(response, 4 << 20)).toString();
  try {
    const status: unknown = jsonParse(text);
    if (isStatus(status)) return new ApiError({ ...status, code: response.statusCode });
  } catch {
    // A proxy in between answered.
  }
  return new HttpError(response.statusCode ?? 500, text.slice(0, 2048) || `HTTP status ${response.statusCode}`);
}

import type { Agent, RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import type { Clock } from '../../../lib/async/clock.ts';
import { proxyAgent } from '../../../lib/net/proxy/agent.ts';
import { formatDuration } from '../../schema/scalars/duration.ts';
import type { WebhookKubeconfig } from './kubeconfig.ts';
import { postRequest } from './post.ts';
import { type HttpResponse, readWebhookResponse, WebhookCallError } from './response.ts';
import { plainHttp, transportProblem } from './transport-problem.ts';

export interface RemoteWebhookOptions {
  readonly clock: Clock;
  /** Returns values in [0, 1), for retry jitter. */
  readonly random: () => number;
  /** Timeout per attempt. */
  readonly timeoutMs: number;
  /** Initial retry delay; default 500, as in kube-apiserver. Grows by a factor of 1.5, for up to four retries. */
  readonly retryMs?: number;
  /** Called per attempt with the HTTP status, or "<error>" without a response, and the duration. */
  readonly observe?: (code: string, seconds: number) => void;
}

const ATTEMPTS = 5;
const FACTOR = 1.5;
const JITTER = 0.2;
const MAX_BYTES = 10 * 1024 * 1024;
const MAX_SOCKETS = 128;
const IDLE_MS = 90_000;

/** A webhook configured by a kubeconfig. Posts reviews as JSON over keep-alive connections. */
export class RemoteWebhook {
  readonly #config: WebhookKubeconfig;
  readonly #options: RemoteWebhookOptions;
  readonly #where: RequestOptions;
  readonly #agent: Agent;
  /** For error messages. */
  readonly #address: string;

  constructor(config: WebhookKubeconfig, options: RemoteWebhookOptions) {
    this.#config = config;
    this.#options = options;
    const { hostname, host: authority, port, pathname, protocol } = new URL(config.server);
    if (protocol !== 'https:' && protocol !== 'http:')
      throw new Error(`the server must be an http or https URL: ${config.server}`);
    const host = hostname.replace(/^\[|\]$/g, '');
    const { proxyUrl } = config;
    const pooling = { keepAlive: protocol === 'https:', maxSockets: MAX_SOCKETS, timeout: IDLE_MS };
    this.#agent = proxyAgent(protocol, pooling, proxyUrl ? () => new URL(proxyUrl) : undefined);
    const servername = config.serverName ?? (isIP(host) === 0 ? host : undefined);
    // Like client-go, pass the timeout to the server.
    const path = `${pathname.replace(/(?<=.)\/$/, '')}?timeout=${formatDuration(BigInt(Math.round(options.timeoutMs * 1e6)))}`;
    this.#address = `${protocol}//${authority}${path}`;
    this.#where = {
      method: 'POST',
      host,
      port: port === '' ? (protocol === 'https:' ? 443 : 80) : Number(port),
      path,
      agent: this.#agent,
      ...(protocol === 'http:' && { protocol }),
      allowPartialTrustChain: true,
      ...(servername !== undefined && { servername }),
      ...(config.insecureSkipTlsVerify && { rejectUnauthorized: false }),
    };
  }

  /**
   * Posts an object and returns the parsed response. Retries transient failures (500, 504, 429, Retry-After, connection
   * reset). Rejects with a WebhookCallError that has Go's message.
   */
  post(body: object): Promise<unknown> {
    return this.#attempts(Buffer.from(JSON.stringify(body)), readWebhookResponse, mayPass);
  }

  /** Posts JSON and checks only the response status. Retries every failure. */
  async send(json: string): Promise<void> {
    await this.#attempts(Buffer.from(json), (answer) => answer.status >= 300 && readWebhookResponse(answer), always);
  }

  async #attempts(bytes: Buffer, read: Read, again: (answer?: HttpResponse) => boolean): Promise<unknown> {
    const { clock, random, retryMs = 500 } = this.#options;
    let wait = retryMs;
    for (let attempt = 1; ; attempt++) {
      const tried = await this.#try(bytes, read, again);
      if ('value' in tried) return tried.value;
      if (!tried.again || attempt === ATTEMPTS) throw tried.error;
      await clock.sleep(wait * (1 + random() * JITTER));
      wait *= FACTOR;
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  async #try(
    bytes: Buffer,
    read: Read,
    again: (answer?: HttpResponse) => boolean,
  ): Promise<{ readonly value: unknown } | { readonly error: WebhookCallError; readonly again: boolean }> {
    const began = performance.now();
    const observe = (code: string) => this.#options.observe?.(code, (performance.now() - began) / 1000);
    const authorization = this.#config.authorization?.();
    const { clock, timeoutMs } = this.#options;
    const deadline = new AbortController();
    const { signal } = deadline;
    const timer = clock.after(timeoutMs, () => deadline.abort());
    let answer: HttpResponse;
    try {
      const headers = authorization === undefined ? {} : { authorization };
      const { ca, cert, key } = this.#config;
      answer = await postRequest({ ...this.#where, ca, cert, key, headers, signal }, bytes, MAX_BYTES);
    } catch (error) {
      observe('<error>');
      if (error instanceof WebhookCallError) return { error, again: false };
      const why = signal.aborted
        ? 'context deadline exceeded'
        : (plainHttp(error) ?? transportProblem(error, this.#where));
      return {
        error: new WebhookCallError(`Post ${JSON.stringify(this.#address)}: ${why}`),
        again: (error as NodeJS.ErrnoException).code === 'ECONNRESET' || again(),
      };
    } finally {
      timer.stop();
    }
    observe(String(answer.status));
    try {
      return { value: read(answer) };
    } catch (error) {
      if (!(error instanceof WebhookCallError)) throw error;
      return { error, again: again(answer) };
    }
  }
}

type Read = (answer: HttpResponse) => unknown;

const always = (): boolean => true;

const mayPass = (answer?: HttpResponse): boolean => {
  const { status = 0, headers } = answer ?? {};
  return (
    status === 500 || status === 504 || status === 429 || (status >= 400 && headers?.['retry-after'] !== undefined)
  );
};

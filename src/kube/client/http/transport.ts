import { constants } from 'node:buffer';
import http2 from 'node:http2';
import type { Clock } from '../../../lib/async/clock.ts';
import { isError } from '../../../lib/errors/is-error.ts';
import { ApiError, errors } from '../../api/machinery/errors.ts';
import type { Status } from '../../api/meta/v1.gen.ts';
import { parseExactJson } from '../../schema/json/json.ts';
import { NoResponseError, ResponseTooLargeError } from '../no-response-error.ts';
import type { ClientConfig } from './config.ts';
import type { RequestStream } from './connection.ts';
import { ConnectionLostError, type ConnectionPool } from './connection-pool.ts';
import { identityHeaders } from './identity.ts';

export interface RequestOptions {
  readonly method: string;
  readonly path: string;
  readonly userAgent: string;
  /** JSON. */
  readonly body?: Buffer | undefined;
  readonly contentType?: string | undefined;
  readonly accept?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly maxBytes?: number | undefined;
  /** Applied to a JSON response before it is parsed. */
  readonly editJson?: ((text: string) => string) | undefined;
}

/** Longer than the server's own 60 s request timeout. */
const REQUEST_MS = 75_000;
/** A response is parsed from one string, which V8 limits to about 512 MiB. */
const MAX_RESPONSE_BYTES = constants.MAX_STRING_LENGTH;
/** Maximum retries after Retry-After or, for GET only, a broken connection. */
const RETRIES = 10;

/** Gets each attempt, with the time until its response headers. `code` is undefined if there was no response. */
export type RequestObserver = (method: string, code: number | undefined, ms: number) => void;

type Receive<T> = (stream: RequestStream, status: number, headers: http2.IncomingHttpHeaders) => Promise<T>;
type Pool = Pick<ConnectionPool, 'request'>;

/** Sends requests and retries them where that is safe. */
export class Transport {
  readonly #pool: Pool;
  readonly #config: ClientConfig;
  readonly #clock: Clock;
  readonly #impersonate: string | undefined;
  readonly #observe: RequestObserver | undefined;

  constructor(pool: Pool, config: ClientConfig, clock: Clock, impersonate?: string, observe?: RequestObserver) {
    this.#observe = observe;
    this.#pool = pool;
    this.#config = config;
    this.#clock = clock;
    this.#impersonate = impersonate;
  }

  /** Returns the parsed response. Rejects with ApiError for a non-2xx status. */
  async request(options: RequestOptions): Promise<unknown> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#once(options);
      } catch (error) {
        if (options.signal?.aborted) throw error;
        if (error instanceof ApiError) {
          if (attempt > RETRIES) throw error;
          const after = error.status.details?.retryAfterSeconds;
          if (after === undefined || (error.code !== 429 && error.code < 500)) throw error;
          await this.#clock.sleep(after * 1000, options.signal);
        } else {
          const isSafe = isRefused(error) || (options.method === 'GET' && isReset(error) && attempt === 1);
          if (attempt > RETRIES || !isSafe) throw new NoResponseError((error as Error).message, { cause: error });
        }
      }
    }
  }

  /**
   * Returns the unread stream of a successful response. Rejects with ApiError for a non-2xx status. The stream may have
   * closed by then, which async iteration handles; event listeners must be attached in `listen`.
   */
  open(options: RequestOptions, listen?: (stream: RequestStream) => void): Promise<RequestStream> {
    return this.#send(options, async (stream, status, headers) => {
      if (status < 200 || status >= 300) throw toError(status, headers, await read(stream));
      listen?.(stream);
      return stream;
    });
  }

  async #once(options: RequestOptions): Promise<unknown> {
    const deadline = new AbortController();
    const timer = this.#clock.after(REQUEST_MS, () =>
      deadline.abort(new Error(`no response from ${this.#config.server} within ${REQUEST_MS / 1000} s`)),
    );
    const signal = options.signal ? AbortSignal.any([options.signal, deadline.signal]) : deadline.signal;
    try {
      return await this.#send({ ...options, signal }, async (stream, status, headers) => {
        const bytes = await read(stream, options.maxBytes);
        if (signal.aborted) throw signal.reason;
        if (status < 200 || status >= 300) throw toError(status, headers, bytes);
        const text = bytes.toString('utf8');
        if (!String(headers['content-type'] ?? '').startsWith('application/json')) return text;
        return parseExactJson(options.editJson?.(text) ?? text);
      });
    } finally {
      timer.stop();
    }
  }

  #send<T>(options: RequestOptions, receive: Receive<T>): Promise<T> {
    const observe = this.#observe;
    if (!observe) return this.#exchange(options, receive);
    const began = this.#clock.now();
    let isAnswered = false;
    const response = this.#exchange(options, (stream, status, headers) => {
      isAnswered = true;
      observe(options.method, status, this.#clock.now() - began);
      return receive(stream, status, headers);
    });
    response.catch(() => isAnswered || observe(options.method, undefined, this.#clock.now() - began));
    return response;
  }

  /** `receive` runs inside the 'response' event, because an empty or reset stream can close before a promise resolves. */
  async #exchange<T>(options: RequestOptions, receive: Receive<T>): Promise<T> {
    const { method, path, body: bytes, signal } = options;
    const identity = await identityHeaders(this.#config, this.#impersonate ? { user: this.#impersonate } : undefined);
    signal?.throwIfAborted();
    const stream = await this.#pool.request(
      {
        ':method': method,
        ':path': path,
        accept: options.accept ?? 'application/json',
        'user-agent': options.userAgent,
        ...identity,
        ...(bytes && { 'content-type': options.contentType ?? 'application/json', 'content-length': bytes.length }),
      },
      bytes === undefined,
    );
    const abort = () => stream.close(http2.constants.NGHTTP2_CANCEL);
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort, { once: true });
    stream.once('close', () => signal?.removeEventListener('abort', abort));
    if (bytes) stream.end(bytes);
    return new Promise((resolve, reject) => {
      const onClose = () => reject(signal?.reason ?? new Error('the connection was closed before the response'));
      stream.once('response', (headers) => {
        // An Error costs a stack trace, even if the promise has settled.
        stream.off('close', onClose);
        resolve(receive(stream, Number(headers[':status']), headers));
      });
      stream.on('error', reject);
      stream.on('close', onClose);
    });
  }
}

/** Rejects if the stream ends early. */
function read(stream: RequestStream, maxBytes = MAX_RESPONSE_BYTES): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    stream.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      length += chunk.length;
      if (length > maxBytes) stream.destroy(new ResponseTooLargeError(`the response exceeds ${maxBytes} bytes`));
    });
    const onClose = () => reject(new Error('the connection was closed before the end of the response'));
    stream.once('end', () => {
      // A reset stream also emits 'end'.
      if (stream.rstCode !== 0 || stream.aborted) return;
      stream.off('close', onClose);
      resolve(Buffer.concat(chunks, length));
    });
    stream.once('error', reject);
    stream.on('close', onClose);
  });
}

function toError(code: number, headers: http2.IncomingHttpHeaders, bytes: Buffer): ApiError {
  const text = bytes.toString('utf8');
  // An API group that is not served gets the router's plain text.
  if (code === 404 && text === '404 page not found\n') return errors.notFoundPath();
  const retryAfterSeconds = Number(headers['retry-after']);
  try {
    const value: unknown = parseExactJson(text);
    if (isStatus(value)) {
      const { details } = value;
      const retry = details?.retryAfterSeconds === undefined && retryAfterSeconds > 0;
      return new ApiError(retry ? { ...value, code, details: { ...details, retryAfterSeconds } } : { ...value, code });
    }
  } catch {
    // Not JSON: the response came from a proxy.
  }
  return new ApiError({
    apiVersion: 'v1',
    kind: 'Status',
    metadata: {},
    status: 'Failure',
    code,
    reason: reasons[code] ?? 'Unknown',
    message: text.slice(0, 2048) || `the server responded with status ${code}`,
    ...(retryAfterSeconds > 0 && { details: { retryAfterSeconds } }),
  });
}

const reasons: Readonly<Record<number, string>> = {
  400: 'BadRequest',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'NotFound',
  405: 'MethodNotAllowed',
  410: 'Gone',
  429: 'TooManyRequests',
  500: 'InternalError',
  503: 'ServiceUnavailable',
  504: 'Timeout',
};

export function isStatus(value: unknown): value is Status {
  return typeof value === 'object' && value !== null && 'kind' in value && value.kind === 'Status' && 'status' in value;
}

/** The server did not process the request, so even a write can be retried. */
function isRefused(error: unknown): boolean {
  return isError(error) && error.message.includes('NGHTTP2_REFUSED_STREAM');
}

function isReset(error: unknown): boolean {
  if (!isError(error)) return false;
  const code = 'code' in error ? error.code : undefined;
  return (
    error instanceof ConnectionLostError ||
    code === 'ECONNRESET' ||
    code === 'ERR_HTTP2_STREAM_ERROR' ||
    code === 'ERR_HTTP2_SESSION_ERROR' ||
    code === 'ERR_HTTP2_GOAWAY_SESSION'
  );
}

import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Readable } from 'node:stream';
import { ApiError, errors } from '../../../../kube/api/machinery/errors.ts';
import { tunnelAgent } from '../../../../kube/component-base/node-tunnel.ts';
import { readPrefix } from '../../../../lib/async/read-body.ts';
import { READ_AHEAD_BYTES } from '../../in-flight/costs.ts';
import { readBody } from '../encoding/bodies.ts';
import { type Exchange, hopByHop, type ResponseHeaders, type ResponseStream } from '../transport/exchange.ts';
import { forwardedHeaders, type Upstream } from './upstream.ts';

/** Timeout for a backend's response headers. The body has none. */
const ANSWER_MS = 30_000;

/** Sends a request to a backend and returns its unread response. Rejects with ApiError if that fails. */
export async function sendUpstream(
  exchange: Exchange,
  upstream: Upstream,
  method: string,
  path: string,
  bodyLimit: number,
  accept?: string,
): Promise<IncomingMessage> {
  const hasBody = method !== 'GET' && method !== 'HEAD';
  const body = hasBody ? await readBody(exchange, bodyLimit) : undefined;
  const headers = Object.fromEntries(
    Object.entries(forwardedHeaders(exchange, upstream)).filter(([name]) => !hopByHop.has(name)),
  );
  delete headers['content-length'];
  if (accept) headers.accept = accept;
  if (body) headers['content-length'] = String(body.length);
  const { host, port, tls, tunnel } = upstream;
  const options = { host, port, tunnel, method, path, headers, signal: exchange.signal };
  return new Promise((resolve, reject) => {
    const request = tls
      ? httpsRequest({ ...options, ...tls, agent: tunnelAgent() })
      : httpRequest({
          ...options,
          ...(tunnel ? { createConnection: () => tunnel.open(host, port) } : { agent: false }),
        });
    const timer = setTimeout(
      () => request.destroy(new Error('timed out waiting for the upstream response')),
      ANSWER_MS,
    );
    request.once('response', (response) => {
      clearTimeout(timer);
      resolve(response);
    });
    request.on('error', (error) => {
      clearTimeout(timer);
      reject(errors.serviceUnavailable(`error trying to reach service: ${error.message}`));
    });
    request.end(body);
  });
}

/** Relays a response body with backpressure. */
export function relay(exchange: Exchange, response: Readable, stream: ResponseStream): Promise<void> {
  return new Promise((resolve) => {
    let isBlocked = false;
    const block = (blocked: boolean) => {
      if (blocked !== isBlocked) exchange.claim.addOverhead(blocked ? READ_AHEAD_BYTES : -READ_AHEAD_BYTES);
      isBlocked = blocked;
    };
    stream.onDrain = () => {
      block(false);
      response.resume();
    };
    response.on('data', (chunk: Buffer) => {
      if (stream.write(chunk)) return;
      response.pause();
      block(true);
    });
    response.once('end', () => stream.end());
    response.once('aborted', () => exchange.abort());
    response.on('error', () => exchange.abort());
    exchange.onClose(() => {
      response.destroy();
      resolve();
    });
  });
}

/** The backend headers that are forwarded to the client. */
export function relayedHeaders(response: IncomingMessage): ResponseHeaders {
  const headers: Record<string, string | readonly string[]> = {};
  for (const [name, value] of Object.entries(response.headers)) {
    if (value !== undefined && !hopByHop.has(name) && name !== 'date') headers[name] = value;
  }
  return headers;
}

/** Maximum length read of a backend's error body. */
const ERROR_BYTES = 2048;

/** Converts a backend's error response to a Status, worded like client-go's unexpected-response errors. */
export async function upstreamError(response: IncomingMessage, resource: string, name: string): Promise<ApiError> {
  const text = String(await readPrefix(response, ERROR_BYTES)).trim();
  response.destroy();
  const code = response.statusCode ?? 500;
  switch (code) {
    case 400:
      return errors.badRequest(text || 'the server rejected our request for an unknown reason');
    case 404:
      return withCode(404, 'NotFound', `the server could not find the requested resource ( ${resource} ${name})`);
    default:
      return withCode(
        Math.min(code, 500),
        'InternalError',
        `an error on the server (${JSON.stringify(text)}) has prevented the request from succeeding ( ${resource} ${name})`,
      );
  }
}

function withCode(code: number, reason: string, message: string): ApiError {
  return new ApiError({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, reason, code });
}

/** The attributes of HTTP spans. https://opentelemetry.io/docs/specs/semconv/http/http-spans/ */
import type { IncomingHttpHeaders } from 'node:http';
import type { Span, SpanAttributes } from './tracer.ts';

export interface ServedRequest {
  readonly method: string;
  /** Without the query, and without any other part that could hold a secret. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly peer: string | undefined;
  /** "1.1" or "2.0". */
  readonly version: string;
}

export const serverAttributes = ({ method, path, headers, peer, version }: ServedRequest): SpanAttributes => ({
  'http.request.method': method,
  'url.scheme': 'https',
  'url.path': path,
  'client.address': peer,
  'network.peer.address': peer,
  'network.protocol.version': version,
  'user_agent.original': headers['user-agent'],
});

/** `status` is 0 if there was no response. */
export function endServerSpan(span: Span, status: number): void {
  span.set({ 'http.response.status_code': status || undefined });
  span.end(status >= 500);
}

/** Sends a request within a client span, which ends when `send` resolves. `url` must have no query. */
export async function traceHttpCall<T>(
  parent: Span,
  { method, url }: { readonly method: string; readonly url: string },
  send: (headers: Record<string, string>) => Promise<T>,
  statusOf: (response: T) => number | undefined,
): Promise<T> {
  const { hostname, port } = URL.parse(url) ?? {};
  const span = parent.client(`HTTP ${method}`, {
    'http.request.method': method,
    'url.full': url,
    'server.address': hostname,
    'server.port': Number(port || 443),
  });
  let status: number | undefined;
  try {
    const response = await send(span.headers());
    status = statusOf(response);
    return response;
  } finally {
    span.set({ 'http.response.status_code': status });
    span.end(status === undefined || status >= 400);
  }
}

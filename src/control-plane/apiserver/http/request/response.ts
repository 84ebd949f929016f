import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { ApiError } from '../../../../kube/api/machinery/errors.ts';
import { auditIdOf } from '../../audit/audit-id.ts';
import { NEWLINE, render } from '../encoding/encode.ts';
import { COMPRESS_FROM, gzipOptions } from '../encoding/gzip.ts';
import { negotiate, plainJson, type Representation, wantsPretty, withPretty } from '../encoding/negotiate.ts';
import { encodeStatus } from '../encoding/protobuf.ts';
import type { Exchange, ResponseHeaders } from '../transport/exchange.ts';

const compress = promisify(gzip);
/** zlib's state for one stream. */
const ZLIB_BYTES = 256 * 1024;

/** Headers of every response. Intermediaries must not cache it. */
export function commonHeaders(exchange: Exchange, contentType: string): Record<string, string | readonly string[]> {
  return {
    'audit-id': auditIdOf(exchange),
    'cache-control': 'no-cache, private',
    'content-type': contentType,
  };
}

/** Printable ASCII that needs no escaping. */
const plain = /^[\x20\x21\x23-\x5b\x5d-\x7e]*$/;

/** RFC 7234 Warning headers with code 299 and no agent. */
export function warningHeader(messages: readonly string[]): readonly string[] {
  return messages.map((message) => {
    if (plain.test(message)) return `299 - "${message}"`;
    // Control characters would end the header; quotes would end the text.
    const text = message.replace(/\p{Cc}/gu, ' ').replace(/["\\]/g, '\\$&');
    // Encode UTF-8 as Latin-1, since headers are bytes.
    return `299 - "${Buffer.from(text).toString('latin1')}"`;
  });
}

export function acceptsGzip(exchange: Exchange): boolean {
  const accepted = exchange.headers['accept-encoding'];
  if (typeof accepted !== 'string' || !accepted.includes('gzip')) return false;
  return accepted.split(',').some((coding) => {
    const [name, ...parameters] = coding.split(';').map((part) => part.trim());
    return name === 'gzip' && !parameters.some((p) => /^q=0(\.0*)?$/.test(p));
  });
}

/** Sends serialized JSON, given without a final newline, in the negotiated format. */
export function respondJson(
  exchange: Exchange,
  status: number,
  json: Buffer,
  rep: Representation,
  warnings: readonly string[] = [],
): void | Promise<void> {
  const headers = commonHeaders(exchange, rep.mediaType);
  if (warnings.length > 0) headers.warning = warningHeader(warnings);
  if (rep !== plainJson) json = render(json, rep);
  if (json.length > COMPRESS_FROM && acceptsGzip(exchange)) return respondGzip(exchange, status, headers, json);
  exchange.respond(status, headers, endsInNewline(rep) && json.at(-1) !== 0x0a ? [json, NEWLINE] : [json]);
}

const endsInNewline = (rep: Representation): boolean => rep.mediaType === 'application/json' && !rep.pretty;

export async function respondGzip(
  exchange: Exchange,
  status: number,
  headers: ResponseHeaders,
  body: Buffer,
): Promise<void> {
  const { claim } = exchange;
  const bytes = claim.limited(body.length + ZLIB_BYTES);
  claim.add(bytes);
  if (claim.isClosed) return;
  const packed = await compress(body, gzipOptions);
  claim.add(-bytes);
  exchange.respond(status, packedHeaders(headers), [packed]);
}

/** Adds the headers of a gzip response. */
export function packedHeaders(headers: ResponseHeaders): ResponseHeaders {
  const vary = headers.vary === undefined ? 'Accept-Encoding' : `${headers.vary}, Accept-Encoding`;
  return { ...headers, 'content-encoding': 'gzip', vary };
}

export function respondText(exchange: Exchange, status: number, text: string, more: ResponseHeaders = {}): void {
  const headers = commonHeaders(exchange, 'text/plain; charset=utf-8');
  exchange.respond(status, { ...headers, 'x-content-type-options': 'nosniff', ...more }, [Buffer.from(text)]);
}

/** The plain text 404 of Go's HTTP mux. */
export function respondNoSuchPath(exchange: Exchange): void {
  respondText(exchange, 404, '404 page not found\n');
}

const anything = { table: false, metadata: false, protobuf: true, stream: false };

/** Sends an error as a metav1.Status, without internal details. */
export function respondError(exchange: Exchange, error: ApiError, warnings: readonly string[] = []): void {
  let rep = plainJson;
  try {
    rep = negotiate(exchange.headers.accept, anything);
    if (isForHumans(exchange)) rep = withPretty(rep);
  } catch {
    // If no accepted type is supported, fall back to indented JSON.
    rep = withPretty(rep);
  }
  if (rep.mediaType === 'application/vnd.kubernetes.protobuf') {
    const envelope = encodeStatus(error.status);
    exchange.respond(error.code, errorHeaders(exchange, rep, error, warnings), [envelope]);
    return;
  }
  const body = Buffer.from(JSON.stringify(error.status));
  exchange.respond(
    error.code,
    errorHeaders(exchange, rep, error, warnings),
    endsInNewline(rep) ? [body, NEWLINE] : [render(body, rep)],
  );
}

/** `wantsPretty` for a request that may not have been parsed. */
function isForHumans({ url, headers }: Exchange): boolean {
  const mark = url.indexOf('?');
  const query = mark < 0 ? undefined : new URLSearchParams(url.slice(mark + 1));
  return wantsPretty(query, headers['user-agent'] ?? '');
}

function errorHeaders(
  exchange: Exchange,
  rep: Representation,
  error: ApiError,
  warnings: readonly string[],
): ResponseHeaders {
  const headers = commonHeaders(exchange, rep.mediaType);
  if (warnings.length > 0) headers.warning = warningHeader(warnings);
  const retryAfter = error.status.details?.retryAfterSeconds;
  if (retryAfter) headers['retry-after'] = String(retryAfter);
  if (error.code === 403) headers['x-content-type-options'] = 'nosniff';
  return headers;
}

import type { IncomingMessage } from 'node:http';
import { PassThrough, pipeline, Readable, type Transform } from 'node:stream';
import { createBrotliDecompress, createGunzip } from 'node:zlib';
import { BROTLI_BYTES } from '../../in-flight/costs.ts';
import type { Exchange } from '../transport/exchange.ts';
import { relay, relayedHeaders } from '../upstream/forward.ts';

/** Where a proxied backend appears to its client. */
export interface ProxyMount {
  /** URL-encoded, without a trailing slash: "/api/v1/namespaces/default/pods/web/proxy". */
  readonly prefix: string;
  /** HOST:PORT by which the backend may refer to itself. */
  readonly authorities: readonly string[];
}

const decoders = new Map<string, () => Transform>([
  ['identity', () => new PassThrough()],
  ['gzip', () => createGunzip()],
  ['br', () => createBrotliDecompress()],
]);

/** Points a link to the backend at the proxy. Relative links and links to other hosts work as they are. */
export function prefixLink(link: string, { prefix, authorities }: ProxyMount): string {
  const [, scheme = 'http:', authority, rest = ''] =
    /^(?:(https?:)?\/\/([^/?#]*))?(.*)$/is.exec(link.trimStart()) ?? [];
  const withPort = `${authority}:${scheme.toLowerCase() === 'http:' ? 80 : 443}`;
  const own =
    authority === undefined ? rest.startsWith('/') : authorities.includes(authority) || authorities.includes(withPort);
  if (!own) return link;
  const path = rest.startsWith('/') ? rest : `/${rest}`;
  return path.startsWith(prefix) ? path : prefix + path;
}

/** Relays a backend's response with the proxy's prefix added to its redirect and to the links in its HTML. */
export async function relayProxied(exchange: Exchange, response: IncomingMessage, mount: ProxyMount): Promise<void> {
  const status = response.statusCode ?? 502;
  const { location, 'content-type': type = '', 'content-encoding': encoding = 'identity' } = response.headers;
  const headers = { ...relayedHeaders(response) };
  if (location !== undefined) headers.location = prefixLink(location, mount);
  const decoder = decoders.get(encoding.toLowerCase());
  const wholeBody = exchange.method !== 'HEAD' && ![204, 206, 304].includes(status);
  if (!decoder || !wholeBody || !/^text\/html\s*(;|$)/i.test(type)) {
    return relay(exchange, response, exchange.stream(status, headers));
  }
  if (encoding.toLowerCase() === 'br') exchange.claim.addEstimate(BROTLI_BYTES);
  // Errors reach the reader of the last stream.
  const html = pipeline(response, decoder(), () => {});
  const { rewriteHtmlLinks } = await import('./html-links.ts');
  const body = Readable.from(
    rewriteHtmlLinks(html, (link) => prefixLink(link, mount)),
    { objectMode: false },
  );
  delete headers['content-length'];
  delete headers['content-encoding'];
  await relay(exchange, body, exchange.stream(status, headers));
  response.destroy();
}

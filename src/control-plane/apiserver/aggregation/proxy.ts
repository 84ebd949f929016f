/** Proxies requests to extension API servers. */

import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { traceHttpCall } from '../../../kube/component-base/tracing/http.ts';
import { readBody } from '../http/encoding/bodies.ts';
import type { Request } from '../http/request/request.ts';
import { commonHeaders, respondText } from '../http/request/response.ts';
import { type Exchange, hopByHop, type Upgrade } from '../http/transport/exchange.ts';
import { ownPath } from '../http/transport/request-info.ts';
import { relay, relayedHeaders } from '../http/upstream/forward.ts';
import { forwardableHeaders, forwardablePath } from '../http/upstream/forwardable.ts';
import { joinUpgraded } from '../http/upstream/upgrade.ts';
import { RemoteError, type RemoteServer } from './remote-server.ts';

/** Stripped from responses: the backend's CORS policy must not apply to this server's origin. */
const corsHeaders = ['credentials', 'headers', 'methods', 'origin'].map((what) => `access-control-allow-${what}`);

/** Proxies an authorized request to an extension API server as the requesting user. */
export async function proxyRequest(request: Request, server: RemoteServer, bodyLimit: number): Promise<void> {
  const { exchange, user, info } = request;
  // Dot segments are never valid names, and the backend could resolve them to an unauthorized path.
  if (info.path.split('/').some((part) => part === '.' || part === '..')) {
    respondText(exchange, 400, '400 Bad Request');
    return;
  }
  // The client and the backend get the same audit ID, so that audit logs can be joined.
  const own = commonHeaders(exchange, '');
  if (exchange.upgrade) return proxyUpgrade(request, exchange.upgrade, server, own);
  try {
    const { method } = exchange;
    const body = method === 'GET' || method === 'HEAD' ? undefined : await readBody(exchange, bodyLimit);
    const headers = Object.fromEntries(
      Object.entries(forwarded(exchange, own)).filter(([name]) => !hopByHop.has(name)),
    );
    delete headers['content-length'];
    headers['x-forwarded-proto'] = 'https';
    headers['x-forwarded-uri'] = exchange.url.split('?', 1)[0];
    const path = forwardablePath(info.path, exchange);
    const ask = (trace?: Record<string, string>) =>
      server.ask({ method, path, headers: { ...headers, ...trace }, user, body, signal: exchange.signal });
    if (!request.span) return await passOn(exchange, await ask(), own);
    // It belongs to the client's trace, which is not continued for every client.
    delete headers.tracestate;
    const { name, namespace, port = 443 } = server.service.spec.service ?? {};
    const url = `https://${name}.${namespace}.svc:${port}${ownPath(info)}`;
    await passOn(
      exchange,
      await traceHttpCall(request.span, { method, url }, ask, ({ statusCode }) => statusCode),
      own,
    );
  } catch (error) {
    if (!(error instanceof RemoteError) || exchange.status !== 0) throw error;
    respondText(exchange, 503, `error trying to reach service: ${error.message}\n`);
  }
}

async function passOn(exchange: Exchange, answer: IncomingMessage, own: OwnHeaders): Promise<void> {
  const code = answer.statusCode ?? 502;
  if (code >= 300 && code <= 399 && answer.headers.location) {
    // A client would follow the redirect with its credentials.
    answer.destroy();
    const text = Buffer.from('the backend attempted to redirect this request, which is not permitted');
    exchange.respond(502, { ...own, 'content-type': 'text/plain; charset=utf-8' }, [text]);
    return;
  }
  const theirs = relayedHeaders(answer);
  const headers: Record<string, string | readonly string[]> = {
    ...theirs,
    'audit-id': own['audit-id'] ?? '',
    'cache-control': [own['cache-control'] ?? [], theirs['cache-control'] ?? []].flat(),
  };
  for (const name of corsHeaders) delete headers[name];
  const bare = exchange.method === 'HEAD' || code === 304 || code === 204;
  if (!bare) return relay(exchange, answer, exchange.stream(code, headers));
  answer.resume();
  exchange.respond(code, headers, []);
}

type OwnHeaders = ReturnType<typeof commonHeaders>;

function forwarded(exchange: Exchange, own: OwnHeaders): OutgoingHttpHeaders {
  const headers: OutgoingHttpHeaders = forwardableHeaders(exchange);
  const before = exchange.headers['x-forwarded-for'];
  const client = exchange.connection.remoteAddress;
  headers['x-forwarded-for'] = before ? `${before}, ${client}` : client;
  headers['audit-id'] = String(own['audit-id']);
  return headers;
}

/** After a successful upgrade, bytes are relayed in both directions without being parsed. */
async function proxyUpgrade(
  { exchange, user, info }: Request,
  upgrade: Upgrade,
  server: RemoteServer,
  own: OwnHeaders,
): Promise<void> {
  try {
    const { method, signal } = exchange;
    const { answer, upgraded } = await server.upgrade({
      method,
      path: forwardablePath(info.path, exchange),
      headers: forwarded(exchange, own),
      user,
      signal,
    });
    const code = answer.statusCode ?? 0;
    if (upgraded) {
      joinUpgraded(upgrade, { answer, upgraded });
    } else if (code >= 400) {
      await relay(exchange, answer, exchange.stream(code, relayedHeaders(answer)));
    } else {
      answer.destroy();
      throw new RemoteError(`invalid upgrade response: status code ${code}`);
    }
  } catch (error) {
    if (!(error instanceof RemoteError) || exchange.status !== 0) throw error;
    respondText(exchange, 503, `${error.message === 'EOF' ? 'unexpected EOF' : error.message}\n`);
  }
}

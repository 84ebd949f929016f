import { connect as connectTcp, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { errors } from '../../../api/errors.ts';
import type { KubeletAddress } from '../../../component-base/node-connector.ts';
import type { Destination } from '../../../component-base/node-tunnel.ts';
import { joinSockets } from '../../../utils/sockets.ts';
import type { Exchange } from '../transport/exchange.ts';
import { forwardableHeaders } from './forwardable.ts';

/** Where a request is passed on to; without `tls` in the clear. */
export interface Upstream extends Destination {
  readonly tls?: KubeletAddress['tls'];
}

/** How long a backend may take to accept a connection. */
const CONNECT_MS = 30_000;

export const authorityOf = ({ host, port }: Upstream): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** The client's headers as a backend gets them. */
export function forwardedHeaders(exchange: Exchange, upstream: Upstream): Record<string, string | string[]> {
  const headers = forwardableHeaders(exchange);
  headers.host = authorityOf(upstream);
  headers['x-forwarded-for'] = exchange.connection.remoteAddress;
  headers['x-forwarded-proto'] = 'https';
  if (exchange.headers.host) headers['x-forwarded-host'] = exchange.headers.host;
  return headers;
}

/**
 * Passes an upgrade on to a backend and from then on every byte both ways; the protocols (SPDY, WebSocket) are the
 * two ends' business. Rejects with ApiError where the backend cannot be reached.
 */
export async function tunnel(exchange: Exchange, upstream: Upstream, path: string): Promise<void> {
  const { upgrade } = exchange;
  if (!upgrade) throw errors.badRequest('Upgrade request required');
  const backend = await dial(upstream, exchange.signal);
  const head = [`${exchange.method} ${path} HTTP/1.1`];
  for (const [name, value] of Object.entries(forwardedHeaders(exchange, upstream))) {
    for (const one of typeof value === 'string' ? [value] : value) head.push(`${name}: ${one}`);
  }
  upgrade.take();
  const client = upgrade.socket;
  backend.write(`${head.join('\r\n')}\r\n\r\n`);
  if (upgrade.head.length > 0) backend.write(upgrade.head);
  joinSockets(client, backend);
}

function dial(upstream: Upstream, signal: AbortSignal): Promise<Duplex> {
  const { host, port, tls } = upstream;
  return new Promise((resolve, reject) => {
    const tunnelled = upstream.tunnel?.open(host, port);
    const socket = tls
      ? connectTls({ host, port, socket: tunnelled, ...tls })
      : (tunnelled ?? connectTcp({ host, port }));
    socket.once(tls ? 'secureConnect' : 'connect', () => ready());
    const timer = setTimeout(() => fail(`no response from ${host}:${port}`), CONNECT_MS);
    const fail = (why: string) => {
      socket.destroy();
      clearTimeout(timer);
      signal.removeEventListener('abort', gone);
      reject(errors.internal(`error dialing backend: ${why}`));
    };
    const gone = () => fail('the client disconnected');
    const refused = (error: Error) => fail(error.message);
    const ready = () => {
      socket.off('error', refused);
      clearTimeout(timer);
      signal.removeEventListener('abort', gone);
      resolve(socket);
    };
    if (socket instanceof Socket) socket.setNoDelay(true);
    socket.once('error', refused);
    signal.addEventListener('abort', gone, { once: true });
  });
}

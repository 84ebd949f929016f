import type { RequestListener } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { Socket } from 'node:net';
import type { TlsOptions } from 'node:tls';
import { defaultLimits, type Limits } from '../../../kube/component-base/http/limits.ts';
import { ConnectionCount } from '../../../lib/net/connection-count.ts';

/** The applicable API server limits, plus the kubelet server's own. */
export interface ServerLimits
  extends Pick<
    Limits,
    | 'bodyTimeoutMs'
    | 'connections'
    | 'connectionsPerAddress'
    | 'handshakeTimeoutMs'
    | 'headerBytes'
    | 'headersTimeoutMs'
    | 'idleTimeoutMs'
  > {
  /** How long a client may leave its response unread. */
  readonly stalledMs: number;
  /** How long a session or log may be idle or unread (--streaming-connection-idle-timeout). */
  readonly streamIdleMs: number;
}

export const defaultServerLimits: ServerLimits = {
  ...defaultLimits,
  stalledMs: 60_000,
  streamIdleMs: 4 * 3_600_000,
};

/** An HTTPS server that enforces the limits. It is not listening yet. */
export function createLimitedServer(tls: TlsOptions, limits: ServerLimits, listener: RequestListener): Server {
  const server = createServer(
    {
      ...tls,
      handshakeTimeout: limits.handshakeTimeoutMs,
      maxHeaderSize: limits.headerBytes,
      headersTimeout: limits.headersTimeoutMs,
      requestTimeout: limits.bodyTimeoutMs,
      connectionsCheckingInterval: limits.headersTimeoutMs / 2,
      keepAliveTimeout: limits.idleTimeoutMs,
    },
    listener,
  );
  const connections = new ConnectionCount(limits);
  server.on('connection', (socket: Socket) => {
    if (!connections.admit(socket)) socket.destroy();
  });
  server.on('tlsClientError', (_error, socket) => socket.destroy());
  // Disconnects a client that stops reading its response.
  return server.setTimeout(limits.stalledMs);
}

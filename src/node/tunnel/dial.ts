import { WebSocket } from 'ws';
import { ApiError } from '../../kube/api/machinery/errors.ts';
import type { ClientConfig } from '../../kube/client/http/config.ts';
import { serverAgent } from '../../kube/client/http/http1.ts';
import { identityHeaders } from '../../kube/client/http/identity.ts';
import { MAX_TUNNEL_MESSAGE_BYTES, TUNNEL_PROTOCOL } from '../../kube/component-base/node-tunnel.ts';
import { zeroMask } from '../../lib/net/websocket-mask.ts';

const TIMEOUT_MS = 5_000;

/** Opens the tunnel of `node` to an API server; the socket is paused. Rejects with an ApiError if the server refuses. */
export async function dialTunnel(config: ClientConfig, node: string): Promise<WebSocket> {
  const identity = await identityHeaders(config);
  const url = `${config.server.replace(/\/$/, '')}/api/v1/nodes/${encodeURIComponent(node)}/tunnel`;
  const socket = new WebSocket(url, TUNNEL_PROTOCOL, {
    headers: { 'user-agent': 'skiff-tunnel', ...identity },
    agent: serverAgent(config),
    maxPayload: MAX_TUNNEL_MESSAGE_BYTES,
    perMessageDeflate: false,
    generateMask: zeroMask,
  });
  const timer = setTimeout(() => socket.terminate(), TIMEOUT_MS).unref();
  return new Promise<WebSocket>((resolve, reject) => {
    socket.on('error', reject).once('open', () => {
      // The server may open a stream before the caller has added its listeners.
      socket.pause();
      resolve(socket);
    });
    socket.once('unexpected-response', (_, { statusCode: code = 500 }) => {
      const message = `the server responded with ${code}`;
      reject(new ApiError({ apiVersion: 'v1', kind: 'Status', metadata: {}, status: 'Failure', code, message }));
      socket.terminate();
    });
  }).finally(() => clearTimeout(timer));
}

import { request as httpRequest } from 'node:http';
import { connect as connectTcp, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { errors } from '../../../../kube/api/machinery/errors.ts';
import { messageOf } from '../../../../lib/errors/message-of.ts';
import type { Exchange } from '../transport/exchange.ts';
import { relay, relayedHeaders } from './forward.ts';
import { joinUpgraded, type UpgradeAnswer } from './upgrade.ts';
import { forwardedHeaders, type Upstream } from './upstream.ts';

/** How long a backend may take to accept a connection. */
const CONNECT_MS = 30_000;
/** Timeout for the backend's response. A kubelet first waits for the runtime to start the stream. */
const ANSWER_MS = 120_000;

/**
 * Passes an upgrade request to a backend, and joins the two connections if it answers 101. An error response is relayed,
 * and ends both. Rejects with ApiError if the backend cannot be reached or answers anything else.
 */
export async function tunnel(exchange: Exchange, upstream: Upstream, path: string): Promise<void> {
  const { upgrade, headers } = exchange;
  if (!upgrade) throw errors.badRequest('Upgrade request required');
  if (headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0)
    throw errors.badRequest('an upgrade request must not have a body');
  // The backend may start a command.
  exchange.claim.isRefusable = false;
  const backend = await dial(upstream, exchange.signal);
  const { answer, upgraded } = await requestUpgrade(exchange, backend, upstream, path).catch((error: unknown) => {
    backend.destroy();
    throw errors.serviceUnavailable(`error trying to reach service: ${messageOf(error)}`);
  });
  if (upgraded) return joinUpgraded(upgrade, { answer, upgraded });
  try {
    const code = answer.statusCode ?? 0;
    if (code < 400) throw errors.serviceUnavailable(`invalid upgrade response: status code ${code}`);
    await relay(exchange, answer, exchange.stream(code, relayedHeaders(answer)));
  } finally {
    backend.destroy();
  }
}

async function requestUpgrade(
  exchange: Exchange,
  backend: Duplex,
  upstream: Upstream,
  path: string,
): Promise<UpgradeAnswer> {
  const { method, signal } = exchange;
  // Without a length, Node would send an empty chunked body, which the backend would read as the new protocol.
  const headers = { ...forwardedHeaders(exchange, upstream), ...(method !== 'GET' && { 'content-length': '0' }) };
  const sent = httpRequest({ method, path, headers, createConnection: () => backend });
  const gone = () => sent.destroy(new Error('the client disconnected'));
  const timer = setTimeout(() => sent.destroy(new Error('timed out waiting for the upgrade response')), ANSWER_MS);
  signal.addEventListener('abort', gone);
  try {
    return await new Promise((resolve, reject) => {
      sent.once('upgrade', (answer, socket, head) => resolve({ answer, upgraded: { socket, head } }));
      sent.once('response', (answer) => resolve({ answer }));
      sent.on('error', reject).end();
    });
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', gone);
  }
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

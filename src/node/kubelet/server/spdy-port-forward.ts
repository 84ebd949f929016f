import type { Duplex } from 'node:stream';
import type { Clock } from '../../../lib/async/clock.ts';
import { whenClosed } from '../../../lib/net/sockets.ts';
import { rpcMessage } from '../../container-runtime/util/rpc-error.ts';
import { serveSpdy } from './spdy/server.ts';
import { SpdySession } from './spdy/session.ts';

export interface PortForwardOptions {
  /** Opens a port-forward session with the runtime, or with an API server. */
  readonly dial: () => Promise<Duplex>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const MAX_ERROR_LENGTH = 4096;
/** How long a response must pause before the client's half-close is passed on. */
const HALF_CLOSE_QUIET = 250;
/** On a busy node, a download pauses for longer than that by itself. */
const DOWNLOAD = { bytes: 64 * 1024, quiet: 5000 };
/** kubectl ends the whole port-forward at any error, and these concern a single connection. */
const connectionError = /connection reset by peer|broken pipe/;

/**
 * Serves a port-forward session in SPDY. Each forwarded connection gets its own session with the runtime: containerd stops
 * reading a session for good when data arrives for a connection that the pod has closed.
 */
export async function serveSpdyPortForward(client: Duplex, options: PortForwardOptions): Promise<void> {
  const unpaired = new Map<string, Duplex>();
  const connections = new Set<Promise<void>>();
  serveSpdy(client, (stream, headers) => {
    const type = headers.get('streamtype');
    const port = headers.get('port') ?? '';
    const request = headers.get('requestid') ?? '';
    const other = unpaired.get(request);
    if (type === 'error') stream.resume();
    if (!other) return void unpaired.set(request, stream);
    unpaired.delete(request);
    const [data, errors] = type === 'error' ? [other, stream] : [stream, other];
    const connection = forwardConnection(data, port, options)
      .catch((error: unknown) => `error forwarding port ${port}: ${rpcMessage(error)}`)
      .then((message) => {
        connections.delete(connection);
        if (message !== '' && !connectionError.test(message)) errors.write(message);
        data.removeAllListeners('data').resume();
        for (const one of [errors, data]) one.end(() => one.destroy());
      });
    connections.add(connection);
  });
  const stop = () => client.destroy();
  options.signal.addEventListener('abort', stop, { once: true });
  await whenClosed(client);
  options.signal.removeEventListener('abort', stop);
  await Promise.all(connections);
}

/** Copies one connection both ways. Resolves with the runtime's error message, or "". */
export async function forwardConnection(
  data: Duplex,
  port: string,
  { dial, clock, signal }: PortForwardOptions,
): Promise<string> {
  if (!/^\d{1,5}$/.test(port) || Number(port) < 1 || Number(port) > 65_535) throw new Error('not a port number');
  const runtime = await dial();
  const session = new SpdySession(runtime);
  const stop = () => session.destroy();
  let message = '';
  let open = 2;
  let responding = false;
  let bytesAfterHalfClose = 0;
  const end = () => {
    if (runtime.destroyed && !data.destroyed) message ||= `error forwarding port ${port}: lost the container runtime`;
    if (--open === 0) stop();
  };
  const onError = (chunk: Buffer) => {
    if (message.length < MAX_ERROR_LENGTH) message += chunk.toString();
  };
  const onData = (chunk: Buffer) => {
    responding = true;
    if (data.readableEnded) bytesAfterHalfClose += chunk.length;
    if (!data.write(chunk)) session.pause();
  };
  session.open({ port, requestID: '0', streamType: 'error' }, { data: onError, end }).end();
  const upstream = session.open({ port, requestID: '0', streamType: 'data' }, { data: onData, end });
  // containerd closes the connection one second after the client's half-close, even in the middle of a response.
  const endWhenQuiet = () => {
    if (runtime.destroyed) return;
    responding = runtime.isPaused();
    const quiet = bytesAfterHalfClose < DOWNLOAD.bytes ? HALF_CLOSE_QUIET : DOWNLOAD.quiet;
    clock.after(quiet, () => (responding ? endWhenQuiet() : upstream.end()));
  };
  data.on('data', (chunk: Buffer) => upstream.write(chunk) || data.pause());
  data.on('drain', () => session.resume());
  runtime.on('drain', () => data.resume());
  if (data.readableEnded) endWhenQuiet();
  else data.once('end', endWhenQuiet);
  void whenClosed(data).then(stop);
  signal.addEventListener('abort', stop, { once: true });
  await session.closed;
  signal.removeEventListener('abort', stop);
  return message;
}

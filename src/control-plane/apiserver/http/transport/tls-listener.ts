import { createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { defaultLimits, type Limits } from '../../../../kube/component-base/http/limits.ts';
import { contextChooser, type ServerTls, secureOptions } from '../../../../kube/component-base/http/tls-options.ts';
import type { Logger } from '../../../../lib/log.ts';
import type { Claim, MemoryBudget } from '../../../../lib/memory/memory-budget.ts';
import { ConnectionCount } from '../../../../lib/net/connection-count.ts';
import { CONNECTION_BYTES } from '../../in-flight/costs.ts';
import { unauthenticated } from '../../in-flight/tenant.ts';
import { afterFirstBytes } from './first-bytes.ts';
import { HandshakeQueue } from './handshake-queue.ts';

interface TlsListenerOptions {
  readonly tls: ServerTls;
  readonly limits: Limits;
  readonly log: Logger;
  readonly memory: MemoryBudget;
  /** Takes ownership of a socket after its handshake. The claim ends with the socket. */
  readonly onConnection: (socket: TLSSocket, claim: Claim) => void;
  readonly onHandshakeFailure: () => void;
}

interface TlsListener {
  /** Each call adds an address. */
  listen(port: number, host: string): Promise<{ readonly address: string; readonly port: number }>;
  reload(tls: ServerTls): void;
  /** Stops accepting and aborts handshakes. Resolves once the established connections have closed too. */
  close(): Promise<void>;
}

/**
 * Node keeps a TLS read buffer of 64 KiB for each connection, but one of 16 KiB if the ClientHello was read before. Uploads
 * then need more system calls, so that is only done beyond this many connections.
 */
export const MANY_CONNECTIONS = 256;

const endpointsOf = (socket: Socket): string => `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`;

/** Accepts connections within the limits, and queues their TLS handshakes. */
export function createTlsListener(options: TlsListenerOptions): TlsListener {
  const { limits, log, onHandshakeFailure } = options;
  const connections = new ConnectionCount(limits);
  /** By `endpointsOf`, since a TLSSocket does not name the socket that it wraps. */
  const handshaking = new Map<string, { readonly socket: Socket; readonly claim: Claim }>();
  let started = 0;
  let choose = contextChooser(options.tls);
  const tls = createTlsServer(
    {
      ...secureOptions(options.tls),
      requestCert: options.tls.ca !== undefined,
      rejectUnauthorized: false,
      ALPNProtocols: ['h2', 'http/1.1'],
      ...(options.tls.sni && { SNICallback: (host, done) => done(null, choose(host)) }),
      handshakeTimeout: limits.handshakeTimeoutMs,
    },
    (socket) => {
      const key = endpointsOf(socket);
      const claim = handshaking.get(key)?.claim;
      handshaking.delete(key);
      if (!claim || claim.isClosed) return void socket.destroy();
      claim.onEvicted = () => socket.destroy();
      options.onConnection(socket, claim);
    },
  );
  const handshakes = new HandshakeQueue<Socket>({
    start(socket) {
      const key = endpointsOf(socket);
      const claim = options.memory.open(unauthenticated);
      claim.onEvicted = () => socket.destroy();
      handshaking.set(key, { socket, claim });
      started++;
      socket.once('close', () => {
        started--;
        handshaking.delete(key);
        claim.close();
      });
      claim.addOverhead(CONNECTION_BYTES);
      if (claim.isClosed) return;
      const shakeHands = () => void tls.emit('connection', socket);
      if (started <= MANY_CONNECTIONS) shakeHands();
      else afterFirstBytes(socket, limits.handshakeTimeoutMs, shakeHands, onHandshakeFailure);
    },
    timeoutMs: limits.handshakeTimeoutMs,
    onTimeout: onHandshakeFailure,
    monotonicNow: () => performance.now(),
  });
  const listeners: Server[] = [];
  const accept = (socket: Socket) => {
    if (connections.admit(socket)) handshakes.add(socket);
    else socket.destroy();
  };
  tls.on('tlsClientError', (error, socket) => {
    // Node leaves the socket open after a handshake timeout.
    socket.destroy();
    onHandshakeFailure();
    log.debug({ err: error }, 'TLS handshake failed');
  });

  return {
    listen: (port, host) =>
      new Promise((resolve, reject) => {
        const listener = createTcpServer({ pauseOnConnect: true, noDelay: true }, accept);
        listener.once('error', reject);
        // With the default backlog of 511, nodes that reconnect together are dropped into TCP's exponential backoff.
        listener.listen({ port, host, backlog: defaultLimits.connections }, () => {
          listeners.push(listener);
          listener.off('error', reject);
          listener.on('error', (error) => log.error({ err: error }, 'listener failed'));
          const bound = listener.address();
          if (bound && typeof bound === 'object') resolve(bound);
          else reject(new Error('the listener closed before it was bound'));
        });
      }),
    reload(next) {
      choose = contextChooser(next);
      tls.setSecureContext(secureOptions(next));
    },
    async close() {
      const closed = listeners.map((listener) => new Promise((resolve) => listener.close(resolve)));
      handshakes.close();
      for (const { socket } of handshaking.values()) socket.destroy();
      await Promise.all(closed);
    },
  };
}

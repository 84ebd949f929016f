// The node tunnel's protocol over the standard streams of `docker exec`. It needs no port and no credentials.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Duplex, type Readable, type Writable } from 'node:stream';
import { WebSocket, WebSocketServer } from 'ws';
import { Multiplexer } from '../../tunnel/multiplexer.ts';
import { serveDials } from '../../tunnel/serve-dials.ts';
import { LOOPBACK } from './ports.ts';

const HANDSHAKE_TIMEOUT_MS = 30_000;

/** The container's end. Resolves when the other end is gone. */
export async function serveTunnel(readable: Readable, writable: Writable): Promise<void> {
  const server = createServer();
  new WebSocketServer({ server }).on('connection', (socket) => {
    new Multiplexer(
      socket,
      serveDials((address) => address === LOOPBACK),
    );
  });
  const connection = Duplex.from({ readable, writable });
  server.emit('connection', connection);
  await new Promise((resolve) => connection.on('error', resolve).once('close', resolve));
}

/** The host's end. */
export async function openTunnel(readable: Readable, writable: Writable): Promise<Multiplexer> {
  const socket = new WebSocket('ws://node', { createConnection: () => Duplex.from({ readable, writable }) });
  const tunnel = new Multiplexer(socket);
  await once(socket, 'open', { signal: AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS) });
  return tunnel;
}

import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import { ConnectionCount } from '../../component-base/http/connection-count.ts';
import type { Logger } from '../../utils/log.ts';
import type { Resolver } from './resolver.ts';

type Responder = Pick<Resolver, 'respond'>;

export interface Listener {
  readonly address: string;
  /** The bound port, even if 0 was requested. */
  readonly port: number;
  close(): Promise<void>;
}

/** TCP connection limits, in total and per client, since a pod can hold connections open indefinitely. */
const limits = { connections: 256, connectionsPerAddress: 32 };
/** Maximum pending queries per connection. Reading pauses at this limit. */
const MAX_PIPELINED = 32;
/** Absorbs bursts; the kernel caps it at net.core.rmem_max. */
const RECEIVE_BUFFER_BYTES = 1024 * 1024;
const IDLE_MS = 10_000;
/** Maximum UDP queries waiting for an upstream. Further ones are dropped, as with a full socket buffer. */
const MAX_WAITING = 4000;

/** Listens on UDP and TCP at the same address and port. Rejects when one of them is taken. */
export async function listen(resolver: Responder, address: string, port: number, log: Logger): Promise<Listener> {
  const count = new ConnectionCount(limits);
  const tcp = createServer((socket) => {
    if (count.admit(socket)) serveConnection(socket, resolver);
    else socket.destroy();
  });
  await new Promise<void>((resolve, reject) => {
    tcp.once('error', reject);
    tcp.listen({ host: address, port }, () => resolve());
  });
  tcp.on('error', (error) => log.warn({ err: error }, 'DNS TCP listener failed'));
  const bound = tcp.address();
  const actual = typeof bound === 'object' && bound ? bound.port : port;
  const connections = new Set<Socket>();
  tcp.on('connection', (socket) => {
    connections.add(socket);
    socket.on('close', () => connections.delete(socket));
  });
  try {
    const udp = await listenUdp(resolver, address, actual, log);
    return {
      address,
      port: actual,
      close: async () => {
        for (const socket of connections) socket.destroy();
        await Promise.all([closeTcp(tcp), new Promise<void>((resolve) => udp.close(() => resolve()))]);
      },
    };
  } catch (error) {
    await closeTcp(tcp);
    throw error;
  }
}

function closeTcp(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}

async function listenUdp(resolver: Responder, address: string, port: number, log: Logger): Promise<UdpSocket> {
  const family = isIPv6(address) ? 6 : 4;
  const udp = createSocket({
    type: `udp${family}`,
    recvBufferSize: RECEIVE_BUFFER_BYTES,
    // Every address here is numeric; the default lookup costs a tick per datagram.
    lookup: (host, _, done) => done(null, host, family),
  });
  await new Promise<void>((resolve, reject) => {
    udp.once('error', reject);
    udp.bind({ address, port }, () => {
      udp.removeListener('error', reject);
      resolve();
    });
  });
  udp.on('error', (error) => log.warn({ err: error }, 'DNS UDP socket failed'));
  let waiting = 0;
  let open = true;
  udp.on('close', () => {
    open = false;
  });
  udp.on('message', (message, from) => {
    if (from.port === 0) return;
    const answer = resolver.respond(message, 'udp');
    if (!answer) return;
    // A failed send is like any lost datagram: the client retries.
    const send = (bytes: Buffer) => open && udp.send(bytes, from.port, from.address);
    if (Buffer.isBuffer(answer)) {
      send(answer);
    } else if (waiting < MAX_WAITING) {
      waiting++;
      void answer.then(send).finally(() => waiting--);
    }
  });
  return udp;
}

/** Serves length-prefixed messages. Responses may be out of order (RFC 7766). */
function serveConnection(socket: Socket, resolver: Responder): void {
  let received = Buffer.alloc(0);
  let pending = 0;
  socket.setTimeout(IDLE_MS, () => socket.destroy());
  socket.on('error', () => socket.destroy());
  const send = (answer: Buffer) => {
    if (socket.destroyed) return;
    const length = Buffer.alloc(2);
    length.writeUInt16BE(answer.length);
    socket.write(Buffer.concat([length, answer]));
  };
  const drain = () => {
    while (pending < MAX_PIPELINED && received.length >= 2) {
      const length = received.readUInt16BE(0);
      if (received.length < 2 + length) break;
      const message = Buffer.from(received.subarray(2, 2 + length));
      received = received.subarray(2 + length);
      const answer = resolver.respond(message, 'tcp');
      if (!answer) {
        socket.destroy();
        return;
      }
      if (Buffer.isBuffer(answer)) {
        send(answer);
        continue;
      }
      pending++;
      void answer.then(send).finally(() => {
        pending--;
        drain();
      });
    }
    // Backpressure for a client that does not read responses or pipelines too many queries.
    if (pending >= MAX_PIPELINED || socket.writableNeedDrain) socket.pause();
    else socket.resume();
  };
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    drain();
  });
  socket.on('drain', drain);
}

import { createSocket, type RemoteInfo } from 'node:dgram';
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from '../../lib/log.ts';
import { ConnectionCount } from '../../lib/net/connection-count.ts';
import {
  bindToDuplicate,
  duplicateSocket,
  type OpenSocket,
  type SocketPair,
} from '../../node/dataplane/socket-handover.ts';
import type { BoundSockets } from './pod-sockets.ts';

export interface Responder {
  /** Never throws or rejects. Undefined if the message gets no response. */
  respond(message: Buffer, transport: 'udp' | 'tcp', source?: string): Buffer | Promise<Buffer> | undefined;
}

export interface Listener {
  readonly address: string;
  /** The bound port, even if 0 was requested. */
  readonly port: number;
  /** With `successor`, the same sockets in another process, it first answers the queries that it has received. */
  close(successor?: SocketPair): Promise<void>;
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
/** How long a server that hands over its sockets waits for upstreams and for TCP clients. */
const DRAIN_MS = 3000;
const DRAIN_POLL_MS = 10;

/**
 * Listens on UDP and TCP at the same address and port, or on `sockets`, which may be another process's. Rejects when one
 * of them is taken.
 */
export async function listen(
  resolver: Responder,
  address: string,
  port: number,
  log: Logger,
  sockets?: SocketPair | BoundSockets,
): Promise<Listener> {
  const count = new ConnectionCount(limits);
  const connections = new Set<Socket>();
  const tcp = createServer((socket) => {
    if (!count.admit(socket)) return void socket.destroy();
    connections.add(socket);
    socket.on('close', () => connections.delete(socket));
    serveConnection(socket, resolver);
  });
  await new Promise<void>((resolve, reject) => {
    tcp.once('error', reject);
    const fd = sockets && ('tcp' in sockets ? duplicateSocket(sockets.tcp) : sockets.tcpFd);
    tcp.listen(fd === undefined ? { host: address, port } : { fd }, () => resolve());
  });
  tcp.on('error', (error) => log.warn({ err: error }, 'DNS TCP listener failed'));
  const bound = tcp.address();
  const actual = typeof bound === 'object' && bound ? bound.port : port;
  try {
    const udp = await listenUdp(
      resolver,
      address,
      actual,
      log,
      sockets && ('udp' in sockets ? sockets.udp : sockets.udpFd),
    );
    return {
      address,
      port: actual,
      async close(successor) {
        // The successor has bound a pod's socket of its own, which gets the new queries. This one stays for the answers.
        const isSuperseded = sockets !== undefined && 'udpFd' in sockets;
        const closed = Promise.all([closeTcp(tcp), isSuperseded || udp.close(successor?.udp)]);
        const deadline = performance.now() + (successor ? DRAIN_MS : 0);
        if (successor && isSuperseded) await sleep(DRAIN_POLL_MS);
        while (udp.waiting() + connections.size > 0 && performance.now() < deadline) await sleep(DRAIN_POLL_MS);
        for (const socket of connections) socket.destroy();
        await Promise.all([closed, isSuperseded && udp.close(undefined)]);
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

async function listenUdp(
  resolver: Responder,
  address: string,
  port: number,
  log: Logger,
  inherited?: OpenSocket | number,
) {
  const family = isIPv6(address) ? 6 : 4;
  const newSocket = () =>
    createSocket({
      type: `udp${family}`,
      recvBufferSize: RECEIVE_BUFFER_BYTES,
      // Every address here is numeric; the default lookup costs a tick per datagram.
      lookup: (host, _, done) => done(null, host, family),
    });
  const udp = newSocket();
  if (typeof inherited === 'number') udp.bind({ fd: inherited });
  else if (inherited) bindToDuplicate(udp, inherited);
  else {
    await new Promise<void>((resolve, reject) => {
      udp.once('error', reject);
      udp.bind({ address, port }, () => {
        udp.removeListener('error', reject);
        resolve();
      });
    });
  }
  udp.on('error', (error) => log.warn({ err: error }, 'DNS UDP socket failed'));
  let waiting = 0;
  let open = true;
  let successor: OpenSocket | undefined;
  // A failed send is like any lost datagram: the client retries.
  const send = (bytes: Buffer, to: RemoteInfo) => {
    if (open) return udp.send(bytes, to.port, to.address);
    if (!successor) return;
    // Node cannot send from a socket without receiving. One that is closed in the same tick receives nothing.
    const brief = newSocket();
    try {
      bindToDuplicate(brief, successor);
      brief.send(bytes, to.port, to.address);
    } catch (error) {
      log.debug({ err: error }, 'cannot send a DNS response after the handover');
    } finally {
      brief.close();
    }
  };
  udp.on('message', (message, from) => {
    if (from.port === 0) return;
    const answer = resolver.respond(message, 'udp', from.address);
    if (!answer) return;
    if (Buffer.isBuffer(answer)) {
      send(answer, from);
    } else if (waiting < MAX_WAITING) {
      waiting++;
      void answer.then((bytes) => send(bytes, from)).finally(() => waiting--);
    }
  });
  return {
    waiting: () => waiting,
    close(next: OpenSocket | undefined): Promise<void> {
      open = false;
      successor = next;
      return new Promise((resolve) => udp.close(() => resolve()));
    },
  };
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
      const answer = resolver.respond(message, 'tcp', socket.remoteAddress);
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

import type { Duplex } from 'node:stream';

interface Linger {
  /** How long the peer has to close after the kernel has taken the last byte. */
  readonly ms: number;
  /** How much the peer may still send. */
  readonly discardBytes: number;
}

const FLUSH_TIMEOUT = 3_600_000;

export const whenClosed = (stream: Duplex): Promise<void> =>
  new Promise((resolve) => (stream.closed ? resolve() : stream.once('close', () => resolve())));

/** Closes towards a client, which may need long to read what the kernel still holds for it. */
export const closeClient = (socket: Duplex): void =>
  lingeringClose(socket, { ms: FLUSH_TIMEOUT, discardBytes: Number.POSITIVE_INFINITY });

/** Closes towards a backend. One that keeps writing is cut off: that is how it learns that its client is gone. */
export const closeBackend = (socket: Duplex): void => lingeringClose(socket, { ms: 60_000, discardBytes: 1024 * 1024 });

/**
 * Sends FIN and keeps reading until the peer closes. After close(2), any incoming byte, such as a ping, makes the kernel
 * reset the connection and drop what it has not sent yet.
 */
function lingeringClose(socket: Duplex, { ms, discardBytes }: Linger): void {
  if (socket.destroyed) return;
  const destroyAfter = (delay: number) => {
    if (socket.destroyed) return;
    const timer = setTimeout(() => socket.destroy(), delay).unref();
    socket.once('close', () => clearTimeout(timer));
  };
  let discarded = 0;
  socket.unpipe().removeAllListeners('data');
  socket.on('data', (chunk: Buffer) => {
    discarded += chunk.length;
    if (discarded > discardBytes) socket.destroy();
  });
  destroyAfter(FLUSH_TIMEOUT);
  socket.resume().end(() => destroyAfter(ms));
}

const BATCH_BYTES = 256 * 1024;

/** Like `pipe`, but with one write for each turn of the event loop. TLS delivers only 16 KiB at a time. */
function relay(from: Duplex, to: Duplex): void {
  from.on('data', (chunk: Buffer) => {
    if (!to.writable) return;
    if (!to.writableCorked) {
      to.cork();
      setImmediate(() => to.uncork());
    }
    if (!to.write(chunk) && to.writableLength >= BATCH_BYTES) from.pause();
  });
  to.on('drain', () => from.resume());
  if (from.readableEnded) to.end();
  else from.once('end', () => to.end()).resume();
}

/** Copies both ways with backpressure. When one side closes, the other still gets everything that was read. */
export function joinSockets(client: Duplex, backend: Duplex): void {
  for (const socket of [client, backend]) socket.on('error', () => socket.destroy());
  relay(client, backend);
  relay(backend, client);
  void whenClosed(client).then(() => closeBackend(backend));
  void whenClosed(backend).then(() => closeClient(client));
}

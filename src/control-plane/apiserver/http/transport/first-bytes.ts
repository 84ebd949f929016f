import type { Socket } from 'node:net';

/**
 * Calls `onBytes` once the socket has buffered some input. A socket that ends, fails or stays silent is closed, and
 * `onFailure` is called instead.
 */
export function afterFirstBytes(socket: Socket, timeoutMs: number, onBytes: () => void, onFailure: () => void): void {
  const close = () => void socket.destroy();
  socket.setTimeout(timeoutMs).once('timeout', close).on('error', close).once('close', onFailure);
  socket.once('readable', () => {
    if (socket.readableLength === 0) return close();
    socket.setTimeout(0).off('timeout', close).off('close', onFailure);
    onBytes();
  });
}

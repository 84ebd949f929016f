import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { isErrno } from '../../../utils/errors/errno.ts';
import { HttpError } from '../http/messages.ts';

export interface Listener {
  readonly port: number;
  close(): void;
}

const ATTEMPTS = 5;

async function listen(host: string, port: number, accept: (socket: Socket) => void): Promise<Listener> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, accept);
  await once(server.listen(port, host), 'listening');
  // A failed accept, as with EMFILE, concerns one connection.
  server.on('error', () => {});
  const address = server.address();
  return { port: typeof address === 'object' && address ? address.port : port, close: () => server.close() };
}

/** Listens on 127.0.0.1 and ::1, because "localhost" may mean either. Port 0 is a free one. */
export async function listenOnLoopback(port: number, accept: (socket: Socket) => void): Promise<Listener> {
  for (let attempt = 1; ; attempt++) {
    let v4: Listener | undefined;
    try {
      v4 = await listen('127.0.0.1', port, accept);
      const both = [v4, await listen('::1', v4.port, accept)];
      return { port: v4.port, close: () => both.forEach((one) => void one.close()) };
    } catch (error) {
      if (v4 && (isErrno(error, 'EADDRNOTAVAIL') || isErrno(error, 'EAFNOSUPPORT'))) return v4;
      v4?.close();
      if (port === 0 && attempt < ATTEMPTS) continue;
      const problem = isErrno(error, 'EADDRINUSE') ? 'is in use' : isErrno(error, 'EACCES') && 'needs root';
      if (!problem) throw error;
      throw new HttpError(409, `Local port ${port} ${problem}. Choose another, or leave it empty for a free one.`);
    }
  }
}

import { createServer } from 'node:net';
import { isErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Socket } from '../model/sockets.ts';
import { ask } from './runtime-api.ts';

function tryListen(host: string, port: number): Promise<unknown> {
  return new Promise((resolve) => {
    const server = createServer((connection) => connection.destroy()).on('error', resolve);
    server.listen({ host, port, ipv6Only: true }, () => server.close(() => resolve(undefined)));
  });
}

export const hasIPv6 = async (): Promise<boolean> => (await tryListen('::', 0)) === undefined;

/** Why HAProxy cannot have the socket. It binds with SO_REUSEPORT, and would share a port with another such program. */
export async function portProblem({ address, port }: Socket, ipv6: boolean): Promise<string | undefined> {
  for (const host of address ? [address] : ['0.0.0.0', ...(ipv6 ? ['::'] : [])]) {
    const error = await tryListen(host, port);
    if (isErrno(error, 'EADDRINUSE')) return `port ${port} is in use by another program or cluster`;
    if (error && !isErrno(error, 'EADDRNOTAVAIL')) return `cannot listen on port ${port}: ${messageOf(error)}`;
  }
  return undefined;
}

/** The ports on which a running process listens, from the names of its frontends. */
export async function portsOf(adminSocket: string): Promise<Set<number>> {
  const frontends = await ask(adminSocket, 'show stat -1 1 -1');
  return new Set(Array.from(frontends.matchAll(/^tcp_[^,]*_(\d+),/gm), ([, port]) => Number(port)));
}

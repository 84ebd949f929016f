import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { type EtcdTls, readEndpoint } from './endpoint.ts';

/**
 * Connects to a member, and closes the connection again. It precedes every gRPC connection: grpc-js cannot abort an
 * attempt, whose socket would keep a command from exiting for minutes if the member is dead, and for ever if it is frozen.
 */
export async function handshake(url: URL, tls: EtcdTls, signal: AbortSignal): Promise<X509Certificate | undefined> {
  const { host, port, pem } = readEndpoint(url, tls);
  const socket = pem ? connectTls({ host, port, ...pem }) : connectTcp({ host, port });
  try {
    await once(socket, pem ? 'secureConnect' : 'connect', { signal });
    return socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
  } finally {
    socket.on('error', () => {}).destroy();
  }
}

import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { readBounded } from '../../../lib/fs/text-file.ts';
import type { EtcdTls } from './member.ts';

/**
 * Connects to a member, and closes the connection again. It precedes every gRPC connection: grpc-js cannot abort an
 * attempt, whose socket would keep a command from exiting for minutes if the member is dead, and for ever if it is frozen.
 */
export async function handshake(url: URL, tls: EtcdTls, signal: AbortSignal): Promise<X509Certificate | undefined> {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const isPlain = url.protocol === 'http:';
  const read = (file: string | undefined) => (file ? readBounded(file) : undefined);
  const socket = isPlain
    ? connectTcp({ host, port: Number(url.port || 80) })
    : connectTls({
        host,
        port: Number(url.port || 443),
        ca: read(tls.caFile),
        cert: read(tls.certFile),
        key: read(tls.keyFile),
      });
  try {
    await once(socket, isPlain ? 'connect' : 'secureConnect', { signal });
    return socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
  } finally {
    socket.on('error', () => {}).destroy();
  }
}

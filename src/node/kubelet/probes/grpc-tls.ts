import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect } from 'node:tls';
import { CallCredentials, ChannelCredentials } from '@grpc/grpc-js';
import { UNVERIFIED_TLS } from './http-exchange.ts';

/** TLS for a gRPC probe. The library's own would send the pod's address as a server name, which RFC 6066 forbids. */
export class ProbeTls extends ChannelCredentials {
  _isSecure(): boolean {
    return true;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector() {
    return {
      async connect(plain: Socket) {
        // Later errors surface in the HTTP/2 session.
        const socket = connect({ socket: plain, ALPNProtocols: ['h2'], ...UNVERIFIED_TLS }).on('error', () => {});
        await once(socket, 'secureConnect');
        return { socket, secure: true };
      },
      waitForReady: async () => {},
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy() {},
    };
  }
}

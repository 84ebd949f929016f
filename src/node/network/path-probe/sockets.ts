import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, isIPv6 } from 'node:net';
import { isErrno } from '../../../lib/errors/errno.ts';
import { addressBytes } from '../../../lib/net/ip.ts';
import { PATH_PROBE_PORTS } from '../../dataplane/names.ts';
import { ADDRESS_BYTES, libc, SO_BINDTODEVICE, SOCK_DGRAM, SOCK_FLAGS } from '../../dataplane/socket-calls.ts';
import { answerTestPod } from './status-exchange.ts';

/** Addresses are pod gateways, so the network sees the packets as those of pods. */
export interface ProbeSockets {
  /** Resolves with a function that closes the ports. Connections from other than a test pod are closed at once. */
  listen(
    address: string,
    onMessage: (text: string, from: string) => void,
    isTestPod: (address: string) => boolean,
  ): Promise<() => void>;
  /** Leaves through `link`, whichever route is preferred. A datagram that cannot be sent is lost. */
  send(text: string, link: string, from: string, to: string): void;
  /** Whether a connection is accepted or refused. */
  knock(from: string, to: string): Promise<boolean>;
}

const KNOCK_TIMEOUT_MS = 1500;
/** Further ones get only the handshake. */
const MAX_TEST_PODS = 64;

const domainOf = (address: string) => (isIPv6(address) ? 10 : 2);

/** A struct sockaddr_in or sockaddr_in6. */
function socketAddress(address: string, port: number): Uint8Array {
  const bytes = new Uint8Array(ADDRESS_BYTES);
  new Uint16Array(bytes.buffer)[0] = domainOf(address);
  new DataView(bytes.buffer).setUint16(2, port);
  bytes.set(addressBytes(address) ?? [], isIPv6(address) ? 8 : 4);
  return bytes;
}

export const probeSockets: ProbeSockets = {
  async listen(address, onMessage, isTestPod) {
    // Throws here, and not in a handler, if the native module is missing.
    libc();
    const udp = createSocket(isIPv6(address) ? 'udp6' : 'udp4', (data, from) =>
      onMessage(data.toString('latin1', 0, 64), from.address),
    );
    // For `skiff status` on other nodes.
    const tcp = createServer((socket) =>
      isTestPod(socket.remoteAddress ?? '') ? answerTestPod(socket) : socket.destroy(),
    );
    tcp.maxConnections = MAX_TEST_PODS;
    const close = () => {
      udp.close();
      tcp.close();
    };
    try {
      await once(udp.on('error', () => {}).bind(PATH_PROBE_PORTS.udp, address), 'listening');
      await once(tcp.on('error', () => {}).listen(PATH_PROBE_PORTS.tcp, address), 'listening');
      return close;
    } catch (error) {
      close();
      throw error;
    }
  },

  // Each datagram has a new source port, so a stateful filter judges an answer as a new connection too.
  send(text, link, from, to) {
    const { socket, setsockopt, bind, sendto, close } = libc();
    const fd = socket(domainOf(to), SOCK_DGRAM | SOCK_FLAGS, 0);
    if (fd < 0) return;
    const [name, data] = [Buffer.from(link), Buffer.from(text, 'latin1')];
    if (
      setsockopt(fd, ...SO_BINDTODEVICE, name, name.length) === 0 &&
      bind(fd, socketAddress(from, 0), ADDRESS_BYTES) === 0
    )
      sendto(fd, data, data.length, 0, socketAddress(to, PATH_PROBE_PORTS.udp), ADDRESS_BYTES);
    close(fd);
  },

  knock(from, to) {
    const socket = connect({ host: to, port: PATH_PROBE_PORTS.tcp, localAddress: from, timeout: KNOCK_TIMEOUT_MS });
    return new Promise<boolean>((resolve) => {
      socket.on('connect', () => resolve(true)).on('timeout', () => resolve(false));
      socket.on('error', (error) => resolve(isErrno(error, 'ECONNREFUSED')));
    }).finally(() => socket.destroy());
  },
};

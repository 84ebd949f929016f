import type { IPFamily } from '../../lib/net/ip.ts';
import {
  ADDRESS_BYTES,
  IPV6_V6ONLY,
  inNetwork,
  libc,
  SO_REUSEADDR,
  SO_REUSEPORT,
  SOCK_DGRAM,
  SOCK_FLAGS,
  SOCK_STREAM,
  setOption,
} from './socket-calls.ts';

const ADDRESS_FAMILY = { IPv4: 2, IPv6: 10 } as const;

/** Descriptors of this process. */
export interface BoundSockets {
  readonly udpFd: number;
  readonly tcpFd: number;
}

/**
 * Binds a port at every address of a pod's network namespace. Another process may have done so too, as during an upgrade:
 * Linux gives datagrams to the socket that was bound last, and spreads connections over the listeners.
 */
export function bindInPod(namespaceFile: string, family: IPFamily, port: number): BoundSockets {
  const { socket, bind, close } = libc();
  const address = new Int32Array(ADDRESS_BYTES / 4);
  new Uint16Array(address.buffer)[0] = ADDRESS_FAMILY[family];
  new DataView(address.buffer).setUint16(2, port);
  const [udpFd, tcpFd] = inNetwork(namespaceFile, (isOwn) => {
    if (isOwn) throw new Error("the pod uses the host's network");
    const open = (type: number) => socket(ADDRESS_FAMILY[family], type | SOCK_FLAGS, 0);
    return [open(SOCK_DGRAM), open(SOCK_STREAM)] as const;
  });
  setOption(tcpFd, SO_REUSEPORT, true);
  const isBound = [udpFd, tcpFd].every((fd) => {
    setOption(fd, SO_REUSEADDR, true);
    if (family === 'IPv6') setOption(fd, IPV6_V6ONLY, true);
    return bind(fd, address, ADDRESS_BYTES) === 0;
  });
  if (isBound) return { udpFd, tcpFd };
  for (const fd of [udpFd, tcpFd]) close(fd);
  throw new Error(`cannot bind ${family} port ${port} in the network namespace ${namespaceFile}`);
}

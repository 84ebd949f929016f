// Passes a server's UDP and TCP sockets between processes with pidfd_getfd(2). They stay open throughout, so no packet
// is refused, and neither nftables rules nor conntrack entries change.

import { createSocket, type Socket } from 'node:dgram';
import { fstatSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../lib/errors/errno.ts';
import { replaceFile } from '../../lib/fs/replace-file.ts';
import { ADDRESS_BYTES, inNetwork, libc, SO_REUSEADDR, SOCK_DGRAM, SOCK_FLAGS, setOption } from './socket-calls.ts';

/** The same on every architecture. Linux 5.6 has both. */
const PIDFD_OPEN = 434;
const PIDFD_GETFD = 438;
const TCP_LISTEN = '0A';

/** Those of the relay to the host's resolvers. They tell its sockets from the DNS server's. */
export const RELAY_PORTS = { first: 10054, last: 10063 };

export type SocketUse = 'dns' | 'host-resolver';

export interface OpenSocket {
  readonly pid: number;
  readonly fd: number;
  readonly inode: number;
}

/** A UDP socket and a TCP listener at one address and port. */
export interface SocketPair {
  readonly udp: OpenSocket;
  readonly tcp: OpenSocket;
}

/** Undefined if the process has no such pair in its own network namespace, or has exited. */
export function findSocketPair(pid: number, use: SocketUse = 'dns'): SocketPair | undefined {
  const fds = new Map<number, number>();
  for (const fd of whileItExists(() => readdirSync(`/proc/${pid}/fd`)) ?? []) {
    const inode = /^socket:\[(\d+)\]$/.exec(whileItExists(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? '')?.[1];
    if (inode) fds.set(Number(inode), Number(fd));
  }
  const socketsIn = (table: string) =>
    (whileItExists(() => readFileSync(`/proc/${pid}/net/${table}`, 'utf8')) ?? '').split('\n').flatMap((line) => {
      const columns = line.trim().split(/\s+/);
      const inode = Number(columns[9]);
      const fd = fds.get(inode);
      return fd === undefined ? [] : { local: columns[1], state: columns[3], socket: { pid, fd, inode } };
    });
  const datagram = ['udp', 'udp6'].flatMap(socketsIn).filter(({ local = '' }) => useOf(local) === use);
  for (const { local, state, socket } of datagram.length > 0 ? ['tcp', 'tcp6'].flatMap(socketsIn) : []) {
    const udp = state === TCP_LISTEN && datagram.find((one) => one.local === local);
    if (udp) return { udp: udp.socket, tcp: socket };
  }
  return undefined;
}

/** `local` is "ADDRESS:PORT" in hexadecimal. */
function useOf(local: string): SocketUse {
  const port = Number.parseInt(local.slice(-4), 16);
  return port >= RELAY_PORTS.first && port <= RELAY_PORTS.last ? 'host-resolver' : 'dns';
}

function whileItExists<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isErrno(error, 'ENOENT', 'ESRCH')) return undefined;
    throw error;
  }
}

/** Returns a new descriptor of the socket in this process. Needs the right to trace the socket's owner. */
export function duplicateSocket({ pid, fd, inode }: OpenSocket): number {
  const { syscall, close } = libc();
  const pidfd = syscall(PIDFD_OPEN, pid, 0, 0);
  const copy = pidfd < 0 ? -1 : syscall(PIDFD_GETFD, pidfd, fd, 0);
  if (pidfd >= 0) close(pidfd);
  if (copy < 0) throw new Error(`pidfd_getfd failed for process ${pid}; it needs Linux 5.6 and CAP_SYS_PTRACE`);
  const found = fstatSync(copy);
  if (found.isSocket() && found.ino === inode) return copy;
  close(copy);
  throw new Error(`process ${pid} has closed the socket`);
}

/** Binds `socket` to a duplicate of `shared`. It receives from the next turn of the event loop on. */
export function bindToDuplicate(socket: Socket, shared: OpenSocket): void {
  const fd = duplicateSocket(shared);
  socket.bind({ fd });
  // libuv has just set the option, with which any local user could bind the same port and receive the queries.
  setReuseAddress(fd, false);
}

const setReuseAddress = (fd: number, isOn: boolean) => setOption(fd, SO_REUSEADDR, isOn);

/**
 * Binds a second UDP socket to the address and port of `old`. Linux delivers to the one that was bound last, so the owner
 * of `old` gets no further datagram, and can still answer those that it has.
 */
export function supersedeSocket(old: OpenSocket): OpenSocket & { stop(): void } {
  const { socket, getsockname, bind, close } = libc();
  const oldFd = duplicateSocket(old);
  try {
    const [address, length] = [new Int32Array(ADDRESS_BYTES / 4), Int32Array.of(ADDRESS_BYTES)];
    getsockname(oldFd, address, length);
    const [family = 0] = new Uint16Array(address.buffer);
    const fd = inNetwork(`/proc/${old.pid}/ns/net`, () => socket(family, SOCK_DGRAM | SOCK_FLAGS, 0));
    for (const one of [oldFd, fd]) setReuseAddress(one, true);
    const isBound = bind(fd, address, length[0] ?? 0) === 0;
    for (const one of [oldFd, fd]) setReuseAddress(one, false);
    if (isBound) return { pid: process.pid, fd, inode: fstatSync(fd).ino, stop: () => void close(fd) };
    close(fd);
    throw new Error('cannot bind a second socket to the DNS port');
  } finally {
    close(oldFd);
  }
}

export function addressOfPair({ udp }: SocketPair): string {
  const socket = createSocket('udp4');
  try {
    bindToDuplicate(socket, udp);
    return socket.address().address;
  } finally {
    socket.close();
  }
}

const offerFile = (runDir: string, use: SocketUse) => join(runDir, `${use}-handover`);

/** Keeps a node's DNS sockets open in this process, and offers them to its next DNS server, until `stop`. */
export function offerSockets(runDir: string, pair: SocketPair, use: SocketUse = 'dns'): { stop(): void } {
  const held: OpenSocket[] = [];
  const stop = () => {
    rmSync(offerFile(runDir, use), { force: true });
    for (const { fd } of held.splice(0)) libc().close(fd);
  };
  try {
    for (const socket of [pair.udp, pair.tcp]) held.push({ ...socket, pid: process.pid, fd: duplicateSocket(socket) });
    // Another build reads this: "PID FD INODE" of the UDP socket, then of the TCP listener.
    replaceFile(offerFile(runDir, use), held.map(({ pid, fd, inode }) => `${pid} ${fd} ${inode}\n`).join(''));
  } catch (error) {
    stop();
    throw error;
  }
  return { stop };
}

/** Undefined also if the process that offered them is gone. */
export function offeredSockets(runDir: string, use: SocketUse = 'dns'): SocketPair | undefined {
  const lines =
    whileItExists(() => readFileSync(offerFile(runDir, use), 'utf8'))?.matchAll(/^(\d+) (\d+) (\d+)$/gm) ?? [];
  const [udp, tcp] = [...lines]
    .map(([, pid, fd, inode]) => ({ pid: Number(pid), fd: Number(fd), inode: Number(inode) }))
    .filter(({ pid, fd, inode }) => whileItExists(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) === `socket:[${inode}]`);
  return udp && tcp && { udp, tcp };
}

// The system calls on sockets and network namespaces that Node has no binding for.

import { closeSync, fstatSync, openSync } from 'node:fs';
import { libcFunction } from '../../lib/memory/libc.ts';

export const SOCK_STREAM = 1;
export const SOCK_DGRAM = 2;
export const SOCK_FLAGS = 0o4000 | 0o2000000; // SOCK_NONBLOCK, SOCK_CLOEXEC
/** Socket options, as level and name. */
export const SO_REUSEADDR = [1, 2] as const;
export const SO_REUSEPORT = [1, 15] as const;
export const SO_BINDTODEVICE = [1, 25] as const;
export const IPV6_V6ONLY = [41, 26] as const;
/** sizeof(struct sockaddr_storage) */
export const ADDRESS_BYTES = 128;
const CLONE_NEWNET = 0x40000000;

const loadLibc = () => ({
  syscall: libcFunction('long syscall(long, long, long, long)'),
  setsockopt: libcFunction('int setsockopt(int, int, int, const void *, int)'),
  close: libcFunction('int close(int)'),
  socket: libcFunction('int socket(int, int, int)'),
  getsockname: libcFunction('int getsockname(int, void *, void *)'),
  bind: libcFunction('int bind(int, const void *, int)'),
  sendto: libcFunction('long sendto(int, const void *, size_t, int, const void *, int)'),
  setns: libcFunction('int setns(int, int)'),
});
let loaded: ReturnType<typeof loadLibc> | undefined;

export function libc(): ReturnType<typeof loadLibc> {
  loaded ??= loadLibc();
  return loaded;
}

export const setOption = (fd: number, [level, name]: readonly [number, number], isOn: boolean): number =>
  libc().setsockopt(fd, level, name, Int32Array.of(Number(isOn)), Int32Array.BYTES_PER_ELEMENT);

/** Only this thread changes its namespace, and `action` is synchronous, so nothing else runs there. */
export function inNetwork<T>(namespaceFile: string, action: (isOwn: boolean) => T): T {
  const theirs = openSync(namespaceFile, 'r');
  const own = openSync('/proc/thread-self/ns/net', 'r');
  const enter = (namespace: number) => {
    if (libc().setns(namespace, CLONE_NEWNET) !== 0) throw new Error('cannot change the network namespace');
  };
  try {
    if (fstatSync(own).ino === fstatSync(theirs).ino) return action(true);
    enter(theirs);
    try {
      return action(false);
    } finally {
      enter(own);
    }
  } finally {
    for (const namespace of [own, theirs]) closeSync(namespace);
  }
}

import { open } from 'node:fs/promises';
import { ignoreErrno } from '../utils/errno.ts';

/** 0.0.0.0, ::, 127.0.0.1 and ::ffff:127.0.0.1, as /proc/net prints them on little-endian machines. */
const LOOPBACK_OR_ANY = /^(0+|(0{16}FFFF0000)?0100007F)$/;
/** TCP_LISTEN, and the TCP_CLOSE of an unconnected UDP socket. */
const LISTENING = { tcp: '0A', udp: '07' };

/** The ports ("tcp . 5432") on which a program of the host answers at 127.0.0.1. */
export async function readLocalhostListeners(): Promise<Set<string>> {
  const ports = new Set<string>();
  for (const protocol of ['tcp', 'udp'] as const) {
    for (const name of [protocol, `${protocol}6`]) {
      const file = await open(`/proc/net/${name}`).catch(ignoreErrno('ENOENT'));
      try {
        for await (const line of file?.readLines() ?? []) {
          const [, address = '', port = '', state] = /^ *\d+: (\w+):(\w+) \S+ (\w+)/.exec(line) ?? [];
          // TCP listeners come first, and a busy host has very many connections after them.
          if (protocol === 'tcp' && state && state !== LISTENING.tcp) break;
          if (state !== LISTENING[protocol] || !LOOPBACK_OR_ANY.test(address)) continue;
          ports.add(`${protocol} . ${Number.parseInt(port, 16)}`);
        }
      } finally {
        await file?.close();
      }
    }
  }
  return ports;
}

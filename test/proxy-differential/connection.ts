/** The test's servers and clients. A server answers each message with its own address and the source that it sees. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, isIPv6 } from 'node:net';
import { type HostName, hosts, nameOf, places, targetPorts } from './addresses.ts';

export interface Target {
  readonly protocol: 'TCP' | 'UDP';
  readonly host: string;
  readonly port: number;
}

export interface Connection {
  /** Resolves with an answer such as "a:7001 from node", or with "refused" or "dropped". */
  ask(timeoutMs: number): Promise<string>;
  close(): void;
}

const answer = (own: string, port: number, source: string) => `${nameOf(own)}:${port} from ${nameOf(source)}`;
export const isAnswer = (outcome: string): boolean => outcome.includes(' from ');

export async function listenTcp(port: number): Promise<void> {
  const server = createServer((socket) => {
    const text = answer(socket.localAddress ?? '', port, socket.remoteAddress ?? '');
    socket.on('data', () => socket.write(text)).on('error', () => {});
  });
  await once(server.listen({ port, backlog: 4096 }), 'listening');
}

export async function listenUdp(address: string, port: number): Promise<void> {
  const socket = createSocket({ type: isIPv6(address) ? 'udp6' : 'udp4', recvBufferSize: 1 << 22 });
  socket.on('message', (_, from) => socket.send(answer(address, port, from.address), from.port, from.address));
  await once(socket.bind(port, address), 'listening');
}

/** In sequence, because a random port could meet the conntrack entry of an earlier probe. */
let sent = 0;
const nextPort = () => 33_000 + (sent++ % 32_000);

const LONGEST_MS = 10_000;
let pings: Connection[] | undefined;
let runningCheck = Promise.resolve();
let nextCheck: Promise<void> | undefined;

/** Resolves when every server has handled what it received until now. Silence before that may only be load. */
function serversCaughtUp(): Promise<void> {
  nextCheck ??= runningCheck.then(() => {
    nextCheck = undefined;
    runningCheck = pingServers();
    return runningCheck;
  });
  return nextCheck;
}

async function pingServers(): Promise<void> {
  const target = (name: HostName) => ({ protocol: 'UDP', host: hosts[name][0], port: targetPorts[0] }) as const;
  pings ??= Object.values(places).map(([name]) => open(target(name), undefined, async () => {}));
  // A server reads only some of its datagrams in each turn of its event loop.
  for (let turn = 0; turn < 3; turn++) await Promise.all(pings.map((ping) => ping.ask(LONGEST_MS)));
}

export function open({ protocol, host, port }: Target, source?: string, caughtUp = serversCaughtUp): Connection {
  let settle = (_outcome: string) => {};
  let failure: string | undefined;
  const onData = (data: Buffer) => settle(String(data));
  const onError = ({ code = 'failed' }: NodeJS.ErrnoException) => {
    // A local sender gets it for a datagram that is dropped, and also before the ICMP error of one that is rejected.
    if (code === 'EPERM') return;
    const outcome = code === 'ECONNREFUSED' ? 'refused' : code;
    if (protocol === 'TCP') failure = outcome;
    settle(outcome);
  };
  const socket = (protocol === 'TCP' ? openTcp : openUdp)(host, port, source, onData, onError);
  return {
    close: socket.close,
    ask: (timeoutMs) =>
      new Promise((resolve) => {
        if (failure) return resolve(failure);
        let isSettled = false;
        let timer = setTimeout(async () => {
          await caughtUp();
          if (!isSettled) timer = setTimeout(resolve, socket.isEstablished() ? LONGEST_MS : 0, 'dropped');
        }, timeoutMs);
        settle = (outcome) => {
          isSettled = true;
          clearTimeout(timer);
          resolve(outcome);
        };
        socket.send();
      }),
  };
}

type Open = (
  host: string,
  port: number,
  source: string | undefined,
  onData: (data: Buffer) => void,
  onError: (error: Error) => void,
) => { send(): void; close(): void; isEstablished(): boolean };

const openTcp: Open = (host, port, localAddress, onData, onError) => {
  const socket = connect({ host, port, localAddress, localPort: nextPort() }).on('data', onData).on('error', onError);
  return {
    isEstablished: () => !socket.connecting,
    send: () => socket.write('?'),
    close: () => (socket.connecting || socket.destroyed ? socket.destroy() : socket.resetAndDestroy()),
  };
};

const openUdp: Open = (host, port, source, onData, onError) => {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4')
    .on('message', onData)
    .on('error', onError);
  const connected = new Promise((resolve) =>
    socket.bind(nextPort(), source, () => socket.connect(port, host, () => resolve(true))),
  );
  return {
    send: () => void connected.then(() => socket.send('?', (error) => error && onError(error))),
    close: () => socket.close(),
    isEstablished: () => false,
  };
};

/** Runs in a pod's network namespace: echoes on the TCP and UDP ports of its arguments, and sends the probes that standard input names. */
import { createSocket } from 'node:dgram';
import { connect, createServer, isIPv6 } from 'node:net';
import { createInterface } from 'node:readline';

export interface Probe {
  readonly id: string;
  readonly protocol: string;
  readonly host: string;
  readonly port: number;
  readonly localAddress?: string;
}

/** Sockets of the current batch. Each batch closes those of the one before. */
let open: (() => void)[] = [];

function send({ id, protocol, host, port, localAddress }: Probe): void {
  const answered = () => console.log(`answered ${id}`);
  if (protocol === 'TCP') {
    const socket = connect({ host, port, localAddress }, answered).on('error', () => {});
    open.push(() => socket.destroy());
    return;
  }
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  socket.on('message', answered).on('error', () => {});
  socket.bind(0, localAddress, () => socket.send(id, port, host));
  open.push(() => socket.close());
}

for (const port of process.argv.slice(2).map(Number)) {
  createServer((socket) => socket.on('error', () => {}).end()).listen(port, '::');
  const socket = createSocket('udp6').on('error', () => {});
  socket.on('message', (message, from) => {
    console.log(`received ${message}`);
    socket.send(message, from.port, from.address);
  });
  socket.bind(port, '::');
}
createInterface({ input: process.stdin })
  .on('close', () => process.exit())
  .on('line', (line) => {
    for (const close of open) close();
    open = [];
    const probes: Probe[] = JSON.parse(line);
    for (const probe of probes) send(probe);
  });
setImmediate(() => console.log('listening'));

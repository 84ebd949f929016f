// Usage: node dns-traffic.ts SERVER=NAME...
// Asks each server 50 times a second until standard input closes. Then prints a DnsReport.
//
// A query is not repeated, with one exception. A source port that was used before follows its old conntrack entry, and
// deleting that entry drops an answer in flight, as it does with kube-proxy. Such a query is sent once more from the
// same port, which still fails if the entry was left behind.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import dnsPacket from 'dns-packet';

export interface DnsReport {
  answered: number;
  repeated: number;
  readonly failures: string[];
}

const TIMEOUT_MS = 8000;
const report: DnsReport = { answered: 0, repeated: 0, failures: [] };
const pending = new Set<Promise<unknown>>();
const usedPorts = new Set<string>();
let count = 0;

async function query(socket: Socket, name: string): Promise<void> {
  socket.send(
    dnsPacket.encode({ type: 'query', flags: dnsPacket.RECURSION_DESIRED, questions: [{ type: 'A', name }] }),
  );
  const [response] = await once(socket, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!dnsPacket.decode(response).answers?.some(({ type }) => type === 'A')) throw new Error('no address');
}

async function resolve(server: string, name: string): Promise<void> {
  const socket = createSocket('udp4');
  try {
    socket.connect(53, server);
    await once(socket, 'connect');
    const flow = `${server} ${socket.address().port}`;
    const isReused = usedPorts.has(flow);
    usedPorts.add(flow);
    await query(socket, name).catch((error: Error) => {
      if (!isReused || error.name !== 'AbortError') throw error;
      report.repeated++;
      return query(socket, name);
    });
  } finally {
    socket.close();
  }
}

function ask(target: string): void {
  const [server = '', name = ''] = target.split('=');
  const sent = new Date().toISOString();
  // "*" becomes a new label each time, which no cache has.
  const done = resolve(server, name.replace('*', `n${count++}`)).then(
    () => report.answered++,
    (error) => report.failures.push(`${sent} ${target} ${error.message}`),
  );
  pending.add(done);
  void done.then(() => pending.delete(done));
}

const timer = setInterval(() => process.argv.slice(2).forEach(ask), 20);
console.log('ready');
process.stdin.resume().on('end', async () => {
  clearInterval(timer);
  await Promise.all(pending);
  console.log(JSON.stringify(report));
});

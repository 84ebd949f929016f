// Usage: node dns-traffic.ts SERVER=NAME...
// Asks each server 50 times a second, without retries, until standard input closes. Then prints a DnsReport.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import dnsPacket from 'dns-packet';

export interface DnsReport {
  answered: number;
  readonly failures: string[];
}

const TIMEOUT_MS = 8000;
const INTERVAL_MS = 20;
const MAX_TARGETS = 4;
const [FIRST_PORT, PORTS] = [1024, 64_000];
const targets = process.argv.slice(2);
if (targets.length > MAX_TARGETS) throw new Error(`More than ${MAX_TARGETS} targets would repeat source ports.`);
const report: DnsReport = { answered: 0, failures: [] };
const pending = new Set<Promise<unknown>>();
// A port that was used before follows its old conntrack entry, also one of an earlier client in the same pod. The test
// of the proxy covers that. Starting from the time keeps this client ahead of those.
let count = Math.floor((Date.now() / INTERVAL_MS) * MAX_TARGETS);

async function resolve(server: string, name: string, sourcePort: number): Promise<void> {
  const socket = createSocket('udp4');
  try {
    socket.bind(sourcePort);
    await once(socket, 'listening');
    socket.connect(53, server);
    await once(socket, 'connect');
    socket.send(
      dnsPacket.encode({ type: 'query', flags: dnsPacket.RECURSION_DESIRED, questions: [{ type: 'A', name }] }),
    );
    const [response] = await once(socket, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (!dnsPacket.decode(response).answers?.some(({ type }) => type === 'A')) throw new Error('no address');
  } finally {
    socket.close();
  }
}

function ask(target: string): void {
  const [server = '', name = ''] = target.split('=');
  const sent = new Date().toISOString();
  count++;
  // "*" becomes a new label each time, which no cache has.
  const done = resolve(server, name.replace('*', `n${count}`), FIRST_PORT + (count % PORTS)).then(
    () => report.answered++,
    (error) => report.failures.push(`${sent} ${target} ${error.message}`),
  );
  pending.add(done);
  void done.then(() => pending.delete(done));
}

const timer = setInterval(() => targets.forEach(ask), INTERVAL_MS);
console.log('ready');
process.stdin.resume().on('end', async () => {
  clearInterval(timer);
  await Promise.all(pending);
  console.log(JSON.stringify(report));
});

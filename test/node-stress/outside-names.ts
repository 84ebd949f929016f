// In the node's network namespace: plays the upstream resolver at ADDRESS, and asks cluster DNS for a new name every second.
// Prints a line for each lookup, which is empty if it succeeded.

import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { setTimeout as sleep } from 'node:timers/promises';

const [address = '', clusterDns = ''] = process.argv.slice(2);
/** For the question's name: 192.0.2.1, for 30 seconds. */
const RECORD = Buffer.from('c00c000100010000001e0004c0000201', 'hex');
const HEADER = Buffer.from('81800001000100000000', 'hex');

const upstream = createSocket('udp4', (query, from) => {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  upstream.send(Buffer.concat([query.subarray(0, 2), HEADER, question, RECORD]), from.port, from.address);
}).bind(53, address);
process.stdin.on('end', () => process.exit()).resume();

for (let i = 0; ; i++) {
  // A resolver that has had fast answers shortens its timeout to a fraction of a second.
  const resolver = new Resolver({ timeout: 5000, tries: 3 });
  resolver.setServers([clusterDns]);
  console.log(await resolver.resolve4(`name-${i}.example.test`).then(() => '', String));
  await sleep(1000);
}

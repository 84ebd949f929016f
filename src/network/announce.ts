import type { Run } from '../dataplane/run.ts';
import { addressInRange, rangeContains } from '../utils/ip.ts';

/** Sends an empty datagram from one address to another, for each pair; port 9 throws away what it gets. */
const program = `
  for (const [from, to] of JSON.parse(process.argv[1])) {
    const socket = require('node:dgram').createSocket('udp4');
    socket.on('error', () => socket.close());
    socket.bind(0, from, () => socket.send('', 9, to, () => socket.close()));
  }`;

/**
 * Tells the neighbours on a link that IPv4 addresses are at this machine now, so that they do not go on sending to the
 * one that had them. Node has no raw sockets to write a gratuitous ARP with; but whoever asks for an unknown neighbour
 * announces the address that it asks from, to all of the link (RFC 826). So each address asks for a neighbour that nobody
 * knows. It is a program of its own because a socket belongs to the network in which its process runs.
 */
export async function announce(addresses: readonly string[], execute: Run): Promise<void> {
  const links = await execute('ip', ['-o', '-4', 'addr', 'show', 'up', 'scope', 'global']);
  const neighbours = await execute('ip', ['-4', 'neigh', 'show']);
  const taken = new Set(addresses);
  for (const [, address] of links.matchAll(/ inet ([\d.]+)/g)) if (address) taken.add(address);
  // One that did not answer is asked for again.
  for (const [, address] of neighbours.matchAll(/^([\d.]+) (?!.*FAILED)/gm)) if (address) taken.add(address);
  const subnets = [...links.matchAll(/ inet ([\d.]+\/\d+)/g)].flatMap(([, subnet]) => subnet ?? []);
  const pairs = addresses.flatMap((from) => {
    const subnet = subnets.find((range) => !range.endsWith('/32') && rangeContains(range, from));
    const to = subnet && nobody(subnet, taken);
    return to ? [[from, to]] : [];
  });
  if (pairs.length > 0) await execute(process.execPath, ['-e', program, JSON.stringify(pairs)]);
}

/** An address of the subnet that is not taken, as far as this machine knows; the last ones are rarely used. */
function nobody(subnet: string, taken: ReadonlySet<string>): string | undefined {
  const size = 2 ** (32 - Number(subnet.split('/')[1]));
  for (let n = size - 2; n > 0; n--) {
    const address = addressInRange(subnet, n);
    if (!taken.has(address)) return address;
  }
  return undefined;
}

import { readFileSync } from 'node:fs';

/** From capabilities(7). */
const BITS = { NET_ADMIN: 12n, SYS_ADMIN: 21n, SYS_RESOURCE: 24n };

/** Whether it is in this process's effective set. Root in a container lacks most. */
export function hasCapability(name: keyof typeof BITS): boolean {
  if (process.platform !== 'linux') return false;
  const [, effective = '0'] = /^CapEff:\s*(\w+)/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
  return ((BigInt(`0x${effective}`) >> BITS[name]) & 1n) === 1n;
}

import { ConfigurationError } from '../../utils/configuration-error.ts';
import { addressNumber, addressText, familyOf, familyOfRange } from '../../utils/ip.ts';
import type { AddressRange, LoadBalancerAddresses } from '../shared/load-balancer-addresses.ts';

/**
 * Reads "none", or ranges and addresses with commas between them: "192.168.1.240/28,192.168.1.100-192.168.1.109".
 * Throws ConfigurationError.
 */
export function parseLoadBalancerAddresses(text: string): LoadBalancerAddresses {
  return text === 'none' ? 'none' : text.split(',').map(parseRange);
}

function parseRange(text: string): AddressRange {
  const bits = familyOfRange(text) === 'IPv4' ? BigInt(32 - Number(text.split('/')[1])) : 0n;
  const [from = '', to = from] = bits > 0n ? text.split('/', 1) : text.replace(/\/32$/, '').split('-');
  const first = familyOf(from) === 'IPv4' ? addressNumber(from) : undefined;
  const last = familyOf(to) === 'IPv4' ? addressNumber(to) : undefined;
  if (first === undefined || last === undefined || first > last) {
    throw new ConfigurationError(
      `"${text}" is neither a range of IPv4 addresses, like 192.168.1.240/28 or 192.168.1.240-192.168.1.250, nor "none"`,
    );
  }
  const start = (first >> bits) << bits;
  return { first: start, last: bits > 0n ? start + (1n << bits) - 1n : last };
}

export function rangesContain(ranges: readonly AddressRange[], address: string): boolean {
  const value = familyOf(address) === 'IPv4' ? addressNumber(address) : undefined;
  return value !== undefined && ranges.some(({ first, last }) => first <= value && value <= last);
}

/**
 * The first address that is not taken. Those that end in 0 and 255 are given to nobody who does not ask for them: they
 * may be a network's own, and there are clients that think so everywhere.
 */
export function firstFree(ranges: readonly AddressRange[], isTaken: (address: string) => boolean): string | undefined {
  for (const { first, last } of ranges) {
    for (let value = first; value <= last; value++) {
      const end = value & 0xffn;
      const address = addressText(value, 'IPv4');
      if (end !== 0n && end !== 0xffn && !isTaken(address)) return address;
    }
  }
  return undefined;
}

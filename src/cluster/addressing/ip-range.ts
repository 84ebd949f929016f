import { parseLoadBalancerAddresses, rangesContain } from '../../controllers/servicelb/address-ranges.ts';
import type { LoadBalancerAddresses } from '../../controllers/shared/load-balancer-addresses.ts';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import { addressText, familyOfRange, rangeContains } from '../../utils/ip.ts';

/** Throws, naming the flag, for what is not a range of at least 14 IPv4 addresses: the tenth is the cluster's DNS. */
export function checkRange(cidr: string, flag: string): void {
  if (familyOfRange(cidr) !== 'IPv4' || Number(cidr.split('/')[1]) > 28) {
    throw new ConfigurationError(`--${flag} "${cidr}" is not a range of IPv4 addresses like 10.96.0.0/16`);
  }
}

/** What --load-balancer-ip-range says. Throws where it makes no sense, or takes addresses of the cluster's other ranges. */
export function readLoadBalancerAddresses(flag: string, others: readonly string[]): LoadBalancerAddresses {
  const ranges = parseLoadBalancerAddresses(flag);
  if (ranges === 'none') return ranges;
  for (const other of others) {
    const firsts = ranges.map(({ first }) => addressText(first, 'IPv4'));
    if (rangesContain(ranges, other.split('/')[0] ?? '') || firsts.some((first) => rangeContains(other, first))) {
      throw new ConfigurationError(`--load-balancer-ip-range ${flag} shares addresses with ${other}: choose others`);
    }
  }
  return ranges;
}

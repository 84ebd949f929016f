/** IPv4 addresses from the first to the last, as numbers. */
export interface AddressRange {
  readonly first: bigint;
  readonly last: bigint;
}

/** "none": load balancers are somebody else's. */
export type LoadBalancerAddresses = readonly AddressRange[] | 'none';

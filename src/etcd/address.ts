import { followHostAddress } from '../addressing/addresses.ts';
import { primaryFamily } from '../addressing/ip-range.ts';
import { realClock } from '../utils/async/clock.ts';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { isHostLocal } from '../utils/net/ip.ts';
import { localAddresses } from '../utils/net/local-addresses.ts';

/** The server's flags that decide its address. */
export interface AddressFlags {
  readonly advertiseAddress?: string;
  readonly clusterCidr: string;
}

/** The member's address: the advertised one, else `current` while the host has it, else the host's. */
export function memberAddress({ advertiseAddress, clusterCidr }: AddressFlags, current?: string): string {
  if (advertiseAddress) return advertiseAddress;
  if (current && localAddresses().includes(current)) return current;
  const address = followHostAddress({ family: primaryFamily(clusterCidr), clock: realClock }).current;
  if (!isHostLocal(address)) return address;
  // The network may not be up yet.
  if (current) return current;
  throw new ConfigurationError('This host has no address for etcd. Connect it to a network, or set --node-ip.');
}

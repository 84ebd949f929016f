import { canonicalAddress, familyOf } from '../../../lib/net/ip.ts';
import type { Node } from '../core/v1.gen.ts';

/** The node's first address of that type in each IP family. */
export function nodeAddresses({ status }: Node, wanted: 'InternalIP' | 'ExternalIP'): string[] {
  const first = (family: string) =>
    status.addresses?.find(({ type, address }) => type === wanted && familyOf(address) === family)?.address ?? [];
  return ['IPv4', 'IPv6'].flatMap(first).map(canonicalAddress);
}

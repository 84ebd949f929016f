import type { Container, Pod } from '../../kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../kube/api/helpers/pod-status.ts';
import { looseAddress } from '../../lib/net/ip.ts';
import type { Party } from './endpoint.ts';

/** Of one pod. NodeLocal DNSCache has two for each IP family. */
const MAX_ADDRESSES = 8;

/** Such a container of a hostNetwork pod could also rewrite the node's rules, so believing it grants nothing. */
const managesNetwork = ({ securityContext }: Container): boolean =>
  securityContext?.privileged === true || (securityContext?.capabilities?.add?.includes('NET_ADMIN') ?? false);

function localIPs({ command = [], args = [] }: Container): string[] {
  const [, list = ''] = /(?:^|\s)--?localip[=\s]([\da-f.:,]+)(?:\s|$)/i.exec([...command, ...args].join(' ')) ?? [];
  return list.split(',', MAX_ADDRESSES).flatMap((text) => looseAddress(text) ?? []);
}

/** The addresses at which the pod answers its node's DNS queries, if it is NodeLocal DNSCache. */
export const dnsCacheAddresses = (pod: Pod): string[] =>
  pod.spec.hostNetwork && !isPodTerminal(pod)
    ? pod.spec.containers.filter(managesNetwork).flatMap(localIPs).slice(0, MAX_ADDRESSES)
    : [];

/** Policies see the cache as the cluster's DNS server, at the address that was queried. */
export const dnsCacheParty = (address: string, server: Party): Party =>
  server.addresses.includes(address) ? server : { ...server, addresses: [address] };

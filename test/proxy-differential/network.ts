import type { NetworkNamespace } from '../support/hosts/network-namespace.ts';
import { FAMILIES, type Family, hosts, type Place, ranges } from './addresses.ts';

/** Every rejected probe must get its ICMP error, and a UDP flow must outlast a slow round. */
const sysctls = [
  'net.ipv4.icmp_ratemask=0',
  'net.ipv6.icmp.ratemask=127',
  'net.ipv6.icmp.ratelimit=0',
  'net.ipv6.conf.default.accept_dad=0',
  'net.ipv6.ip_nonlocal_bind=1',
  'net.ipv4.conf.all.accept_redirects=0',
  'net.ipv4.conf.default.accept_redirects=0',
  'net.ipv6.conf.default.accept_redirects=0',
  'net.netfilter.nf_conntrack_udp_timeout=600',
];

const both = (lines: (f: Family) => string[]) => FAMILIES.flatMap(lines);
const onLan = (name: 'node' | 'secondary' | 'remote' | 'outside', link: string) =>
  both((f) => [`address add ${hosts[name][f]}/${f ? 64 : 24} dev ${link}`]);

/** Connects the namespaces: two nodes and the outside machine on one switch, and two pods as the ptp plugin would. */
export async function wire(spaces: Readonly<Record<Place, NetworkNamespace>>): Promise<void> {
  const ip = (place: Place, lines: readonly string[]) => spaces[place].runner('ip', ['-batch', '-'], lines.join('\n'));
  for (const space of Object.values(spaces)) await space.runner('sysctl', ['-q', ...sysctls]);
  await spaces.node.runner('sysctl', ['-q', 'net.ipv4.ip_forward=1', 'net.ipv6.conf.all.forwarding=1']);
  const viaNode = (...names: (keyof typeof ranges)[]) =>
    both((f) => names.map((name) => `route add ${ranges[name][f]} via ${hosts.node[f]}`));
  const toClients = both((f) => [`route add ${ranges.clients[f]} via ${hosts.outside[f]}`]);
  await ip('outside', [
    'link add lan up type bridge mcast_snooping 0',
    ...(['node', 'remote'] as const).map(
      (place) => `link add to-${place} up master lan type veth peer name eth0 netns ${spaces[place].name}`,
    ),
    ...onLan('outside', 'lan'),
    ...both((f) => [`route add local ${ranges.clients[f]} dev lo`]),
    ...viaNode('nodePods', 'services', 'external'),
  ]);
  await ip('remote', [
    'link set eth0 up',
    ...onLan('remote', 'eth0'),
    ...both((f) => [hosts.c[f], hosts.d[f], hosts.e[f]].map((address) => `address add ${address} dev lo`)),
    ...both((f) => [ranges.external[f], ranges.services[f]].map((range) => `route add local ${range} dev lo`)),
    ...viaNode('nodePods'),
    ...toClients,
  ]);
  const pods = ['a', 'b'] as const;
  await ip('node', [
    'link set eth0 up',
    ...onLan('node', 'eth0'),
    // A deprecated IPv6 address is not chosen as a source.
    ...onLan('secondary', 'eth0').map((line) => `${line} preferred_lft 0`),
    ...both((f) => [`route add default via ${hosts.remote[f]}`]),
    ...toClients,
    ...pods.flatMap((pod) => [
      `link add veth-${pod} up type veth peer name eth0 netns ${spaces[pod].name}`,
      ...both((f) => [`address add ${hosts.gateway[f]} dev veth-${pod}`, `route add ${hosts[pod][f]} dev veth-${pod}`]),
    ]),
  ]);
  for (const pod of pods)
    await ip(pod, [
      'link set eth0 up',
      ...both((f) => [
        `address add ${hosts[pod][f]} dev eth0`,
        `route add ${hosts.gateway[f]} dev eth0`,
        `route add default via ${hosts.gateway[f]}`,
      ]),
    ]);
}

import { familyOf, type IPFamily } from '../../lib/net/ip.ts';
import { type Chain, elementKey, type Fragment, type SetDeclaration } from '../dataplane/fragment.ts';
import { DNS_PORT } from './endpoint.ts';
import type { Direction, Protocol } from './policy.ts';

/** nft's keywords for a family, and the suffix of its sets. */
export const SYNTAX = {
  IPv4: { ip: 'ip', type: 'ipv4_addr', suffix: 'v4' },
  IPv6: { ip: 'ip6', type: 'ipv6_addr', suffix: 'v6' },
} as const;

export const FAMILIES = ['IPv4', 'IPv6'] as const;

const ESTABLISHED = 'ct state established,related accept';
const NEIGHBOR_DISCOVERY = 'icmpv6 type 135-136';

/** The hooks, and the sets that `localPodElements` fills. */
export function baseFragment(): Fragment {
  const perFamily = (rules: (syntax: (typeof SYNTAX)[IPFamily]) => string[]) =>
    FAMILIES.flatMap((family) => rules(SYNTAX[family]));
  const dispatch = (direction: Direction) => [
    ESTABLISHED,
    ...perFamily(({ ip, suffix }) => [
      // A pod can always reach itself, also through a Service.
      `${ip} saddr . ${ip} daddr @hairpin-${suffix} accept`,
      `${ip} ${direction === 'egress' ? 'saddr' : 'daddr'} vmap @${direction}-${suffix}`,
    ]),
  ];
  const hook = (name: string, priority: number, rules: readonly string[]): Chain => ({
    hook: `type filter hook ${name} priority ${priority};`,
    rules,
  });
  const chains = new Map([
    // Before conntrack, so that a forged packet can neither create an entry nor join one.
    [
      'check-source',
      hook('prerouting', -310, [
        // Neighbour discovery may have another source than the pod's address. The kernel forwards neither form.
        `${NEIGHBOR_DISCOVERY} ip6 saddr fe80::/10 accept`,
        `${NEIGHBOR_DISCOVERY} ip6 daddr ff02::/16 accept`,
        ...perFamily(({ ip, suffix }) => [
          `iifname . ${ip} saddr @pod-sources-${suffix} accept`,
          `${ip} saddr @pod-ips-${suffix} drop`,
        ]),
        'iifname @pod-links drop',
      ]),
    ],
    // After DNAT and before SNAT. Two base chains, because "accept" ends only one and both sides must agree.
    ['forward-egress', hook('forward', -20, dispatch('egress'))],
    ['forward-ingress', hook('forward', -19, dispatch('ingress'))],
    // There is no output chain: the node, and so the kubelet's probes, may always reach its pods.
    ['input-egress', hook('input', -20, [`${NEIGHBOR_DISCOVERY} accept`, ...dispatch('egress')])],
  ]);
  const sets = new Map<string, SetDeclaration>([['pod-links', { kind: 'set', body: 'type ifname;' }]]);
  for (const { type, suffix } of Object.values(SYNTAX)) {
    sets.set(`pod-ips-${suffix}`, { kind: 'set', body: `type ${type};` });
    sets.set(`pod-sources-${suffix}`, { kind: 'set', body: `type ifname . ${type};` });
    sets.set(`hairpin-${suffix}`, { kind: 'set', body: `type ${type} . ${type};` });
    sets.set(`ingress-${suffix}`, { kind: 'map', body: `type ${type} : verdict;` });
    sets.set(`egress-${suffix}`, { kind: 'map', body: `type ${type} : verdict;` });
  }
  return { chains, sets, elements: new Map() };
}

/** Binds a local pod's address to its interface, and sends its new connections to the chains that isolate it. */
export function localPodElements(
  address: string,
  link: string | undefined,
  chains: ReadonlyMap<Direction, string>,
): [string, string][] {
  const { suffix } = SYNTAX[familyOf(address) ?? 'IPv4'];
  const element = (set: string, key: string, value = ''): [string, string] => [elementKey(set, key), value];
  const binding = link && [
    element('pod-links', `"${link}"`),
    element(`pod-ips-${suffix}`, address),
    element(`pod-sources-${suffix}`, `"${link}" . ${address}`),
  ];
  return [
    ...(binding || []),
    element(`hairpin-${suffix}`, `${address} . ${address}`),
    ...[...chains].map(([direction, chain]) => element(`${direction}-${suffix}`, address, `goto ${chain}`)),
  ];
}

/** Matches queries to the DNS Service by their original destination: DNAT has changed both address and port. */
export function dnsRule(serviceIP: string, protocol: Protocol, allowed: boolean): string {
  const { ip } = SYNTAX[familyOf(serviceIP) ?? 'IPv4'];
  const match = `meta l4proto ${protocol.toLowerCase()} ct original ${ip} daddr ${serviceIP} ct original proto-dst ${DNS_PORT}`;
  return `${match} ${allowed ? 'accept' : 'drop'}`;
}

/** Matches queries to a cache on the node, which exempts them from conntrack and so from DNAT. */
export function dnsCacheRule(address: string, protocol: Protocol, allowed: boolean): string {
  const { ip } = SYNTAX[familyOf(address) ?? 'IPv4'];
  return `${ip} daddr ${address} ${protocol.toLowerCase()} dport ${DNS_PORT} ${allowed ? 'accept' : 'drop'}`;
}

import { type Chain, elementKey, type Fragment } from '../dataplane/fragment.ts';
import { MASQUERADE_MARK } from '../dataplane/names.ts';

/**
 * Defines "the cluster's own traffic" and marks its connections; the host's firewall has one rule that accepts the mark
 * (network/firewall). `peerIPs` are the addresses of the other nodes.
 */
export function clusterTrafficFragment(podRange: string, peerIPs: readonly string[], clampMss: boolean): Fragment {
  const matches = [
    // From local pods. The interface keeps a neighbour from claiming a pod's address.
    `iifname "veth*" ip saddr ${podRange}`,
    // To pods: from other nodes' pods, from nodes, and through a Service or host port.
    `ip daddr ${podRange} ip saddr ${podRange} fib saddr . iif oif exists`,
    `ip daddr ${podRange} ip saddr @peer-ips`,
  ];
  const translated = [
    `ct status dnat ip daddr ${podRange}`,
    // Through a Service to an endpoint that is not a pod address.
    `ct status dnat meta mark and ${MASQUERADE_MARK} != 0`,
  ];
  const marking = (hook: string, list: readonly string[]): Chain => ({
    hook: `type filter hook ${hook};`,
    rules: ['ct state != new return', ...[...list, ...translated].map((match) => `${match} goto mark-cluster-traffic`)],
  });
  const chains = new Map([
    ['classify-input', marking('input priority -190', matches)],
    ['classify-forward', marking('forward priority -190', matches)],
    ['classify-output', marking('output priority -90', [`ip daddr ${podRange}`])],
  ]);
  if (clampMss) {
    // Running pods keep their MTU when the uplink's shrinks, and many VPNs lose the ICMP that would tell the peer.
    const clamp = (side: string) => `tcp flags syn ip ${side} ${podRange} tcp option maxseg size set rt mtu`;
    chains.set('clamp-mss', { hook: 'type filter hook forward priority -150;', rules: ['saddr', 'daddr'].map(clamp) });
  }
  return {
    chains,
    sets: new Map([['peer-ips', { kind: 'set', body: 'type ipv4_addr;' }]]),
    elements: new Map(peerIPs.map((ip) => [elementKey('peer-ips', ip), ''])),
  };
}

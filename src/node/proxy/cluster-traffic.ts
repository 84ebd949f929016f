import { familyOf, type IPFamily, joinHostPort } from '../../lib/net/ip.ts';
import { type Chain, elementKey, type Fragment } from '../dataplane/fragment.ts';
import { kernelNames, MASQUERADE_MARK, type VxlanIdentity } from '../dataplane/names.ts';
import { type NodeInfo, podRangeOf } from './node-info.ts';
import { onReversePath } from './route-lookups.ts';
import { syntaxOf } from './syntax.ts';

const POD_LINK = 'iifname "veth*"';

/**
 * Defines "the cluster's own traffic" and marks its connections; the host's firewall has one rule that accepts the mark
 * (network/firewall). `peerIPs` are the addresses of the other nodes.
 */
export function clusterTrafficFragment(
  family: IPFamily,
  node: NodeInfo,
  peerIPs: readonly string[],
): Fragment | undefined {
  const podRange = podRangeOf(node, family);
  if (!podRange) return undefined;
  const { ip, address } = syntaxOf[family];
  const vxlan = node.vxlan && matchVxlan(node.vxlan);
  const { tunnel } = node.names ?? kernelNames();
  const fromPods = `${ip} saddr ${podRange} ${onReversePath(family, node)}`;
  const inbound = [
    // From local pods. The interface keeps a neighbour from claiming a pod's address.
    node.externalPodNetwork ? fromPods : `${POD_LINK} ${ip} saddr ${podRange}`,
    // To pods: from other nodes' pods, and from nodes.
    `${ip} daddr ${podRange} ${fromPods}`,
    `${ip} daddr ${podRange} ${ip} saddr @peer-ips`,
    // Also while the route back is still direct. Only nodes can send into the tunnel.
    ...(vxlan ? [`${ip} daddr ${podRange} ${ip} saddr ${podRange} iifname "${tunnel}"`] : []),
  ];
  const translated = [
    `ct status dnat ${ip} daddr ${podRange}`,
    // Through a Service to an endpoint that is not a pod address.
    `ct status dnat meta mark and ${MASQUERADE_MARK} != 0`,
  ];
  const marking = (hook: string, matches: readonly string[]): Chain => ({
    hook: `type filter hook ${hook};`,
    rules: [
      'ct state != new return',
      ...[...matches, ...translated].map((match) => `${match} goto mark-cluster-traffic`),
    ],
  });
  const withPeer = (side: string) => (vxlan ? [`${vxlan} ${ip} ${side} @peer-ips`] : []);
  const chains = new Map([
    ['classify-input', marking('input priority -190', [...inbound, ...withPeer('saddr')])],
    ['classify-forward', marking('forward priority -190', inbound)],
    ['classify-output', marking('output priority -90', [`${ip} daddr ${podRange}`, ...withPeer('daddr')])],
  ]);

  const guards: string[] = [];
  if (vxlan) {
    // An encapsulated packet can carry any source address, so only nodes may send one.
    guards.push(`${vxlan} ${POD_LINK} drop`, `${vxlan} ${ip} saddr != @peer-ips drop`);
    // Masquerading would give a pod's packet, or one sent through a Service, this node's address.
    const rules = [`${vxlan} ${POD_LINK} drop`, `${vxlan} ct status dnat drop`];
    chains.set('guard-forward', { hook: 'type filter hook forward priority -195;', rules });
  }
  if (node.externalPodNetwork && node.dns && familyOf(node.dns.address) === family) {
    // The DNS server listens on the node's address, and must not be an open resolver.
    const server = `${ip} daddr ${node.dns.address} meta l4proto { tcp, udp } th dport ${node.dns.port}`;
    guards.push(`${server} iifname != "lo" ${ip} saddr != ${podRange} ${ip} saddr != @peer-ips drop`);
  }
  if (node.hostResolver && familyOf(node.hostResolver.address) === family) {
    const { address: relay, port, virtualIP } = node.hostResolver;
    const query = `${ip} saddr ${podRange} ${ip} daddr ${virtualIP}`;
    // Before the Service chains, so that no Service can take the address.
    const rules = ['udp', 'tcp'].map(
      (protocol) => `${query} ${protocol} dport 53 dnat to ${joinHostPort(relay, port)}`,
    );
    chains.set('host-resolver', { hook: 'type nat hook prerouting priority -101;', rules });
    guards.push(
      `${ip} daddr ${relay} meta l4proto { tcp, udp } th dport ${port} ct original ${ip} daddr != ${virtualIP} drop`,
    );
  }
  if (guards.length > 0) chains.set('guard-input', { hook: 'type filter hook input priority -195;', rules: guards });

  if (node.canRewritePackets && !node.externalPodNetwork) {
    // Clamp the MSS: running pods keep their MTU when the path MTU shrinks, and many VPNs drop the ICMP errors that
    // path MTU discovery needs.
    const clamp = (side: string) => `tcp flags syn ${ip} ${side} ${podRange} tcp option maxseg size set rt mtu`;
    chains.set('clamp-mss', { hook: 'type filter hook forward priority -150;', rules: ['saddr', 'daddr'].map(clamp) });
  }
  const peers = peerIPs.filter((peer) => familyOf(peer) === family);
  return {
    chains,
    sets: new Map([['peer-ips', { kind: 'set', body: `type ${address};` }]]),
    elements: new Map(peers.map((peer) => [elementKey('peer-ips', peer), ''])),
  };
}

/** The VNI is the 24 bits that start 12 bytes into the UDP header (RFC 7348). Other overlays on the port are left alone. */
const matchVxlan = ({ port, vni }: VxlanIdentity): string => `udp dport ${port} @th,96,24 ${vni}`;

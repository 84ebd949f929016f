import { familyOf, familyOfRange, type IPFamily } from '../../lib/net/ip.ts';
import { type Chain, elementKey, type Fragment, type SetDeclaration } from '../dataplane/fragment.ts';
import { CLUSTER_TRAFFIC_MARK, kernelNames, MASQUERADE_MARK, macAddress } from '../dataplane/names.ts';
import { endpointMapDeclarations } from './endpoint-maps.ts';
import { isLoopback, type NodeInfo, podRangeOf } from './node-info.ts';
import { FROM_HOST } from './route-lookups.ts';
import { syntaxOf } from './syntax.ts';

/** Hooks, dispatch and masquerading: everything that does not depend on Services. */
export function baseFragment(family: IPFamily, node: NodeInfo): Fragment {
  const { ip, address, multicast } = syntaxOf[family];
  const podRange = podRangeOf(node, family);
  const serviceRanges = node.serviceCIDRs.filter((range) => familyOfRange(range) === family);
  const chains = new Map<string, Chain>();
  const chain = (name: string, rules: readonly string[], hook?: string) =>
    chains.set(name, { rules, ...(hook && { hook }) });
  const dispatchKey = `${ip} daddr . meta l4proto . th dport`;
  const nodePortKey = `${ip} daddr @nodeport-ips meta l4proto . th dport`;

  const { device, nodeBridge } = node.names ?? kernelNames();
  // With br_netfilter, packets between the further nodes of this machine pass its hooks. Their rules are the receiver's.
  const skipBridged = `iifname "${nodeBridge}" ether daddr != ${macAddress(nodeBridge)} return`;
  const skipNewBridged = `ct state new ${skipBridged}`;

  // Source ranges are checked before DNAT, missing endpoints after it: a packet that still has a Service's address
  // by then found no endpoint.
  chain(
    'filter-prerouting',
    [skipNewBridged, 'ct state new jump firewall-check'],
    'type filter hook prerouting priority -110;',
  );
  chain('filter-output-pre-dnat', ['ct state new jump firewall-check'], 'type filter hook output priority -110;');
  chain('nat-prerouting', [skipBridged, 'jump services'], 'type nat hook prerouting priority -100;');
  chain('nat-output', ['jump services'], 'type nat hook output priority -100;');
  const checks = ['ct state new jump service-endpoints-check', 'ct state new jump cluster-ips-check'];
  chain(
    'filter-input',
    [
      'ct state new jump nodeport-endpoints-check',
      ...checks,
      // The host's own ports do not answer at a load balancer's address.
      `ct state new meta l4proto { tcp, udp, sctp } ${ip} daddr @held-ips reject`,
    ],
    'type filter hook input priority 0;',
  );
  chain('filter-forward', [skipNewBridged, ...checks], 'type filter hook forward priority 0;');
  chain('filter-output', checks, 'type filter hook output priority 0;');
  chain('nat-postrouting', ['jump masquerading'], 'type nat hook postrouting priority 100;');
  // Istio's ambient mesh gives every connection from the host to its pods the source address of a kubelet's probe, which
  // its policies exempt. The first translation is final, so this one keeps the address of the ingress proxy.
  if (node.ingressUid !== undefined) {
    // Neither needs masquerading. The second finds the node's endpoints in any pod network.
    const paths = [
      ...(podRange ? [`${ip} saddr ${podRange} ${ip} daddr ${podRange}`] : []),
      `${ip} daddr . ${ip} daddr @hairpin`,
    ];
    chain(
      'keep-ingress-source',
      paths.map((path) => `meta skuid ${node.ingressUid} ${path} ct status and dnat == 0 snat to ${ip} saddr`),
      'type nat hook postrouting priority 99;',
    );
  }

  chain('firewall-check', [`${dispatchKey} vmap @firewall-ips`]);
  chain('services', [
    podRange
      ? `${ip} daddr @cluster-ips ${ip} saddr != ${podRange} jump mark-for-masquerade`
      : `${ip} daddr @cluster-ips ${FROM_HOST} jump mark-for-masquerade`,
    `${dispatchKey} vmap @service-ips`,
    `${nodePortKey} vmap @service-nodeports`,
    `${ip} daddr vmap @all-ports-ips`,
  ]);
  chain('service-endpoints-check', [`${dispatchKey} vmap @no-endpoint-services`]);
  chain('nodeport-endpoints-check', [`${nodePortKey} vmap @no-endpoint-nodeports`]);
  chain('cluster-ips-check', [
    `${ip} daddr @cluster-ips reject`,
    // By interface, so that a LAN or VPN inside a Service range stays reachable.
    ...serviceRanges.map((range) => `oifname "${device}" ${ip} daddr ${range} reject`),
  ]);
  chain('reject-chain', ['reject']);
  chain('mark-for-masquerade', [`meta mark set meta mark or ${MASQUERADE_MARK}`]);
  chain('mark-cluster-traffic', [`ct mark set ct mark or ${CLUSTER_TRAFFIC_MARK}`]);
  chain('masquerading', [
    // Masquerade hairpin traffic, so that a pod does not see its own address as the source.
    `${ip} saddr . ${ip} daddr @hairpin masquerade fully-random`,
    ...(podRange && !node.externalPodNetwork
      ? [`${ip} saddr ${podRange} ${ip} daddr != { ${podRange}, ${multicast} } masquerade fully-random`]
      : []),
    // Skip connections without DNAT: other programs' marks may contain the masquerade bit, as wg-quick's 51820 does.
    'ct status and dnat == 0 return',
    `meta mark and ${MASQUERADE_MARK} == 0 return`,
    `meta mark set meta mark xor ${MASQUERADE_MARK}`,
    'masquerade fully-random',
  ]);

  const verdicts = (key: string): SetDeclaration => ({ kind: 'map', body: `type ${key} : verdict;` });
  const sets = new Map<string, SetDeclaration>([
    ['cluster-ips', { kind: 'set', body: `type ${address};` }],
    ['nodeport-ips', { kind: 'set', body: `type ${address};` }],
    ['held-ips', { kind: 'set', body: `type ${address};` }],
    ['hairpin', { kind: 'set', body: `type ${address} . ${address};` }],
    ['service-ips', verdicts(`${address} . inet_proto . inet_service`)],
    ['all-ports-ips', verdicts(address)],
    ['service-nodeports', verdicts('inet_proto . inet_service')],
    ['no-endpoint-services', verdicts(`${address} . inet_proto . inet_service`)],
    ['no-endpoint-nodeports', verdicts('inet_proto . inet_service')],
    ['firewall-ips', verdicts(`${address} . inet_proto . inet_service`)],
    ...(node.useEndpointMaps ? endpointMapDeclarations(family) : []),
  ]);
  const elements = new Map<string, string>();
  for (const nodeIP of [...node.nodeIPs, ...(node.externalIPs ?? [])]) {
    if (familyOf(nodeIP) === family && !isLoopback(nodeIP)) elements.set(elementKey('nodeport-ips', nodeIP), '');
  }
  return { chains, sets, elements };
}

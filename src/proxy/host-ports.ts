import type { Pod } from '../api/core/v1.gen.ts';
import { isPodTerminal } from '../controllers/shared/pods.ts';
import { familyOf } from '../utils/ip.ts';
import { type Chain, elementKey, type Fragment } from './fragment.ts';
import { LOCALHOST, publishOnLocalhost } from './localhost.ts';

export interface HostPort {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  /** Absent: every address of the host. */
  readonly hostIP?: string;
  readonly hostPort: number;
  readonly podIP: string;
  readonly podPort: number;
}

const PROTOCOLS = { TCP: 'tcp', UDP: 'udp', SCTP: 'sctp' } as const;

/** The IPv4 host ports of a pod's containers and sidecars, while it has an address of its own. */
export function hostPortsOf(pod: Pod): HostPort[] {
  const { podIP = '' } = pod.status;
  if (pod.spec.hostNetwork || isPodTerminal(pod) || familyOf(podIP) !== 'IPv4') return [];
  // Without a sandbox podIP is left over from the last one, and may be another pod's by now.
  const sandbox = pod.status.conditions?.find(({ type }) => type === 'PodReadyToStartContainers');
  if (sandbox?.status === 'False') return [];
  const sidecars = (pod.spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  return [...sidecars, ...pod.spec.containers]
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ hostPort, hostIP, containerPort, protocol }) => {
      const address = hostIP && hostIP !== '0.0.0.0' ? hostIP : undefined;
      // The API does not validate hostIP, and it ends up in a rule.
      if (!hostPort || (address && familyOf(address) !== 'IPv4')) return [];
      return [{ protocol: PROTOCOLS[protocol], hostIP: address, hostPort, podIP, podPort: containerPort }];
    });
}

/** DNAT from the host's addresses to pods, which see the client's address. Of two claims to a port the last wins. */
export function hostPortFragment(ports: readonly HostPort[], onLocalhost: boolean): Fragment {
  const entry = ['ip daddr != 127.0.0.0/8 fib daddr type local jump host-ports'];
  const lookUps = [
    'ip daddr . meta l4proto . th dport vmap @host-ip-ports',
    'meta l4proto . th dport vmap @host-ports',
  ];
  const chains = new Map<string, Chain>([
    // After Services, which have priority -100.
    ['host-ports-prerouting', { hook: 'type nat hook prerouting priority -99;', rules: entry }],
    ['host-ports-output', { hook: 'type nat hook output priority -99;', rules: entry }],
    ['host-ports', { rules: lookUps }],
  ]);
  const elements = new Map<string, string>();
  for (const { protocol, hostIP, hostPort, podIP, podPort } of ports) {
    const chain = `host-port-${protocol}-${podIP}-${podPort}`;
    const key = `${protocol} . ${hostPort}`;
    chains.set(chain, { rules: [`meta l4proto ${protocol} dnat to ${podIP}:${podPort}`] });
    elements.set(
      hostIP ? elementKey('host-ip-ports', `${hostIP} . ${key}`) : elementKey('host-ports', key),
      `goto ${chain}`,
    );
    elements.set(elementKey('hairpin', `${podIP} . ${podIP}`), '');
    const loopback = hostIP ?? LOCALHOST;
    if (onLocalhost && loopback.startsWith('127.')) publishOnLocalhost({ chains, elements }, key, chain, loopback);
  }
  const sets: Fragment['sets'] = new Map([
    ['host-ports', { kind: 'map', body: 'type inet_proto . inet_service : verdict;' }],
    ['host-ip-ports', { kind: 'map', body: 'type ipv4_addr . inet_proto . inet_service : verdict;' }],
  ]);
  return { chains, sets, elements };
}

import type { Pod } from '../api/core/v1.gen.ts';
import { isPodTerminal } from '../api/pod-status.ts';
import { familyOf } from '../utils/ip.ts';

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

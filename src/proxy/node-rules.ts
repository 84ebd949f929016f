import type { Fragment } from '../dataplane/fragment.ts';
import type { HostPort } from '../dataplane/host-ports.ts';
import { familyOfRange } from '../utils/ip.ts';
import { clusterTrafficFragment } from './cluster-traffic.ts';
import { hostPortFragment } from './host-ports.ts';
import { localhostFragment, localhostPortsOf } from './localhost.ts';
import { localhostSource, type NodeInfo } from './ruleset.ts';
import type { ServicePortInfo } from './service-ports.ts';

/** Fragment owners. "~" sorts after every "namespace/name", so a Service wins a port that a pod also claims. */
export const HOST_PORTS = '~host-ports';
export const PEERS = '~peers';
export const LISTENERS = '~listeners';
export const NODE_OWNERS = [HOST_PORTS, PEERS, LISTENERS];

const DNS_PORT = 53;

/** The IPv4 rules that do not come from Services: host ports, firewall marks and localhost. */
export class NodeRules {
  podHostPorts: readonly HostPort[] = [];
  peerIPs: readonly string[] = [];
  readonly #localhostPorts = new Map<string, readonly string[]>();
  readonly #readListeners: () => Promise<ReadonlySet<string>>;

  constructor(readListeners: () => Promise<ReadonlySet<string>>) {
    this.#readListeners = readListeners;
  }

  get publishesOnLocalhost(): boolean {
    return this.#localhostPorts.size > 0;
  }

  /** The pods' host ports, and port 53 of the node's DNS server for queries from other nodes. */
  hostPorts({ dns }: NodeInfo): readonly HostPort[] {
    if (!dns) return this.podHostPorts;
    const redirect = { hostIP: dns.address, hostPort: DNS_PORT, podIP: dns.address, podPort: dns.port };
    return [...this.podHostPorts, { ...redirect, protocol: 'udp' }, { ...redirect, protocol: 'tcp' }];
  }

  /** Adds the fragments of the `dirty` owners to `fragments`, which holds those of the changed Services. */
  async addTo(fragments: Map<string, Fragment | undefined>, dirty: ReadonlySet<string>, node: NodeInfo): Promise<void> {
    const source = localhostSource(node);
    const podRange = node.clusterCIDRs.find((range) => familyOfRange(range) === 'IPv4');
    if (dirty.has(HOST_PORTS)) fragments.set(HOST_PORTS, hostPortFragment(this.hostPorts(node), source !== undefined));
    if (dirty.has(PEERS) && podRange) {
      fragments.set(PEERS, clusterTrafficFragment(podRange, this.peerIPs, node.canRewritePackets ?? false));
    }
    let changed = dirty.has(LISTENERS);
    for (const [owner, fragment] of fragments) {
      const ports = localhostPortsOf(fragment);
      changed ||= ports.some((port) => !this.#localhostPorts.get(owner)?.includes(port));
      if (ports.length > 0) this.#localhostPorts.set(owner, ports);
      else this.#localhostPorts.delete(owner);
    }
    if (!changed) return;
    const listeners = this.publishesOnLocalhost ? await this.#readListeners() : undefined;
    const taken = [...this.#localhostPorts.values()].flat().filter((port) => listeners?.has(port));
    fragments.set(LISTENERS, source === undefined ? undefined : localhostFragment(source, taken));
  }
}

/** EndpointSlices list the node's DNS server with port 53, and a connection can be translated only once. */
export function withDnsPort(port: ServicePortInfo, { dns }: NodeInfo): ServicePortInfo {
  if (!dns || !port.endpoints.some(({ ip }) => ip === dns.address)) return port;
  const endpoints = port.endpoints.map((endpoint) =>
    endpoint.ip === dns.address && endpoint.port === DNS_PORT ? { ...endpoint, port: dns.port } : endpoint,
  );
  return { ...port, endpoints };
}

import { familyOf, type IPFamily } from '../../lib/net/ip.ts';
import type { Fragment } from '../dataplane/fragment.ts';
import type { HostPort } from '../dataplane/host-ports.ts';
import { clusterTrafficFragment } from './cluster-traffic.ts';
import { hairpinFragment } from './external-ips.ts';
import { hostPortFragment } from './host-ports.ts';
import type { Listeners } from './listeners.ts';
import { LOCALHOST, localhostFragment, localhostPortsOf } from './localhost.ts';
import { localhostSource, type NodeInfo } from './node-info.ts';
import { type RouteFacts, routeFragment } from './route-lookups.ts';
import type { ServicePortInfo } from './service-ports.ts';

/** Fragment owners. "~" sorts after every "namespace/name", so a Service wins a port that a pod also claims. */
export const HOST_PORTS = '~host-ports';
export const PEERS = '~peers';
export const LISTENERS = '~listeners';
export const ROUTES = '~routes';
export const HAIRPIN = '~hairpin';
export const NODE_OWNERS = [HAIRPIN, HOST_PORTS, PEERS, LISTENERS, ROUTES];

const DNS_PORT = 53;

/** The rules that do not come from Services: host ports, firewall marks and localhost. */
export class NodeRules {
  /** The pods' host ports that the port guard allows. */
  podHostPorts: readonly HostPort[] = [];
  peerIPs: readonly string[] = [];
  listeners: Listeners = new Map();
  /** The ingress proxy's sockets that its node's external address leads to. */
  hairpinned: Listeners = new Map();
  routes: RouteFacts = { localIPs: [], linksToPods: [] };
  readonly #localhostPorts = new Map<string, readonly string[]>();

  /** The pods' host ports, and port 53 of the node's DNS server for queries from other nodes. */
  hostPorts(family: IPFamily, node: NodeInfo): readonly HostPort[] {
    const dns = translatedDns(node);
    const redirect = dns && { hostIP: dns.address, hostPort: DNS_PORT, podIP: dns.address, podPort: dns.port };
    const redirects = redirect ? (['udp', 'tcp'] as const).map((protocol) => ({ ...redirect, protocol })) : [];
    return [...this.podHostPorts, ...redirects].filter(({ podIP }) => familyOf(podIP) === family);
  }

  /** Adds the fragments of the `dirty` owners to `fragments`, which holds those of the changed Services. */
  addTo(
    family: IPFamily,
    fragments: Map<string, Fragment | undefined>,
    dirty: ReadonlySet<string>,
    node: NodeInfo,
  ): void {
    if (dirty.has(ROUTES)) fragments.set(ROUTES, routeFragment(family, node, this.routes));
    if (dirty.has(HOST_PORTS)) fragments.set(HOST_PORTS, hostPortFragment(family, this.hostPorts(family, node), node));
    if (dirty.has(PEERS)) fragments.set(PEERS, clusterTrafficFragment(family, node, this.peerIPs));
    if (dirty.has(HAIRPIN)) fragments.set(HAIRPIN, hairpinFragment(family, node, this.hairpinned));
    if (family === 'IPv6') return;
    const source = localhostSource(node);
    let changed = dirty.has(LISTENERS);
    for (const [owner, fragment] of fragments) {
      const ports = localhostPortsOf(fragment);
      changed ||= ports.some((port) => !this.#localhostPorts.get(owner)?.includes(port));
      if (ports.length > 0) this.#localhostPorts.set(owner, ports);
      else this.#localhostPorts.delete(owner);
    }
    if (!changed) return;
    const answersOnLocalhost = (address: string) => [LOCALHOST, '0.0.0.0', '::'].includes(address);
    const taken = [...this.#localhostPorts.values()]
      .flat()
      .filter((port) => this.listeners.get(port)?.some(answersOnLocalhost));
    fragments.set(
      LISTENERS,
      source === undefined ? undefined : localhostFragment(source, taken, node.localhostPriority),
    );
  }
}

/**
 * The node's DNS server, if EndpointSlices list it with port 53. With a third-party proxy or CNI they list its real
 * port.
 */
const translatedDns = (node: NodeInfo) => (node.externalProxy || node.externalPodNetwork ? undefined : node.dns);

/** A connection can be translated only once, so the Service must lead straight to the DNS server's real port. */
export function withDnsPort(port: ServicePortInfo, node: NodeInfo): ServicePortInfo {
  const dns = translatedDns(node);
  if (!dns || !port.endpoints.some(({ ip }) => ip === dns.address)) return port;
  const endpoints = port.endpoints.map((endpoint) =>
    endpoint.ip === dns.address && endpoint.port === DNS_PORT ? { ...endpoint, port: dns.port } : endpoint,
  );
  return { ...port, endpoints };
}

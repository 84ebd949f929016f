import { ALL_PORTS_ANNOTATION } from '../../../kube/api/contracts/docker-network.ts';
import type { Service, ServicePort } from '../../../kube/api/core/v1.gen.ts';
import { tunnelPortOf } from '../../../kube/api/helpers/service-mesh.ts';
import { serviceOfSlice } from '../../../kube/api/helpers/service-slices.ts';
import { familyOf } from '../../../lib/net/ip.ts';
import { hostPortsOf } from '../../dataplane/host-ports.ts';
import { dnsCacheAddresses, dnsCacheParty } from '../dns-cache.ts';
import { clusterDnsParty, DNS_NAMESPACE, DNS_PORT, type Party } from '../endpoint.ts';
import type { Protocol } from '../policy.ts';
import { type ClusterSnapshot, externalAddresses, type Host, hostAt, namespaceLabels, nodeAddresses } from './hosts.ts';
import type { TrafficQuery } from './query.ts';

/** One way that a connection can take, with what address translation makes of it. */
export interface Route {
  readonly backend: Host;
  readonly protocol: Protocol;
  readonly port: number;
  /** What egress policies see, if the translation happens on another node. */
  readonly untranslated?: { readonly host: Host; readonly port: number };
  /** What ingress policies see, if the connection is masqueraded. */
  readonly masqueradedAs?: Host;
  /** What policies see in place of `port`, if a service mesh tunnels the connection. */
  readonly tunnelPort?: number | undefined;
}

type Port = Pick<TrafficQuery, 'port' | 'protocol'>;

/** Routes to a pod, node or address, which may be a Service's external address, a node port or a host port. */
export function routesToHost(cluster: ClusterSnapshot, source: Host, host: Host, wanted: Port): Route[] {
  const { port, protocol } = containerPort(host, wanted);
  const direct = host.addresses.length > 1 ? host.addresses.map((one) => ({ ...host, addresses: [one] })) : [host];
  if (host.pod) return direct.map((backend) => tunnelled(source, { backend, protocol, port }));
  const cached = routesToDnsCache(cluster, source, host.addresses, { port, protocol });
  if (cached.length > 0) return cached;
  for (const service of cluster.services) {
    const isExternal = externalAddresses(service).some((address) => host.addresses.includes(address));
    const servicePort = service.spec.ports?.find(
      (one) => one.protocol === protocol && ((isExternal && one.port === port) || (host.node && one.nodePort === port)),
    );
    if (!servicePort) continue;
    // Every node translates an external address, but only its own node ports.
    const entry = isExternal && servicePort.port === port ? (source.node ?? host.node) : host.node;
    const keepsSource = service.spec.externalTrafficPolicy === 'Local';
    return backends(cluster, source, service, servicePort)
      .filter(({ backend }) => !keepsSource || !entry || source.node === entry || backend.node === entry)
      .map((route) => {
        const entered = enter(cluster, source, entry, { host, port }, route);
        const leavesEntry = entry && route.backend.node !== entry && !keepsSource;
        return leavesEntry ? { ...entered, masqueradedAs: nodeHost(cluster, entry) } : entered;
      });
  }
  const published = cluster.pods
    .filter(({ spec }) => host.node !== undefined && spec.nodeName === host.node)
    .flatMap(hostPortsOf)
    .filter((one) => one.hostPort === port && one.protocol === protocol.toLowerCase())
    .filter(({ hostIP }) => !hostIP || host.addresses.includes(hostIP));
  if (published.length === 0) return direct.map((backend) => ({ backend, protocol, port }));
  return published.map(({ podIP, podPort }) =>
    enter(cluster, source, host.node, { host, port }, { backend: hostAt(cluster, podIP), protocol, port: podPort }),
  );
}

/** Routes to a Service's cluster IP. */
export function routesToService(cluster: ClusterSnapshot, source: Host, service: Service, wanted: Port): Route[] {
  const { ports = [], type, externalName, internalTrafficPolicy } = service.spec;
  const { name } = service.metadata;
  if (type === 'ExternalName')
    throw new Error(`Service ${name} is an alias of ${externalName}. Give that host's address.`);
  const protocol = wanted.protocol ?? (typeof wanted.port === 'number' ? 'TCP' : undefined);
  const servicePort = ports.find(
    (one) => (one.port === wanted.port || one.name === wanted.port) && (!protocol || one.protocol === protocol),
  );
  const [first] = ports;
  const { port } = wanted;
  if (
    !servicePort &&
    first &&
    typeof port === 'number' &&
    service.metadata.annotations?.[ALL_PORTS_ANNOTATION] === 'true'
  ) {
    const routes = routesToService(cluster, source, service, { port: first.port, protocol: first.protocol });
    return routes.map((route) => ({ ...route, port, protocol: protocol ?? 'TCP' }));
  }
  if (!servicePort) {
    const known = ports.map((one) => `${one.port}/${one.protocol}`).join(', ') || 'none';
    throw new Error(
      `Service ${name} has no port ${wanted.port}${protocol ? `/${protocol}` : ''}. Its ports: ${known}.`,
    );
  }
  const cached = routesToDnsCache(cluster, source, service.spec.clusterIPs ?? [], servicePort);
  if (cached.length > 0) return cached;
  return backends(cluster, source, service, servicePort)
    .filter(({ backend }) => internalTrafficPolicy !== 'Local' || backend.node === source.node)
    .map((route) => tunnelled(source, route));
}

/** A mesh knows the addresses of pods and Services, but not node ports or host ports. */
const tunnelled = (source: Host, route: Route): Route => ({
  ...route,
  tunnelPort: tunnelPortOf(source.object, route.backend.object, route.protocol),
});

/** NodeLocal DNSCache answers on the source's node, before any Service. */
function routesToDnsCache(
  cluster: ClusterSnapshot,
  source: Host,
  addresses: readonly string[],
  { port, protocol }: Pick<Route, 'port' | 'protocol'>,
): Route[] {
  if (port !== DNS_PORT || protocol === 'SCTP' || !source.node) return [];
  const cached = cluster.pods.filter(({ spec }) => spec.nodeName === source.node).flatMap(dnsCacheAddresses);
  const service = cluster.services.find(
    ({ metadata }) => metadata.namespace === DNS_NAMESPACE && metadata.name === 'kube-dns',
  );
  const server = dnsServer(cluster, source, service);
  return addresses
    .filter((address) => cached.includes(address))
    .map((address) => ({ backend: dnsHost(dnsCacheParty(address, server), source), protocol, port }));
}

function dnsServer(cluster: ClusterSnapshot, source: Host, service: Service | undefined): Party {
  const podCIDRs = cluster.nodes.find(({ metadata }) => metadata.name === source.node)?.spec.podCIDRs ?? [];
  return clusterDnsParty(service?.spec.clusterIPs ?? [], podCIDRs, namespaceLabels(cluster, DNS_NAMESPACE));
}

const dnsHost = (party: Party, { node }: Host): Host => ({ ...party, id: { kind: 'ClusterDNS' }, node });

function containerPort({ id, object }: Host, { port, protocol }: Port): { port: number; protocol: Protocol } {
  if (typeof port === 'number') return { port, protocol: protocol ?? 'TCP' };
  const named = [...(object?.spec.containers ?? []), ...(object?.spec.initContainers ?? [])]
    .flatMap(({ ports = [] }) => ports)
    .find((one) => one.name === port && (!protocol || one.protocol === protocol));
  if (!named) throw new Error(`${id.name ?? 'The destination'} has no port named ${port}. Give a port number.`);
  return { port: named.containerPort, protocol: named.protocol };
}

const nodeHost = (cluster: ClusterSnapshot, node: string): Host => ({
  id: { kind: 'Node', name: node },
  node,
  addresses: nodeAddresses(cluster, node),
});

/** A pod's packets to another node leave its own node untranslated, and with that node's address. */
function enter(
  cluster: ClusterSnapshot,
  source: Host,
  entry: string | undefined,
  untranslated: Route['untranslated'],
  route: Route,
): Route {
  if (!source.pod || !source.node || source.node === entry) return route;
  return { ...route, untranslated, masqueradedAs: nodeHost(cluster, source.node) };
}

function backends(
  cluster: ClusterSnapshot,
  source: Host,
  service: Service,
  { name = '', protocol }: ServicePort,
): Route[] {
  const key = `${service.metadata.namespace}/${service.metadata.name}`;
  const slices = cluster.endpointSlices.filter((slice) => serviceOfSlice(slice).includes(key));
  const routes = slices.flatMap(({ ports, endpoints }) => {
    const port = ports?.find((one) => (one.name ?? '') === name)?.port;
    return (endpoints ?? []).flatMap(({ addresses: [address = ''], conditions }) =>
      port && familyOf(address) && conditions?.ready !== false
        ? [{ backend: hostAt(cluster, address), protocol, port }]
        : [],
    );
  });
  const [first] = routes;
  const isBuiltInDns = slices.some(
    ({ metadata }) => metadata.labels?.['endpointslice.kubernetes.io/managed-by'] === 'skiff-dns',
  );
  if (!first || !isBuiltInDns) return routes;
  return [{ ...first, backend: dnsHost(dnsServer(cluster, source, service), source) }];
}

import { isIPv6 } from 'node:net';
import type { Container, Node, Pod, Service, ServicePort } from '../../api/core/v1.gen.ts';
import type { Endpoint, EndpointPort, EndpointSlice } from '../../api/discovery/v1.gen.ts';
import { isSidecar } from '../../api/pod-containers.ts';
import { isPodReady, isPodTerminal } from '../../api/pod-status.ts';
import { stableStringify } from '../../api/template-hash.ts';

export type AddressType = EndpointSlice['addressType'];

/** Endpoints that share their ports, and with them their slices. */
export interface EndpointGroup {
  readonly ports: readonly EndpointPort[];
  readonly endpoints: readonly Endpoint[];
}

interface GrowingGroup extends EndpointGroup {
  readonly endpoints: Endpoint[];
}

/** Whether the pod has, or has not lost yet, an address behind which something may answer. */
export function isEndpoint(pod: Pod): boolean {
  return !isPodTerminal(pod) && (pod.status.podIPs?.length ?? 0) > 0;
}

/**
 * The pods as endpoints of a Service, in one address family, by their ports. `nodeOf` finds a pod's node; a pod whose
 * node nobody knows is no endpoint, unless the Service wants addresses whatever their state.
 */
export function endpointGroups(
  service: Service,
  addressType: AddressType,
  pods: readonly Pod[],
  nodeOf: (pod: Pod) => Node | undefined,
): EndpointGroup[] {
  const groups = new Map<string, GrowingGroup>();
  const named = (service.spec.ports ?? []).some(({ targetPort }) => typeof targetPort === 'string');
  let group: GrowingGroup | undefined;
  for (const pod of pods) {
    if (!isEndpoint(pod)) continue;
    // Only names mean different numbers in different pods.
    if (!group || named) {
      const ports = endpointPorts(service, pod);
      const key = portsKey(ports);
      group = groups.get(key) ?? { ports, endpoints: [] };
      groups.set(key, group);
    }
    const node = nodeOf(pod);
    if (!node && service.spec.publishNotReadyAddresses !== true) continue;
    const endpoint = endpointOf(pod, node, service, addressType);
    if (endpoint.addresses.length > 0) group.endpoints.push(endpoint);
  }
  return [...groups.values()];
}

/** Pods that resolve a port to the same number share slices, whatever order the ports come in. */
export function portsKey(ports: readonly EndpointPort[] | undefined): string {
  return (ports ?? []).map(stableStringify).sort().join();
}

/** https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/#conditions */
function endpointOf(pod: Pod, node: Node | undefined, service: Service, addressType: AddressType): Endpoint {
  const serving = isPodReady(pod);
  const terminating = pod.metadata.deletionTimestamp !== undefined;
  const ready = service.spec.publishNotReadyAddresses === true || (serving && !terminating);
  const zone = node?.metadata.labels?.['topology.kubernetes.io/zone'];
  return {
    addresses: addressesOf(pod, addressType),
    conditions: { ready, serving, terminating },
    ...(hasOwnName(pod, service) && { hostname: pod.spec.hostname }),
    targetRef: {
      kind: 'Pod',
      namespace: pod.metadata.namespace,
      name: pod.metadata.name,
      uid: pod.metadata.uid,
    },
    ...(pod.spec.nodeName && { nodeName: pod.spec.nodeName }),
    ...(zone && { zone }),
  };
}

function addressesOf(pod: Pod, addressType: AddressType): string[] {
  const ips = (pod.status.podIPs ?? []).map(({ ip }) => ip);
  return ips.filter((ip) => isIPv6(ip) === (addressType === 'IPv6'));
}

/** A pod with hostname and subdomain has a DNS name below the headless Service of that name. */
export function hasOwnName(pod: Pod, service: Service): boolean {
  return (
    Boolean(pod.spec.hostname) &&
    pod.spec.subdomain === service.metadata.name &&
    service.metadata.namespace === pod.metadata.namespace
  );
}

/** The Service's ports as this pod serves them; a named port that the pod has not is left out. */
function endpointPorts(service: Service, pod: Pod): EndpointPort[] {
  const ports: EndpointPort[] = [];
  for (const port of service.spec.ports ?? []) {
    const number = containerPort(pod, port);
    if (number === undefined) continue;
    ports.push({
      name: port.name ?? '',
      protocol: port.protocol,
      port: number,
      ...(port.appProtocol !== undefined && { appProtocol: port.appProtocol }),
    });
  }
  return ports;
}

/** What a Service's target port is in a pod: its number, or the number of the container port of that name. */
export function containerPort(pod: Pod, { targetPort, protocol }: ServicePort): number | undefined {
  if (typeof targetPort === 'number') return targetPort;
  const sidecars = (pod.spec.initContainers ?? []).filter(isSidecar);
  for (const container of [...pod.spec.containers, ...sidecars] satisfies Container[]) {
    const found = container.ports?.find((port) => port.name === targetPort && port.protocol === protocol);
    if (found) return found.containerPort;
  }
  return undefined;
}

import type { LoadBalancerIngress, Node, Service } from '../../api/core/v1.gen.ts';
import type { EndpointPort } from '../../api/discovery/v1.gen.ts';
import { LOAD_BALANCER_NODE_ANNOTATION } from '../../api/load-balancer.ts';
import { isNodeReady } from '../../api/node-conditions.ts';
import { familyOf } from '../../utils/ip.ts';
import type { AddressRange } from '../shared/load-balancer-addresses.ts';
import { firstFree, rangesContain } from './address-ranges.ts';

const EXCLUDED = 'node.kubernetes.io/exclude-from-external-load-balancers';
const GOING = 'ToBeDeletedByClusterAutoscaler';

/** A node that may answer for load balancers. */
export interface BalancerNode {
  readonly name: string;
  readonly address: string;
  readonly ready: boolean;
}

/** What the assignment of a Service depends on besides itself. */
export interface Surroundings {
  /** Empty: Services have the nodes' own addresses. */
  readonly ranges: readonly AddressRange[];
  readonly nodes: readonly BalancerNode[];
  /** Names of nodes where the Service has ready endpoints. */
  readonly endpointNodes: ReadonlySet<string>;
  /** The other Services that have addresses of Skiff's. */
  readonly others: readonly Service[];
  /** Ports of the nodes that are the machines' own: "TCP 22" to what it is for. */
  readonly reserved: ReadonlyMap<string, string>;
}

export interface Assignment {
  readonly ingress: readonly LoadBalancerIngress[];
  readonly holder: string;
}

/** Undefined for nodes without an IPv4 address, and those that somebody keeps from balancing. */
export function balancerNode(node: Node): BalancerNode | undefined {
  const { name, labels = {}, deletionTimestamp } = node.metadata;
  const address = node.status.addresses?.find(
    (known) => known.type === 'InternalIP' && familyOf(known.address) === 'IPv4',
  )?.address;
  const excluded = EXCLUDED in labels && !/^(0|f|F|false|False|FALSE)$/.test(labels[EXCLUDED] ?? '');
  const going = deletionTimestamp !== undefined || node.spec.taints?.some(({ key }) => key === GOING);
  return address === undefined || excluded || going ? undefined : { name, address, ready: isNodeReady(node) };
}

/** What already answers at the nodes' addresses; `apiServers` are the ports of the Service `kubernetes`. */
export function reservedPorts(nodes: readonly Node[], apiServers: readonly EndpointPort[]): Map<string, string> {
  // Who reaches a machine by SSH only must not lose it to a chart that serves git.
  const reserved = new Map([['TCP 22', "the machines' SSH"]]);
  for (const { status } of nodes) {
    const port = status.daemonEndpoints?.kubeletEndpoint?.Port;
    if (port) reserved.set(`TCP ${port}`, 'the kubelet');
  }
  for (const { port } of apiServers) reserved.set(`TCP ${port}`, 'the API server');
  return reserved;
}

/** The addresses a Service should have, and who holds them; a text says why it can have none. */
export function assign(service: Service, around: Surroundings): Assignment | string {
  if (!service.spec.ipFamilies?.includes('IPv4')) return 'there are IPv4 addresses only';
  const alive = prefer(around.nodes, ({ ready }) => ready);
  const local = service.spec.externalTrafficPolicy === 'Local';
  const candidates = local ? prefer(alive, ({ name }) => around.endpointNodes.has(name)) : alive;
  return around.ranges.length > 0 ? ofRange(service, candidates, around) : ofNodes(service, candidates, around);
}

/** Those that suit, or else all: what answers badly is better than what does not answer. */
function prefer<T>(all: readonly T[], suits: (one: T) => boolean): readonly T[] {
  const suitable = all.filter(suits);
  return suitable.length > 0 ? suitable : all;
}

function ofNodes(service: Service, nodes: readonly BalancerNode[], around: Surroundings): Assignment | string {
  const wish = service.spec.loadBalancerIP;
  const chosen = wish ? nodes.filter(({ address }) => address === wish) : nodes;
  if (wish && chosen.length === 0) return `${wish} is not the address of a node`;
  const taken = new Map(around.reserved);
  for (const other of around.others) {
    if (other.metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION] !== '') continue;
    for (const port of other.spec.ports ?? []) taken.set(`${port.protocol} ${port.port}`, nameOf(other));
  }
  for (const { protocol, port } of service.spec.ports ?? []) {
    const by = taken.get(`${protocol} ${port}`);
    if (by) return `port ${port}/${protocol} of the nodes is taken by ${by}`;
  }
  const addresses = chosen.map(({ address }) => address).sort();
  return { ingress: addresses.map((ip) => ({ ip, ipMode: 'VIP' })), holder: '' };
}

function ofRange(service: Service, nodes: readonly BalancerNode[], around: Surroundings): Assignment | string {
  const { ranges, others } = around;
  const taken = new Map(others.flatMap((other) => addressesOf(other).map((ip) => [ip, nameOf(other)])));
  for (const { name, address } of around.nodes) taken.set(address, `node ${name}`);
  const wish = service.spec.loadBalancerIP;
  if (wish && !rangesContain(ranges, wish)) return `${wish} is no address for load balancers`;
  if (wish && taken.has(wish)) return `${wish} is taken by ${taken.get(wish)}`;
  // Two can have the same address when one controller takes over from another; one of them gets a new one.
  const ip =
    wish ||
    addressesOf(service).find((known) => rangesContain(ranges, known) && !taken.has(known)) ||
    firstFree(ranges, (address) => taken.has(address));
  if (!ip) return 'all addresses for load balancers are taken';

  const before = service.metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION];
  const held = (name: string) =>
    others.filter((other) => other.metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION] === name).length;
  const holder =
    nodes.find(({ name }) => name === before) ??
    nodes.toSorted((a, b) => held(a.name) - held(b.name) || (a.name < b.name ? -1 : 1))[0];
  return { ingress: [{ ip, ipMode: 'VIP' }], holder: holder?.name ?? '' };
}

const addressesOf = ({ status }: Service): string[] =>
  (status.loadBalancer?.ingress ?? []).flatMap(({ ip }) => (ip === undefined ? [] : [ip]));

const nameOf = ({ metadata }: Service): string => `${metadata.namespace}/${metadata.name}`;

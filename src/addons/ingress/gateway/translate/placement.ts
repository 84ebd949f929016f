import { createHash } from 'node:crypto';
import type { Service } from '../../../../kube/api/core/v1.gen.ts';
import { findCondition } from '../../../../kube/api/machinery/conditions.ts';
import { dns1035LabelProblems } from '../../../../kube/api/machinery/names.ts';
import { controllerOf } from '../../../../kube/api/machinery/owner-references.ts';
import type { Listener } from '../../model/model.ts';
import type { Gateway } from '../api/types.ts';
import { type Failure, failure } from './conditions.ts';
import { type ResolvedGateway, SERVICE_TYPE_ANNOTATION } from './gateways.ts';
import { type Input, namespaceOf } from './input.ts';
import { canSharePort, hostnamesOverlap, portKey, type ResolvedListener, transportOf } from './listeners.ts';

/** Where a Gateway listens. */
export interface Placement {
  readonly gateway: ResolvedGateway;
  /**
   * nodes: on its own port numbers, at every address of the nodes. static: the same, at the addresses of its spec.
   * service: at its Service's address, which forwards to allocated ports of the nodes.
   */
  readonly mode: 'nodes' | 'static' | 'service';
  /** Why it cannot have the ports that it asks for on the nodes. */
  readonly displaced?: Failure;
  /** Its Service, once that exists. */
  readonly service?: Service;
  /** A Service that the Gateway does not own already has the name. */
  readonly serviceNameTaken: boolean;
  /** In service mode: the port on the nodes, by the TCP port of a listener. */
  readonly targetPorts: ReadonlyMap<number, number>;
}

/** Below the node ports and the kernel's ephemeral ports. */
const FIRST_PORT = 20_000;
const PORT_COUNT = 10_000;

const hash = (text: string) => createHash('sha256').update(text).digest();

export function serviceNameOf({ metadata: { name } }: Gateway): string {
  const plain = `${name}-skiff`;
  if (dns1035LabelProblems(plain).length === 0) return plain;
  return `gateway-${name.replaceAll('.', '-').slice(0, 40)}-${hash(name).toString('hex', 0, 4)}-skiff`;
}

export const loadBalancerAddresses = (service: Service | undefined): string[] =>
  (service?.status?.loadBalancer?.ingress ?? []).flatMap(({ ip, hostname }) => ip ?? hostname ?? []);

export const servedListeners = ({ rejected, listeners }: ResolvedGateway): ResolvedListener[] =>
  rejected ? [] : listeners.filter(({ invalid }) => !invalid);

/**
 * Gateways share the nodes' ports as long as no request could match two of them. In a conflict, the one already on the
 * ports wins, so that editing a Gateway never moves another; otherwise the older one wins.
 */
export function placeGateways(input: Input, gateways: readonly ResolvedGateway[]): Placement[] {
  const candidates = gateways.map((gateway) => {
    const found = input.references.service(namespaceOf(gateway.object), serviceNameOf(gateway.object));
    const service = found && controllerOf(found)?.uid === gateway.object.metadata.uid ? found : undefined;
    return { gateway, service, serviceNameTaken: found !== service };
  });
  const rank = ({ gateway, service }: (typeof candidates)[number]) => (isOnNodes(gateway.object, service) ? 0 : 1);
  const claims = new Map<string, Claim[]>();
  const placed = candidates
    .map((candidate, age) => ({ ...candidate, age }))
    .sort((a, b) => rank(a) - rank(b) || settledRank(a.gateway) - settledRank(b.gateway))
    .map((candidate) => ({ ...candidate, ...claimPorts(candidate.gateway, claims) }))
    .sort((a, b) => a.age - b.age);
  const taken = new Set([...claims.values()].flatMap((list) => list.map(({ listener }) => listener.spec.port)));
  // Reserve all recorded ports first, so that a new allocation cannot take one.
  const kept = placed.map((one) => ({
    ...one,
    targetPorts: one.mode === 'service' ? keepPorts(one, taken) : new Map(),
  }));
  for (const one of kept) if (one.mode === 'service') allocatePorts(one.gateway, one.targetPorts, taken);
  return kept;
}

function isOnNodes({ status }: Gateway, service: Service | undefined): boolean {
  const [first] = status?.addresses ?? [];
  return first !== undefined && first.value !== service?.spec?.clusterIP;
}

/** A Gateway whose listeners changed after they were programmed yields to those that did not change. */
function settledRank({ object: { metadata, status } }: ResolvedGateway): number {
  const programmed = findCondition(status?.conditions, 'Programmed');
  return programmed?.status === 'True' && programmed.observedGeneration === metadata.generation ? 0 : 1;
}

interface Claim {
  readonly gateway: ResolvedGateway;
  readonly listener: ResolvedListener;
}

function claimPorts(gateway: ResolvedGateway, claims: Map<string, Claim[]>): Pick<Placement, 'mode' | 'displaced'> {
  if (gateway.object.metadata.annotations?.[SERVICE_TYPE_ANNOTATION]) return { mode: 'service' };
  const isStatic = gateway.staticAddresses.length > 0;
  const own = servedListeners(gateway).map((listener) => ({ gateway, listener }));
  for (const claim of own) {
    const rival = claims.get(portKey(claim.listener.spec))?.find((other) => collide(claim, other));
    if (!rival) continue;
    const { namespace, name } = rival.gateway.object.metadata;
    const message = `port ${claim.listener.spec.port} of the nodes is used by Gateway ${namespace}/${name}`;
    return { mode: isStatic ? 'static' : 'service', displaced: failure('AddressNotUsable', message) };
  }
  for (const claim of own) {
    const key = portKey(claim.listener.spec);
    claims.set(key, [...(claims.get(key) ?? []), claim]);
  }
  return { mode: isStatic ? 'static' : 'nodes' };
}

function collide(a: Claim, b: Claim): boolean {
  const [x, y] = [a.gateway.staticAddresses, b.gateway.staticAddresses];
  // A socket with an address takes all its connections from the socket without one, whatever their hostname.
  if (x.length > 0 !== y.length > 0) return true;
  if (x.length > 0 && !x.some((address) => y.includes(address))) return false;
  if (!canSharePort(a.listener.spec, b.listener.spec) || hostnamesOverlap(a.listener.spec, b.listener.spec))
    return true;
  return Boolean(a.listener.tls?.clientValidation ?? b.listener.tls?.clientValidation);
}

const tcpPorts = (gateway: ResolvedGateway) =>
  new Set(servedListeners(gateway).flatMap(({ spec }) => (transportOf(spec) === 'TCP' ? [spec.port] : [])));

function keepPorts(
  { gateway, service }: Pick<Placement, 'gateway' | 'service'>,
  taken: Set<number>,
): Map<number, number> {
  const kept = new Map<number, number>();
  const wanted = tcpPorts(gateway);
  for (const { port, targetPort } of service?.spec?.ports ?? []) {
    if (!wanted.has(port) || typeof targetPort !== 'number' || taken.has(targetPort)) continue;
    if (targetPort < FIRST_PORT || targetPort >= FIRST_PORT + PORT_COUNT) continue;
    taken.add(targetPort);
    kept.set(port, targetPort);
  }
  return kept;
}

/** Starts from a hash, so that a deleted Gateway's port is unlikely to be reused while its Service still exists. */
function allocatePorts(gateway: ResolvedGateway, targetPorts: Map<number, number>, taken: Set<number>): void {
  for (const port of tcpPorts(gateway)) {
    if (targetPorts.has(port)) continue;
    const start = hash(`${gateway.object.metadata.uid}/${port}`).readUInt32BE();
    for (let step = 0; step < PORT_COUNT && !targetPorts.has(port); step++) {
      const candidate = FIRST_PORT + ((start + step) % PORT_COUNT);
      if (taken.has(candidate)) continue;
      taken.add(candidate);
      targetPorts.set(port, candidate);
    }
  }
}

export type Binding = Pick<Listener, 'address' | 'port' | 'externalPort' | 'externalAddresses' | 'isPrivate'>;

/** The sockets of a listener on each node. */
export function bindingsOf(placement: Placement, { spec }: ResolvedListener): Binding[] {
  const { gateway, mode, service, displaced } = placement;
  const { port } = spec;
  if (mode === 'static') {
    // The leader lists an address once it has found it on a node. Any other would capture traffic to a foreign host.
    const confirmed = (gateway.object.status?.addresses ?? []).map(({ value }) => value);
    const addresses = displaced ? [] : gateway.staticAddresses.filter((address) => confirmed.includes(address));
    return addresses.map((address) => ({ address, port }));
  }
  const balanced = (service?.status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
  const externalAddresses = [...(service?.spec?.clusterIPs ?? []), ...balanced];
  if (transportOf(spec) === 'UDP') {
    // A packet is translated only once, so the rules for UDP match the Service's addresses themselves.
    const own = externalAddresses.map((address) => ({ address, port }));
    return mode === 'nodes' ? [{ port }, ...own] : own;
  }
  if (mode === 'nodes') return [{ port, externalAddresses }];
  const target = placement.targetPorts.get(port);
  const isPrivate = gateway.object.metadata.annotations?.[SERVICE_TYPE_ANNOTATION] !== 'LoadBalancer';
  return target === undefined ? [] : [{ port: target, externalPort: port, externalAddresses, isPrivate }];
}

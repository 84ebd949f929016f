/** Seeded Services, EndpointSlices and host ports, and their changes from round to round. */

import type { ContainerPort, Service, ServicePort } from '../../src/kube/api/core/v1.gen.ts';
import type { Endpoint, EndpointSlice } from '../../src/kube/api/discovery/v1.gen.ts';
import type { Draft } from '../../src/kube/api/machinery/resource.ts';
import { Chance } from '../fuzz/chance.ts';
import {
  clusterIP,
  externalIP,
  FAMILIES,
  type Family,
  familyNames,
  type HostName,
  hosts,
  ranges,
  servicePorts,
  targetPorts,
} from './addresses.ts';

export interface ServiceCase {
  /** Decides its addresses and node ports. */
  readonly index: number;
  /** Absent while the Service is deleted. Its slices stay. */
  readonly service?: Draft<Service>;
  readonly slices: readonly Draft<EndpointSlice>[];
}

/** All objects of the cluster at one time. */
export interface State {
  readonly cases: readonly ServiceCase[];
  readonly zone?: string;
  /** Of the pod a. */
  readonly hostPorts: readonly ContainerPort[];
  /** The proxy is stopped while this state is written. */
  readonly restart: boolean;
}

const ROUNDS = 4;
/** A change draws a new seed for one of these, and leaves the rest of the Service as it was. */
const traits = [
  'existence',
  'families',
  'type',
  'ports',
  'policies',
  'affinity',
  'addresses',
  'ranges',
  'members',
  'conditions',
  'hints',
  'slices',
] as const;
type Trait = (typeof traits)[number];
type Seeds = Readonly<Partial<Record<Trait, number>>>;
type Draw = (trait: Trait, salt?: number) => Chance;

/** The timeout that passes between two rounds. */
export const SHORT_AFFINITY_SECONDS = 3;

const some = <T>(chance: Chance, from: readonly T[], count: number): T[] => {
  const left = [...from];
  return Array.from({ length: count }).flatMap(() => left.splice(chance.below(left.length), 1));
};

export function generateStates(seed: number, services: number): State[] {
  const chance = new Chance(seed);
  const redraw = (names: readonly Trait[]): Seeds =>
    Object.fromEntries(names.map((name) => [name, chance.below(2 ** 31)]));
  const frequent = [...traits, 'members', 'members', 'conditions', 'conditions', 'conditions'] as const;
  let all = Array.from({ length: services }, () => redraw(traits));
  let node = { zone: chance.pick(['east', 'east', 'west', undefined]), hostPorts: hostPorts(chance) };
  return Array.from({ length: ROUNDS }, (_, round) => {
    if (round > 0) {
      all = all.map((seeds) => ({ ...seeds, ...redraw(some(chance, frequent, 1 + chance.below(3))) }));
      if (chance.oneIn(4)) node = { ...node, zone: chance.pick(['east', 'west', undefined]) };
      if (chance.oneIn(2)) node = { ...node, hostPorts: hostPorts(chance) };
    }
    return { ...node, cases: all.map((seeds, i) => serviceCase(i + 1, seeds)), restart: round > 0 && chance.oneIn(6) };
  });
}

function hostPorts(chance: Chance): ContainerPort[] {
  const addresses = [undefined, undefined, '0.0.0.0', '::', '127.0.0.1', ...hosts.node, ...hosts.secondary];
  return some(chance, [9001, 9002, 9003], chance.below(3)).map((hostPort) => ({
    hostPort,
    containerPort: chance.pick(targetPorts),
    protocol: chance.pick(['TCP', 'UDP']),
    hostIP: chance.pick(addresses),
  }));
}

function serviceCase(index: number, seeds: Seeds): ServiceCase {
  const draw: Draw = (trait, salt = 0) => new Chance((seeds[trait] ?? 0) + 7919 * salt);
  const families = draw('families').pick<Family[]>([[0], [0], [0], [1], [0, 1], [1, 0]]);
  const service = serviceOf(index, families, draw);
  const slices = (draw('slices', 9).oneIn(8) ? FAMILIES : families).flatMap((f) => slicesOf(service, f, draw));
  return { index, slices, ...(!draw('existence').oneIn(16) && { service }) };
}

/** The API server accepts IPv6 addresses that are not canonical, with a warning. */
function spell(chance: Chance, address: string): string {
  if (!address.includes(':') || !chance.oneIn(4)) return address;
  return chance.pick([address.toUpperCase(), address.replace('::', ':0::')]);
}

function portsOf(index: number, chance: Chance, isAtNodeIP: boolean): ServicePort[] {
  // Services that share the node's address need ports of their own.
  const numbers = some(chance, isAtNodeIP ? [20_000 + index, 21_000 + index] : servicePorts, 2);
  const shapes = [
    ['TCP'],
    ['TCP'],
    ['UDP'],
    ['UDP'],
    ['TCP', 'TCP'],
    ['TCP', 'UDP'],
    ['UDP', 'TCP'],
    ['UDP', 'SCTP'],
  ] as const;
  const protocols = chance.pick<readonly ('TCP' | 'UDP' | 'SCTP')[]>(shapes);
  const sharesNumber = new Set(protocols).size === 2 && chance.oneIn(2);
  const names = some(chance, ['http', 'dns', '80', `a${'-b'.repeat(31)}`], 2);
  return protocols.map((protocol, i) => ({
    name: protocols.length === 1 && chance.oneIn(2) ? undefined : names[i],
    protocol,
    port: numbers[sharesNumber ? 0 : i] ?? 80,
    // Proxies take the port from the slices.
    targetPort: chance.pick([9, 'named']),
    nodePort: 30_000 + 10 * index + (sharesNumber ? 0 : i),
  }));
}

function sourceRanges(chance: Chance): string[] {
  const choices = [
    ...ranges.clients,
    ...ranges.clients,
    ...ranges.pods,
    '192.168.77.0/24',
    'fd00:77::/64',
    '192.168.77.2/32',
  ];
  const odd = ['0.0.0.0/0', '::/0', ' 203.0.113.0/24 ', '203.0.0.0/8', '2001:DB8::/32', '192.0.2.0/24'];
  return some(chance, [...choices, ...odd], chance.pick([0, 0, 1, 2, 3]));
}

function serviceOf(index: number, families: readonly Family[], draw: Draw): Draft<Service> {
  const metadata = { name: `s${index}`, namespace: 'default' };
  const [ofType, addresses, policies, affinity] = [draw('type'), draw('addresses'), draw('policies'), draw('affinity')];
  const type = ofType.pick([
    'ClusterIP',
    'ClusterIP',
    'NodePort',
    'LoadBalancer',
    'LoadBalancer',
    'LoadBalancer',
  ] as const);
  const isBalancer = type === 'LoadBalancer';
  const isAtNodeIP = draw('ports', 1).oneIn(8);
  const hasNodePorts = type === 'NodePort' || (isBalancer && !ofType.oneIn(5));
  const ports = portsOf(index, draw('ports'), isAtNodeIP).map((port) =>
    hasNodePorts ? port : { ...port, nodePort: undefined },
  );
  if (type === 'ClusterIP' && ofType.oneIn(10))
    return {
      metadata,
      spec: {
        ports,
        ...ofType.pick([{ clusterIP: 'None' }, { type: 'ExternalName', externalName: 'example.test' } as const]),
      },
    };

  const spelled = (n: number) => (isAtNodeIP ? hosts.node : externalIP(n)).map((address) => spell(addresses, address));
  const externalIPs = addresses.oneIn(3) ? some(addresses, spelled(100 + index), 1 + addresses.below(2)) : undefined;
  const ipMode = addresses.pick([undefined, 'VIP', 'VIP', 'Proxy'] as const);
  const ingress = addresses.oneIn(8) ? [{ hostname: 'example.test' }] : spelled(index).map((ip) => ({ ip, ipMode }));
  const externalPolicy = policies.pick(['Cluster', 'Local'] as const);
  const externalTrafficPolicy = type !== 'ClusterIP' || externalIPs ? externalPolicy : undefined;
  const timeoutSeconds = affinity.pick([undefined, SHORT_AFFINITY_SECONDS, 600, 86_400]);
  const allowed = isBalancer ? sourceRanges(draw('ranges')) : [];
  const isAnnotated = allowed.length > 0 && draw('ranges', 1).oneIn(12);
  const labels = draw('existence', 1).oneIn(16)
    ? { 'service.kubernetes.io/service-proxy-name': ofType.pick(['', 'other']) }
    : undefined;
  return {
    metadata: {
      ...metadata,
      labels,
      annotations: isAnnotated
        ? { 'service.beta.kubernetes.io/load-balancer-source-ranges': allowed.join() }
        : undefined,
    },
    spec: {
      type,
      ports,
      ipFamilyPolicy: families.length === 2 ? 'RequireDualStack' : 'SingleStack',
      ipFamilies: families.map((f) => familyNames[f]),
      clusterIP: clusterIP(index)[families[0] ?? 0],
      clusterIPs: families.map((f) => clusterIP(index)[f]),
      externalIPs,
      externalTrafficPolicy,
      internalTrafficPolicy: policies.oneIn(4) ? 'Local' : 'Cluster',
      trafficDistribution: draw('hints', 9).pick([undefined, 'PreferClose', 'PreferSameZone', 'PreferSameNode']),
      ...(affinity.oneIn(4) && {
        sessionAffinity: 'ClientIP',
        sessionAffinityConfig: timeoutSeconds ? { clientIP: { timeoutSeconds } } : undefined,
      }),
      ...(isBalancer && {
        allocateLoadBalancerNodePorts: hasNodePorts,
        loadBalancerSourceRanges: isAnnotated ? undefined : allowed,
        healthCheckNodePort: externalPolicy === 'Local' ? 30_009 + 10 * index : undefined,
      }),
    },
    status: isBalancer ? { loadBalancer: { ingress } } : undefined,
  };
}

const backends = { a: 'node', b: 'node', c: 'remote', d: 'remote', node: 'node', remote: 'remote', outside: undefined };
const conditions = [
  ...Array.from({ length: 6 }, () => ({ ready: true, serving: true, terminating: false })),
  {},
  { ready: false },
  { ready: false, serving: false, terminating: false },
  { ready: false, serving: false, terminating: false },
  { ready: false, serving: true, terminating: true },
  { ready: false, serving: true, terminating: true },
  { ready: false, terminating: true },
  { ready: false, serving: false, terminating: true },
  // With publishNotReadyAddresses.
  { ready: true, serving: false, terminating: false },
  { ready: true, serving: true, terminating: true },
];

function endpointOf(name: keyof typeof backends & HostName, family: Family, draw: Draw): Endpoint {
  const salt = 10 + Object.keys(backends).indexOf(name);
  const [ofMember, ofHints] = [draw('members', salt), draw('hints', salt)];
  const nodeName = ofMember.oneIn(16) ? undefined : backends[name];
  const hinted = draw('hints').pick(['', '', '', 'zones', 'zones', 'nodes', 'zones and nodes']);
  const hints = (names: string[]) =>
    some(ofHints, names, ofHints.pick([0, 1, 1, 1, 1, 1, 1, 2])).map((name) => ({ name }));
  return {
    addresses: [hosts[name][family], ...(ofMember.oneIn(16) ? [hosts.secondary[family]] : [])],
    nodeName,
    // The families of one pod can differ for a moment.
    conditions: draw('conditions', salt + (draw('conditions').oneIn(8) ? 10 * family : 0)).pick(conditions),
    hints: hinted
      ? {
          forZones: hinted.includes('zones') ? hints(['east', 'west', 'north']) : undefined,
          forNodes: hinted.includes('nodes') ? hints(['node', 'remote']) : undefined,
        }
      : undefined,
  };
}

function slicesOf({ metadata, spec }: Draft<Service>, family: Family, draw: Draw): Draft<EndpointSlice>[] {
  const [members, layout] = [draw('members'), draw('slices')];
  const likely = ['a', 'a', 'a', 'b', 'b', 'c', 'c', 'c', 'd', 'd', 'node', 'remote', 'outside'] as const;
  const names = [...new Set(some(members, likely, members.pick([0, 1, 1, 2, 2, 3, 3, 4])))];
  const endpoints = names.map((name) => endpointOf(name, family, draw));
  const cut = layout.below(3);
  // In the third layout an endpoint is in both slices, on the same port.
  const parts = layout.pick([
    [endpoints],
    [endpoints],
    [endpoints.slice(0, cut), endpoints.slice(cut)],
    [endpoints, endpoints.slice(0, 1)],
  ]);
  const isRollout = parts.flat().length === endpoints.length && layout.oneIn(2);
  const firstPort = layout.below(2);
  return parts.map((part, n) => ({
    metadata: {
      name: `${metadata?.name}-${family}-${n}`,
      namespace: 'default',
      labels: {
        'kubernetes.io/service-name': metadata?.name ?? '',
        ...(layout.oneIn(24) && {
          'service.kubernetes.io/headless': '',
        }),
      },
    },
    addressType: familyNames[family],
    endpoints: part,
    ports: (spec?.ports ?? []).map(({ name = '', protocol }, i) => {
      const port = { name, protocol, port: targetPorts[(firstPort + i + (isRollout ? n : 0)) % 2] };
      const mismatches = [
        { name: `other${i}` },
        { protocol: protocol === 'TCP' ? 'UDP' : 'TCP' },
        { port: undefined },
      ] as const;
      return { ...port, ...(layout.oneIn(16) && layout.pick(mismatches)) };
    }),
  }));
}

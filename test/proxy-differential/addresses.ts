/** The addresses and ports of the test network. Each pair is IPv4 and IPv6. */

export type Pair = readonly [ipv4: string, ipv6: string];
export const FAMILIES = [0, 1] as const;
export type Family = (typeof FAMILIES)[number];
export const familyNames = ['IPv4', 'IPv6'] as const;

const lan = (host: number): Pair => [`192.168.77.${host}`, `fd00:77::${host}`];
const pod = (node: number, host: number): Pair => [`10.244.${node}.${host}`, `fd00:244:0:${node}::${host}`];

export const hosts = {
  /** The node under test, and a second address of its interface. */
  node: lan(2),
  secondary: lan(20),
  /** Its pods, and their gateway. */
  a: pod(1, 2),
  b: pod(1, 3),
  gateway: pod(1, 1),
  /** Another node, which is also the default gateway, and its pods. */
  remote: lan(3),
  c: pod(2, 2),
  d: pod(2, 3),
  /** Only a client. */
  e: pod(2, 4),
  /** A machine that is no part of the cluster. */
  outside: lan(1),
} as const;
export type HostName = keyof typeof hosts;

export const ranges = {
  pods: ['10.244.0.0/16', 'fd00:244::/56'],
  nodePods: ['10.244.1.0/24', 'fd00:244:0:1::/64'],
  remotePods: ['10.244.2.0/24', 'fd00:244:0:2::/64'],
  services: ['10.96.0.0/16', 'fd00:96::/108'],
  /** Load balancer and external IPs. */
  external: ['198.51.100.0/24', '2001:db8:1::/64'],
  /** The outside machine sends from all of these. */
  clients: ['203.0.113.0/24', '2001:db8:2::/64'],
} as const satisfies Record<string, Pair>;

export const clusterIP = (n: number): Pair => [`10.96.1.${n}`, `fd00:96::a:${n}`];
export const externalIP = (n: number): Pair => [`198.51.100.${n}`, `2001:db8:1::a:${n}`];
export const clientIP = (n: number): Pair => [`203.0.113.${n}`, `2001:db8:2::${n}`];

/** Every host answers on these, in TCP and UDP. */
export const targetPorts = [7001, 7002] as const;
/** The default gateway answers on these in TCP, so that a connection which no rule caught is noticed. */
export const servicePorts = [1, 53, 80, 443, 65_535] as const;

/** The network namespaces, with the hosts that each contains. */
export const places = {
  node: ['node'],
  a: ['a'],
  b: ['b'],
  remote: ['remote', 'c', 'd'],
  outside: ['outside'],
} as const satisfies Record<string, readonly HostName[]>;
export type Place = keyof typeof places;

export function nameOf(address: string): string {
  const plain = address.replace(/^::ffff:/, '');
  if (/^(203\.0\.113\.|2001:db8:2::)/.test(plain)) return 'client';
  return Object.entries(hosts).find(([, pair]) => pair.includes(plain))?.[0] ?? plain;
}

import { createHash } from 'node:crypto';

/** Names of a cluster's kernel objects. They differ between the clusters of one host. */
export interface KernelNames {
  /** nftables table, in families ip and ip6. */
  readonly table: string;
  /** Network interface that holds the routes of the service and pod ranges; at most 15 characters. */
  readonly device: string;
  /** VXLAN interface, present while some node is or may be reached through it. */
  readonly tunnel: string;
  /** See `nodeBridgeName`. */
  readonly nodeBridge: string;
}

/**
 * `clusterId` is "" for a machine's only cluster, otherwise up to 6 letters and digits. Throws for an ID that would not
 * fit in an interface name.
 */
export function kernelNames(clusterId = ''): KernelNames {
  if (!/^[a-z0-9]{0,6}$/.test(clusterId)) {
    throw new Error(`cluster id ${JSON.stringify(clusterId)} must be up to 6 lower-case letters and digits`);
  }
  const nodeBridge = nodeBridgeName(clusterId);
  return clusterId === ''
    ? { table: 'skiff', device: 'skiff0', tunnel: 'skiffvx0', nodeBridge }
    : { table: `skiff-${clusterId}`, device: `skiff-${clusterId}`, tunnel: `skiffvx-${clusterId}`, nodeBridge };
}

/** The bridge of a cluster's local worker nodes. At most 15 characters, and distinct from any cluster's `device`. */
export const nodeBridgeName = (clusterId: string): string => `skiffbr${clusterId}`;

/**
 * The address of that bridge, or of a node on it. It is stable, so that neighbours' ARP caches stay valid when a link is
 * recreated or the bridge's ports change.
 */
export function macAddress(name: string): string {
  const bytes = createHash('sha256').update(name).digest('hex').slice(0, 10).match(/../g) ?? [];
  return ['02', ...bytes].join(':');
}

/** Marks the API servers' floating address on an interface. Without a prefix route a metric has no other effect. */
export const FLOATING_ADDRESS_METRIC = 6_443_000;

/** Distinguishes a cluster's VXLAN packets from those of other overlays on the host. */
export interface VxlanIdentity {
  /** UDP port. */
  readonly port: number;
  /** VXLAN network identifier, 24 bits. */
  readonly vni: number;
}

/**
 * Where an agent answers other nodes' probes, on its pod gateways. The numbers differ, because the socket handover of every
 * release takes a UDP and a TCP socket on one port for cluster DNS.
 */
export const PATH_PROBE_PORTS = { udp: 10_064, tcp: 10_065 } as const;

/** Conntrack mark bits of the cluster's own connections. Two bits, so that a VPN's mark is unlikely to contain them. */
export const CLUSTER_TRAFFIC_MARK = '0x10001000';

/** Packet mark bit that asks for masquerading; the same as kube-proxy's (--iptables-masquerade-bit 14). */
export const MASQUERADE_MARK = '0x4000';

/** A chain that each of the proxy's transactions adds and deletes, to tell them from others' in `nft monitor`. */
export const TRANSACTION_MARKER = 'agent-transaction';

/** The nftables table of NetworkPolicy, in family inet. Longer than any cluster id, so it is no cluster's `table`. */
export const policyTableName = ({ table }: KernelNames): string => `${table}-network-policy`;

export const isPolicyTable = (name: string): boolean => /^skiff(-\w+)?-network-policy$/.test(name);

export const wireguardLinkOf = (device: string): string => device.replace('skiff', 'skiffwg');

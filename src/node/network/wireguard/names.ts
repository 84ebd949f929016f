import { createHash } from 'node:crypto';
import { type KernelNames, wireguardLinkOf } from '../../dataplane/names.ts';

/** The packet mark bits that hold `mark`. kube-proxy, wg-quick and Tailscale use lower ones. */
export const TUNNEL_MARK_MASK = '0x7f00000';
/** Packet mark bit of a connection that another node's host opened outside the tunnel, and that is answered outside it. */
export const BYPASS_MARK = '0x8000000';

/** A cluster's kernel objects for WireGuard. They differ between the clusters of one host. */
export interface WireGuardNames {
  readonly link: string;
  /** nftables table, in family inet. Longer than any cluster id, so it is no cluster's Service table. */
  readonly table: string;
  /** Routing table, with the other nodes' addresses. */
  readonly routeTable: string;
  /** Packet mark that selects the routing table. */
  readonly mark: string;
}

export function wireguardNames({ device, table }: Pick<KernelNames, 'device' | 'table'>): WireGuardNames {
  const id = createHash('sha256').update(device).digest().readUInt16BE();
  return {
    link: wireguardLinkOf(device),
    table: `${table}-wireguard`,
    routeTable: `${15_300_000 + id}`,
    mark: `0x${(((id % 127) + 1) << 20).toString(16)}`,
  };
}

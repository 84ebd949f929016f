import type { Run } from '../dataplane/run.ts';
import { addressInRange } from '../utils/ip.ts';

/** Marks routes as Skiff's (`ip route ... proto 153`). */
export const ROUTE_PROTOCOL = '153';

export interface Link {
  readonly name: string;
  readonly up: boolean;
  readonly mtu: number;
  readonly alias?: string;
  /** IPv4 only. */
  readonly addresses: readonly { readonly address: string; readonly prefix: number }[];
}

export interface Route {
  /** Always with a prefix length: "0.0.0.0/0", "10.244.0.5/32". */
  readonly cidr: string;
  readonly type: 'unicast' | 'unreachable' | 'throw' | 'other';
  /** "main", "local" or a number. */
  readonly table: string;
  /** Added by some Skiff cluster, not necessarily this one. */
  readonly skiff: boolean;
  readonly device?: string;
  readonly gateway?: string;
  readonly source?: string;
  readonly mtu?: number;
}

/** The links and the IPv4 routes (all tables) of the host's network namespace. */
export interface HostState {
  readonly links: readonly Link[];
  readonly routes: readonly Route[];
}

interface LinkJson {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly mtu: number;
  readonly ifalias?: string;
  readonly addr_info?: readonly { readonly family: string; readonly local: string; readonly prefixlen: number }[];
}

interface RouteJson {
  readonly dst: string;
  readonly type?: string;
  readonly table?: string;
  readonly protocol?: string;
  readonly dev?: string;
  readonly gateway?: string;
  readonly prefsrc?: string;
  readonly metrics?: readonly { readonly mtu?: number }[];
}

/** RTN_* and RT_TABLE_* of rtnetlink(7). */
const ROUTE_TYPES: Readonly<Record<string, Route['type']>> = { 1: 'unicast', 7: 'unreachable', 9: 'throw' };
const TABLES: Readonly<Record<string, string>> = { 254: 'main', 255: 'local' };

export async function readHostState(run: Run): Promise<HostState> {
  const links: LinkJson[] = JSON.parse(await run('ip', ['-json', '-details', 'address', 'show']));
  // Numeric, because /etc/iproute2 may rename protocols and tables.
  const routes: RouteJson[] = JSON.parse(await run('ip', ['-json', '-Numeric', '-4', 'route', 'show', 'table', 'all']));
  return { links: links.map(toLink), routes: routes.map(toRoute) };
}

function toLink({ ifname, flags, mtu, ifalias, addr_info = [] }: LinkJson): Link {
  const addresses = addr_info
    .filter(({ family }) => family === 'inet')
    .map(({ local, prefixlen }) => ({ address: local, prefix: prefixlen }));
  return { name: ifname, up: flags.includes('UP'), mtu, alias: ifalias, addresses };
}

function toRoute({ dst, type = '1', table = '254', protocol, dev, gateway, prefsrc, metrics }: RouteJson): Route {
  const destination = dst === 'default' ? '0.0.0.0/0' : dst;
  return {
    cidr: destination.includes('/') ? destination : `${destination}/32`,
    type: ROUTE_TYPES[type] ?? 'other',
    table: TABLES[table] ?? table,
    skiff: protocol === ROUTE_PROTOCOL,
    device: dev,
    gateway,
    source: prefsrc,
    mtu: metrics?.[0]?.mtu,
  };
}

export const baseAddress = (cidr: string): string => cidr.split('/')[0] ?? '';
export const prefixLength = (cidr: string): number => Number(cidr.split('/')[1]);
/** Without host bits, as the kernel lists a route. */
export const canonicalRange = (cidr: string): string => `${addressInRange(cidr, 0)}/${prefixLength(cidr)}`;

/** VPNs split the default route into 0.0.0.0/1 and 128.0.0.0/1, or more parts. No real network is larger than /8. */
export const isDefaultRoute = ({ cidr }: Route): boolean => prefixLength(cidr) < 8;

/** The ptp plugin names the host end of a pod's veth pair "veth" and eight hex digits. */
export const isPodLinkName = (name = ''): boolean => /^veth[0-9a-f]{8}$/.test(name);

/** Pod address to host veth, for the pods of every cluster on the host. */
export function podLinks({ routes }: HostState): Map<string, string> {
  return new Map(
    routes.flatMap(({ cidr, table, device }) =>
      device && table === 'main' && prefixLength(cidr) === 32 && isPodLinkName(device)
        ? [[baseAddress(cidr), device] as const]
        : [],
    ),
  );
}

/** The interfaces of the other Skiff clusters on the host. */
export function otherClusterLinks({ links }: HostState, ownDevice: string): Link[] {
  return links.filter(({ name }) => name !== ownDevice && /^skiff(0|-[a-z0-9]{1,6})$/.test(name));
}

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { familyOfRange } from '../utils/ip.ts';
import { lastAddress } from './host-state.ts';
import { writeStateFile } from './state-file.ts';

/** Where third-party plugins install themselves. Skiff writes and removes nothing there. */
export const standardCniDirs = { cniBinDir: '/opt/cni/bin', cniConfDir: '/etc/cni/net.d' } as const;

/** The newest that the plugins of Ubuntu 22.04 (0.9) support. */
export const CNI_VERSION = '0.4.0';

export interface CniOptions {
  /** Name of the network, and of host-local's lease directory. */
  readonly name: string;
  /** The node's pod CIDRs, at most one per family (node.spec.podCIDRs). */
  readonly podCIDRs: readonly string[];
  /** Bytes; 0: the kernel's default. */
  readonly mtu: number;
  /** The cluster's own data directory for host-local. */
  readonly leasesDir: string;
}

/**
 * The network configuration list for containerd.
 *
 * Each pod has its own veth pair to the node ("ptp"), and the node routes. On a shared bridge two pods of a node talk
 * past the node's rules: an answer from behind a service comes back with the wrong address unless br_netfilter is
 * loaded, and network policies see nothing. A routed pod needs neither that module nor hairpin mode.
 * There is no portmap plugin: host ports are in the proxy's table, where they can be restored after a flush.
 */
export function cniConfigList(options: CniOptions): object {
  const everywhere = { IPv4: '0.0.0.0/0', IPv6: '::/0' };
  return {
    cniVersion: CNI_VERSION,
    name: options.name,
    plugins: [
      {
        type: 'ptp',
        ipMasq: false, // the proxy's table does it, once for all pods
        ...(options.mtu > 0 && { mtu: options.mtu }),
        ipam: {
          type: 'host-local',
          dataDir: options.leasesDir,
          // The last address is for probe-pods.ts. host-local leaves it out by itself only in IPv4.
          ranges: options.podCIDRs.map((subnet) => [
            { subnet, ...(familyOfRange(subnet) === 'IPv6' && { rangeEnd: lastAddress(subnet, 1) }) },
          ]),
          routes: options.podCIDRs.map((range) => ({ dst: everywhere[familyOfRange(range) ?? 'IPv4'] })),
        },
      },
    ],
  };
}

const FILE = '10-skiff.conflist';

/** Writes the list into containerd's configuration directory, unless it is there unchanged. */
export async function writeCniConfig(confDir: string, options: CniOptions): Promise<void> {
  await writeStateFile(join(confDir, FILE), cniConfigList(options));
}

/** Removes the list; containerd's network is then not ready. */
export async function removeCniConfig(confDir: string): Promise<void> {
  await rm(join(confDir, FILE), { force: true });
}

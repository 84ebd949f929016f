import { createSocket } from 'node:dgram';
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import type { Clock } from '../../../lib/async/clock.ts';
import { addressInRange, familyOf, rangeContains } from '../../../lib/net/ip.ts';
import { localAddresses } from '../../../lib/net/local-addresses.ts';
import { hasCapability } from '../../../lib/process/capabilities.ts';
import { run } from '../../../lib/process/run.ts';
import { hostRange, lastAddress, prefixLength } from '../../../node/dataplane/host-state.ts';
import { FLOATING_ADDRESS_METRIC } from '../../../node/dataplane/names.ts';
import { announce } from '../../../node/network/exports.ts';

/** One address on this host's network. */
export interface FloatingLink {
  /** The interface whose subnet has the address as a host address. */
  device(): string | undefined;
  /** Whether an interface of this host has it. */
  isLocal(): boolean;
  /** The MAC address of a host that answers for it within `waitMs`. The kernel asks once a second. */
  probe(device: string, waitMs: number): Promise<string | undefined>;
  /** Adds the address, or extends its lifetime. */
  hold(device: string, seconds: number): Promise<void>;
  announce(): Promise<void>;
  drop(device: string): Promise<void>;
}

const DISCARD_PORT = 9;

export const canManageAddresses = (): boolean => hasCapability('NET_ADMIN');

export function hasHostAddress(subnet: string, address: string): boolean {
  if (!rangeContains(subnet, address) || subnet === hostRange(address)) return false;
  if (familyOf(address) === 'IPv4' && prefixLength(subnet) === 31) return true;
  return address !== addressInRange(subnet, 0) && (familyOf(address) === 'IPv6' || address !== lastAddress(subnet));
}

export function kernelLink(address: string, clock: Clock): FloatingLink {
  const isIPv6 = familyOf(address) === 'IPv6';
  const ip = (...args: string[]) => run('ip', [isIPv6 ? '-6' : '-4', ...args]);
  return {
    device() {
      const found = Object.entries(networkInterfaces()).find(([, list = []]) =>
        // A link without MAC addresses, such as a VPN's, has no ARP.
        list.some(({ cidr, mac }) => cidr && mac !== '00:00:00:00:00:00' && hasHostAddress(cidr, address)),
      );
      // An address label reads "eth0:1".
      return found?.[0].split(':')[0];
    },
    isLocal: () => localAddresses().includes(address),
    async probe(device, waitMs) {
      // Node has no raw sockets. Without a cached entry, a datagram makes the kernel resolve the address.
      await ip('neigh', 'flush', 'to', address, 'dev', device);
      const socket = createSocket(isIPv6 ? 'udp6' : 'udp4');
      try {
        await new Promise<void>((resolve, reject) => {
          // A firewall may refuse the datagram. Then nothing was asked, and the address must count as taken.
          socket.once('error', reject).send('', DISCARD_PORT, address, (error) => (error ? reject(error) : resolve()));
        });
        await clock.sleep(waitMs);
      } finally {
        socket.close();
      }
      return / lladdr (\S+)/.exec(await ip('neigh', 'show', 'to', address, 'dev', device))?.[1];
    },
    async hold(device, seconds) {
      // The kernel then sends an unsolicited neighbour advertisement once duplicate address detection has passed.
      if (isIPv6) writeFileSync(`/proc/sys/net/ipv6/conf/${device}/ndisc_notify`, '1');
      // Deprecated, so that the host does not use it as a source address.
      const settings = `noprefixroute valid_lft ${seconds} preferred_lft 0 metric ${FLOATING_ADDRESS_METRIC}`;
      await ip('address', 'replace', hostRange(address), 'dev', device, ...settings.split(' '));
    },
    announce: async () => (isIPv6 ? undefined : announce([address], run)),
    drop: async (device) => void (await ip('address', 'del', hostRange(address), 'dev', device)),
  };
}

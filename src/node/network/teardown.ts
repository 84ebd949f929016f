import { existsSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeTree } from '../../lib/fs/remove-tree.ts';
import { familiesOf, rangeContains, rangesContain } from '../../lib/net/ip.ts';
import { CommandError, type Run, run } from '../../lib/process/run.ts';
import {
  addressCommand,
  baseAddress,
  type HostState,
  type Link,
  otherClusterLinks,
  podLinks,
  ROUTE_PROTOCOL,
  readHostState,
} from '../dataplane/host-state.ts';
import { type KernelNames, kernelNames } from '../dataplane/names.ts';
import { removeCniConfig } from './cni.ts';
import { ConntrackLimits } from './conntrack-limits.ts';
import { readFirewall, syncAcceptRules } from './firewall/host-firewall.ts';
import { closeFirewalld, openingsFile } from './firewalld.ts';
import { releaseForwarding } from './forwarding.ts';
import { addressesOnUplinks } from './load-balancer-ips.ts';
import { removePortmapLeftovers } from './portmap-leftovers.ts';
import { leasesDir, type NetworkPaths, predatesRecord, readNetworkRecord, removeNetworkRecord } from './record.ts';
import { shapingLinks } from './shaping.ts';
import { Sysctls } from './sysctl.ts';

/**
 * Removes the cluster's links, routes, addresses, rules and address leases, and nothing of another cluster or program.
 * The agent must be stopped. Safe to repeat after a failure, a crash or a reboot.
 */
export async function tearDownNetwork(
  paths: NetworkPaths,
  { run: execute = run, sysctlRoot }: { readonly run?: Run; readonly sysctlRoot?: string } = {},
): Promise<void> {
  const { cniStateDir: stateDir } = paths;
  const names = kernelNames(paths.clusterId);
  const { table, device } = names;
  const record = await readNetworkRecord(stateDir);
  const host = await readHostState(execute);

  await removeCniConfig(paths.cniConfDir);
  // "add" first, so that "delete" succeeds where the table is gone.
  const families = record ? familiesOf(record.clusterCIDRs) : (['IPv4', 'IPv6'] as const);
  const tables = families.map((family) => `table ${family === 'IPv4' ? 'ip' : 'ip6'} ${table}\n`);
  await execute('nft', ['-f', '-'], tables.map((one) => `add ${one}delete ${one}`).join(''));

  const sysctls = new Sysctls(stateDir, sysctlRoot);
  // Values saved before a reboot say nothing about this boot.
  if (record || host.links.some(({ name }) => name === device)) {
    await releaseForwarding(sysctls, host, device, (link, alias) =>
      execute('ip', ['link', 'set', link, 'alias', alias]),
    );
    // Another cluster raises them again when it sees this one's links go.
    await new ConntrackLimits(stateDir, sysctlRoot).restore();
  }
  await sysctls.forget();

  const isLeased = (address: string) => existsSync(join(leasesDir(stateDir), table, address));
  for (const args of planTeardown(host, { ...names, clusterCIDRs: record?.clusterCIDRs, isLeased })) {
    await execute('ip', args).catch((error: unknown) => {
      // The kernel deletes a stopped pod's veth in the background.
      if (!(error instanceof CommandError && /Cannot find device|No such (device|process)/.test(error.message)))
        throw error;
    });
  }

  // Done late, so that an unreadable host firewall does not block the cleanup above.
  const firewall = await readFirewall(execute, families);
  await syncAcceptRules(firewall, table, 'absent');
  const isFirewalldRunning = firewall.some(({ isLockedFirewalld }) => isLockedFirewalld);
  await closeFirewalld(execute, names, stateDir, isFirewalldRunning);
  await removePortmapLeftovers(execute, table, predatesRecord(stateDir));

  await removeNetworkFiles(paths);
}

/** Removes the cluster's CNI configuration, leases and records, and changes nothing in the kernel. */
export async function removeNetworkFiles(paths: NetworkPaths): Promise<void> {
  const { cniStateDir: stateDir } = paths;
  await removeCniConfig(paths.cniConfDir);
  await new Sysctls(stateDir).forget();
  await new ConntrackLimits(stateDir).forget();
  await removeTree(leasesDir(stateDir));
  await rm(openingsFile(stateDir), { force: true });
  await removeNetworkRecord(stateDir);
  // rmdir fails, as intended, if the directory holds other programs' files.
  for (const dir of [paths.cniConfDir, stateDir]) await rmdir(dir).catch(() => {});
}

interface Ownership extends KernelNames {
  /** From the network record. Without one, the ranges whose gateway address is on `device`. */
  readonly clusterCIDRs: readonly string[] | undefined;
  isLeased(address: string): boolean;
}

/** The `ip` commands that delete the cluster's links, addresses and routes. */
export function planTeardown(host: HostState, { clusterCIDRs, isLeased, ...names }: Ownership): string[][] {
  const { device, tunnel } = names;
  const own = host.links.find(({ name }) => name === device);
  const routes = host.routes.filter(
    ({ skiff, table, type, gateway }) => skiff && table === 'main' && (type === 'unreachable' || gateway),
  );
  const hasGateway = (link: Link, cidr: string) => link.addresses.some(({ address }) => rangeContains(cidr, address));
  const ranges = (
    clusterCIDRs ??
    routes.filter(({ cidr, gateway }) => !gateway && own && hasGateway(own, cidr)).map(({ cidr }) => cidr)
  ).filter((range) => !otherClusterLinks(host, device).some((link) => hasGateway(link, range)));

  const leased = [...podLinks(host)].filter(([address]) => rangesContain(ranges, address) && isLeased(address));
  const commands = [...new Set(leased.map(([, link]) => link))].map((link) => ['link', 'del', link]);
  for (const { cidr, type } of routes) {
    if (rangesContain(ranges, baseAddress(cidr))) commands.push(['route', 'del', type, cidr, 'proto', ROUTE_PROTOCOL]);
  }
  for (const { address, link } of addressesOnUplinks(host.links, device)) {
    commands.push(addressCommand('del', address, link).split(' '));
  }
  for (const { name } of shapingLinks(host, names)) commands.push(['link', 'del', name]);
  if (host.links.some(({ name }) => name === tunnel)) commands.push(['link', 'del', tunnel, 'type', 'vxlan']);
  // Deleted last, since without a record it is the only proof of ownership. That deletes its addresses and routes too.
  if (own) commands.push(['link', 'del', device, 'type', 'bridge']);
  return commands;
}

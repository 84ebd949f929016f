import { existsSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { kernelNames } from '../dataplane/names.ts';
import { CommandError, type Run, run } from '../dataplane/run.ts';
import { rangeContains } from '../utils/ip.ts';
import { removeTree } from '../utils/remove-tree.ts';
import { removeCniConfig } from './cni.ts';
import { readFirewall, syncAcceptRules } from './firewall/host-firewall.ts';
import {
  baseAddress,
  type HostState,
  type Link,
  otherClusterLinks,
  podLinks,
  ROUTE_PROTOCOL,
  readHostState,
} from './host-state.ts';
import { removePortmapLeftovers } from './portmap-leftovers.ts';
import { leasesDir, type NetworkPaths, predatesRecord, readNetworkRecord, removeNetworkRecord } from './record.ts';
import { IP_FORWARD, Sysctls } from './sysctl.ts';

/**
 * Removes the cluster's links, routes, addresses, rules and address leases, and nothing of another cluster or program.
 * The agent must be stopped. Safe to repeat after a failure, a crash or a reboot.
 */
export async function tearDownNetwork(
  paths: NetworkPaths,
  { run: execute = run, sysctlRoot }: { readonly run?: Run; readonly sysctlRoot?: string } = {},
): Promise<void> {
  const { cniStateDir: stateDir } = paths;
  const { table, device } = kernelNames(paths.clusterId);
  const record = await readNetworkRecord(stateDir);
  const host = await readHostState(execute);

  await removeCniConfig(paths.cniConfDir);
  // "add" first, so that "delete" succeeds where the table is gone.
  await execute('nft', ['-f', '-'], `add table ip ${table}\ndelete table ip ${table}\n`);

  const sysctls = new Sysctls(stateDir, sysctlRoot);
  // Values saved before a reboot say nothing about this boot.
  if (record || host.links.some(({ name }) => name === device)) await releaseForwarding(host, device, sysctls, execute);
  await sysctls.forget();

  const isLeased = (address: string) => existsSync(join(leasesDir(stateDir), table, address));
  for (const args of planTeardown(host, { device, clusterCIDR: record?.clusterCIDR, isLeased })) {
    await execute('ip', args).catch((error: unknown) => {
      // The kernel deletes a stopped pod's veth in the background.
      if (!(error instanceof CommandError && /Cannot find device|No such (device|process)/.test(error.message)))
        throw error;
    });
  }

  // After the rest, which should not stay because the host's firewall cannot be read.
  await syncAcceptRules(await readFirewall(execute), table, 'absent');
  await removePortmapLeftovers(execute, table, predatesRecord(stateDir));

  await removeTree(leasesDir(stateDir));
  await removeNetworkRecord(stateDir);
  // Fails, as it should, where a directory holds somebody else's files.
  for (const dir of [paths.cniConfDir, stateDir]) await rmdir(dir).catch(() => {});
}

interface Ownership {
  readonly device: string;
  /** From the record. Without one, it is the range whose gateway address is on `device`. */
  readonly clusterCIDR: string | undefined;
  isLeased(address: string): boolean;
}

/** The `ip` commands that delete the cluster's links and routes. */
export function planTeardown(host: HostState, { device, clusterCIDR, isLeased }: Ownership): string[][] {
  const own = host.links.find(({ name }) => name === device);
  const routes = host.routes.filter(({ skiff, type, gateway }) => skiff && (type === 'unreachable' || gateway));
  const hasGateway = (link: Link, cidr: string) => link.addresses.some(({ address }) => rangeContains(cidr, address));
  const range = clusterCIDR ?? routes.find(({ cidr, gateway }) => !gateway && own && hasGateway(own, cidr))?.cidr;
  const commands: string[][] = [];
  if (range && !otherClusterLinks(host, device).some((link) => hasGateway(link, range))) {
    for (const [address, link] of podLinks(host)) {
      if (rangeContains(range, address) && isLeased(address)) commands.push(['link', 'del', link]);
    }
    for (const { cidr, type } of routes) {
      if (rangeContains(range, baseAddress(cidr))) commands.push(['route', 'del', type, cidr, 'proto', ROUTE_PROTOCOL]);
    }
  }
  // Last, since it is the evidence of ownership without a record. Its addresses and routes go with it.
  if (own) commands.push(['link', 'del', device, 'type', 'bridge']);
  return commands;
}

/** Bridges of container and VM managers, which enable forwarding only when they start. */
const NEEDS_FORWARDING = /^(docker\d|br-[0-9a-f]{12}|podman\d|cni|virbr\d|lx[cd]br\d|incusbr\d|mpqemubr\d)/;
/** An interface alias by which a stopping cluster leaves it to a running one to disable forwarding. */
const RESTORE_ALIAS = 'skiff: restore ip_forward=0';

/** Disables forwarding again if Skiff enabled it and nothing else on the host has come to depend on it. */
async function releaseForwarding(host: HostState, device: string, sysctls: Sysctls, execute: Run): Promise<void> {
  const inherited = host.links.some(({ name, alias }) => name === device && alias === RESTORE_ALIAS);
  if (!inherited && !(await sysctls.saved()).has(IP_FORWARD)) return;
  const [other] = otherClusterLinks(host, device);
  if (other) await execute('ip', ['link', 'set', other.name, 'alias', RESTORE_ALIAS]);
  else if (host.links.some(({ name }) => NEEDS_FORWARDING.test(name))) return;
  else if (inherited) await sysctls.write(IP_FORWARD, '0');
  else await sysctls.restore();
}

import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { ignoreErrno } from '../../lib/errors/errno.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { familiesOf, familyOf, familyOfRange, type IPFamily, rangesContain } from '../../lib/net/ip.ts';
import type { Run } from '../../lib/process/run.ts';
import {
  gatewayOf,
  type HostState,
  isPodLinkName,
  podLinks,
  readHostState,
  tunnelledRanges,
} from '../dataplane/host-state.ts';
import { tunnelMtu, uplinkMtu, WIREGUARD_OVERHEAD } from '../dataplane/mtu.ts';
import { type KernelNames, kernelNames, type VxlanIdentity, wireguardLinkOf } from '../dataplane/names.ts';
import { runBatch } from './batch.ts';
import { removeCniConfig, writeCniConfig } from './cni.ts';
import { ConntrackLimits } from './conntrack-limits.ts';
import { enableForwarding, forwardFromUplinks, requireIPv6 } from './forwarding.ts';
import { type PathPlan, PathTable } from './path-table.ts';
import type { Peer } from './peers.ts';
import { probePodLink } from './pod-link-probe.ts';
import { leasesDir, type NetworkPaths, type NetworkRecord, readNetworkRecord, writeNetworkRecord } from './record.ts';
import { planRouting, type Routing, routingConflict } from './routing.ts';
import { Sysctls } from './sysctl.ts';
import { planTunnel, readTunnelState, vxlanOverhead } from './vxlan.ts';

export interface PodNetworkOptions {
  readonly paths: NetworkPaths;
  /** One per IP family, the primary family first. */
  readonly clusterCIDRs: readonly string[];
  /** The ranges of the default ServiceCIDR, in the same IP family order. */
  readonly serviceCIDRs: readonly string[];
  readonly vxlan: VxlanIdentity;
  /** Another CNI plugin connects pods. Only the Service routes are kept then. */
  readonly externalPodNetwork?: boolean;
  /** Only stored in the network record. */
  readonly externalProxy?: boolean;
  /** A further node of its machine, in a network namespace. */
  readonly isWorker?: boolean;
  readonly run: Run;
  /** A pod's veth is gone: its sandbox was stopped, or another program deleted the link. */
  readonly onPodLinkLost?: (address: string) => void;
  /** Overrides /proc/sys in tests. */
  readonly sysctlRoot?: string;
}

export type PodRouting = 'auto' | 'vxlan' | 'wireguard';

export interface PodNetworkState {
  /** Default: "auto". With "wireguard", the routes to other nodes are left to wireguard/. */
  readonly podRouting?: PodRouting;
  /** Default: that of the options. */
  readonly vxlanPort?: number;
  /** Default: from the uplink and the routing. */
  readonly podMtu?: number;
  /** The primary IP family's address comes first. */
  readonly nodeIPs: readonly string[];
  readonly serviceCIDRs: readonly string[];
  /** Absent: routes to other nodes stay as they are. */
  readonly peers?: readonly Peer[];
  /** Only stored in the network record. */
  readonly dnsDisabled?: boolean;
  /** Only stored in the network record. */
  readonly readyPeers?: NetworkRecord['readyPeers'];
}

/** The node's links, routes, sysctls and CNI configuration. Each sync compares with what the host has now. */
export class PodNetwork {
  readonly sysctls: Sysctls;
  readonly conntrackLimits: ConntrackLimits;
  readonly peerPaths: PathTable;
  /** Why VXLAN cannot replace a direct route, as of the last sync. */
  standbyFailure: string | undefined;
  /** False if a full disk has kept the last sync from updating the record for `skiff status`. */
  isRecorded = true;
  readonly #options: PodNetworkOptions;
  readonly #names: KernelNames;
  readonly #families: readonly IPFamily[];
  /** Pod address to veth, remembered so that a deleted route can be restored. */
  readonly #pods = new Map<string, string>();
  /** Pod routes from kernel events since the last sync: one may be deleted before any sync has seen it. */
  readonly #announced = new Map<string, string>();
  #podCIDRs: readonly string[] = [];
  #mtu = 0;

  constructor(options: PodNetworkOptions) {
    this.#options = options;
    this.sysctls = new Sysctls(options.paths.cniStateDir, options.sysctlRoot);
    this.conntrackLimits = new ConntrackLimits(options.paths.cniStateDir, options.sysctlRoot);
    this.#names = kernelNames(options.paths.clusterId);
    this.peerPaths = new PathTable(this.#names, options.isWorker ?? false);
    this.#families = familiesOf(options.clusterCIDRs);
  }

  /** The node's addresses in its pod CIDRs: the pods' gateways. */
  get gateways(): readonly string[] {
    return this.#podCIDRs.map(gatewayOf);
  }

  /** Of new pods and of the tunnel, as of the last sync. */
  get mtu(): number {
    return this.#mtu;
  }

  /**
   * Takes effect at the next sync. Pod CIDRs are never unset, so that pods keep running while their Node is deleted.
   */
  setPodCIDRs(podCIDRs: readonly string[]): void {
    if (this.#options.externalPodNetwork) return;
    this.#podCIDRs = this.#families.flatMap((family) => podCIDRs.find((cidr) => familyOfRange(cidr) === family) ?? []);
  }

  /** Processes a line of `ip monitor` output. */
  observe(line: string): void {
    const [, address, link] = /^(?:\[ROUTE\])?([\da-f.:]+) dev (\S+)/.exec(line) ?? [];
    if (address && link && isPodLinkName(link) && this.#isPod(address)) this.#announced.set(address, link);
  }

  /**
   * The first sync. Throws, having changed nothing, if a range is taken or IPv6 is needed and disabled. Returns the
   * node's addresses, which may depend on the gateways of an earlier agent.
   */
  async claim(nodeIPsFor: (gateways: readonly string[]) => readonly string[]): Promise<readonly string[]> {
    const { paths, serviceCIDRs, run } = this.#options;
    if (this.#families.includes('IPv6')) await requireIPv6(this.sysctls);
    const host = await readHostState(run);
    const record = await readNetworkRecord(paths.cniStateDir);
    this.setPodCIDRs(record?.podCIDRs ?? []);
    const nodeIPs = nodeIPsFor(this.gateways);
    const conflict = routingConflict(host, this.#routing({ nodeIPs, serviceCIDRs }));
    if (conflict) {
      throw new ConfigurationError(
        `${conflict}: stop what uses it, or create the cluster with another --cluster-cidr and --service-cluster-ip-range`,
      );
    }
    // Values saved before a reboot say nothing about this boot.
    if (!record && !host.links.some(({ name }) => name === this.#names.device))
      await Promise.all([this.sysctls.forget(), this.conntrackLimits.forget()]);
    if (this.#options.externalPodNetwork) await removeCniConfig(paths.cniConfDir);
    await this.sync({ nodeIPs, serviceCIDRs });
    return nodeIPs;
  }

  async sync(wanted: PodNetworkState): Promise<void> {
    const { paths, clusterCIDRs, serviceCIDRs, externalPodNetwork, externalProxy, run } = this.#options;
    const parts = { 'pod-network': externalPodNetwork, proxy: externalProxy, dns: wanted.dnsDisabled };
    const disabled = Object.entries(parts).flatMap(([name, off]) => (off ? [name] : []));
    this.isRecorded = await writeNetworkRecord(paths.cniStateDir, {
      clusterCIDRs,
      serviceCIDRs,
      podCIDRs: this.#podCIDRs,
      disabled,
      readyPeers: wanted.readyPeers,
    });
    for (const [address, link] of this.#announced) this.#pods.set(address, link);
    this.#announced.clear();
    const host = await readHostState(run);
    this.#trackPods(host);
    await enableForwarding(this.sysctls, host, this.#families);
    await this.setPodLinkSysctl('forwarding', '1');
    const { nodeIPs, podRouting } = wanted;
    if (wanted.peers?.length && this.#families.includes('IPv4')) {
      await forwardFromUplinks(this.sysctls, host, nodeIPs);
      for (const link of [this.#names.tunnel, this.#names.nodeBridge, wireguardLinkOf(this.#names.device)])
        await this.#setLinkSysctl(link, 'forwarding', '1');
    }
    const peers = externalPodNetwork || (wanted.peers && podRouting === 'wireguard') ? [] : wanted.peers;
    const plan =
      peers && this.peerPaths.plan(host, { clusterCIDRs, nodeIPs, alwaysEncapsulate: podRouting === 'vxlan' }, peers);
    let tunnelChanged = true;
    try {
      tunnelChanged = await this.#syncTunnel(host, wanted, plan);
      this.standbyFailure = undefined;
    } catch (error) {
      // Direct routes also work on a kernel without VXLAN.
      if (!plan?.choices.size || plan.paths.values().some(({ type }) => type === 'vxlan')) throw error;
      this.standbyFailure = messageOf(error);
    } finally {
      // A tunnel failure must not block the other routes. A recreated tunnel has lost its routes, so read them again.
      const current = tunnelChanged ? await readHostState(run) : host;
      await runBatch(run, 'ip', planRouting(current, { ...this.#routing(wanted), ...plan }));
    }
    const unreachable = [...(plan?.paths ?? [])].filter(([, { type }]) => type === 'unreachable').map(([cidr]) => cidr);
    if (unreachable.length > 0) {
      throw new Error(
        `no route to the node of ${unreachable.slice(0, 5).join(', ')}: check the host's network, and --node-ip on both nodes`,
      );
    }
  }

  /** The next `sync` opens it again. */
  async closeTunnel(): Promise<void> {
    const { run } = this.#options;
    const { tunnel } = this.#names;
    if ((await readHostState(run)).links.some(({ name }) => name === tunnel)) await run('ip', ['link', 'del', tunnel]);
  }

  #routing({ nodeIPs, serviceCIDRs, podMtu }: PodNetworkState): Routing {
    const { clusterCIDRs, externalPodNetwork } = this.#options;
    const gateways = externalPodNetwork || this.#podCIDRs.length > 0 ? this.gateways : undefined;
    return {
      ...this.#names,
      clusterCIDRs,
      serviceCIDRs,
      nodeIPs,
      gateways,
      pods: this.#pods,
      externalPodNetwork,
      podMtu,
    };
  }

  /** Also sets the MTU of new pods. Returns whether it changed the interface. */
  async #syncTunnel(
    host: HostState,
    { nodeIPs, podRouting = 'auto', podMtu, vxlanPort }: PodNetworkState,
    { paths, choices }: Partial<PathPlan> = {},
  ): Promise<boolean> {
    const { clusterCIDRs, vxlan, run } = this.#options;
    const { tunnel: name } = this.#names;
    const [localIP = ''] = nodeIPs;
    const link = host.links.find((one) => one.name === name);
    const remotes = new Map(
      [...(paths ?? [])].flatMap(([cidr, path]) => (path.type === 'vxlan' ? [[cidr, path.remote]] : [])),
    );
    const underlayMtu = uplinkMtu(host, nodeIPs);
    const overhead = podRouting === 'wireguard' ? WIREGUARD_OVERHEAD : vxlanOverhead(localIP);
    const mtu = podMtu ?? tunnelMtu(underlayMtu, overhead, clusterCIDRs);
    const isUsed = remotes.size > 0;
    for (const [cidr, { remote }] of choices ?? []) remotes.set(cidr, remote);
    // While a link is down it is unknown whether the tunnel will be needed.
    const unknown = !paths || (remotes.size === 0 && [...paths.values()].some(({ type }) => type === 'unreachable'));
    const wasUsed = tunnelledRanges(host, name).length > 0;
    this.#mtu = podRouting !== 'auto' || isUsed || (unknown && wasUsed) ? mtu : (podMtu ?? underlayMtu);
    if (unknown) return false;
    const tunnel = { ...vxlan, port: vxlanPort ?? vxlan.port, name, localIP, mtu, gateways: this.gateways, remotes };
    const plan = planTunnel(await readTunnelState(run, link), tunnel);
    await runBatch(run, 'ip', plan.ip);
    await runBatch(run, 'bridge', plan.bridge);
    // Loose, which overrides a strict "all": probes, and a peer that changes its path first, arrive off the route.
    if (choices?.size) await this.#setLinkSysctl(name, 'rp_filter', '2');
    return plan.ip.length > 0;
  }

  /** containerd reports the network as ready once this has written the file. */
  async syncCniConfig(): Promise<void> {
    const { paths } = this.#options;
    if (this.#podCIDRs.length === 0) return;
    await writeCniConfig(paths.cniConfDir, {
      name: this.#names.table,
      podCIDRs: this.#podCIDRs,
      mtu: this.#mtu,
      leasesDir: leasesDir(paths.cniStateDir),
    });
  }

  /** The kernel also routes an IPv6 gateway address to the veth that has it. */
  #isPod(address: string): boolean {
    return rangesContain(this.#podCIDRs, address) && !this.gateways.includes(address);
  }

  #trackPods(host: HostState): void {
    const links = new Set(host.links.map(({ name }) => name));
    for (const [address, link] of podLinks(host)) if (this.#isPod(address)) this.#pods.set(address, link);
    for (const [address, link] of this.#pods) {
      if (links.has(link)) continue;
      const state = probePodLink(address, link, this.#options.sysctlRoot);
      if (state !== 'present') this.#pods.delete(address);
      if (state === 'lost') this.#options.onPodLinkLost?.(address);
    }
  }

  /** An IPv4 setting. Not saved for teardown: the links go with their pods. */
  async setPodLinkSysctl(setting: 'forwarding' | 'route_localnet', value: '0' | '1'): Promise<void> {
    for (const [address, link] of this.#pods) {
      if (familyOf(address) === 'IPv4') await this.#setLinkSysctl(link, setting, value);
    }
  }

  async #setLinkSysctl(link: string, setting: string, value: string): Promise<void> {
    const name = `net/ipv4/conf/${link}/${setting}`;
    const current = await this.sysctls.get(name).catch(ignoreErrno('ENOENT'));
    if (current !== undefined && current !== value) await this.sysctls.write(name, value).catch(ignoreErrno('ENOENT'));
  }
}

import { kernelNames } from '../dataplane/names.ts';
import type { Run } from '../dataplane/run.ts';
import { ConfigurationError } from '../utils/configuration-error.ts';
import { ignoreErrno } from '../utils/errno.ts';
import { addressInRange, rangeContains } from '../utils/ip.ts';
import { writeCniConfig } from './cni.ts';
import { type HostState, isDefaultRoute, isPodLinkName, podLinks, readHostState } from './host-state.ts';
import { leasesDir, type NetworkPaths, readNetworkRecord, writeNetworkRecord } from './record.ts';
import { applyRouting, planRouting, type Routing, routingConflict } from './routing.ts';
import { IP_FORWARD, Sysctls } from './sysctl.ts';

export interface PodNetworkOptions {
  readonly paths: NetworkPaths;
  readonly clusterCIDR: string;
  /** The primary Service range. */
  readonly serviceCIDR: string;
  readonly run: Run;
  /** A pod's veth is gone: its sandbox was stopped, or another program deleted the link. */
  readonly onPodLinkLost?: (address: string) => void;
  /** Other than /proc/sys in tests only. */
  readonly sysctlRoot?: string;
}

/** The node's links, routes, sysctls and CNI configuration. Each sync compares with what the host has now. */
export class PodNetwork {
  readonly #options: PodNetworkOptions;
  readonly #sysctls: Sysctls;
  readonly #device: string;
  /** Pod address to veth, remembered so that a deleted route can be restored. */
  readonly #pods = new Map<string, string>();
  /** Pod routes from kernel events since the last sync: one may be deleted before any sync has seen it. */
  readonly #announced = new Map<string, string>();
  #podCIDR: string | undefined;
  #mtu = 0;

  constructor(options: PodNetworkOptions) {
    this.#options = options;
    this.#sysctls = new Sysctls(options.paths.cniStateDir, options.sysctlRoot);
    this.#device = kernelNames(options.paths.clusterId).device;
  }

  /** The node's address in its pod range: the pods' gateway. */
  get gateway(): string | undefined {
    return this.#podCIDR && addressInRange(this.#podCIDR, 1);
  }

  /** Takes a line of `ip monitor`. */
  observe(line: string): void {
    const [, address, link] = /^(?:\[ROUTE\])?([\d.]+) dev (\S+)/.exec(line) ?? [];
    if (address && link && isPodLinkName(link) && this.#podCIDR && rangeContains(this.#podCIDR, address))
      this.#announced.set(address, link);
  }

  /** The first sync. Throws, having changed nothing, if a range is taken. */
  async claim(nodeIP: string): Promise<void> {
    const { paths, clusterCIDR, serviceCIDR, run } = this.#options;
    const host = await readHostState(run);
    const wanted = { nodeIP, serviceCIDRs: [serviceCIDR] };
    const conflict = routingConflict(host, { ...wanted, device: this.#device, clusterCIDR });
    if (conflict) {
      throw new ConfigurationError(
        `${conflict}: stop what uses it, or create the cluster with another --cluster-cidr and --service-cluster-ip-range`,
      );
    }
    const record = await readNetworkRecord(paths.cniStateDir);
    // Values saved before a reboot say nothing about this boot.
    if (!record && !host.links.some(({ name }) => name === this.#device)) await this.#sysctls.forget();
    await this.sync({ ...wanted, podCIDR: record?.podCIDR });
  }

  /** Without a `podCIDR` the last one stays: pods keep running while their Node is deleted. */
  async sync(wanted: Pick<Routing, 'nodeIP' | 'serviceCIDRs' | 'nodeRoutes'> & { readonly podCIDR?: string }) {
    const { paths, clusterCIDR, serviceCIDR, run } = this.#options;
    this.#podCIDR = wanted.podCIDR ?? this.#podCIDR;
    await writeNetworkRecord(paths.cniStateDir, { clusterCIDR, serviceCIDR, podCIDR: this.#podCIDR });
    // Before the read, or a link that is newer than `host` would count as lost.
    for (const [address, link] of this.#announced) this.#pods.set(address, link);
    this.#announced.clear();
    const host = await readHostState(run);
    this.#mtu = uplinkMtu(host);
    this.#trackPods(host);
    await this.#sysctls.set({ [IP_FORWARD]: '1' });
    await this.setPodLinkSysctl('forwarding', '1');
    const routing = { ...wanted, device: this.#device, clusterCIDR, gateway: this.gateway, pods: this.#pods };
    await applyRouting(run, planRouting(host, routing));
  }

  /** containerd reports the network as ready once this has written the file. */
  async syncCniConfig(): Promise<void> {
    const { paths } = this.#options;
    if (!this.#podCIDR) return;
    await writeCniConfig(paths.cniConfDir, {
      name: kernelNames(paths.clusterId).table,
      podCIDRs: [this.#podCIDR],
      mtu: this.#mtu,
      leasesDir: leasesDir(paths.cniStateDir),
    });
  }

  #trackPods(host: HostState): void {
    const links = new Set(host.links.map(({ name }) => name));
    for (const [address, link] of podLinks(host)) {
      if (this.#podCIDR && rangeContains(this.#podCIDR, address)) this.#pods.set(address, link);
    }
    for (const [address, link] of this.#pods) {
      if (links.has(link)) continue;
      this.#pods.delete(address);
      this.#options.onPodLinkLost?.(address);
    }
  }

  /** Not saved for teardown: the links go with their pods. */
  async setPodLinkSysctl(setting: 'forwarding' | 'route_localnet', value: '0' | '1'): Promise<void> {
    for (const link of this.#pods.values()) {
      const name = `net/ipv4/conf/${link}/${setting}`;
      const current = await this.#sysctls.get(name).catch(ignoreErrno('ENOENT'));
      if (current !== undefined && current !== value) await this.#sysctls.write(name, value);
    }
  }
}

/** The smallest MTU among the default routes, a VPN's included; 0 without any. */
export function uplinkMtu({ links, routes }: HostState): number {
  const mtus = routes
    .filter((route) => isDefaultRoute(route) && route.type === 'unicast' && route.device !== 'lo')
    .flatMap(({ mtu, device }) => mtu ?? links.find(({ name }) => name === device)?.mtu ?? []);
  return mtus.length > 0 ? Math.min(...mtus) : 0;
}

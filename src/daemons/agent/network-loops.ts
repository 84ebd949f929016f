import { randomUUID } from 'node:crypto';
import type { createEventRecorder } from '../../kube/client/recorder.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { NodeDnsServer } from '../../kube/component-base/addon.ts';
import { hostResolverIP, NODE_DNS_PORT } from '../../kube/component-base/service-addresses.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Logger } from '../../lib/log.ts';
import { familyOfRange, type IPFamily } from '../../lib/net/ip.ts';
import { run } from '../../lib/process/run.ts';
import type { NetworkSettings } from '../../machine/config/addressing/network-settings.ts';
import { type HostResolverRelay, startHostResolverRelay } from '../../node/dataplane/host-resolver-relay.ts';
import { CLUSTER_TRAFFIC_MARK, type KernelNames } from '../../node/dataplane/names.ts';
import {
  PathProber,
  type PodNetwork,
  probeSockets,
  type WireGuard,
  type watchClusterView,
} from '../../node/network/exports.ts';
import { deleteFlows, type startProxy } from '../../node/proxy/exports.ts';
import type { followNodeIPs } from './node-addresses.ts';

const RECORD_RETRY_MS = 10_000;

export interface NetworkLoopsOptions {
  readonly nodeName: string;
  readonly names: KernelNames;
  readonly families: readonly IPFamily[];
  readonly defaultServiceCIDRs: readonly string[];
  readonly firstNodeIPs: readonly string[];
  readonly runDir: string;
  readonly resolvConf: string | undefined;
  readonly externalProxy: boolean;
  /** Of the cluster's VXLAN traffic. */
  readonly vni: number;
  readonly externalPodNetwork: boolean;
  readonly addresses: ReturnType<typeof followNodeIPs>;
  readonly podNetwork: PodNetwork;
  readonly wireguard: WireGuard;
  /** At the start. */
  readonly settings: NetworkSettings;
  readonly view: ReturnType<typeof watchClusterView>;
  readonly recorder: ReturnType<typeof createEventRecorder>;
  /** The proxy starts after the loops are created. */
  readonly proxy: () => ReturnType<typeof startProxy>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Reconciles the node's links and routes, and after them its DNS server and CNI configuration. */
export class NetworkLoops {
  readonly routing: SyncLoop;
  readonly podServices: SyncLoop;
  readonly #options: NetworkLoopsOptions;
  readonly #prober: PathProber;
  readonly #addressListeners: ((nodeIPs: readonly string[]) => void)[] = [];
  #nodeIPs: readonly string[];
  /** As of the last routing sync, which has put them on an interface. */
  #gateways: readonly string[] = [];
  #settings: NetworkSettings;
  /** The VXLAN port in the proxy's rules. Undefined while they change. */
  #guardedPort: number | undefined;
  #dns: NodeDnsServer | undefined;
  #relay: HostResolverRelay | undefined;
  #listed = false;
  #rulesApplied = false;
  #routingFailed = false;

  constructor(options: NetworkLoopsOptions) {
    this.#options = options;
    this.#nodeIPs = options.firstNodeIPs;
    this.#settings = options.settings;
    this.#guardedPort = options.settings.vxlanPort;
    this.routing = new SyncLoop('links and routes', options, () => this.#syncRouting());
    this.podServices = new SyncLoop('the DNS server and CNI configuration', options, () => this.#syncPodServices());
    this.#prober = new PathProber({
      ...options,
      tunnel: options.names.tunnel,
      sockets: probeSockets,
      newId: randomUUID,
      usePath: (cidr, path) => {
        options.podNetwork.peerPaths.use(cidr, path);
        return this.routing.sync();
      },
    });
  }

  /** The informers have synced and the add-ons are ready. */
  onListed(): Promise<void> {
    this.#listed = true;
    return this.routing.sync();
  }

  onRulesApplied(): Promise<void> {
    this.#rulesApplied = true;
    return this.routing.sync();
  }

  get settings(): NetworkSettings {
    return this.#settings;
  }

  setSettings(settings: NetworkSettings): void {
    const { podRouting, podMtu } = settings;
    this.#options.log.info({ podRouting, podMtu }, 'the network settings changed');
    this.#settings = settings;
    this.routing.trigger();
  }

  async setDnsServer(server: NodeDnsServer | undefined): Promise<void> {
    this.#dns = server;
    if (this.#listed) await this.routing.sync();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#prober.stop(), this.routing.stop(), this.podServices.stop()]);
    await this.#relay?.stop();
  }

  onNodeIPsChange(listener: (nodeIPs: readonly string[]) => void): void {
    this.#addressListeners.push(listener);
    if (this.#nodeIPs.join() !== this.#options.firstNodeIPs.join()) listener(this.#nodeIPs);
  }

  async #syncRouting(): Promise<void> {
    const { nodeName, families, defaultServiceCIDRs, addresses, podNetwork, view, recorder, proxy } = this.#options;
    const { wireguard, externalPodNetwork } = this.#options;
    const { podRouting, vxlanPort, wireguardPort, podMtu } = this.#settings;
    // The first rules wait for a server to confirm the settings.
    const isConfirmed = this.#rulesApplied;
    const isEncrypted = podRouting === 'wireguard' && !externalPodNetwork;
    const cluster = view.current();
    const { podCIDRs, zone, peers, readyPeers, serviceCIDRs: further = [] } = cluster ?? {};
    const { peerExternalIPs, isExcludedFromBalancers } = cluster ?? {};
    const { standbyFailure } = podNetwork;
    const isUsable = (cidr: string) => families.some((family) => family === familyOfRange(cidr));
    const serviceCIDRs = [...new Set([...defaultServiceCIDRs, ...further.filter(isUsable)])];
    if (podCIDRs) podNetwork.setPodCIDRs(podCIDRs);
    const wantedIPs = addresses.current(podNetwork.gateways);
    proxy().setNode({ nodeIPs: wantedIPs, zone, serviceCIDRs, peerExternalIPs, isExcludedFromBalancers });
    proxy().setPeers(peers?.flatMap((peer) => peer.addresses) ?? []);
    try {
      if (vxlanPort !== this.#guardedPort && !externalPodNetwork) await this.#guardPort(vxlanPort);
      const dnsDisabled = this.#listed && !this.#dns;
      if (isEncrypted) await wireguard.guard(wireguardPort);
      else if (isConfirmed) await wireguard.remove();
      // A tunnel must not open before the rules that guard it.
      await podNetwork.sync({
        nodeIPs: wantedIPs,
        serviceCIDRs,
        dnsDisabled,
        readyPeers: isEncrypted || externalPodNetwork ? undefined : readyPeers,
        podRouting,
        vxlanPort,
        podMtu,
        peers: isConfirmed ? peers : undefined,
      });
      if (podNetwork.standbyFailure && !standbyFailure)
        this.#options.log.warn(`VXLAN cannot replace direct routes that fail: ${podNetwork.standbyFailure}`);
      if (isEncrypted) await wireguard.route(podNetwork);
      this.#routingFailed = false;
      if (!podNetwork.isRecorded) this.routing.trigger(RECORD_RETRY_MS);
    } catch (error) {
      const node = { apiVersion: 'v1', kind: 'Node', name: nodeName, uid: nodeName };
      // A single failure is normal: a pod's link can disappear during the sync.
      if (this.#routingFailed)
        recorder.as('pod-network').event(node, 'Warning', 'FailedToProgramRoutes', messageOf(error));
      this.#routingFailed = true;
      throw error;
    } finally {
      this.#gateways = podNetwork.gateways;
      this.#prober.update(this.#gateways, podNetwork.peerPaths.targets);
      // One unreachable node must not hold up the rest.
      await this.podServices.sync();
      if (wantedIPs.join() !== this.#nodeIPs.join()) await this.#moveTo(wantedIPs);
      // The first rules load the module.
      if (isConfirmed && !this.#options.externalProxy) await podNetwork.conntrackLimits.raise(this.#options.log);
    }
  }

  /** The rules guard one port, so the tunnel is closed while they change. */
  async #guardPort(port: number): Promise<void> {
    const { podNetwork, proxy, vni } = this.#options;
    this.#guardedPort = undefined;
    await podNetwork.closeTunnel();
    proxy().setNode({ vxlan: { vni, port } });
    // The first rules wait for this loop.
    if (this.#rulesApplied && !(await proxy().rewrite()))
      throw new Error(`cannot write the rules for VXLAN port ${port}`);
    this.#guardedPort = port;
  }

  async #syncPodServices(): Promise<void> {
    const { externalProxy, externalPodNetwork, addresses, podNetwork, proxy } = this.#options;
    const [dnsAddress] = externalPodNetwork ? addresses.current([]) : this.#gateways;
    if (!this.#listed || !dnsAddress) return;
    const server = await this.#dns?.listenOn(dnsAddress);
    proxy().setNode({ dns: server });
    const relayFailure = await this.#relayAt(dnsAddress).catch(messageOf);
    // Last, because it makes the node Ready.
    if (this.#rulesApplied) await podNetwork.syncCniConfig();
    if (server && server.port !== NODE_DNS_PORT && (externalProxy || externalPodNetwork)) {
      throw new Error(`cluster DNS is unreachable: free port ${NODE_DNS_PORT} on ${dnsAddress} and restart the agent`);
    }
    if (relayFailure) throw new Error(`pods with dnsPolicy Default cannot use loopback resolvers: ${relayFailure}`);
  }

  async #relayAt(address: string): Promise<undefined> {
    if (this.#relay?.address === address) return;
    await this.#relay?.stop();
    this.#relay = undefined;
    this.#relay = await startHostResolverRelay(address, this.#options);
    const virtualIP = hostResolverIP(this.#options.defaultServiceCIDRs.join());
    this.#options.proxy().setNode({ hostResolver: { address, port: this.#relay.port, virtualIP } });
  }

  async #moveTo(next: readonly string[]): Promise<void> {
    const previous = this.#nodeIPs;
    this.#nodeIPs = next;
    this.#options.log.info({ previous, addresses: next }, 'the node addresses changed');
    for (const listener of this.#addressListeners) listener(next);
    // Pods' watches of the API server would hang on the old address. Without their entries they are reset.
    for (const gone of previous.filter((ip) => !next.includes(ip))) {
      await deleteFlows(run, ['--reply-src', gone, '--mark', `${CLUSTER_TRAFFIC_MARK}/${CLUSTER_TRAFFIC_MARK}`]);
    }
  }
}

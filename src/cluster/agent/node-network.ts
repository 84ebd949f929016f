import { services } from '../../api/core/v1.gen.ts';
import { endpointslices } from '../../api/discovery/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import type { InformerFactory } from '../../client/informer.ts';
import type { NodeDnsServer } from '../../component-base/addon.ts';
import { startMonitor } from '../../dataplane/monitor.ts';
import { CLUSTER_TRAFFIC_MARK, kernelNames } from '../../dataplane/names.ts';
import { canRewritePackets } from '../../dataplane/nft.ts';
import { run } from '../../dataplane/run.ts';
import { SyncLoop } from '../../dataplane/sync-loop.ts';
import { startBalancerAddresses } from '../../network/balancer-addresses.ts';
import { watchClusterView } from '../../network/cluster-view.ts';
import { canonicalRange } from '../../network/host-state.ts';
import { watchHostPorts } from '../../network/pod-host-ports.ts';
import { PodNetwork } from '../../network/pod-network.ts';
import { removePortmapLeftovers } from '../../network/portmap-leftovers.ts';
import { type NetworkPaths, predatesRecord } from '../../network/record.ts';
import { startRuleRepair } from '../../network/rule-repair.ts';
import { deleteFlows } from '../../proxy/conntrack.ts';
import { startProxy } from '../../proxy/proxy.ts';
import type { Clock } from '../../utils/clock.ts';
import type { Logger } from '../../utils/log.ts';
import { poll } from '../../utils/poll.ts';
import type { HostAddress } from '../addressing/addresses.ts';

export interface NodeNetworkOptions {
  readonly paths: NetworkPaths;
  readonly nodeName: string;
  readonly address: HostAddress;
  readonly clusterCidr: string;
  readonly serviceClusterIpRange: string;
  /** The first rules and the CNI configuration wait for this, so that they include the DNS server. */
  readonly addonsReady: Promise<void>;
  /** With the node's identity, to read its pods. */
  readonly client: Client;
  /** With kube-proxy's identity. The caller starts and stops them. */
  readonly informers: InformerFactory;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface NodeNetwork {
  /** The node's address at the start. */
  readonly firstAddress: string;
  /** Reports each new node address once it can be bound; at once if it has changed since the start. */
  onAddressChange(listener: (address: string) => void): void;
  /** Reports the address of each pod whose veth has disappeared. */
  onPodLinkLost(listener: (address: string) => void): void;
  readonly setDnsServer: (server: NodeDnsServer | undefined) => Promise<void>;
  /** Rules and routes stay, so that connections survive a restart of the agent. */
  stop(): Promise<void>;
}

const CNI_CONFIG_POLL_MS = 5000;

/** Starts the node's routes, Service proxy, host ports, firewall rules and CNI configuration, and keeps them right. */
export async function startNodeNetwork(options: NodeNetworkOptions): Promise<NodeNetwork> {
  const { paths, nodeName, address, informers, clock } = options;
  const log = options.log.child({ component: 'network' });
  const names = kernelNames(paths.clusterId);
  const clusterCIDR = canonicalRange(options.clusterCidr);
  const serviceCIDR = canonicalRange(options.serviceClusterIpRange);
  const common = { informers, nodeName, names, clusterCIDRs: [clusterCIDR], clock, log };
  const firstIP = address.current;
  let nodeIP = firstIP;
  const addressListeners: ((address: string) => void)[] = [];
  const linkListeners: ((address: string) => void)[] = [];
  const onPodLinkLost = (podIP: string) => {
    for (const listener of linkListeners) listener(podIP);
  };

  const usedPortmap = predatesRecord(paths.cniStateDir);
  const podNetwork = new PodNetwork({ paths, clusterCIDR, serviceCIDR, run, onPodLinkLost });
  const [rewrites] = await Promise.all([canRewritePackets(run), podNetwork.claim(nodeIP)]);
  if (!rewrites) log.warn('the kernel refuses packet rewriting (user namespace?): no ports are published on localhost');

  const view = watchClusterView(informers, nodeName, () => void routing.sync());
  const hostPorts = watchHostPorts({ ...common, client: options.client }, (ports) => proxy.setHostPorts(ports));
  let dns: NodeDnsServer | undefined;
  let listed = false;
  let rulesApplied = false;

  const routing = new SyncLoop('links and routes', common, async () => {
    const { podCIDR, zone, nodeRoutes, serviceCIDRs: further = [] } = view.current() ?? {};
    const serviceCIDRs = [...new Set([serviceCIDR, ...further])];
    const wantedIP = address.current;
    proxy.setNode({ nodeIPs: [wantedIP], zone, serviceCIDRs });
    proxy.setPeers([...(nodeRoutes?.values() ?? [])]);
    try {
      await podNetwork.sync({ nodeIP: wantedIP, podCIDR, serviceCIDRs, nodeRoutes });
    } finally {
      // One unreachable node must not hold up the rest.
      await podServices.sync();
      if (wantedIP !== nodeIP) await moveTo(wantedIP);
    }
  });
  const podServices = new SyncLoop('the DNS server and CNI configuration', common, async () => {
    if (!listed || !podNetwork.gateway) return;
    proxy.setNode({ dns: await dns?.listenOn(podNetwork.gateway) });
    // Last, because it makes the node Ready.
    if (rulesApplied) await podNetwork.syncCniConfig();
  });
  const portmap = new SyncLoop('portmap leftovers', common, async () => {
    await removePortmapLeftovers(run, names.table, true);
    await podNetwork.setPodLinkSysctl('route_localnet', '0');
  });

  async function moveTo(next: string): Promise<void> {
    const previous = nodeIP;
    nodeIP = next;
    log.info({ previous, address: next }, 'the node address changed');
    for (const listener of addressListeners) listener(next);
    // Pods' watches of the API server would hang on the old address. Without their entries they are reset.
    await deleteFlows(run, ['--reply-src', previous, '--mark', `${CLUSTER_TRAFFIC_MARK}/${CLUSTER_TRAFFIC_MARK}`]);
  }

  const lists = [hostPorts, informers.informer(services), informers.informer(endpointslices)];
  const proxy = startProxy({
    ...common,
    nodeIPs: [nodeIP],
    serviceCIDRs: [serviceCIDR],
    canRewritePackets: rewrites,
    inputsReady: Promise.all([options.addonsReady, view.synced, ...lists.map((informer) => informer.hasSynced)]).then(
      () => {
        listed = true;
        return routing.sync();
      },
    ),
    log: options.log.child({ component: 'kube-proxy' }),
  });
  const repair = startRuleRepair({ table: names.table, proxy, clock, log });
  void Promise.all([proxy.synced, repair.synced]).then(async () => {
    rulesApplied = true;
    await podServices.sync();
    if (usedPortmap) await portmap.sync();
  });

  const balancers = startBalancerAddresses(common);
  const onKernelEvent = (line = names.device) => {
    podNetwork.observe(line);
    routing.syncSoon();
    if (line.includes(names.device)) balancers.resync();
  };
  const command = ['ip', '-4', '-oneline', 'monitor', 'link', 'address', 'route', 'netconf'];
  const monitor = startMonitor({ command, onLine: onKernelEvent, onRestart: onKernelEvent, clock, log });
  const cniConfig = poll(clock, CNI_CONFIG_POLL_MS, () => void podServices.sync());
  address.onChange(() => void routing.sync());

  return {
    firstAddress: firstIP,
    onAddressChange(listener) {
      addressListeners.push(listener);
      if (nodeIP !== firstIP) listener(nodeIP);
    },
    onPodLinkLost: (listener) => linkListeners.push(listener),
    async setDnsServer(server) {
      dns = server;
      await podServices.sync();
    },
    async stop() {
      const parts = [address, view, hostPorts, cniConfig, monitor, repair, balancers, routing, podServices, portmap];
      await Promise.all(parts.map((part) => part.stop()));
      await proxy.stop();
    },
  };
}

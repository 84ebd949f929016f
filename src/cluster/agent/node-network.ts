import type { HostAddress } from '../../addressing/addresses.ts';
import { splitRanges } from '../../addressing/ip-range.ts';
import type { NetworkSettings } from '../../addressing/network-settings.ts';
import { services } from '../../api/core/v1.gen.ts';
import { endpointslices } from '../../api/discovery/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import type { InformerFactory } from '../../client/informer.ts';
import { createEventRecorder } from '../../client/recorder.ts';
import { SyncLoop } from '../../client/sync-loop.ts';
import type { NodeDnsServer, NodeServices } from '../../component-base/addon.ts';
import { NODE_DNS_PORT } from '../../component-base/service-addresses.ts';
import { startMonitor } from '../../dataplane/monitor.ts';
import { CLUSTER_TRAFFIC_MARK, kernelNames } from '../../dataplane/names.ts';
import { canRewritePackets, supportsNumgenKeys } from '../../dataplane/nft.ts';
import { startBandwidthLimits } from '../../network/bandwidth.ts';
import { watchClusterView } from '../../network/cluster-view.ts';
import { startLoadBalancerIPs } from '../../network/load-balancer-ips.ts';
import { watchHostPorts } from '../../network/pod-host-ports.ts';
import { PodNetwork } from '../../network/pod-network.ts';
import { removePortmapLeftovers } from '../../network/portmap-leftovers.ts';
import { type NetworkPaths, predatesRecord } from '../../network/record.ts';
import { startRuleRepair } from '../../network/rule-repair.ts';
import { vxlanIdentity } from '../../network/vxlan.ts';
import { deleteFlows } from '../../proxy/conntrack.ts';
import { portKey } from '../../proxy/listeners.ts';
import { startProxy } from '../../proxy/proxy.ts';
import { startStatusServers } from '../../proxy/status-servers.ts';
import type { Clock } from '../../utils/async/clock.ts';
import { poll } from '../../utils/async/poll.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import type { Logger } from '../../utils/log.ts';
import { familiesOf, familyOfRange } from '../../utils/net/ip.ts';
import { run } from '../../utils/process/run.ts';
import { followNodeIPs } from './node-addresses.ts';
import { watchPortGrants } from './port-grants.ts';
import { type ProxyFlags, readProxyFlags } from './proxy-flags.ts';

export interface NodeNetworkOptions extends ProxyFlags {
  readonly paths: NetworkPaths;
  readonly nodeName: string;
  /** In the cluster's primary IP family. */
  readonly address: HostAddress;
  readonly nodeIp?: string;
  readonly kubeletPort: number;
  readonly serviceClusterIpRange: string;
  readonly networkSettings: NetworkSettings;
  /** The first rules and the CNI configuration wait for this, so that they include the DNS server. */
  readonly addonsReady: Promise<void>;
  /** With the node's identity, to read its pods and record events. */
  readonly client: Client;
  /** With kube-proxy's identity. The caller starts and stops them. */
  readonly informers: InformerFactory;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface NodeNetwork {
  /** The node's addresses at the start, the primary family's first. */
  readonly firstNodeIPs: readonly string[];
  /** Reports new node addresses once they can be bound; at once if they have changed since the start. */
  onNodeIPsChange(listener: (nodeIPs: readonly string[]) => void): void;
  /** Reports the address of each pod whose veth has disappeared. */
  onPodLinkLost(listener: (address: string) => void): void;
  readonly setDnsServer: (server: NodeDnsServer | undefined) => Promise<void>;
  readonly reservePorts: NodeServices['reservePorts'];
  /** Rules and routes stay, so that connections survive a restart of the agent. */
  stop(): Promise<void>;
}

const CNI_CONFIG_POLL_MS = 5000;

/** Starts the node's routes, Service proxy, host ports, firewall rules and CNI configuration, and keeps them right. */
export async function startNodeNetwork(options: NodeNetworkOptions): Promise<NodeNetwork> {
  const { paths, nodeName, client, informers, clock, networkSettings: settings } = options;
  const log = options.log.child({ component: 'network' });
  const proxyLog = options.log.child({ component: 'kube-proxy' });
  const names = kernelNames(paths.clusterId);
  const clusterCIDRs = splitRanges(options.clusterCidr);
  const defaultServiceCIDRs = splitRanges(options.serviceClusterIpRange);
  const families = familiesOf(clusterCIDRs);
  const externalProxy = settings.disabled.includes('proxy');
  const externalPodNetwork = settings.disabled.includes('pod-network');
  const vxlan = vxlanIdentity(clusterCIDRs[0] ?? '', settings.vxlanPort);
  const common = { informers, nodeName, names, clusterCIDRs, externalPodNetwork, externalProxy, run, clock, log };
  const bindAddresses = readProxyFlags(options);

  const addressListeners: ((nodeIPs: readonly string[]) => void)[] = [];
  const linkListeners: ((address: string) => void)[] = [];
  const usedPortmap = predatesRecord(paths.cniStateDir);
  const podNetwork = new PodNetwork({
    ...common,
    paths,
    serviceCIDRs: defaultServiceCIDRs,
    vxlan,
    alwaysEncapsulate: settings.podRouting === 'vxlan',
    onPodLinkLost(podIP) {
      for (const listener of linkListeners) listener(podIP);
    },
  });
  const addresses = followNodeIPs(options);
  const [rewrites, useEndpointMaps, firstNodeIPs] = await Promise.all([
    canRewritePackets(run),
    supportsNumgenKeys(run),
    podNetwork.claim(addresses.current),
  ]);
  if (!rewrites) log.warn('the kernel refuses packet rewriting (user namespace?): no ports are published on localhost');
  let nodeIPs = firstNodeIPs;

  const recorder = createEventRecorder({ client, component: 'kube-proxy', host: nodeName, clock, log });
  const view = watchClusterView(informers, nodeName, () => void routing.sync());
  const pods = watchHostPorts({ ...common, client }, (ports) => proxy.setHostPorts(externalPodNetwork ? [] : ports));
  let dns: NodeDnsServer | undefined;
  let listed = false;
  let rulesApplied = false;
  let routingFailed = false;

  const routing = new SyncLoop('links and routes', common, async () => {
    const { podCIDRs, zone, peers, serviceCIDRs: further = [] } = view.current() ?? {};
    const isUsable = (cidr: string) => families.some((family) => family === familyOfRange(cidr));
    const serviceCIDRs = [...new Set([...defaultServiceCIDRs, ...further.filter(isUsable)])];
    if (podCIDRs) podNetwork.setPodCIDRs(podCIDRs);
    const wantedIPs = addresses.current(podNetwork.gateways);
    proxy.setNode({ nodeIPs: wantedIPs, zone, serviceCIDRs });
    proxy.setPeers(peers?.flatMap((peer) => peer.addresses) ?? []);
    try {
      const dnsDisabled = listed && !dns;
      // A tunnel must not open before the rules that guard it.
      await podNetwork.sync({ nodeIPs: wantedIPs, serviceCIDRs, dnsDisabled, peers: rulesApplied ? peers : undefined });
      routingFailed = false;
    } catch (error) {
      const node = { apiVersion: 'v1', kind: 'Node', name: nodeName, uid: nodeName };
      // A single failure is normal: a pod's link can disappear during the sync.
      if (routingFailed) recorder.as('pod-network').event(node, 'Warning', 'FailedToProgramRoutes', messageOf(error));
      routingFailed = true;
      throw error;
    } finally {
      // One unreachable node must not hold up the rest.
      await podServices.sync();
      if (wantedIPs.join() !== nodeIPs.join()) await moveTo(wantedIPs);
    }
  });
  const podServices = new SyncLoop('the DNS server and CNI configuration', common, async () => {
    const [dnsAddress] = externalPodNetwork ? addresses.current([]) : podNetwork.gateways;
    if (!listed || !dnsAddress) return;
    const server = await dns?.listenOn(dnsAddress);
    proxy.setNode({ dns: server });
    // Last, because it makes the node Ready.
    if (rulesApplied) await podNetwork.syncCniConfig();
    if (server && server.port !== NODE_DNS_PORT && (externalProxy || externalPodNetwork)) {
      throw new Error(`cluster DNS is unreachable: free port ${NODE_DNS_PORT} on ${dnsAddress} and restart the agent`);
    }
  });
  const portmap = new SyncLoop('portmap leftovers', common, async () => {
    await removePortmapLeftovers(run, names.table, true);
    await podNetwork.setPodLinkSysctl('route_localnet', '0');
  });

  async function moveTo(next: readonly string[]): Promise<void> {
    const previous = nodeIPs;
    nodeIPs = next;
    log.info({ previous, addresses: next }, 'the node addresses changed');
    for (const listener of addressListeners) listener(next);
    // Pods' watches of the API server would hang on the old address. Without their entries they are reset.
    for (const gone of previous.filter((ip) => !next.includes(ip))) {
      await deleteFlows(run, ['--reply-src', gone, '--mark', `${CLUSTER_TRAFFIC_MARK}/${CLUSTER_TRAFFIC_MARK}`]);
    }
  }

  const grants = watchPortGrants({ client, clock, log }, (data) => proxy.setPortGrants(data));
  const reservedPorts = new Map([
    [portKey('tcp', options.kubeletPort), 'the kubelet'],
    [portKey('tcp', NODE_DNS_PORT), 'cluster DNS'],
    [portKey('udp', NODE_DNS_PORT), 'cluster DNS'],
  ]);
  if (bindAddresses.healthz && !externalProxy)
    reservedPorts.set(portKey('tcp', bindAddresses.healthz.port), "the proxy's health check");
  const lists = [pods, grants, informers.informer(services), informers.informer(endpointslices)];
  const proxy = startProxy({
    ...common,
    nodeIPs,
    serviceCIDRs: defaultServiceCIDRs,
    vxlan: externalPodNetwork ? undefined : vxlan,
    canRewritePackets: rewrites,
    hostPortsOnNodeIPs: options.hostPortAddresses === 'node',
    localhostPriority: options.localhostPriority,
    useEndpointMaps,
    reservedPorts,
    recorder,
    inputsReady: Promise.all([options.addonsReady, view.synced, ...lists.map((informer) => informer.hasSynced)]).then(
      () => {
        listed = true;
        return routing.sync();
      },
    ),
    log: proxyLog,
  });
  const repair = startRuleRepair({ table: names.table, families, proxy, clock, log });
  void Promise.all([proxy.synced, repair.synced]).then(async () => {
    rulesApplied = true;
    await routing.sync();
    if (usedPortmap) await portmap.sync();
  });

  const isNodeEligible = () => !view.isNodeLeaving();
  const status = externalProxy
    ? undefined
    : startStatusServers(proxy.metrics, { ...bindAddresses, isNodeEligible, clock, log: proxyLog });
  const bandwidth = externalPodNetwork
    ? undefined
    : startBandwidthLimits({ ...common, pods, recorder: recorder.as('pod-network') });
  const loadBalancers = startLoadBalancerIPs({ ...common, device: names.device, sysctls: podNetwork.sysctls });
  const onKernelEvent = (line = names.device) => {
    podNetwork.observe(line);
    routing.syncSoon();
    loadBalancers.observe(line);
    bandwidth?.resync();
  };
  const onlyIPv4 = families.includes('IPv6') ? [] : ['-4'];
  const command = ['ip', ...onlyIPv4, '-oneline', 'monitor', 'link', 'address', 'route', 'netconf'];
  const monitor = startMonitor({ command, onLine: onKernelEvent, onRestart: onKernelEvent, clock, log });
  const cniConfig = poll(clock, CNI_CONFIG_POLL_MS, () => void podServices.sync());
  addresses.onChange(() => void routing.sync());

  return {
    firstNodeIPs,
    onNodeIPsChange(listener) {
      addressListeners.push(listener);
      if (nodeIPs.join() !== firstNodeIPs.join()) listener(nodeIPs);
    },
    onPodLinkLost: (listener) => linkListeners.push(listener),
    async setDnsServer(server) {
      dns = server;
      if (listed) await routing.sync();
    },
    reservePorts: (requests) => proxy.reservePorts(requests),
    async stop() {
      const watchers = [addresses, view, pods, grants, cniConfig, monitor, status];
      const loops = [repair, loadBalancers, bandwidth, routing, podServices, portmap];
      await Promise.all([...watchers, ...loops].map((part) => part?.stop()));
      await proxy.stop();
      await recorder.stop();
    },
  };
}

// What other components may import from node/network.
export { announce } from './announce.ts';
export { startBandwidthLimits } from './bandwidth.ts';
export { type Connection, refusingChain } from './closed-ports/admission.ts';
export { firewallName, openCommand, type Refusal } from './closed-ports/open-command.ts';
export { watchClusterView } from './cluster-view.ts';
export {
  CNI_VERSION,
  findForeignCniConfig,
  hasCniConfig,
  hasOnlyOwnPlugin,
  podMtuIn,
  removeCniConfig,
  standardCniDirs,
} from './cni.ts';
export { diagnose, type NetworkFacts } from './diagnosis.ts';
export { acceptRuleWarnings, type FirewallTable, readFirewall } from './firewall/host-firewall.ts';
export { Firewalld, firewalldCommand, readZones } from './firewalld.ts';
export { POD_LINKS } from './firewalld-zones.ts';
export { isOtherPodNetworkLink, readCniConfigs } from './foreign-cni.ts';
export { FORWARDING } from './forwarding.ts';
export { startLoadBalancerIPs } from './load-balancer-ips.ts';
export { waitForMultus } from './multus-wait.ts';
export { areKernelNamesLocked, lockKernelNames, requireKernelNamesFree } from './name-lock.ts';
export { outsideLookupError } from './outside-lookup.ts';
export { PathProber } from './path-probe/path-prober.ts';
export { probeSockets } from './path-probe/sockets.ts';
export { INBOUND_BLOCKED, LARGE_PACKETS_LOST } from './path-probe/status-exchange.ts';
export { isInCluster } from './peers.ts';
export { watchHostPorts } from './pod-host-ports.ts';
export { PodNetwork, type PodRouting } from './pod-network.ts';
export { removePortmapLeftovers } from './portmap-leftovers.ts';
export { probeFromPod } from './probe-pods.ts';
export {
  hasExternalPodNetwork,
  leasesDir,
  type NetworkPaths,
  type NetworkRecord,
  predatesRecord,
  readNetworkRecord,
} from './record.ts';
export { startRuleRepair } from './rule-repair.ts';
export { Sysctls } from './sysctl.ts';
export { removeNetworkFiles, tearDownNetwork } from './teardown.ts';
export { vxlanIdentity } from './vxlan.ts';
export { hasSession, stopUserspace, WireGuardDevice } from './wireguard/device.ts';
export {
  ENDPOINT_ANNOTATION,
  isPublicKey,
  memberOf,
  namesIn,
  parseEndpoint,
  REPORT_ANNOTATIONS,
} from './wireguard/members.ts';
export { wireguardNames } from './wireguard/names.ts';
export { removeWireGuard } from './wireguard/remove.ts';
export { WireGuard } from './wireguard/wireguard.ts';

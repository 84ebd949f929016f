import { LOG_LEVELS } from '../../../kube/component-base/cli/values.ts';
import { networkComponents } from '../../addressing/network-settings.ts';
import { section } from '../model/setting.ts';
import { boolean, dir, file, list, oneOf, port, repeated, type SettingType, text } from '../model/types.ts';

/** It stays text, and is checked together with the other network settings. */
const networkPort: SettingType = { json: 'integer', value: 'port' };

export const generalSettings = section(undefined, 'cluster', {
  'bind-address': {
    type: text,
    value: 'address',
    help: 'IP address to listen on',
    initial: '0.0.0.0',
    scope: 'server',
  },
  'secure-port': {
    type: port,
    help: 'HTTPS port to listen on',
    initial: 6443,
    scope: 'server',
    isInherited: true,
    change: 'stopped',
  },
  'advertise-address': {
    type: text,
    value: 'address',
    help: 'IP address at which nodes and pods reach this server',
    scope: 'server',
    change: 'stopped',
  },
  'floating-address': {
    type: text,
    value: 'address',
    help: 'Virtual IP address of the API, held by one healthy server: an unused address in their subnet, or "none"',
    upHeading: 'Control plane:',
  },
  'service-cluster-ip-range': {
    type: text,
    value: 'cidr',
    help: 'Service CIDR, or one per IP family',
    initial: '10.96.0.0/16',
    change: 'never',
  },
  'service-node-port-range': {
    type: text,
    value: 'range',
    help: 'Port range for NodePort Services',
    initial: '30000-32767',
  },
  'cluster-cidr': {
    type: text,
    value: 'cidr',
    help: 'Pod CIDR, or one per IP family',
    initial: '10.244.0.0/16',
    change: 'never',
  },
  'load-balancer-ip-range': {
    type: text,
    value: 'ranges',
    help: 'Address pool for LoadBalancer Services, such as 192.168.1.240/28, or "none" to disable the controller',
    default: 'node addresses',
    upHeading: 'Networking:',
  },
  'scheduler-config': {
    type: file,
    help: 'KubeSchedulerConfiguration file, as for kube-scheduler --config',
    upHeading: 'Control plane:',
  },
  'disable-scheduler': { type: boolean, help: 'Do not run the scheduler, for use with "skiff scheduler"' },
  'manifests-dir': {
    type: dir,
    help: 'Directory of manifests to apply at start and on change',
    default: 'DATA_DIR/server/manifests',
    scope: 'server',
    upHeading: 'Options:',
  },
  'cluster-domain': {
    type: text,
    value: 'domain',
    help: 'DNS domain of Services and pods',
    default: 'cluster.local',
    change: 'stopped',
    upHeading: 'Networking:',
  },
  disable: {
    type: list,
    value: 'names',
    help: 'Add-ons, such as dns, and pod-network, network-policy or proxy to turn off; comma-separated',
    stoppedFor: networkComponents,
    upHeading: 'Options:',
  },
  'pod-routing': {
    type: text,
    value: 'mode',
    help: 'Pod traffic between nodes: "auto" (direct routes on a shared link, VXLAN otherwise), "vxlan", or "wireguard", which encrypts it and crosses NAT',
    default: 'auto, unless the cluster is encrypted',
    resetValue: 'auto',
    upHeading: 'Networking:',
  },
  'vxlan-port': {
    type: networkPort,
    help: 'UDP port of VXLAN between nodes',
    default: '4789',
    change: 'stopped',
    upHeading: 'Networking:',
  },
  'wireguard-port': {
    type: networkPort,
    help: 'UDP port of WireGuard between nodes',
    default: '51871',
    resetValue: '51871',
    upHeading: 'Networking:',
  },
  'pod-mtu': {
    type: text,
    value: 'bytes',
    help: 'MTU of pods and of the tunnel',
    default: '"auto", from the uplink and --pod-routing',
    resetValue: 'auto',
    upHeading: 'Networking:',
  },
  'registry-port': { type: port, help: 'Run a local image registry on this port', scope: 'server', change: 'nodes' },
  'registry-bind-address': {
    type: oneOf('127.0.0.1', '0.0.0.0'),
    value: 'address',
    help: 'Address of that registry, which has no authentication: 0.0.0.0 is for a server in a container',
    default: '127.0.0.1',
    scope: 'server',
  },
  'node-name': {
    type: text,
    value: 'name',
    help: 'Issue credentials for a node with this name on this machine',
    scope: 'server',
    change: 'stopped',
  },
  'tls-san': {
    type: repeated(text),
    value: 'name',
    help: 'Additional name or IP address for the serving certificate',
    initial: [],
    upHeading: 'Control plane:',
  },
  'log-level': {
    type: oneOf(...LOG_LEVELS),
    value: 'level',
    help: 'Minimum level of log messages',
    initial: 'info',
    scope: 'server',
  },
});

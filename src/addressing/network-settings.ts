import { ConfigurationError } from '../utils/errors/configuration-error.ts';

/** The parts of a node's network that `--disable` turns off. It also takes add-ons, such as DNS. */
export const networkComponents = ['pod-network', 'network-policy', 'proxy'] as const;

export type NetworkComponent = (typeof networkComponents)[number];

export const isNetworkComponent = (name: string): name is NetworkComponent =>
  networkComponents.some((component) => component === name);

/** What all nodes of a cluster must agree on, besides the ranges. */
export interface NetworkSettings {
  readonly disabled: readonly NetworkComponent[];
  /** "auto": direct routes to nodes on the same link, VXLAN to the others. */
  readonly podRouting: 'auto' | 'vxlan';
  readonly vxlanPort: number;
}

/** As the server publishes them, by the names of its flags. 4789 is IANA's port for VXLAN. */
export const defaultNetworkFlags = { disable: '', 'pod-routing': 'auto', 'vxlan-port': '4789' };

type NetworkFlags = Readonly<typeof defaultNetworkFlags>;

export const formatNetworkSettings = ({ disabled, podRouting, vxlanPort }: NetworkSettings): NetworkFlags => ({
  disable: disabled.join(),
  'pod-routing': podRouting,
  'vxlan-port': `${vxlanPort}`,
});

/** Add-ons among the names of `disable` are left out. Throws a ConfigurationError. */
export function parseNetworkSettings(flags: Partial<NetworkFlags>): NetworkSettings {
  const {
    disable = defaultNetworkFlags.disable,
    'pod-routing': podRouting = defaultNetworkFlags['pod-routing'],
    'vxlan-port': port = defaultNetworkFlags['vxlan-port'],
  } = flags;
  const disabled = networkComponents.filter((name) => disable.split(',').includes(name));
  if (disabled.includes('pod-network') && !disabled.includes('network-policy')) {
    throw new ConfigurationError(
      "--disable pod-network: Skiff enforces NetworkPolicy only on its own pod network. Use --disable pod-network,network-policy, and the new plugin's enforcement",
    );
  }
  if (podRouting !== 'auto' && podRouting !== 'vxlan') {
    throw new ConfigurationError(`--pod-routing "${podRouting}" must be "auto" or "vxlan"`);
  }
  if (!/^[1-9]\d{0,4}$/.test(port) || Number(port) > 65_535) {
    throw new ConfigurationError(`--vxlan-port "${port}" must be a port from 1 to 65535`);
  }
  if (disabled.includes('pod-network') && (podRouting !== 'auto' || port !== defaultNetworkFlags['vxlan-port'])) {
    throw new ConfigurationError(
      '--pod-routing and --vxlan-port have no effect with --disable pod-network: remove them',
    );
  }
  return { disabled, podRouting, vxlanPort: Number(port) };
}

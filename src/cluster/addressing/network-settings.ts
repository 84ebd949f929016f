/** The parts of a node's network that `--disable` can turn off. DNS is an add-on. */
export const networkComponents = ['pod-network', 'proxy', 'network-policy'] as const;

export type NetworkComponent = (typeof networkComponents)[number];

/** What all nodes of a cluster must agree on, besides the ranges. */
export interface NetworkSettings {
  readonly disabled: readonly NetworkComponent[];
  /** "auto": direct routes to nodes on the same link, VXLAN to the others. */
  readonly podRouting: 'auto' | 'vxlan';
  readonly vxlanPort: number;
}

/** 4789 is IANA's port for VXLAN. */
export const defaultNetworkSettings: NetworkSettings = { disabled: [], podRouting: 'auto', vxlanPort: 4789 };

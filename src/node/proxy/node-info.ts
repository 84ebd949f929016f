import { familyOf, familyOfRange, type IPFamily, rangeContains } from '../../lib/net/ip.ts';
import type { NftFeatureName } from '../dataplane/kernel-features.ts';
import type { KernelNames, VxlanIdentity } from '../dataplane/names.ts';
import type { NodeTopology } from './topology.ts';

/** Everything besides Services that a node's rules depend on. */
export interface NodeInfo extends NodeTopology {
  /** Addresses at which node ports answer. Loopback ones are ignored; localhost.ts handles those. */
  readonly nodeIPs: readonly string[];
  /** From --node-external-ip. */
  readonly externalIPs?: readonly string[];
  readonly peerExternalIPs?: readonly string[];
  readonly isExcludedFromBalancers?: boolean;
  /** Pod CIDRs of the cluster, at most one per family. Traffic to a Service from outside them is masqueraded. */
  readonly clusterCIDRs: readonly string[];
  readonly serviceCIDRs: readonly string[];
  readonly names?: KernelNames;
  /** Where the node's DNS server listens. */
  readonly dns?: { readonly address: string; readonly port: number };
  /** Where the relay to the host's resolvers listens, and the address at which pods query it. */
  readonly hostResolver?: { readonly address: string; readonly port: number; readonly virtualIP: string };
  /** The overlay whose packets are accepted only from nodes. */
  readonly vxlan?: VxlanIdentity;
  /** The ports ("tcp . 10256") of the agent's own servers, with their use. */
  readonly reservedPorts?: ReadonlyMap<string, string>;
  /** The ports that --forward-port leads to. Workloads get them even if the host listens on the same number. */
  readonly forwardedPorts?: readonly string[];
  /** The user that the ingress proxy runs as. */
  readonly ingressUid?: number | undefined;
  /** Enables localhost ports and MSS clamping. */
  readonly canRewritePackets?: boolean;
  /** A host port without a hostIP answers at `nodeIPs` and localhost, not at every local address. */
  readonly hostPortsOnNodeIPs?: boolean;
  /** Of several clusters that publish a port on localhost, the one with the lowest number gets it. Default 0. */
  readonly localhostPriority?: number;
  /** Enables the shared endpoint maps of endpoint-maps.ts. */
  readonly useEndpointMaps?: boolean;
  /** Expressions that the kernel does not have. */
  readonly lacks?: readonly NftFeatureName[];
  /** Another program implements Services, so they get no rules. */
  readonly externalProxy?: boolean;
  /** Another CNI plugin connects pods, and masquerades their traffic. */
  readonly externalPodNetwork?: boolean;
}

export const podRangeOf = ({ clusterCIDRs }: NodeInfo, family: IPFamily): string | undefined =>
  clusterCIDRs.find((range) => familyOfRange(range) === family);

/** The address that stands in for 127.0.0.1 in route lookups; undefined if no ports are published on localhost. */
export function localhostSource({ canRewritePackets, nodeIPs }: NodeInfo): string | undefined {
  return canRewritePackets ? nodeIPs.find((ip) => familyOf(ip) === 'IPv4' && !isLoopback(ip)) : undefined;
}

export const isLoopback = (ip: string): boolean => ip === '::1' || rangeContains('127.0.0.0/8', ip);

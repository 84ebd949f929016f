import type { RegistryFlags } from '../../node/container-runtime/containerd/registry-flags.ts';
import type { KubeletFlags } from '../../node/kubelet/exports.ts';

/** The flags of `skiff agent`. */
export interface AgentOptions extends RegistryFlags, KubeletFlags {
  readonly dataDir: string;
  readonly server?: string;
  /** A bootstrap token, with which this machine joins, or a bearer token of a node. */
  readonly token?: string;
  readonly certificateAuthority?: string;
  /** "sha256:HEX": pins the cluster's CA while joining. */
  readonly caCertHash?: string;
  readonly kubeconfig?: string;
  readonly nodeName?: string;
  readonly nodeIp?: string;
  readonly nodeExternalIp?: string;
  readonly selinux?: boolean;
  readonly proxyHealthzBindAddress?: string;
  readonly proxyMetricsBindAddress?: string;
  readonly hostPortAddresses?: 'all' | 'node';
  readonly localhostPriority?: number;
  readonly hostPathAlias?: readonly string[];
  readonly forwardPort?: readonly string[];
  readonly clusterCidr: string;
  readonly serviceClusterIpRange: string;
}

type Ranges = 'clusterCidr' | 'serviceClusterIpRange';

/** As given on the command line. The server supplies the ranges that are left out. */
export type AgentFlags = Omit<AgentOptions, Ranges> & Partial<Pick<AgentOptions, Ranges>>;

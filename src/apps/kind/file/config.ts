// kind's configuration file: https://kind.sigs.k8s.io/docs/user/configuration/

export interface Mount {
  readonly hostPath: string;
  readonly containerPath: string;
  readonly readOnly: boolean;
  readonly selinuxRelabel: boolean;
  readonly propagation: 'None' | 'HostToContainer' | 'Bidirectional';
}

export interface PortMapping {
  readonly containerPort: number;
  /** 0 and -1 ask for a free port. */
  readonly hostPort: number;
  readonly listenAddress: string;
  readonly protocol: 'TCP' | 'UDP' | 'SCTP';
}

export interface JsonPatch {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly patch: string;
}

export interface Patches {
  readonly kubeadmConfigPatches: readonly string[];
  readonly kubeadmConfigPatchesJSON6902: readonly JsonPatch[];
}

export interface NodeConfig extends Patches {
  readonly role: 'control-plane' | 'worker';
  readonly image: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly extraMounts: readonly Mount[];
  readonly extraPortMappings: readonly PortMapping[];
}

export interface Networking {
  readonly ipFamily: 'ipv4' | 'ipv6' | 'dual';
  readonly apiServerPort: number;
  readonly apiServerAddress: string;
  readonly podSubnet: string;
  readonly serviceSubnet: string;
  readonly disableDefaultCNI: boolean;
  readonly kubeProxyMode: '' | 'iptables' | 'ipvs' | 'nftables' | 'none';
  readonly dnsSearch: readonly string[] | undefined;
}

/** As in Go, a field that the file leaves out is empty, 0 or false. */
export interface KindConfig extends Patches {
  readonly name: string;
  /** At least one has the role control-plane. */
  readonly nodes: readonly NodeConfig[];
  readonly networking: Networking;
  readonly featureGates: Readonly<Record<string, boolean>>;
  readonly runtimeConfig: Readonly<Record<string, string>>;
  readonly containerdConfigPatches: readonly string[];
  readonly containerdConfigPatchesJSON6902: readonly string[];
  /** kind reads only the first YAML document. */
  readonly hasFurtherDocuments: boolean;
}

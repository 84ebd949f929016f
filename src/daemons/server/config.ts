import { addons } from '../../addons/catalog.ts';
import { unknownAddon } from '../../addons/manager/exports.ts';
import {
  defaultOnPlugins,
  limitAnonymousAccess,
  readAdmissionFlags,
  readAuthenticationFlags,
  readAuthorizationFlags,
  readLimitFlags,
  readServingFlags,
} from '../../control-plane/apiserver/exports.ts';
import {
  readSchedulerConfiguration,
  type SchedulerConfigurationFile,
  warnAboutIgnoredFields,
} from '../../control-plane/scheduler/exports.ts';
import { parseClusterDomain } from '../../kube/component-base/cluster-domain.ts';
import { type FeatureFlags, readFeatureFlags } from '../../kube/component-base/features.ts';
import { readTracingFile } from '../../kube/component-base/tracing/configuration.ts';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { inAnyVersion, type Minor, parseMinor } from '../../lib/kubernetes-version.ts';
import type { Logger } from '../../lib/log.ts';
import { familyOf } from '../../lib/net/ip.ts';
import {
  checkClusterRanges,
  primaryFamily,
  readLoadBalancerAddresses,
} from '../../machine/config/addressing/ip-range.ts';
import {
  isNetworkComponent,
  networkComponents,
  parseNetworkSettings,
} from '../../machine/config/addressing/network-settings.ts';
import { parsePortRange } from '../../machine/config/addressing/port-range.ts';
import type { ComponentOptions } from '../../machine/config/table.ts';
import { type Flag, readFloatingAddress } from '../../machine/membership/exports.ts';
import { clusterPaths } from '../../machine/state/data-dir/paths.ts';
import type { StoreFlags } from './open-store.ts';

type Settings = ComponentOptions['server'];
type WithDefault =
  | 'bindAddress'
  | 'securePort'
  | 'serviceClusterIpRange'
  | 'serviceNodePortRange'
  | 'clusterCidr'
  | 'tlsSan';

/** The settings of `skiff server`, and what its command adds. */
export interface ServerOptions
  extends Omit<Settings, WithDefault>,
    Required<Pick<Settings, WithDefault>>,
    Pick<StoreFlags, 'etcdPeers'> {
  readonly dataDir: string;
  /** Not a flag: asks the member of a supervised etcd. */
  readonly isEtcdLeader?: () => Promise<boolean>;
  /** How many nodes to simulate in this process. */
  readonly simulatedNodes?: number;
  /** Flags that a server joining through this one inherits. */
  readonly sharedFlags?: readonly Flag[];
}

export type ServerConfig = ReturnType<typeof readServerConfig>;

/** Validates the flags and reads the files they name. Writes nothing; throws a ConfigurationError. */
export function readServerConfig(flags: ServerOptions, log: Logger) {
  const { serviceClusterIpRange, clusterCidr, loadBalancerIpRange } = flags;
  checkClusterRanges(flags);
  const family = primaryFamily(clusterCidr);
  const isIPv6 = family === 'IPv6';
  if ((familyOf(flags.advertiseAddress ?? '') ?? family) !== family) {
    throw new ConfigurationError(
      `--advertise-address ${flags.advertiseAddress} must be an ${family} address, like the first Service range ${serviceClusterIpRange}`,
    );
  }
  const unknown = flags.disable?.find(
    (name) => !isNetworkComponent(name) && !addons.some((addon) => addon.name === name),
  );
  if (unknown !== undefined)
    throw new ConfigurationError(
      `--disable: ${unknownAddon(unknown, addons)}. The flag also takes ${networkComponents.join(', ')}`,
    );
  const { kubernetesVersion } = flags;
  const askedMinor =
    kubernetesVersion === undefined ? undefined : parseMinor(kubernetesVersion, '--kubernetes-version');
  // The cluster's version is in the store, so the flags are read again once that is open.
  inAnyVersion((minor) => readFeatures(flags, minor), askedMinor);
  // In an IPv6 cluster pods reach the server over IPv6. As in kube-apiserver, 0.0.0.0 then means both families.
  const listenAddress = isIPv6 && flags.bindAddress === '0.0.0.0' ? '::' : flags.bindAddress;
  const loadBalancerAddresses =
    loadBalancerIpRange === undefined
      ? undefined
      : readLoadBalancerAddresses(loadBalancerIpRange, [serviceClusterIpRange, clusterCidr]);
  const authorization = readAuthorizationFlags(flags, 'Node,RBAC');
  return {
    flags,
    clusterDomain: parseClusterDomain(flags.clusterDomain),
    paths: clusterPaths(flags.dataDir),
    listenAddress,
    loadBalancerAddresses,
    floatingAddress: readFloatingAddress(flags, listenAddress, loadBalancerAddresses),
    networkSettings: parseNetworkSettings({
      disable: flags.disable?.join(),
      'pod-routing': flags.podRouting,
      'vxlan-port': flags.vxlanPort,
      'wireguard-port': flags.wireguardPort,
      'pod-mtu': flags.podMtu,
      'cluster-cidr': clusterCidr,
    }),
    nodePorts: parsePortRange(flags.serviceNodePortRange),
    authentication: limitAnonymousAccess(readAuthenticationFlags(flags), authorization, log),
    // Unlike in kube-apiserver, NodeRestriction is on by default.
    admission: readAdmissionFlags(flags, new Set([...defaultOnPlugins, 'NodeRestriction' as const])),
    authorization,
    serving: readServingFlags(flags),
    tracing: readTracingFile(flags.tracingConfigFile),
    scheduling: readSchedulerFlag(flags, log),
    ...readLimitFlags(flags),
    askedMinor,
  };
}

export function readFeatures(flags: FeatureFlags, minor: Minor): ReturnType<typeof readFeatureFlags> {
  const features = readFeatureFlags(flags, minor);
  if (features.gates.has('GenericWorkload') && !features.serves('scheduling.k8s.io', 'v1alpha2', 'podgroups')) {
    throw new ConfigurationError(
      '--feature-gates=GenericWorkload=true needs --runtime-config=scheduling.k8s.io/v1alpha2=true: without it PodGroups cannot be created',
    );
  }
  return features;
}

function readSchedulerFlag({ schedulerConfig }: ServerOptions, log: Logger): SchedulerConfigurationFile | undefined {
  if (schedulerConfig === undefined) return undefined;
  const configuration = readSchedulerConfiguration(schedulerConfig, '--scheduler-config');
  warnAboutIgnoredFields(
    [...configuration.ignored, ...(configuration.kubeconfig ? ['clientConnection.kubeconfig'] : [])],
    log,
  );
  return configuration;
}

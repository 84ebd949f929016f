import type { Flags } from '../../kube/component-base/inspect/pages.ts';
import { PROXY_HEALTH_PORT } from '../../kube/component-base/service-addresses.ts';
import { parseBindAddress } from '../../machine/config/addressing/bind-address.ts';
import { agentSettings } from '../../machine/config/agent.ts';
import { effectiveFlags } from '../../machine/config/effective-flags.ts';
import type { ListenAddress } from '../../node/proxy/exports.ts';
import type { AgentOptions } from './options.ts';

export type ProxyFlags = Pick<
  AgentOptions,
  | 'clusterCidr'
  | 'proxyHealthzBindAddress'
  | 'proxyMetricsBindAddress'
  | 'hostPortAddresses'
  | 'localhostPriority'
  | 'forwardPort'
>;

/** Where the proxy serves health and metrics: by default on kube-proxy's addresses. Throws a ConfigurationError. */
export function readProxyFlags(flags: ProxyFlags): { healthz?: ListenAddress; metrics?: ListenAddress } {
  const everywhere = flags.clusterCidr.includes(':') ? '::' : '0.0.0.0';
  const { proxyHealthzBindAddress = everywhere, proxyMetricsBindAddress = '127.0.0.1' } = flags;
  return {
    healthz: parseBindAddress(proxyHealthzBindAddress, 'proxy-healthz-bind-address', PROXY_HEALTH_PORT),
    metrics: parseBindAddress(proxyMetricsBindAddress, 'proxy-metrics-bind-address', 10249),
  };
}

const OWN_SETTING =
  /^(proxy-.*|cluster-cidr|service-cluster-ip-range|host-port-addresses|localhost-priority|node-name)$/;

/** For the proxy's /flagz, which every local user can read. */
export const effectiveProxyFlags = (options: AgentOptions): Flags =>
  effectiveFlags(
    agentSettings.filter(({ name }) => OWN_SETTING.test(name)),
    options,
  );

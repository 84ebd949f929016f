import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { type DnsConfig, type HostResolvers, hostResolvers } from '../../../lib/net/host-resolvers.ts';

export interface DnsSettings {
  /** Addresses of the cluster's DNS service; empty: there is none. */
  readonly clusterDns: readonly string[];
  /** "cluster.local" */
  readonly clusterDomain: string;
  /** Where pods reach the resolvers on the host's loopback. */
  readonly hostResolverIP?: string;
  /** --resolv-conf. Default: the host's. */
  readonly resolvConf?: string;
}

const MAX_NAMESERVERS = 3;
const MAX_SEARCH_PATHS = 32;
const MAX_SEARCH_LENGTH = 2048;

/**
 * A pod's resolver configuration. https://kubernetes.io/docs/concepts/services-networking/dns-pod-service/
 */
export async function dnsConfig(pod: Pod, settings: DnsSettings): Promise<DnsConfig> {
  return podDnsConfig(pod, settings, await hostResolvers(settings));
}

export function podDnsConfig(pod: Pod, settings: DnsSettings, resolvers: HostResolvers): DnsConfig {
  const { servers, searches, options } = unlimitedConfig(pod, settings, resolvers);
  return { servers: servers.slice(0, MAX_NAMESERVERS), searches: bounded(searches), options };
}

/** The messages of DNSConfigForming events, for what exceeds the resolver's limits. */
export async function dnsWarnings(pod: Pod, settings: DnsSettings): Promise<string[]> {
  const resolvers = await hostResolvers(settings);
  const wanted = unlimitedConfig(pod, settings, resolvers);
  const { servers, searches } = podDnsConfig(pod, settings, resolvers);
  return [
    servers.length < wanted.servers.length &&
      `Nameserver limits were exceeded, some nameservers have been omitted, the applied nameserver line is: ${servers.join(' ')}`,
    searches.length < wanted.searches.length &&
      `Search Line limits were exceeded, some search paths have been omitted, the applied search line is: ${searches.join(' ')}`,
  ].filter((message) => message !== false);
}

function unlimitedConfig(pod: Pod, { clusterDns, clusterDomain }: DnsSettings, resolvers: HostResolvers): DnsConfig {
  const host = pod.spec.hostNetwork ? resolvers.hostNetwork : resolvers.podNetwork;
  const policy = pod.spec.dnsPolicy ?? 'ClusterFirst';
  const cluster =
    clusterDns.length > 0 &&
    (policy === 'ClusterFirstWithHostNet' || (policy === 'ClusterFirst' && !pod.spec.hostNetwork));
  let base: DnsConfig = host;
  if (policy === 'None') {
    base = { servers: [], searches: [], options: [] };
  } else if (cluster) {
    const namespace = pod.metadata.namespace ?? '';
    const domains = [`${namespace}.svc.${clusterDomain}`, `svc.${clusterDomain}`, clusterDomain];
    base = { servers: clusterDns, searches: [...domains, ...host.searches], options: ['ndots:5'] };
  }
  const own = pod.spec.dnsConfig ?? {};
  const servers = [...new Set([...base.servers, ...(own.nameservers ?? [])])];
  const searches = [...new Set([...base.searches, ...(own.searches ?? [])])];
  return { servers, searches, options: mergeOptions(base, own) };
}

function bounded(searches: readonly string[]): string[] {
  const kept: string[] = [];
  // The first domain has no space before it.
  let characters = -1;
  for (const search of searches.slice(0, MAX_SEARCH_PATHS)) {
    characters += search.length + 1;
    if (characters > MAX_SEARCH_LENGTH) break;
    kept.push(search);
  }
  return kept;
}

/** The pod's own options replace those of the same name. */
function mergeOptions(
  base: DnsConfig,
  own: { readonly options?: readonly { readonly name?: string; readonly value?: string }[] },
): string[] {
  const options = new Map<string, string>();
  for (const option of base.options) {
    const [name = '', ...value] = option.split(':');
    options.set(name, value.length ? `${name}:${value.join(':')}` : name);
  }
  for (const { name = '', value } of own.options ?? []) options.set(name, value ? `${name}:${value}` : name);
  return [...options.values()];
}

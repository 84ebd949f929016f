import { addressInRange } from '../../lib/net/ip.ts';

/** Well-known Services are single-stack, in the first range of --service-cluster-ip-range. */
const inPrimaryRange = (ranges: string, n: number): string => addressInRange(ranges.split(',')[0] ?? '', n);

export const kubernetesServiceIP = (serviceClusterIpRange: string): string => inPrimaryRange(serviceClusterIpRange, 1);

export const dnsServiceIP = (serviceClusterIpRange: string): string => inPrimaryRange(serviceClusterIpRange, 10);

/** Where pods reach their node's loopback resolvers. No Service gets the first address of a range. */
export const hostResolverIP = (serviceClusterIpRange: string): string => inPrimaryRange(serviceClusterIpRange, 0);

/**
 * Where a node's DNS server listens, if the port is free. Not 53: a dnsmasq or BIND on the wildcard address would block
 * it, or fail to start later. A fixed port keeps the rules valid while the agent restarts.
 */
export const NODE_DNS_PORT = 10053;

/** The default port of the proxy's /healthz, as in kube-proxy. */
export const PROXY_HEALTH_PORT = 10256;
